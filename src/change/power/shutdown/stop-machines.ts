// `quorate machine stop`: shuts down some machines, or the whole cluster (docs/guides/shutdown.md).

import { healthyMachines, runBackupUnit } from '../../../backup-archive/run-unit.ts';
import { deleteEndedOperatorPods } from '../../../cluster/cilium/operator-pods.ts';
import { refuseSplit } from '../../../cluster/etcd/split.ts';
import { connectKube } from '../../../cluster/kube/connect.ts';
import { observe } from '../../../cluster/observe/observe.ts';
import type { Observation } from '../../../cluster/observed.ts';
import { mapLimit } from '../../../core/concurrency.ts';
import type { Context } from '../../../core/context.ts';
import { QuorateError } from '../../../core/errors.ts';
import { firstLine } from '../../../core/text.ts';
import { timeoutSignal } from '../../../core/time/time-factor.ts';
import { abortError, throwIfAborted } from '../../../core/time/wait.ts';
import type { Fleet } from '../../../machines/fleet.ts';
import { endsByPath } from '../../../pki/inspect.ts';
import { type MachineSpec, servesApi } from '../../../spec/types.ts';
import { copyBackup, type SavedBackup, warnOfSingleCopy } from '../../backups/copy-backup.ts';
import { quorumRiskOfStopping } from '../../engine/gate.ts';
import { leaveBalancer } from '../../load-balancers/external-balancer.ts';
import { isOperatorHost } from '../../machine/boot.ts';
import { STOP_VERB, withOperatorLock } from '../../records/operator-lock.ts';
import { RunDescription } from '../../records/run-description.ts';
import { warnOfConsequences } from './consequences.ts';
import { pauseScheduler } from './pause-scheduler.ts';
import { powerOff, requestPowerOff } from './power-off.ts';
import { stopApplications } from './stop-applications.ts';
import { runStage } from './time-budget.ts';

/** Of the time that is left when the stage begins. */
const SHARES = { check: 0.05, backup: 0.2, copy: 0.15, applications: 0.5, machines: 0.5, lastMachines: 0.9 } as const;
const CHECK_DEADLINE_MS = 30_000;
const CLEANUP_DEADLINE_MS = 10_000;

export interface StopOptions {
  /** Throws to decline. */
  readonly confirm: (risk: string) => Promise<void>;
  /** The end of --timeout, in epoch milliseconds. */
  readonly endMs?: number;
}

export interface SkippedMachine {
  readonly name: string;
  readonly reason: string;
}

export interface StopReport {
  readonly machines: readonly string[];
  /** Machines whose new state is not confirmed. */
  readonly skipped?: readonly SkippedMachine[];
  /** The backup that a whole cluster has saved. */
  readonly backup?: string;
  /** When the first certificate of the stopped machines expires, ISO 8601. */
  readonly startBefore?: string;
}

interface Shutdown {
  readonly fleet: Fleet;
  readonly observed: Observation;
  readonly machines: readonly MachineSpec[];
  readonly endMs: number | undefined;
}

/** Throws FOREIGN_MACHINE and LOCKED before any change. Later failures are warnings, or skipped machines. */
export async function stopMachines(
  ctx: Context,
  fleet: Fleet,
  machines: readonly MachineSpec[],
  { confirm, endMs, description }: StopOptions & { readonly description?: RunDescription },
): Promise<StopReport> {
  const names = machines.map(({ name }) => name);
  const isWhole = fleet.spec.machines.every(({ name }) => names.includes(name));
  const parts = !isWhole && machines.some(servesApi) ? (['etcd', 'kube', 'paths'] as const) : [];
  const observed = await observe(ctx, fleet, { parts, skipPins: true });
  throwIfAborted(ctx);
  const shutdown = { fleet, observed, machines, endMs };
  refuseForeign(shutdown);
  if (isWhole) await checkConsequences(ctx, shutdown);
  const risks = isWhole ? [describeOutage(shutdown)] : risksOfSome(shutdown);
  if (risks.length > 0) await confirm(risks.join('; '));
  // A fence watcher does nothing while another run has the lock.
  const run = description ?? (await RunDescription.of(ctx, STOP_VERB, names));
  const report = await withOperatorLock(ctx, fleet, observed, run, async (alone) => {
    if (isWhole) return stopCluster(alone, shutdown);
    await leaveBalancer(alone, fleet, observed, names);
    const stopped = await powerOffInOrder(alone, shutdown);
    await cleanUpOperator(alone, shutdown);
    return stopped;
  });
  return { ...report, startBefore: firstExpiry(shutdown) };
}

