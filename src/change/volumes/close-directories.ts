import type { Observation } from '../../cluster/observed.ts';
import type { MachineSpec } from '../../spec/types.ts';
import type { Step } from '../plan/step.ts';

/** For existing directories. The provisioner closes a new one itself (node/addons/local-path/create-volume.sh). */
export function closeDirectorySteps({ openVolumeDirectories = [] }: Observation, { name }: MachineSpec): Step[] {
  const paths = openVolumeDirectories.flatMap((one) => (one.machine === name && one.kind === 'own' ? one.path : []));
  if (paths.length === 0) return [];
  return [
    {
      id: `${name}/close-volumes`,
      lane: name,
      machine: name,
      title: `let only root enter ${paths.join(', ')}`,
      why: 'every user of the host can read its volumes',
      run: async (ctx, { fleet }) => void (await fleet.machine(name).exec(ctx, ['chmod', 'go=', '--', ...paths])),
    },
  ];
}
