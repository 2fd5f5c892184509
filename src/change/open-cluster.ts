// Turns a specification into machines that can be reached.

import type { BundleOpener } from '../artifacts/bundle/open.ts';
import { requiredArtifacts } from '../artifacts/catalog.ts';
import { lacksEtcdctl } from '../cluster/etcd/etcdctl.ts';
import { withPreviousNetwork } from '../cluster/observe/former-network.ts';
import { leavingMachines } from '../cluster/observe/leaving.ts';
import { type ObserveOptions, observe } from '../cluster/observe/observe.ts';
import { hasFailedRead, isFailingOver, isStarting, type Observation, whyUnread } from '../cluster/observe/observed.ts';
import type { Context } from '../core/context.ts';
import { QuorateError } from '../core/errors.ts';
import { isPresent, isUnread } from '../core/reading.ts';
import { scaled } from '../core/time-factor.ts';
import { sleep, throwIfAborted } from '../core/wait.ts';
import { createDrivers } from '../machines/drivers.ts';
import { createFleet, type Fleet } from '../machines/fleet.ts';
import { bakeNodeImage } from '../machines/local/index.ts';
import type { MachineDriver } from '../machines/machine.ts';
import { requireLevel } from '../spec/owners.ts';
import type { ClusterSpec, DriverKind, MachineSpec } from '../spec/types.ts';
import { observeAfterBoot } from './await-boot.ts';

export interface DriverOptions {
  /** For tests; default: machines/drivers.ts. */
  readonly drivers?: (kind: DriverKind) => MachineDriver;
}

export interface FleetOptions extends DriverOptions {
  /** Tried before downloading. */
  readonly bundle?: BundleOpener;
  /** Machines of the cluster that are not in cluster.yaml. */
  readonly leaving?: readonly MachineSpec[];
  /** Machines from which another cluster's data may be deleted. */
  readonly wipeForeign?: readonly string[];
}

/** Contacts no machine yet. */
export function openFleet(ctx: Context, spec: ClusterSpec, options: FleetOptions = {}): Fleet {
  const { bundle } = options;
  if (options.wipeForeign?.length) requireLevel(spec, 'built', '--wipe-foreign', 'on that host, run: kubeadm reset');
  const nodeImage = async () => {
    const { pullArtifacts } = await import('../artifacts/pull.ts');
    return bakeNodeImage(
      ctx,
      await pullArtifacts(ctx, requiredArtifacts(spec), { bundle, registries: spec.registries }),
    );
  };
  const { drivers = createDrivers({ nodeImage }), leaving, wipeForeign } = options;
  return createFleet(spec, drivers, leaving, wipeForeign);
}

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

/**
 * Observes the cluster, including machines that will leave it and a former pod network that some nodes still run.
 * `inspections`: extra checks beyond the machines' facts.
 */
export async function openCluster(
  ctx: Context,
  spec: ClusterSpec,
  options: FleetOptions & Pick<ObserveOptions, 'nextBoot'> = {},
  inspections: ObserveOptions['inspections'] = {},
): Promise<OpenCluster> {
  const fleet = openFleet(ctx, spec, options);
  const observed = await observeWithRetries(ctx, fleet, inspections, options.nextBoot);
  const leaving = leavingMachines(spec, observed);
  const found = withPreviousNetwork(spec, observed);
  if (leaving.length === 0 && found === spec) return { fleet, observed };
  const whole = openFleet(ctx, found, { ...options, leaving });
  if (leaving.length === 0) return { fleet: whole, observed };
  return { fleet: whole, observed: await observeWithRetries(ctx, whole, inspections, options.nextBoot) };
}

/** A machine of cluster.yaml. Throws MACHINE_NOT_FOUND. */
export function machineNamed({ spec }: Fleet, name: string): MachineSpec {
  const machine = spec.machines.find((candidate) => candidate.name === name);
  if (machine !== undefined) return machine;
  const known = spec.machines.map((candidate) => candidate.name).join(', ');
  throw new QuorateError('MACHINE_NOT_FOUND', `cluster ${spec.name} has no machine "${name}"; it has ${known}`);
}
