// A restored API has each volume on the node of the backup's time, whose kubelet mounts it without asking anyone. So a
// node that has got the volume since then must stop using it before an API server starts (ADR 0032).
import type { ArchiveMeta } from '../../backup-archive/format.ts';
import { type Phase, SERIAL_LANE } from '../../change/step.ts';
import type { Observation } from '../../cluster/observe/observed.ts';
import { mapLimit } from '../../core/concurrency.ts';
import type { Context } from '../../core/context.ts';
import { amended, hasCode } from '../../core/errors.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { type ClusterSpec, etcdMachines, isNode } from '../../spec/types.ts';
import { describeMove, findMoves, type Move, type MovedVolume, readStoredNames } from './moved-volumes.ts';
import { type NodeVolumes, noteMoved, readNodeVolumes, stopUsers } from './node-volumes.ts';
import { returnVolumes } from './return-volumes.ts';

type Backup = Pick<ArchiveMeta, 'objects'>;

const PARALLEL = 16;
const LONGHORN_PAGE =
  'https://longhorn.io/docs/1.11.0/advanced-resources/system-backup-restore/restore-to-a-cluster-contains-data-using-rancher-snapshot/';
const LONGHORN_WARNING = `Longhorn's records return to the time of the backup, and its disks do not: it forgets newer volumes and replicas, and may take a stale replica for healthy. Read this first: ${LONGHORN_PAGE}`;

interface Unmounted {
  readonly movedVolumes: readonly MovedVolume[];
}

export function movedVolumesIn(results: readonly unknown[]): readonly MovedVolume[] {
  return results.flatMap((result) => (result as Partial<Unmounted> | undefined)?.movedVolumes ?? []);
}

/** For the time when etcd has the backup's data, and no API server runs. Empty without attached volumes. */
export function unmountMovedVolumes({ objects }: Backup): readonly Phase[] {
  const ofLonghorn = objects['longhorn.io/volumes'] ? [LONGHORN_WARNING] : [];
  if (!objects.volumeattachments && ofLonghorn.length === 0) return [];
  const phase: Phase = {
    id: 'unmount-moved-volumes',
    title: 'Unmount the volumes that have moved',
    plan: (spec, observed) => [
      {
        id: 'unmount',
        lane: SERIAL_LANE,
        title: 'find the attached volumes that have moved since the backup, stop their pods, and unmount them',
        why: 'two nodes must never use one volume',
        explain: async () => [...ofLonghorn, ...unreachableWarnings(spec, observed)].map((warning) => ({ warning })),
        run: (ctx, { fleet }) => unmount(ctx, fleet, observed),
      },
    ],
  };
  return [phase];
}

/** For the time when the kubelets use the restored API. Empty without attached volumes. */
export function returnMovedVolumes({ objects }: Backup): readonly Phase[] {
  if (!objects.volumeattachments) return [];
  const phase: Phase = {
    id: 'return-moved-volumes',
    title: 'Return the volumes that have moved',
    plan: (_spec, observed) => [
      {
        id: 'attach',
        lane: SERIAL_LANE,
        title: 'detach the volumes that have moved, and attach them to the nodes of the backup',
        why: 'the storage does not go back in time',
        run: (ctx, tools) => returnVolumes(ctx, tools, () => readNodes(ctx, tools.fleet, observed)),
      },
    ],
  };
  return [phase];
}

/** No refusal: the disaster may have taken workers too. */
function unreachableWarnings(spec: ClusterSpec, { machines }: Observation): readonly string[] {
  return spec.machines
    .filter((machine) => isNode(machine) && machines[machine.name]?.state === 'unreachable')
    .map(
      ({ name }) =>
        `${name} is unreachable, so its volumes are not checked. Make sure that it is off: a second node could mount a volume that it still uses`,
    );
}

function readNodes(ctx: Context, fleet: Fleet, { machines }: Observation): Promise<readonly NodeVolumes[]> {
  const running = fleet.spec.machines.filter((machine) => isNode(machine) && machines[machine.name]?.facts);
  return mapLimit(running, PARALLEL, ({ name }) =>
    readNodeVolumes(ctx, fleet.machine(name), machines[name]?.facts?.layout.node),
  );
}

async function unmount(ctx: Context, fleet: Fleet, observed: Observation): Promise<Unmounted> {
  for (const text of unreachableWarnings(fleet.spec, observed)) ctx.emit('warning', { text, isLeftUndone: true });
  const members = etcdMachines(fleet.spec).map(({ name }) => fleet.machine(name));
  const [stored, nodes] = await Promise.all([readStoredNames(ctx, members), readNodes(ctx, fleet, observed)]);
  const found = findMoves(stored, nodes);
  for (const { name, to } of found.filter(({ isInBackup }) => !isInBackup))
    ctx.emit('warning', {
      text: `volume ${name} is not in the backup: it keeps its data, and may stay attached to ${to}`,
    });
  const moves = found.filter(({ isInBackup }) => isInBackup);
  for (const move of moves) ctx.emit('note', { text: describeMove(move) });
  await mapLimit(nodes, PARALLEL, (node) => unmountOn(ctx, node, moves));
  return { movedVolumes: moves.map(({ name, from, to }) => ({ name, from, to })) };
}

async function unmountOn(ctx: Context, { machine, node }: NodeVolumes, moves: readonly Move[]): Promise<void> {
  const own = moves.filter(({ to }) => to === node);
  if (own.length === 0) return;
  const volumes = own.map(({ volume }) => volume);
  await noteMoved(ctx, machine, volumes);
  try {
    await stopUsers(ctx, machine, volumes);
  } catch (error) {
    if (!hasCode(error, 'COMMAND_FAILED', 'COMMAND_TIMED_OUT')) throw error;
    throw amended(error, {
      message: `${node} cannot unmount ${own.map(({ name }) => name).join(', ')}, so the API stays down: ${error.message}`,
      hint: `reboot it, then run the restore again: quorate machine exec ${machine.name} -- systemctl reboot`,
    });
  }
}
