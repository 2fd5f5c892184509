import { fileGroupInput } from '../files/node-groups.ts';
import type { RepairPhase } from '../step.ts';
import { certificateSteps, refusePkiConflicts } from '../steps/certificates.ts';
import { podRetrySteps } from '../steps/new-pods.ts';
import { nodeTrustSteps } from '../steps/node-trust.ts';
import { packageSteps } from '../steps/packages.ts';
import { permissionSteps } from '../steps/permissions.ts';
import { cniPluginSteps, softwareSteps } from '../steps/software.ts';
import { tcpTimeoutSteps } from '../steps/tcp-timeouts.ts';
import { refuseNewNames } from './company-cas.ts';

/** Installs software on every machine, and certificates on control planes. */
export const prepareMachines: RepairPhase = {
  id: 'prepare-machines',
  issuesCertificates: true,
  title: 'Prepare the machines',
  // Firewalls admit the nodes that the API knows.
  needs: 'best-effort',
  precheck: (_ctx, { fleet }, observed) => refuseNewNames(fleet.spec, observed),
  plan: (spec, observed) => {
    refusePkiConflicts(spec, observed);
    return spec.machines.flatMap((machine) => [
      ...[fileGroupInput(spec, observed, machine) ?? []].flat().flatMap(permissionSteps),
      ...packageSteps(spec, observed, machine),
      ...softwareSteps(spec, observed, machine),
      ...cniPluginSteps(spec, observed, machine),
      ...tcpTimeoutSteps(spec, observed, machine),
      ...podRetrySteps(spec, observed, machine),
      ...certificateSteps(spec, observed, machine),
      ...nodeTrustSteps(spec, observed, machine),
    ]);
  },
};
