// Removes what quorate has added to an adopted cluster. The cluster keeps running.

import { rescueKeyCopies } from '../backup-archive/key-copies.ts';
import { SPREAD } from '../change/applications/spread-record.ts';
import { readKeyCopies } from '../change/backups/backup-key.ts';
import { changeCluster } from '../change/engine/change-cluster.ts';
import { refuseOtherCluster } from '../change/engine/guards/adopted.ts';
import { createToolbox } from '../change/engine/toolbox.ts';
import { releaseMachine, stopTimers } from '../change/kubeadm/release-machine.ts';
import type { OpenCluster } from '../change/open/open-cluster.ts';
import { type DriverOptions, openFleet } from '../change/open/open-fleet.ts';
import { AWAITED } from '../change/plan/workload-record.ts';
import { deleteRecord, readRecords } from '../cluster/addons/charts/record.ts';
import { etcdctl, queryAnyMember } from '../cluster/etcd/etcdctl.ts';
import { apiOf, unlessMissing } from '../cluster/kube/client.ts';
import { connectKube } from '../cluster/kube/connect.ts';
import { REBOOTS } from '../cluster/nodes/reboot-progress.ts';
import { observe } from '../cluster/observe/observe.ts';
import { MACHINES_AT_ONCE, mapLimit } from '../core/concurrency.ts';
import type { Context } from '../core/context.ts';
import { hasCode, messageOf, QuorateError } from '../core/errors.ts';
import { findByName } from '../core/per-object.ts';
import { ifPresent, isUnread } from '../core/reading.ts';
import { firstLine } from '../core/text.ts';
import { throwIfAborted } from '../core/time/wait.ts';
import { healBeforeLeaving } from '../drills/heal.ts';
import { RECORD_NAME, RUNS_NAME, requireReadable } from '../node/cluster-record.ts';
import { sharedFilesPrefix } from '../node/jobs/machine-files.ts';
import { identityOf } from '../spec/owners.ts';
import { type ClusterSpec, etcdMachines, loadBalancers } from '../spec/types.ts';

export interface ReleaseOptions extends DriverOptions {
  /** Gets the marked machines, and throws to decline. Not called when nothing is left. */
  readonly confirm: (machines: readonly string[]) => Promise<void>;
}

export interface ReleaseReport {
  readonly cluster: string;
  readonly released: readonly string[];
  /** Backups and other things that stay. */
  readonly kept: readonly { readonly machine: string; readonly what: string }[];
  /** Machines on which quorate's load balancer keeps running. */
  readonly loadBalancers: readonly string[];
  /** What could not be reached. Running the command again removes the rest. */
  readonly skipped: readonly { readonly name: string; readonly reason: string }[];
}

/** Throws USAGE, LOCKED, FOREIGN_MACHINE, DELETE_REFUSED. */
export function release(ctx: Context, spec: ClusterSpec, options: ReleaseOptions): Promise<ReleaseReport> {
  const identity = identityOf(spec);
  if (identity === undefined) {
    const hint = 'pass the file of an adopted cluster with -f; to destroy this one: quorate down';
    throw new QuorateError('USAGE', `cluster ${spec.name} is not adopted: it cannot run without quorate's files`, {
      hint,
    });
  }
  return changeCluster(ctx, spec, { drivers: options.drivers, verb: 'release', isLast: true }, async ({ alone }) => {
    const cluster = await openWithRecorded(ctx, spec, options);
    const seen = Object.values(cluster.observed.machines);
    const marked = seen.flatMap(({ name, facts }) => (facts?.adopted?.id === identity.id ? [name] : []));
    const skipped = seen.flatMap(({ name, error }) => (error ? [{ name, reason: firstLine(error.message) }] : []));
    const isOwnApi = await servesThisCluster(ctx, cluster);
    // Only the record names the machines that were dropped from cluster.yaml.
    if (isOwnApi) requireReadable(ifPresent(cluster.observed.kube));
    const base = { cluster: spec.name, loadBalancers: loadBalancers(spec).map(({ name }) => name) };
    const { kube } = cluster.observed;
    if (marked.length === 0 && !(isOwnApi && ifPresent(kube)?.record)) {
      const api = isUnread(kube) ? [{ name: 'the API', reason: firstLine(kube.unread.message) }] : [];
      return { ...base, released: [], kept: [], skipped: [...skipped, ...api] };
    }
    await options.confirm(marked);
    return alone(cluster, async (own) => {
      const result = await removeAll(own, cluster, marked, isOwnApi);
      return { ...base, ...result, skipped: [...skipped, ...result.skipped] };
    });
  });
}

