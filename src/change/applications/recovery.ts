// Waits until applications have what they had before a machine went out of service.
import { type KubeClient, unlessMissing } from '../../cluster/kube/client.ts';
import { named, readNodes } from '../../cluster/observe/read-kube.ts';
import { podsOnNode } from '../../cluster/pods/pods.ts';
import type { Context } from '../../core/context.ts';
import { waitsForApplications, waitTimeout } from '../../spec/settings/rolling-update.ts';
import { rulesOf } from '../plan/modes.ts';
import type { Toolbox } from '../plan/toolbox.ts';
import { AWAITED, type PendingRecovery, type WorkloadBaseline } from '../plan/workload-record.ts';
import { awaitNoProblem, type ReadinessProblem } from './not-ready.ts';
import { objectProblems, type Rule, rulesInForce } from './objects.ts';
import { isStuck, serves, shortfall, troubleOf } from './replicas.ts';
import { belongsTo, nameOf, readWorkloads } from './workloads.ts';

/** The entries of the machines that take no pods: their Node is cordoned or gone. */
export async function readAbsent(kube: KubeClient): Promise<ReadonlyMap<string, PendingRecovery>> {
  const absent = new Map<string, PendingRecovery>();
  for (const [name, entry] of await AWAITED.read(kube)) {
    // A machine without workloads may be no node at all.
    const node = await unlessMissing(kube.get('Node', { name }));
    if (node === undefined ? entry.workloads.length > 0 : node.spec?.unschedulable) absent.set(name, entry);
  }
  return absent;
}

interface RecoveryOptions {
  /** The run deletes the machine's Node next. */
  readonly isRetiring?: boolean;
  readonly keep?: (entry: PendingRecovery) => PendingRecovery;
}

/**
 * Waits for what the machine's entry lists, and removes the entry unless `keep` gives a new one. Throws
 * APPLICATIONS_NOT_READY; the entry then stays for the next run.
 */
export async function awaitApplications(
  ctx: Context,
  tools: Toolbox,
  machine: string,
  { isRetiring = false, keep }: RecoveryOptions = {},
): Promise<void> {
  const { spec } = tools.fleet;
  const entry = (await AWAITED.read(await tools.kube(ctx))).get(machine);
  if (entry !== undefined && rulesOf(tools.run).expectsHealth) {
    if (waitsForApplications(spec)) await awaitWorkloads(ctx, tools, machine, entry, isRetiring);
    const kube = await tools.kube(ctx);
    // Storage stays degraded while a node is missing, so the last machine that returns waits for it.
    if (entry.excused !== undefined && (await readAbsent(kube)).size === 0) {
      const rules = await rulesInForce(kube, spec, entry.stoppedPods);
      await awaitObjects(ctx, tools, rules, {
        alreadyUnhealthy: entry.excused,
        replicas: entry.replicas,
        when: `after ${machine}`,
        isAfter: true,
      });
    }
  }
  const kube = await tools.kube(ctx);
  await (entry && keep ? AWAITED.write(kube, { [machine]: keep(entry) }) : AWAITED.remove(kube, machine));
  tools.run.out.delete(machine);
}

async function awaitWorkloads(
  ctx: Context,
  tools: Toolbox,
  machine: string,
  entry: PendingRecovery,
  isRetiring: boolean,
): Promise<void> {
  let { workloads, daemons } = entry;
  if (workloads.length + daemons.length === 0) return;
  const condition = `the workloads of ${machine} have as many ready pods as before`;
  await awaitNoProblem(ctx, condition, waitTimeout(tools.fleet.spec.rollingUpdate), async () => {
    const kube = await tools.kube(ctx);
    const [degraded, unready] = await Promise.all([
      degradedWorkloads(ctx, tools, { ...entry, workloads }),
      unreadyDaemons(kube, machine, daemons),
    ]);
    // What has recovered is not read again.
    workloads = degraded.map(({ object }) => object);
    daemons = unready.map(({ object }) => object);
    const problems = [...degraded, ...unready];
    if (problems.length === 0 || !isRetiring || (await readNodes(kube, named(machine)))[0]?.ready) return problems;
    // The pods of a dead node stay Terminating, and keep their names and volumes, until its Node is deleted.
    ctx.emit('warning', { text: `not waiting for the workloads of ${machine}: the node is not Ready` });
    return [];
  });
}

