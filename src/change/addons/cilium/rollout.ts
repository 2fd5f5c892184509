// Cilium reads its settings only at startup, so a change is done when every agent has restarted.
import { addonDigest, addonKey } from '../../../cluster/kube/addons.ts';
import type { Observed } from '../../../cluster/observed.ts';
import { rolloutProblem, type Workload } from '../../../cluster/pods/stale-pods.ts';
import type { Context } from '../../../core/context.ts';
import { hasCode, messageOf, QuorateError } from '../../../core/errors.ts';
import { waitFor } from '../../../core/time/wait.ts';
import { CONFIG_NAME } from '../../../node/addons/cilium/config.ts';
import { ciliumObjects } from '../../../node/addons/cilium/index.ts';
import { OPERATOR } from '../../../node/addons/cilium/operator.ts';
import { DEFAULTS } from '../../../spec/defaults.ts';
import type { ClusterSpec } from '../../../spec/types.ts';
import type { Step, StepDetail } from '../../plan/step.ts';
import type { Toolbox } from '../../plan/toolbox.ts';

const AGENTS: Workload = { kind: 'DaemonSet', namespace: 'kube-system', name: 'cilium' };
const OPERATORS: Workload = { kind: 'Deployment', ...OPERATOR };
/** For each pod. An agent compiles its BPF programs when it starts. */
const POD_DEADLINE_MS = 300_000;
const HINT =
  'Cilium may reject a setting; read why: quorate kubectl -n kube-system logs -l k8s-app=cilium --tail 5 --prefix';

/** At most one step, to follow the one that applies Cilium's objects. A migration restarts agents by itself. */
export function ciliumRolloutSteps(spec: ClusterSpec, { kube }: Observed, lane: string): Step[] {
  if (spec.networking.cni !== 'cilium' || spec.networking.former !== undefined || kube === undefined) return [];
  const config = ciliumObjects(spec).find(({ metadata }) => metadata.name === CONFIG_NAME);
  const applied = config && kube.addons[addonKey(config)];
  if (config === undefined || applied === undefined || applied === addonDigest(config)) return [];
  const down = kube.nodes.filter(({ ready }) => !ready).map(({ name }) => name);
  const stalled = `Cilium's agents get their new settings only once every node is Ready; not Ready: ${down.join(', ')}`;
  return [
    {
      id: 'cilium-rollout',
      lane,
      title: "wait until Cilium's agents have restarted, one node at a time",
      why: 'their settings change',
      isImplied: 'follow-up',
      explain: async () => [...explainIdentity(spec, kube.record), ...(down.length > 0 ? [{ warning: stalled }] : [])],
      // The agent of a lost node counts as the one that may be unavailable.
      run: async (ctx, tools) =>
        down.length > 0
          ? ctx.emit('warning', { text: stalled, isLeftUndone: true })
          : awaitRollouts(ctx, tools, [AGENTS, OPERATORS], HINT),
    },
  ];
}

type Identity = { readonly clusterName?: string; readonly clusterID?: number } | undefined;

function explainIdentity(
  { networking }: ClusterSpec,
  record: { readonly cilium?: Identity } | undefined,
): StepDetail[] {
  const textOf = ({ clusterName = DEFAULTS.ciliumClusterName, clusterID = 0 }: Identity = {}) =>
    `${clusterName} (ID ${clusterID})`;
  const [was, is] = [textOf(record?.cilium), textOf(networking.cilium)];
  if (record === undefined || was === is) return [];
  const warning =
    `Cilium's cluster changes from ${was} to ${is}, and with it the identity of every pod: network policies can ` +
    'block allowed connections until you have restarted all workloads';
  return [{ warning }];
}

/** The deadline starts again whenever the rollout advances, because its length depends on the number of nodes. */
export async function awaitRollouts(
  ctx: Context,
  tools: Toolbox,
  workloads: readonly Workload[],
  hint: string,
): Promise<void> {
  for (const workload of workloads) {
    const condition = `${workload.name} runs with the new settings`;
    const seen = new Set<string | undefined>();
    const options = { condition, deadlineMs: POD_DEADLINE_MS, intervalMs: 2_000, progress: () => seen.size };
    await waitFor(ctx, options, async () => {
      const problem = await rolloutProblem(await tools.kube(ctx), workload);
      seen.add(problem);
      return problem ?? true;
    }).catch((error: unknown) => withHint(error, hint));
  }
}

function withHint(error: unknown, hint: string): never {
  if (!hasCode(error, 'WAIT_TIMED_OUT')) throw error;
  throw new QuorateError('WAIT_TIMED_OUT', messageOf(error), { cause: error, hint });
}
