import type { Observation } from '../../cluster/observed.ts';
import { sshdOomPolicy } from '../../node/host/sshd.ts';
import type { ClusterSpec, MachineSpec } from '../../spec/types.ts';
import { certificateSteps, refusePkiConflicts } from '../certificates/certificates.ts';
import { refuseNewNames } from '../certificates/company-cas.ts';
import { nodeTrustSteps } from '../certificates/node-trust.ts';
import { requireHostFileContents, withHostFileSteps } from '../files/host/files.ts';
import { withHostKernelSteps } from '../files/host/kernel.ts';
import { componentSteps, fileGroupInput } from '../files/node-groups.ts';
import type { RepairPhase, Step } from '../plan/step.ts';
import { podRetrySteps } from '../pod-network/new-pods.ts';
import { podSysctlSteps } from '../pod-network/pod-sysctls.ts';
import { packageSteps } from '../software/packages.ts';
import { permissionSteps } from '../software/permissions.ts';
import { cniPluginSteps, softwareSteps } from '../software/software.ts';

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
    ...componentSteps(input, [sshdOomPolicy]),
    ...cniPluginSteps(spec, observed, machine),
    ...podSysctlSteps(input),
    ...podRetrySteps(spec, observed, machine),
    ...certificateSteps(spec, observed, machine),
    ...nodeTrustSteps(spec, observed, machine),
  ];
}
