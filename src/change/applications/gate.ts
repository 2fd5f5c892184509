// The application gate: when a machine may go out of service. ADR 0023.
import type { V1Pod } from '../../cluster/kube/api-types.ts';
import type { KubeClient } from '../../cluster/kube/client.ts';
import { toleratesCordon } from '../../cluster/nodes/drain.ts';
import { drainActionFor, podsOnNode } from '../../cluster/pods/pods.ts';
import { claimsOf } from '../../cluster/volumes/volumes.ts';
import type { Context } from '../../core/context.ts';
import { hasCode, QuorateError } from '../../core/errors.ts';
import { count } from '../../core/terminal/format.ts';
import { waitFor } from '../../core/time/wait.ts';
import { waitsForApplications } from '../../spec/settings/rolling-update.ts';
import type { Toolbox } from '../plan/toolbox.ts';
import { AWAITED, type PendingRecovery, type WorkloadBaseline } from '../plan/workload-record.ts';
import { hasBuiltInKind, objectProblems, type Rule, rulesInForce } from './objects.ts';
import { awaitApplications, awaitObjects, readAbsent } from './recovery.ts';
import { baselineOf, keptCount, serves } from './replicas.ts';
import { recordSpread } from './spread-record.ts';
import { besideDrivers } from './stop-order.ts';
import { nameOf, readWorkloads, workloadsOf } from './workloads.ts';

/** The steps of the other machines have their own timeouts. */
const TURN_DEADLINE_MS = 24 * 3_600_000;

export interface Departure {
  readonly machine: string;
  /** Selects the node's pods that stop. Absent: none does. */
  readonly stops?: (pod: V1Pod) => boolean;
  /** An earlier run has taken the machine out, which may be why applications are degraded. */
  readonly isResumed: boolean;
  readonly isCordoned?: boolean;
  /** Only some stateless pods leave, so storage and other objects do not matter. */
  readonly staysInService?: true;
}

/**
 * Waits until applications can spare the machine, records what they have, and calls `leave` with the workloads that it
 * disturbs. The machine counts as out of service until awaitApplications returns. Throws APPLICATIONS_NOT_READY.
 */
export async function throughGate<T>(
  ctx: Context,
  tools: Toolbox,
  departure: Departure,
  leave: (workloads: readonly WorkloadBaseline[]) => Promise<T>,
): Promise<T> {
  const { run, fleet } = tools;
  const { machine, stops, staysInService } = departure;
  const { left } = await run.door.use(ctx, async () => {
    const rules = staysInService ? [] : await rulesInForce(await tools.kube(ctx), fleet.spec, stops !== undefined);
    const entries = await AWAITED.read(await tools.kube(ctx));
    const earlier = entries.get(machine)?.isUndone ? undefined : entries.get(machine);
    const isResumed = departure.isResumed || earlier !== undefined;
    for (const { workloads, excused: alreadyUnhealthy, replicas } of entries.values()) {
      for (const workload of workloads) remember(tools, workload);
      run.alreadyUnhealthy ??= alreadyUnhealthy;
      run.replicas ??= replicas;
    }
    if (!isResumed) await finishEarlierRuns(ctx, tools, [...entries.keys()]);
    const { entry, needsAllOthers } = await awaitTurn(ctx, tools, departure, rules, earlier);
    if (rules.length > 0 && run.alreadyUnhealthy === undefined) await noteBeyondRepair(ctx, tools, rules);
    const { replicas } = run;
    const alreadyUnhealthy = rules.length === 0 ? undefined : [...(run.alreadyUnhealthy ?? [])];
    if (alreadyUnhealthy && !isResumed && othersOut(tools, machine).length === 0) {
      const due = await rulesBefore(await tools.kube(ctx), departure, rules);
      await awaitObjects(ctx, tools, due, { alreadyUnhealthy, replicas, when: `before ${machine}`, isAfter: false });
    }
    if (entry.workloads.length > 0 && !staysInService) await recordSpread(ctx, tools, machine);
    if (alreadyUnhealthy || entry.workloads.length + entry.daemons.length > 0)
      await AWAITED.write(await tools.kube(ctx), { [machine]: { ...entry, excused: alreadyUnhealthy, replicas } });
    run.out.set(
      machine,
      entry.daemons.map(({ uid }) => uid),
    );
    const leaving = leave(entry.workloads);
    // Replacements need the other nodes, so none is cordoned until they run.
    await (needsAllOthers ? leaving : void leaving.catch(() => {}));
    return { left: leaving };
  });
  return left;
}

/** A drained node has nothing more to take from storage, which cannot recover while the cordon keeps its pods away. */
async function rulesBefore(kube: KubeClient, departure: Departure, rules: readonly Rule[]): Promise<readonly Rule[]> {
  if (!departure.isCordoned) return rules;
  const pods = await podsOnNode(kube, departure.machine);
  const isBesideDriver = besideDrivers(pods);
  const isBystander = (pod: V1Pod) => toleratesCordon(pod) && !isBesideDriver(pod) && claimsOf(pod).length === 0;
  const isDrained = pods.every((pod) => drainActionFor(pod) === 'skip' || isBystander(pod));
  return isDrained ? rules.filter((rule) => !hasBuiltInKind(rule)) : rules;
}