function refuseForeign({ fleet: { spec, provider }, observed, machines }: Shutdown): void {
  if (provider !== undefined) return;
  for (const { name } of machines) {
    const { foreign, cluster = spec.name } = observed.machines[name]?.facts ?? {};
    if (foreign === undefined && cluster === spec.name) continue;
    throw new QuorateError('FOREIGN_MACHINE', `${name} belongs to another cluster; no machine was shut down`, {
      hint: 'compare the addresses in cluster.yaml with your hosts: quorate machine list',
      data: { machines: [name] },
    });
  }
}

/** Never prevents the shutdown, because a UPS may be calling. */
async function checkConsequences(ctx: Context, { fleet, endMs }: Shutdown): Promise<void> {
  const checked = await runStage(ctx, { endMs, share: SHARES.check }, async (stage) => {
    const own = { ...stage, signal: AbortSignal.any([stage.signal, timeoutSignal(CHECK_DEADLINE_MS)]) };
    await warnOfConsequences(own, await connectKube(own, fleet));
  });
  if ('failure' in checked) {
    const text = `webhooks that block the next start, and emptyDir data that is deleted, were not checked: ${checked.failure}`;
    ctx.emit('warning', { text });
  }
}

/** The API may have stopped with the machines. Then `up` deletes the pod that a kubelet has left Failed. */
async function cleanUpOperator(ctx: Context, { fleet, endMs }: Shutdown): Promise<void> {
  if (fleet.spec.networking.cni !== 'cilium') return;
  await runStage(ctx, { endMs, share: SHARES.check }, async (stage) => {
    const own = { ...stage, signal: AbortSignal.any([stage.signal, timeoutSignal(CLEANUP_DEADLINE_MS)]) };
    await deleteEndedOperatorPods(await connectKube(own, fleet));
  });
}

function describeOutage(shutdown: Shutdown): string {
  const expiry = firstExpiry(shutdown)?.slice(0, 10);
  return [
    `all machines and applications of cluster ${shutdown.fleet.spec.name} stop, whatever PodDisruptionBudgets say`,
    'pods without a controller do not return',
    ...(expiry === undefined ? [] : [`the first certificate expires on ${expiry}`]),
  ].join('; ');
}

function risksOfSome({ fleet, observed, machines }: Shutdown): readonly string[] {
  const names = machines.map(({ name }) => name);
  const ofQuorum = machines.some(servesApi) ? quorumRiskOfStopping(fleet.spec, observed, names) : undefined;
  const ofHosts = `${names.join(', ')} will power off without a drain, and only a person or a fence device can switch a host on`;
  return [...(ofQuorum === undefined ? [] : [ofQuorum]), ...(fleet.provider === undefined ? [ofHosts] : [])];
}

function firstExpiry({ observed, machines }: Shutdown): string | undefined {
  const ends = machines
    .flatMap(({ name }) => endsByPath(observed.machines[name]?.facts?.certificates ?? {}))
    .flatMap(({ endsMs }) => endsMs ?? []);
  return ends.length === 0 ? undefined : new Date(Math.min(...ends)).toISOString();
}

