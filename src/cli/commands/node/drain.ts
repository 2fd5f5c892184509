import { Argument, Option } from 'commander';
import { forecastDrain, interruptionWarning } from '../../../assess/drains.ts';
import { blockerWarnings } from '../../../change/applications/explain-drain.ts';
import { explainRebalance, type RebalanceReport, rebalance } from '../../../change/applications/rebalance.ts';
import { awaitApplications } from '../../../change/applications/recovery.ts';
import { changeCluster } from '../../../change/engine/change-cluster.ts';
import { quorumRiskOfStopping } from '../../../change/engine/gate.ts';
import { createToolbox } from '../../../change/engine/toolbox.ts';
import { writersFreed } from '../../../change/fencing/evicted-writers.ts';
import { reportingCordons } from '../../../change/lifecycle/failed-drain.ts';
import { moveVolumes } from '../../../change/lifecycle/move-volumes.ts';
import { takeOut } from '../../../change/lifecycle/out-of-service.ts';
import { openFleet } from '../../../change/open/open-fleet.ts';
import type { AffectedVolume } from '../../../change/plan/affected-volumes.ts';
import { describeIrreversible, type Irreversible } from '../../../change/plan/irreversible.ts';
import { explainMoves } from '../../../change/volumes/move/explain.ts';
import { type MovePlan, namesIn, planMoves } from '../../../change/volumes/move/plan.ts';
import type { KubeClient } from '../../../cluster/kube/client.ts';
import { connectKube } from '../../../cluster/kube/connect.ts';
import { cordonNode } from '../../../cluster/nodes/cordon.ts';
import { observe } from '../../../cluster/observe/observe.ts';
import type { Observation } from '../../../cluster/observed.ts';
import type { Context } from '../../../core/context.ts';
import { QuorateError } from '../../../core/errors.ts';
import { count } from '../../../core/terminal/format.ts';
import type { Theme } from '../../../core/terminal/theme.ts';
import { type Timeout, unscaled } from '../../../core/time/time-factor.ts';
import { formatDuration } from '../../../core/time/wait.ts';
import type { Fleet } from '../../../machines/fleet.ts';
import { waitsForApplications } from '../../../spec/settings/rolling-update.ts';
import type { ClusterSpec } from '../../../spec/types.ts';
import type { CommandDefinition, Invocation, Result, Session } from '../../command.ts';
import { confirmEffects } from '../../irreversible.ts';
import { confirmOption } from '../../options/global-options.ts';
import { rebalanceLines } from '../../screens/rebalance.ts';
import { volumeResults } from '../../screens/volumes.ts';
import { nodesNamed } from './scheduling.ts';

export const command: CommandDefinition = {
  kind: 'NodeDrain',
  description:
    'Cordons nodes and evicts their pods, one node at a time, as kubectl drain --ignore-daemonsets --delete-emptydir-data does. It keeps the last ready replica and the majority of a StatefulSet while waiting can help, and returns when the evicted pods that can run elsewhere are ready, and spread again. When a PodDisruptionBudget blocks an eviction, quorate names it and tries again until the deadline (10m for each node, or --timeout for all). It waits as long again until their volumes are unmounted and detached, and evicts storage last. Pods without a controller are refused unless you pass --force. On a node that is not Ready, a pod that alone may write a volume needs evidence that the machine is off, as for quorate node fence. Pods with a local volume stay Pending unless you pass --move-volumes. It asks first, names the Services that would lose all their endpoints, and warns if etcd could lose its quorum with one of the machines down.',
  examples: [
    ['quorate node drain worker1', 'ask first'],
    ['quorate node drain worker1 --yes --timeout 5m', 'in a script'],
    ['quorate node drain worker1 --force', 'also pods without a controller'],
    ['quorate node drain worker1 --move-volumes', 'local volumes go with their pods'],
  ],
  takes: ['cluster', 'act'],
  arguments: [new Argument('<nodes...>', 'names, as shown by quorate node list')],
  options: [
    new Option('--force', 'also delete pods without a controller, which are not recreated'),
    new Option('--move-volumes', 'move local volumes to other nodes, one at a time; refuses if one cannot move'),
    confirmOption('nodes whose machines you have seen switched off: w1,w2'),
  ],
};

/** The cluster access that a drain needs. */
export interface DrainTools {
  readonly spec: ClusterSpec;
  readonly fleet: Fleet;
  readonly kube: KubeClient;
  /** Observes the whole cluster, for the quorum. */
  observe(): Promise<Observation>;
}

export interface NodeDrainOptions {
  /**
   * Asked before anything is changed; `risk` says how etcd could lose its quorum. Returns the names that a person has
   * confirmed, and throws to decline.
   */
  readonly confirm: (
    nodes: readonly string[],
    risk: string | undefined,
    irreversible: readonly Irreversible[],
  ) => Promise<readonly string[]>;
  /** Also deletes pods without a controller. */
  readonly force?: boolean;
  readonly moveVolumes?: boolean;
  /** The timeout per node, in milliseconds. */
  readonly deadlineMs?: Timeout;
}

export interface NodeDrainReport extends RebalanceReport {
  readonly nodes: readonly {
    readonly name: string;
    readonly evicted: readonly string[];
    readonly left: readonly string[];
  }[];
  /** With --move-volumes. */
  readonly volumes?: readonly AffectedVolume[];
  readonly durationMs: number;
}