function othersOut({ run }: Toolbox, machine: string): readonly string[] {
  return [...run.out.keys()].filter((name) => name !== machine);
}

/** The highest count wins: a later one may lack the pods of another machine. */
function remember({ run }: Toolbox, found: WorkloadBaseline): WorkloadBaseline {
  const known = run.before.get(found.uid);
  const best = known !== undefined && known.ready >= found.ready ? known : found;
  run.before.set(found.uid, best);
  return best;
}

/** A run that timed out, or was interrupted, after its machine had returned. */
export async function finishEarlierRuns(ctx: Context, tools: Toolbox, machines: readonly string[]): Promise<void> {
  const earlier = machines.filter((name) => !tools.run.out.has(name));
  if (earlier.length === 0) return;
  const absent = await readAbsent(await tools.kube(ctx));
  for (const name of earlier) if (!absent.has(name)) await awaitApplications(ctx, tools, name);
}

interface Survey {
  readonly entry: PendingRecovery;
  /** Why the machine cannot go together with others. */
  readonly needsAllOthers: string | undefined;
}

async function awaitTurn(
  ctx: Context,
  tools: Toolbox,
  departure: Departure,
  rules: readonly Rule[],
  earlier: PendingRecovery | undefined,
): Promise<Survey> {
  const { machine } = departure;
  const look = async (): Promise<Survey & { readonly obstacle?: string }> => {
    if (tools.run.hasFailed) throw new QuorateError('ABORTED', `${machine} was not changed: another step failed`);
    const others = othersOut(tools, machine);
    const found = await survey(ctx, tools, departure, earlier);
    const storage = rules.find(({ hasPods }) => !hasPods);
    const reason = found.needsAllOthers ?? (storage && `${storage.kind} (${storage.apiVersion}) needs one at a time`);
    return {
      ...found,
      obstacle: reason && others.length > 0 ? `${reason}; waiting for ${others.join(', ')}` : undefined,
    };
  };
  let last = await look();
  if (last.obstacle === undefined) return last;
  const isFinal = (error: unknown) => hasCode(error, 'KUBE_FAILED');
  const wait = {
    condition: `${machine} can go out of service`,
    deadlineMs: TURN_DEADLINE_MS,
    intervalMs: 2_000,
    isFinal,
  };
  await waitFor(ctx, wait, async () => {
    last = await look();
    return last.obstacle ?? true;
  });
  return last;
}

async function survey(ctx: Context, tools: Toolbox, departure: Departure, earlier?: PendingRecovery): Promise<Survey> {
  const { machine, stops } = departure;
  const { run, fleet } = tools;
  const kube = await tools.kube(ctx);
  const pods = stops && waitsForApplications(fleet.spec) ? await podsOnNode(kube, machine) : [];
  const found = await workloadsOf(
    kube,
    pods.filter((pod) => stops?.(pod) && serves(pod)),
  );
  const gone = [machine, ...run.out.keys()];
  const disturbed = new Map([...(earlier?.workloads ?? []), ...(earlier?.daemons ?? [])].map((one) => [one.uid, one]));
  let needsAllOthers: string | undefined;
  for (const [workload, state] of await readWorkloads(kube, found)) {
    const before = remember(tools, baselineOf(workload, state, run.startedMs));
    disturbed.set(before.uid, before);
    const sharing = othersOut(tools, machine).filter((name) => run.out.get(name)?.includes(before.uid)).length;
    const elsewhere = state.pods.filter((pod) => serves(pod) && !gone.includes(pod.spec?.nodeName ?? '')).length;
    const left = before.kind === 'DaemonSet' ? before.ready - sharing - 1 : elsewhere;
    if (left < keptCount(before, state, Date.now())) needsAllOthers ??= `${nameOf(before)} would keep too few pods`;
  }
  const all = [...disturbed.values()];
  const stoppedPods = stops !== undefined || earlier?.stoppedPods === true;
  const daemons = all.filter(({ kind }) => kind === 'DaemonSet');
  return { entry: { workloads: all.filter((one) => !daemons.includes(one)), daemons, stoppedPods }, needsAllOthers };
}

async function noteBeyondRepair(ctx: Context, tools: Toolbox, rules: readonly Rule[]): Promise<void> {
  const kube = await tools.kube(ctx);
  const problems = await Promise.all(rules.map((rule) => (rule.isBeyondRepair ? objectProblems(kube, rule) : [])));
  const names: string[] = [];
  const counts: Record<string, number> = {};
  for (const { object, text, isBeyondRepair, replicas } of problems.flat()) {
    if (!isBeyondRepair || object === undefined) continue;
    names.push(nameOf(object));
    const had = replicas === undefined ? 0 : replicas.healthy + replicas.rebuilding;
    if (had > 0) counts[nameOf(object)] = had;
    const waiting = had > 0 ? `waiting only for ${count(had, 'replica')} of` : 'not waiting for';
    ctx.emit('warning', { text: `${waiting} what was unhealthy before the run: ${text}` });
  }
  tools.run.alreadyUnhealthy = names;
  tools.run.replicas = counts;
}