async function stopCluster(ctx: Context, shutdown: Shutdown): Promise<StopReport> {
  const { fleet, observed, endMs } = shutdown;
  const backup = await runStage(ctx, { endMs, share: SHARES.backup }, (own) => saveBackup(own, shutdown));
  if ('failure' in backup) {
    ctx.emit('warning', { text: `shutting down without a new backup: ${backup.failure}`, isLeftUndone: true });
  } else {
    const copy = await runStage(ctx, { endMs, share: SHARES.copy }, (own) =>
      copyBackup(own, fleet, observed, backup.value),
    );
    if ('failure' in copy) warnOfSingleCopy(ctx, backup.value, copy.failure);
  }
  const pause = new AbortController();
  const pausing = { ...ctx, signal: AbortSignal.any([ctx.signal, pause.signal]) };
  try {
    const applications = await runStage(ctx, { endMs, share: SHARES.applications }, async (own) => {
      ctx.emit('note', { text: 'pausing the scheduler' });
      // The pause outlasts this stage, but must not prolong it.
      const paused = connectKube(pausing, fleet).then((kube) => pauseScheduler(pausing, kube));
      await Promise.race([paused, rejectOnAbort(own.signal)]);
      await stopApplications(own, await connectKube(own, fleet), fleet);
    });
    if ('failure' in applications)
      ctx.emit('warning', { text: `the remaining applications stop with their machines: ${applications.failure}` });
    return { ...(await powerOffInOrder(ctx, shutdown)), ...('value' in backup && { backup: backup.value.name }) };
  } finally {
    pause.abort();
  }
}

function rejectOnAbort(signal: AbortSignal): Promise<never> {
  return new Promise((_resolve, reject) => {
    signal.addEventListener('abort', () => reject(abortError(signal)), { once: true });
  });
}

async function saveBackup(ctx: Context, { fleet, observed: { machines } }: Shutdown): Promise<SavedBackup> {
  const observed = await observe(ctx, fleet, { parts: ['etcd'], machines });
  // A backup of the wrong side would become the newest backup.
  refuseSplit(observed);
  const [maker] = healthyMachines(fleet.spec, observed);
  if (maker === undefined) throw new QuorateError('ETCD_UNAVAILABLE', 'no control plane has a healthy etcd member');
  const { archive = '' } = await runBackupUnit(ctx, fleet.machine(maker));
  return { name: archive, machine: maker };
}

/** Each group needs the later ones until it is off. */
function shutdownOrder(machines: readonly MachineSpec[]): readonly (readonly MachineSpec[])[] {
  const servers = machines.filter(servesApi);
  return [
    machines.filter((machine) => !servesApi(machine)),
    servers.filter(({ role }) => role === 'control-plane'),
    servers.filter(({ role }) => role !== 'control-plane'),
  ].filter((group) => group.length > 0);
}

async function powerOffInOrder(ctx: Context, { fleet, observed, machines, endMs }: Shutdown): Promise<StopReport> {
  const skipped: SkippedMachine[] = [];
  const stopped: string[] = [];
  const ownHosts: string[] = [];
  const stop = async (own: Context, machine: MachineSpec): Promise<void> => {
    const { name } = machine;
    if (fleet.provider === undefined) {
      const { facts, error } = observed.machines[name] ?? {};
      // Without facts, nothing shows that the host belongs to this cluster.
      if (facts === undefined)
        throw new QuorateError('MACHINE_UNREACHABLE', firstLine(error?.message ?? 'no response'));
      if (await isOperatorHost(own, fleet.machine(name))) {
        ownHosts.push(name);
        return;
      }
    }
    await powerOff(own, fleet, machine);
    stopped.push(name);
    ctx.emit('machine.changed', { machine: name, state: 'stopped' });
  };
  const groups = shutdownOrder(machines);
  for (const group of groups) {
    const share = group === groups.at(-1) ? SHARES.lastMachines : SHARES.machines;
    await mapLimit(group, group.length, async (machine) => {
      const outcome = await runStage(ctx, { endMs, share }, (own) => stop(own, machine));
      if ('failure' in outcome) skipped.push({ name: machine.name, reason: outcome.failure });
    });
  }
  // quorate ends with the host that it runs on.
  for (const name of ownHosts) await requestPowerOff(ctx, fleet.machine(name));
  const done = machines.map(({ name }) => name).filter((name) => stopped.includes(name) || ownHosts.includes(name));
  return { machines: done, ...(skipped.length > 0 && { skipped }) };
}