type DegradedWorkload = ReadinessProblem & { readonly object: WorkloadBaseline };

async function degradedWorkloads(
  ctx: Context,
  tools: Toolbox,
  { workloads, isReplaced }: PendingRecovery,
): Promise<DegradedWorkload[]> {
  const kube = await tools.kube(ctx);
  const degraded = (await readWorkloads(kube, workloads)).filter(([before, state]) => shortfall(before, state));
  const absent = degraded.some(([before, state]) => isStuck(before, state)) ? await readAbsent(kube) : [];
  return degraded.flatMap(([before, state]) => {
    const text = `${nameOf(before)}: ${shortfall(before, state)}`;
    const missed = [...absent].flatMap(([name, other]) =>
      other.workloads.some(({ uid }) => uid === before.uid) ? name : [],
    );
    if (!isStuck(before, state) || (missed.length === 0 && !isReplaced)) return [{ object: before, text }];
    // If another machine of this run is missing, its step waits for the rest.
    if (missed.filter((name) => tools.run.out.has(name)).length < 2) {
      ctx.emit('warning', { text: `not waiting for ${text}` });
      tools.run.before.delete(before.uid);
    }
    return [];
  });
}

async function unreadyDaemons(
  kube: KubeClient,
  node: string,
  daemons: readonly WorkloadBaseline[],
): Promise<DegradedWorkload[]> {
  const here = daemons.length === 0 ? [] : await podsOnNode(kube, node);
  const podsOf = (daemon: WorkloadBaseline) => here.filter((pod) => belongsTo(pod, daemon));
  const unready = daemons.filter((daemon) => podsOf(daemon).length > 0 && !podsOf(daemon).some(serves));
  return (await readWorkloads(kube, unready)).flatMap(([object, { isAccepted }]) =>
    isAccepted
      ? []
      : { object, text: `${nameOf(object)}: no ready pod on ${node}${troubleOf({ pods: podsOf(object) })}` },
  );
}

interface ObjectWait {
  readonly alreadyUnhealthy: readonly string[];
  readonly replicas: PendingRecovery['replicas'];
  /** `after w1` */
  readonly when: string;
  /** A status from before the wait does not count. */
  readonly isAfter: boolean;
}

/** Throws APPLICATIONS_NOT_READY. */
export async function awaitObjects(
  ctx: Context,
  tools: Toolbox,
  rules: readonly Rule[],
  { alreadyUnhealthy, replicas, when, isAfter }: ObjectWait,
): Promise<void> {
  for (const rule of rules) {
    const polls = isAfter ? new Map<string, string | undefined>() : undefined;
    const condition = `${rule.name ?? 'each'} ${rule.kind} (${rule.apiVersion}) is healthy ${when}`;
    await awaitNoProblem(ctx, condition, waitTimeout(tools.fleet.spec.rollingUpdate, rule), async () => {
      const problems = await objectProblems(await tools.kube(ctx), rule, polls);
      return problems.flatMap((problem): ReadinessProblem[] => {
        const { object, isDown, text } = problem;
        if (isDown || object === undefined || !alreadyUnhealthy.includes(nameOf(object))) return [problem];
        const before = replicas?.[nameOf(object)] ?? 0;
        const healthy = problem.replicas?.healthy ?? 0;
        return healthy < before ? [{ object, text: `${text}, with ${healthy} of ${before} replicas healthy` }] : [];
      });
    });
  }
}
