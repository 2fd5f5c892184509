// Opens the machines of a specification, and observes their cluster.

import { lacksEtcdctl } from '../../cluster/etcd/etcdctl.ts';
import { leavingMachines } from '../../cluster/nodes/leaving.ts';
import { type ObserveOptions, observe } from '../../cluster/observe/observe.ts';
import { hasFailedRead, isFailingOver, isStarting, type Observation, whyUnread } from '../../cluster/observed.ts';
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import { isPresent, isUnread } from '../../core/reading.ts';
import { scaled } from '../../core/time/time-factor.ts';
import { sleep, throwIfAborted } from '../../core/time/wait.ts';
import type { Fleet } from '../../machines/fleet.ts';
import type { ClusterSpec, MachineSpec } from '../../spec/types.ts';
import { observeAfterBoot } from './await-boot.ts';
import { withDueDefaults } from './defaults/changes.ts';
import { withObservedValues } from './defaults/stored-values.ts';
import { type FleetOptions, openFleet } from './open-fleet.ts';
import { specInCluster } from './upgrade-stage.ts';

/** An API server that has just lost its etcd member is ready but cannot be read for some seconds. */
const READ_DEADLINE_MS = 60_000;
const READ_PAUSE_MS = 2_000;

/** Observes everything; retries while the cluster boots, fails over or cannot be read. Throws only ABORTED. */
export async function observeWithRetries(
  ctx: Context,
  fleet: Fleet,
  inspections: ObserveOptions['inspections'] = {},
  nextBoot?: ObserveOptions['nextBoot'],
): Promise<Observation> {
  let start: number | undefined;
  for (;;) {
    const observed = await observeAfterBoot(ctx, fleet.spec, 'cluster', () =>
      observe(ctx, fleet, { inspections, nextBoot }),
    );
    // After --timeout, every machine looks unreachable.
    throwIfAborted(ctx);
    start ??= Date.now();
    const { kube, etcd } = observed;
    const isEtcdMissed = isPresent(kube) && isUnread(etcd) && !lacksEtcdctl(etcd) && isStarting(observed, 'etcd');
    const mayPass = hasFailedRead(observed) || isEtcdMissed || isFailingOver(fleet.spec, observed);
    if (!mayPass || Date.now() - start > scaled(READ_DEADLINE_MS)) return observed;
    ctx.emit('note', { text: `retrying: ${whyUnread(observed, 'cluster')}` });
    await sleep(READ_PAUSE_MS, ctx);
  }
}

export interface OpenCluster {
  readonly fleet: Fleet;
  readonly observed: Observation;
}

export interface OpenOptions extends FleetOptions, Pick<ObserveOptions, 'nextBoot'> {
  /** Only for `up` and its previews. All other commands leave a cluster the values that it has. */
  readonly takesNewDefaults?: boolean;
}

/**
 * Observes the cluster, including machines that will leave it, a former pod network and the stage of an upgrade.
 * `inspections`: extra checks beyond the machines' facts.
 */
export async function openCluster(
  ctx: Context,
  spec: ClusterSpec,
  options: OpenOptions = {},
  inspections: ObserveOptions['inspections'] = {},
): Promise<OpenCluster> {
  const open = async (wanted: ClusterSpec, leaving: readonly MachineSpec[] = []): Promise<OpenCluster> => {
    const fleet = openFleet(ctx, wanted, { ...options, leaving });
    return { fleet, observed: await observeWithRetries(ctx, fleet, inspections, options.nextBoot) };
  };
  const first = await open(spec, options.leaving);
  const leaving = leavingMachines(spec, first.observed);
  const { fleet, observed } = leaving.length === 0 ? first : await open(specInCluster(spec, first.observed), leaving);
  const kept = await withObservedValues(ctx, fleet, observed);
  const wanted = options.takesNewDefaults ? withDueDefaults(ctx, kept, observed) : kept;
  const found = specInCluster(wanted, observed);
  // What is observed depends on these values.
  if (wanted !== fleet.spec) return open(found, leaving);
  return found === fleet.spec
    ? { fleet, observed }
    : { fleet: openFleet(ctx, found, { ...options, leaving }), observed };
}

/** A machine of cluster.yaml. Throws MACHINE_NOT_FOUND. */
export function machineNamed({ spec }: Fleet, name: string): MachineSpec {
  const machine = spec.machines.find((candidate) => candidate.name === name);
  if (machine !== undefined) return machine;
  const known = spec.machines.map((candidate) => candidate.name).join(', ');
  throw new QuorateError('MACHINE_NOT_FOUND', `cluster ${spec.name} has no machine "${name}"; it has ${known}`);
}
