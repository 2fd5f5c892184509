// Destroys a cluster, for `down` and `lab stop`.

import { findKeyCopies, rescueKeyCopies } from '../../backup-archive/key-copies.ts';
import { listCopies, removeCopies } from '../../backup-archive/on-this-host.ts';
import { listArchives, ownArchives } from '../../backup-archive/store.ts';
import { changeCluster } from '../../change/engine/change-cluster.ts';
import { refuseForeignMachines } from '../../change/engine/guards/hosts.ts';
import { type FleetOptions, openFleet } from '../../change/open/open-fleet.ts';
import { ownBackend } from '../../change/own/backend.ts';
import { wipeMachine } from '../../change/own/wipe-machine.ts';
import { type AffectedVolume, affected } from '../../change/plan/affected-volumes.ts';
import { findAllVolumes, findKeptData, isDeleted } from '../../change/volumes/removal.ts';
import { observe } from '../../cluster/observe/observe.ts';
import { MACHINES_AT_ONCE, mapLimit } from '../../core/concurrency.ts';
import type { Context } from '../../core/context.ts';
import { messageOf } from '../../core/errors.ts';
import { healBeforeLeaving } from '../../drills/heal.ts';
import { forgetFaults } from '../../drills/storage/fault-journal.ts';
import type { Lab } from '../../lab/record.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { requireLevel } from '../../spec/owners.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import { defaultKubeconfigPath, removeFromKubeconfig } from '../kubeconfig/merge.ts';

export interface DownOptions extends FleetOptions {
  /** Gets the machines to destroy, and throws to decline. Not called when none is left. */
  readonly confirm: (
    machines: readonly string[],
    volumes: readonly AffectedVolume[],
    warning?: string,
  ) => Promise<void>;
}

export interface DownReport {
  readonly cluster: string;
  /** Machines that were destroyed; hosts over SSH that were cleaned. */
  readonly destroyed: readonly string[];
  /** Unreachable hosts: their disks still have data. */
  readonly skipped: readonly string[];
  /** The volumes whose data was deleted or orphaned. */
  readonly volumes?: readonly AffectedVolume[];
  readonly durationMs: number;
}

/** Throws LOCKED, FOREIGN_MACHINE, ADOPTED_CLUSTER. */
export function down(ctx: Context, spec: ClusterSpec, options: DownOptions): Promise<DownReport> {
  requireLevel(spec, 'built', 'quorate down', 'to remove quorate and keep the cluster: quorate release');
  const fleet = openFleet(ctx, spec, options);
  return changeCluster(ctx, spec, { verb: 'down', isLast: true }, async ({ alone, description }) => {
    // Local machines are removed without the operator lock.
    const confirm: DownOptions['confirm'] = async (...what) => {
      await options.confirm(...what);
      description.widen({ isWhole: true });
    };
    if (fleet.provider) return destroy(ctx, fleet, confirm);
    const observed = await observe(ctx, fleet, { parts: [] });
    refuseForeignMachines(spec, observed, 'down');
    return alone({ fleet, observed }, async (own) => {
      // Wiping a host does not undo packet filters of a drill.
      await healBeforeLeaving(own, fleet);
      return destroy(own, fleet, options.confirm);
    });
  });
}

async function destroy(ctx: Context, fleet: Fleet, confirm: DownOptions['confirm']): Promise<DownReport> {
  const start = Date.now();
  const { spec, provider } = fleet;
  const existing = provider
    ? (await provider.status(ctx, spec)).filter(({ state }) => state !== 'absent')
    : spec.machines;
  const names = existing.map(({ name }) => name);
  const lists = names.length === 0 ? [] : await Promise.all([findAllVolumes(ctx, fleet), findKeptData(ctx, fleet)]);
  const found = lists.flatMap((list) => list.volumes);
  const warning = lists.find((list) => list.warning)?.warning;
  const deletes = ownBackend.wipe.deletes(fleet, undefined);
  const volumes = found.map((one) =>
    affected(one, one.machine, one.machine && isDeleted(one, deletes) ? 'deleted' : 'orphaned'),
  );
  if (names.length > 0) await confirm(names, volumes, warning);
  await rescueKeyCopies(ctx, spec, await findKeyCopies(ctx, fleet));
  const copies = provider ? await ownCopies(ctx, fleet) : [];
  const gone = new Set<string>();
  await mapLimit(spec.machines, MACHINES_AT_ONCE, async (machine) => {
    if (await wipeMachine(ctx, fleet, machine)) gone.add(machine.name);
  });
  await provider?.releaseHost(ctx, spec);
  // Drill faults disappeared with the machines.
  if (provider) await forgetFaults(spec.name);
  // So did their backups.
  await removeCopies(spec.name, copies);
  return {
    cluster: spec.name,
    destroyed: names.filter((name) => gone.has(name)),
    skipped: names.filter((name) => !gone.has(name)),
    ...(volumes.length === 0 ? {} : { volumes }),
    durationMs: Date.now() - start,
  };
}

/** The backups whose copies on this host are known to be this cluster's. */
async function ownCopies(ctx: Context, fleet: Fleet): Promise<readonly string[]> {
  if ((await listCopies(fleet.spec.name)).length === 0) return [];
  const list = await listArchives(ctx, fleet);
  return list.clusterId === undefined ? [] : ownArchives(list).map(({ name }) => name);
}

/** Removes the cluster from the user's own kubeconfig, if it is there. */
export async function removeKubeconfigContext(ctx: Context, cluster: string): Promise<void> {
  await removeFromKubeconfig(defaultKubeconfigPath(), cluster).catch((error: unknown) =>
    ctx.emit('warning', {
      text: `your kubeconfig still has the context of ${cluster}: ${messageOf(error)}`,
      isLeftUndone: true,
    }),
  );
}

/** Throws LOCKED. */
export async function removeLab(ctx: Context, { spec }: Lab): Promise<DownReport> {
  const report = await down(ctx, spec, { confirm: async () => {} });
  await removeKubeconfigContext(ctx, spec.name);
  return report;
}
