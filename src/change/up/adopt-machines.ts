// What quorate adds to a kubeadm cluster. Nothing here restarts a component or changes one of the owner's files.

import type { Observation } from '../../cluster/observed.ts';
import { hasReadApi } from '../../cluster/observed.ts';
import { CATALOGUE } from '../../node/catalogue.ts';
import { hasJoined } from '../../node/facts/joined.ts';
import { adoption } from '../../node/host/adoption.ts';
import { type Part, requireLevel } from '../../spec/owners.ts';
import { type ClusterSpec, loadBalancers } from '../../spec/types.ts';
import { backupKeySteps } from '../backups/backup-key.ts';
import { credentialSteps } from '../backups/bucket-credentials.ts';
import { changesVersion } from '../engine/guards/adopted.ts';
import { componentSteps, type FileGroupInput, fileGroupInput } from '../files/node-groups.ts';
import { adoptedPackageSteps, etcdToolSteps, requireCommands } from '../kubeadm/adopted-tools.ts';
import type { Phase } from '../plan/step.ts';
import { permissionSteps } from '../software/permissions.ts';

const TIMER_PARTS: readonly Part[] = ['backups', 'renewal', 'defragmentation'];

function inputsOf(spec: ClusterSpec, observed: Observation): readonly FileGroupInput[] {
  return spec.machines.flatMap((machine) => fileGroupInput(spec, observed, machine) ?? []);
}

/** Also for empty hosts. The mark comes first, so that `quorate release` finds the host after an interruption. */
export const markMachines: Phase = {
  id: 'mark-machines',
  title: "Mark the machines, and install quorate's tools",
  precheck: async (ctx, { fleet }, observed) => {
    for (const input of inputsOf(fleet.spec, observed))
      await requireCommands(ctx, fleet.machine(input.machine.name), input);
  },
  plan: (spec, observed) =>
    inputsOf(spec, observed).flatMap((input) => [
      ...componentSteps(input, [adoption]),
      ...permissionSteps(input),
      ...adoptedPackageSteps(input),
      ...etcdToolSteps(input),
    ]),
};

/** Before the timers, whose first run needs it. */
export const shareBackupKey: Phase = {
  id: 'share-backup-key',
  title: 'Prepare the backups',
  plan: (spec, observed) => [...backupKeySteps(spec, observed), ...credentialSteps(spec, observed)],
};

/** Only on machines that have joined. */
export const startTimers: Phase = {
  id: 'start-timers',
  title: 'Schedule backups, certificate renewal and defragmentation',
  plan: (spec, observed) => {
    const components = CATALOGUE.filter(({ part }) => TIMER_PARTS.includes(part));
    return inputsOf(spec, observed)
      .filter(({ facts }) => hasJoined(facts))
      .flatMap((input) => componentSteps(input, components, { id: 'timers', what: 'scripts and timers' }));
  },
};

/** Has no steps: it refuses a file that asks for more than its level allows, which would otherwise be ignored. */
export const requireManage: Phase = {
  id: 'require-manage',
  title: 'Check the level of the adopted cluster',
  // It must refuse before machines are marked, also while the API is down.
  needs: 'best-effort',
  plan: (spec, observed) => {
    if (hasReadApi(observed) && changesVersion(spec, observed)) {
      const what = `a change from Kubernetes ${observed.kube?.version}, which runs, to ${spec.kubernetesVersion} of cluster.yaml`;
      requireLevel(spec, 'manage', what);
    }
    if (loadBalancers(spec).length > 0) requireLevel(spec, 'manage', "quorate's load balancer");
    const added = inputsOf(spec, observed).filter(({ facts }) => !hasJoined(facts));
    if (added.length > 0)
      requireLevel(spec, 'manage', `joining ${added.map(({ machine }) => machine.name).join(', ')}`);
    return [];
  },
};