/** The nodes stay cordoned. Throws NODE_NOT_FOUND, LOCKED, and the errors of takeOut and awaitApplications. */
export async function drainNodes(
  ctx: Context,
  tools: DrainTools,
  names: readonly string[],
  { confirm, force = false, moveVolumes: movesVolumes, deadlineMs }: NodeDrainOptions,
): Promise<NodeDrainReport> {
  const { spec, fleet, kube } = tools;
  const start = Date.now();
  const nodes = await nodesNamed(kube, names);
  const drained = await changeCluster(ctx, spec, { verb: 'node drain', changes: nodes }, async ({ alone }) => {
    const observed = await tools.observe();
    const steps = { ...createToolbox(fleet), kube: async () => kube };
    const effects = (await Promise.all(nodes.map((name) => writersFreed(ctx, steps, name)))).flat();
    steps.run.evidence.confirm(await confirm(nodes, quorumRiskOfStopping(spec, observed, nodes), effects));
    steps.run.evidence.agree(effects);
    // A node that is lost only during the drain has not been seen off.
    steps.run.evidence.disregard(nodes);
    const drainAll = async (own: Context) => {
      const done: NodeDrainReport['nodes'][number][] = [];
      const volumes: AffectedVolume[] = [];
      for (const name of nodes) {
        const drain = { force, deadlineMs, isNeeded: true, freesWriters: true, isUsers: true } as const;
        const machine = { name, role: 'worker' } as const;
        const evacuation = { sources: nodes, machine, force, deadlineMs, accept: refuseStuck };
        if (movesVolumes) volumes.push(...(await moveVolumes(own, steps, evacuation)));
        done.push({ name, ...(await takeOut(own, steps, { machine, what: 'drain', drain })) });
        // An interrupted change may have cordoned the node. The cordon is the user's from here on.
        await cordonNode(kube, name);
        await awaitApplications(own, steps, name);
      }
      return { nodes: done, ...(movesVolumes && { volumes }), ...(await rebalance(own, steps)) };
    };
    return alone({ fleet, observed }, (own) => reportingCordons(steps.run, () => drainAll(own)));
  });
  return { ...drained, durationMs: Date.now() - start };
}

export async function run(
  session: Session,
  { args: [names], options }: Invocation<Pick<NodeDrainOptions, 'force' | 'moveVolumes'>, [names: string[]]>,
): Promise<Result> {
  const { ctx } = session;
  const { timeoutMs } = session.options;
  const spec = await session.spec();
  const fleet = openFleet(ctx, spec);
  const tools = { spec, fleet, kube: await connectKube(ctx, fleet), observe: () => observe(ctx, fleet) };
  const report = await drainNodes(ctx, tools, names, {
    ...options,
    ...(timeoutMs === undefined ? {} : { deadlineMs: unscaled(timeoutMs) }),
    confirm: async (nodes, risk, irreversible) => {
      const access = { fleet, kube: async () => tools.kube };
      const request = { sources: nodes, force: options.force ?? false };
      const { moves = [], stuck = [] } = options.moveVolumes ? await planMoves(ctx, access, request) : {};
      await refuseStuck(stuck);
      const moving = (await explainMoves(ctx, access, moves)).map((one) => (typeof one === 'string' ? one : one.text));
      const outages = await outageWarnings(ctx, tools, nodes, namesIn(moves));
      const warnings = [...moving, ...outages, ...irreversible.map(describeIrreversible), ...(risk ? [risk] : [])];
      const details = () => ['cordons each node and evicts its pods', ...explainRebalance(spec)].join('\n');
      const text =
        risk === undefined ? `Evict all pods from ${nodes.join(', ')}?` : `Drain ${nodes.join(', ')} anyway?`;
      return confirmEffects(session, { text, details, warnings, irreversible });
    },
  });
  return { data: report, text: (theme) => renderDrain(report, theme) };
}

async function refuseStuck(stuck: MovePlan['stuck']): Promise<void> {
  if (stuck.length > 0) throw new QuorateError('VOLUME_NOT_MOVED', stuck.map(({ text }) => text).join('\n'));
}

async function outageWarnings(
  ctx: Context,
  { spec, kube }: DrainTools,
  nodes: readonly string[],
  moving: readonly string[],
): Promise<string[]> {
  const isPaced = waitsForApplications(spec);
  const forecasts = await Promise.all(
    nodes.map((node, index) => forecastDrain(ctx, kube, node, { isPaced, moving, others: nodes.slice(0, index) })),
  );
  const services = forecasts.flatMap(({ interrupts }) => interrupts.map(({ service }) => service));
  const others = forecasts.flatMap(({ outages, unknown }) => [...outages, ...(unknown === undefined ? [] : [unknown])]);
  const blocked = nodes.flatMap((node, index) => blockerWarnings(node, forecasts[index]?.blockers ?? []));
  return [...blocked, ...interruptionWarning(services), ...new Set(others)];
}

export function renderDrain(report: NodeDrainReport, theme: Theme): string {
  const { nodes, durationMs } = report;
  const { style, glyphs, waitedMs } = theme;
  const lines = nodes.map(({ name, evicted, left }) => {
    const waiting = left.length === 0 ? '' : style.yellow(`, ${left.length} of them still running`);
    return `${style.green(glyphs.ok)} drained ${name}: ${count(evicted.length, 'pod')} evicted${waiting}`;
  });
  const undo = `quorate node uncordon ${nodes.map(({ name }) => name).join(' ')}`;
  return [
    ...lines,
    ...volumeResults(report.volumes, theme),
    ...rebalanceLines(report, theme),
    `  ${style.dim(formatDuration(waitedMs ?? durationMs))}  to uncordon: ${undo}`,
  ].join('\n');
}