/** Also the machines that were dropped from cluster.yaml after they got their timers. */
async function openWithRecorded(ctx: Context, spec: ClusterSpec, options: DriverOptions): Promise<OpenCluster> {
  const open = async (leaving: ClusterSpec['machines']) => {
    const fleet = openFleet(ctx, spec, { drivers: options.drivers, leaving });
    return { fleet, observed: await observe(ctx, fleet, { parts: ['kube'] }) };
  };
  const named = await open([]);
  const { record, nodes } = ifPresent(named.observed.kube) ?? {};
  const dropped = (record?.machines ?? []).filter(
    ({ name }) => !findByName(spec.machines, name) && findByName(nodes, name),
  );
  return dropped.length === 0 ? named : open(dropped);
}

/** False if the hosts have been given to a new cluster, whose objects are not this one's to delete. */
async function servesThisCluster(ctx: Context, { fleet, observed }: OpenCluster): Promise<boolean> {
  try {
    await refuseOtherCluster(ctx, createToolbox(fleet), observed);
    return true;
  } catch (error) {
    if (hasCode(error, 'FOREIGN_MACHINE')) return false;
    throw error;
  }
}

async function removeAll(
  ctx: Context,
  cluster: OpenCluster,
  marked: readonly string[],
  isOwnApi: boolean,
): Promise<Pick<ReleaseReport, 'released' | 'kept' | 'skipped'>> {
  const { fleet } = cluster;
  // No timer stops while any machine has an unfinished change.
  await mapLimit(marked, MACHINES_AT_ONCE, (name) => stopTimers(ctx, fleet, name, 'check'));
  await rescueKeyCopies(ctx, fleet.spec, await readKeyCopies(ctx, fleet, marked));
  await healBeforeLeaving(ctx, fleet);
  await mapLimit(marked, MACHINES_AT_ONCE, (name) => stopTimers(ctx, fleet, name, 'stop'));
  const skipped = isOwnApi ? await removeStored(ctx, cluster) : [];
  const kept = await mapLimit(marked, MACHINES_AT_ONCE, async (machine) =>
    (await releaseMachine(ctx, fleet, machine)).map((what) => ({ machine, what })),
  );
  return { released: marked, kept: kept.flat(), skipped };
}

/** What quorate keeps in the API and in etcd. A cluster that is down does not stop the release of its hosts. */
async function removeStored(ctx: Context, { fleet, observed }: OpenCluster): Promise<ReleaseReport['skipped']> {
  const prefix = sharedFilesPrefix(fleet.spec);
  // Without quorate's tools, etcdctl is still in a member's image.
  const members = etcdMachines(fleet.spec).filter(({ name }) => observed.machines[name]?.facts?.layout.member);
  const removals: Readonly<Record<string, () => Promise<unknown>>> = {
    [`the machines' encrypted files below ${prefix} in etcd`]: () =>
      queryAnyMember(
        ctx,
        members.map(({ name }) => fleet.machine(name)),
        (member) => member.exec(ctx, etcdctl('del', '--prefix', prefix)),
      ),
    'the record of an unfinished reboot': async () => REBOOTS.delete(await connectKube(ctx, fleet)),
    'the record of awaited applications': async () => AWAITED.delete(await connectKube(ctx, fleet)),
    'the record of spread workloads': async () => SPREAD.delete(await connectKube(ctx, fleet)),
    'the records of spec.addons': async () => {
      const kube = await connectKube(ctx, fleet);
      const api = apiOf(ctx, () => kube);
      for (const { name } of await readRecords(api)) await deleteRecord(api, name);
    },
    [`the ConfigMap kube-system/${RECORD_NAME}`]: async () => {
      const kube = await connectKube(ctx, fleet);
      for (const name of [RUNS_NAME, RECORD_NAME])
        await unlessMissing(kube.delete(`delete ${name}`, 'ConfigMap', { namespace: 'kube-system', name }));
    },
  };
  const skipped: { name: string; reason: string }[] = [];
  for (const [name, remove] of Object.entries(removals)) {
    await remove().catch((error: unknown) => {
      throwIfAborted(ctx);
      skipped.push({ name, reason: firstLine(messageOf(error)) });
    });
  }
  return skipped;
}
