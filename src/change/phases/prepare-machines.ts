import type { Observation } from '../../cluster/observe/observed.ts';
import type { ClusterSpec, MachineSpec } from '../../spec/types.ts';
import { fileGroupInput } from '../files/node-groups.ts';
import { requireHostFileContents, withHostFileSteps } from '../host/files.ts';
import { withHostKernelSteps } from '../host/kernel.ts';
import type { RepairPhase, Step } from '../step.ts';
import { certificateSteps, refusePkiConflicts } from '../steps/certificates.ts';
import { containerdImportSteps } from '../steps/containerd-imports.ts';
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
  waitsForLink: true,
  title: 'Prepare the machines',
  // Firewalls admit the nodes that the API knows.
  needs: 'best-effort',
  precheck: (_ctx, { fleet }, observed) => refuseNewNames(fleet.spec, observed),
  plan: (spec, observed) => {
    refusePkiConflicts(spec, observed);
    return spec.machines.flatMap((machine) => machineSteps(spec, observed, machine));
  },
};

function machineSteps(spec: ClusterSpec, observed: Observation, machine: MachineSpec): readonly Step[] {
  requireHostFileContents({ spec, observed, machine });
  const input = fileGroupInput(spec, observed, machine);
  if (input === undefined) return [];
  return [
    ...permissionSteps(input),
    ...withHostKernelSteps(input, [
      ...withHostFileSteps(input, packageSteps(spec, observed, machine)),
      ...softwareSteps(spec, observed, machine),
    ]),
    ...containerdImportSteps(input),
    ...cniPluginSteps(spec, observed, machine),
    ...tcpTimeoutSteps(spec, observed, machine),
    ...podRetrySteps(spec, observed, machine),
    ...certificateSteps(spec, observed, machine),
    ...nodeTrustSteps(spec, observed, machine),
  ];
}
