// The phases for spec.addons. Only `up` has them: a chart that fails must not block a recovery or a rotation.
import { pullArtifacts } from '../../artifacts/pull.ts';
import { readContent } from '../../charts/content.ts';
import { type Decision, decide, type Removal, removalsOf } from '../../charts/decide.ts';
import { explainChart, explainManifests, explainRemoval } from '../../charts/explain.ts';
import { obtainChart } from '../../charts/fetch.ts';
import { helmFinder } from '../../charts/helm.ts';
import { applyManifests, deleteObjects, refuseForeignObjects } from '../../charts/manifests.ts';
import { applyChart, removeChart } from '../../charts/release.ts';
import { type AddonTools, addonTools, recordOf } from '../../charts/run.ts';
import { NO_CHARTS } from '../../cluster/charts/observe.ts';
import { deleteRecord, readRecords, writeRecord } from '../../cluster/charts/record.ts';
import { readNodes } from '../../cluster/kube/read.ts';
import { nodesWithoutNetwork } from '../../cluster/kube/without-network.ts';
import type { Observed } from '../../cluster/observe/observed.ts';
import { clusterView } from '../../cluster/view.ts';
import type { Context } from '../../core/context.ts';
import { hasCode, messageOf, QuorateError } from '../../core/errors.ts';
import { count } from '../../core/terminal/format.ts';
import { waitFor } from '../../core/wait.ts';
import { type AddonEntry, describeSource, listsAddons, namespaceOf, timeoutOf } from '../../spec/charts.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import type { Phase, Step, StepDetail } from '../step.ts';
import type { Toolbox } from '../toolbox.ts';

const lane = 'listed-addons';
/** A plan must not hang on a repository that only a bundle can replace. */
const PLAN_TIMEOUT_MS = 30_000;

interface Work {
  readonly removals: readonly Removal[];
  readonly decisions: readonly Decision[];
}

/** Nothing while the add-ons of an existing cluster cannot be read. */
function workOf(spec: ClusterSpec, observed: Observed): Work {
  const installed = observed.charts ?? (clusterView(spec, observed).life === 'new' ? NO_CHARTS : undefined);
  if (installed === undefined || installed.problem !== undefined) return { removals: [], decisions: [] };
  const entries = spec.addons ?? [];
  return {
    removals: removalsOf(entries, installed),
    decisions: entries.map((entry) => decide(entry, observed.chartFiles, installed)),
  };
}

/** What the confirmed plan removes. */
class ConfirmedRemovals extends Set<string> {}

/** The first phase: a wrong file or version must fail before any machine changes. */
export const prepareAddons: Phase = {
  id: 'prepare-addons',
  title: 'Prepare the add-ons',
  appliesTo: listsAddons,
  needs: ['kube'],
  plan: (spec, observed) => {
    const { removals, decisions } = workOf(spec, observed);
    const entries = decisions.filter(({ action }) => action === 'apply').map(({ entry }) => entry);
    const names = [...removals.map(({ record }) => record), ...entries].map(({ name }) => name);
    if (names.length === 0) return [];
    const needsHelm = entries.some(({ chart }) => chart) || removals.some(({ latest }) => latest);
    const run: Step['run'] = async (ctx, toolbox) => {
      const tools = toolsOf(ctx, toolbox);
      for (const entry of entries) {
        const { objects } = await readContent(spec, entry);
        if (observed.kube !== undefined && !entry.handOver) await refuseForeignObjects(tools, entry, objects);
      }
      if (needsHelm) await tools.helm();
      for (const entry of entries.filter(({ chart }) => chart)) await obtainChart(ctx, spec, entry, tools);
      return new ConfirmedRemovals(removals.map(({ record }) => record.name));
    };
    const title = `${needsHelm ? 'get Helm and the charts, and ' : ''}check ${count(names.length, 'add-on')} (${names.join(', ')})`;
    return [{ id: 'prepare-addons', lane, title, why: 'before anything changes', run }];
  },
};

/** The last phase, so that a failing chart leaves no change of the cluster unfinished. */
export const applyAddons: Phase = {
  id: 'apply-addons',
  title: 'Apply the add-ons',
  appliesTo: listsAddons,
  needs: ['kube'],
  plan: (spec, observed, results) => {
    if (results !== undefined) refuseUnread(observed);
    const { removals, decisions } = workOf(spec, observed);
    // If the API was down when the plan was made, nobody has seen these removals.
    const isConfirmed = ({ record }: Removal) =>
      results?.some((result) => result instanceof ConfirmedRemovals && result.has(record.name)) ?? true;
    return [
      ...removals.filter(isConfirmed).map(removalStep),
      ...decisions.flatMap((decision) => [...entrySteps(decision), ...networkSteps(spec, observed, decision)]),
    ];
  },
};

function refuseUnread({ charts, kubeError }: Observed): void {
  if (charts !== undefined && charts.problem === undefined) return;
  const why = charts?.problem ?? kubeError?.message ?? 'no API server is ready';
  throw new QuorateError('API_UNREACHABLE', `the add-ons cannot be read: ${why}`, { hint: 'run again: quorate up' });
}

function toolsOf(ctx: Context, { fleet: { spec }, kube, artifacts, bundle }: Toolbox): AddonTools {
  const helm = helmFinder(ctx, spec, (wanted) => artifacts(ctx, wanted));
  return addonTools({ ctx, spec, helm, bundle, kube: () => kube(ctx) });
}

/** A plan compiles nothing. What it cannot find out is a warning. */
function explaining(lines: (tools: AddonTools) => Promise<readonly string[]>, warning?: string): Step['explain'] {
  return async (ctx, { fleet: { spec }, kube }) => {
    const helm = helmFinder(ctx, spec, (wanted) =>
      pullArtifacts(ctx, wanted, { neverBuilds: true }).catch((error: unknown) => {
        throw hasCode(error, 'ARTIFACT_UNAVAILABLE')
          ? new Error('Helm is not cached; run: quorate artifacts pull helm')
          : error;
      }),
    );
    const warnings: readonly StepDetail[] = warning === undefined ? [] : [{ warning }];
    try {
      const tools = addonTools({ ctx, spec, helm, timeoutMs: PLAN_TIMEOUT_MS, kube: () => kube(ctx) });
      return [...warnings, ...(await lines(tools))];
    } catch (error) {
      if (hasCode(error, 'ABORTED')) throw error;
      return [...warnings, { warning: messageOf(error) }];
    }
  };
}

function removalStep({ record, stays, latest }: Removal): Step {
  const { name } = record;
  const run: Step['run'] = async (ctx, toolbox) => {
    const tools = toolsOf(ctx, toolbox);
    if (stays === undefined && latest !== undefined) await removeChart(tools, record);
    else if (stays === undefined) {
      await writeRecord(tools.api, { ...record, unfinished: 'removal' });
      await deleteObjects(tools, record);
    }
    await deleteRecord(tools.api, name);
  };
  if (stays !== undefined)
    return {
      id: `${name}/forget`,
      lane,
      title: `forget add-on ${name}, and delete none of its objects`,
      why: stays,
      run,
    };
  const warning = `add-on ${name} is removed; its namespaces, CustomResourceDefinitions and volumes are kept`;
  const explain = explaining((tools) => explainRemoval(tools, record, latest), warning);
  return { id: `${name}/remove`, lane, title: `remove add-on ${name}`, why: 'no longer in cluster.yaml', explain, run };
}

/** A step that is tried again must see what its first attempt has written. */
async function freshRecord({ api }: AddonTools, { name }: AddonEntry) {
  return (await readRecords(api)).find((record) => record.name === name);
}

function entrySteps({ entry, record, history, action, why, warning }: Decision): Step[] {
  if (action === 'none' || action === 'skip') return [];
  const { name, chart } = entry;
  const handOver: Step = {
    id: `${name}/hand-over`,
    lane,
    title: `hand over add-on ${name}: quorate will neither change nor remove it`,
    why: 'cluster.yaml has handOver',
    run: async (ctx, toolbox) => {
      const tools = toolsOf(ctx, toolbox);
      await writeRecord(tools.api, { ...recordOf(entry, await freshRecord(tools, entry)), handedOver: true });
    },
  };
  if (action === 'hand-over') return [handOver];
  const installed = history.find(({ status }) => status === 'deployed');
  const verb = chart === undefined ? 'apply' : installed === undefined ? 'install' : 'upgrade';
  const apply: Step = {
    id: `${name}/apply`,
    lane,
    title: `${verb} add-on ${name} in namespace ${namespaceOf(entry)} (${describeSource(entry)})`,
    why,
    explain: explaining(
      (tools) => (chart === undefined ? explainManifests(tools, entry, record) : explainChart(tools, entry, installed)),
      warning,
    ),
    run: async (ctx, toolbox) => {
      const tools = toolsOf(ctx, toolbox);
      await (chart === undefined ? applyManifests : applyChart)(tools, entry, await freshRecord(tools, entry));
    },
  };
  return entry.handOver ? [apply, handOver] : [apply];
}

/** Also after nodes have joined. The wait for health excuses nodes without a pod network. */
function networkSteps(spec: ClusterSpec, observed: Observed, { entry, action }: Decision): Step[] {
  if (!entry.podNetwork) return [];
  if (action !== 'apply' && nodesWithoutNetwork(spec, observed.kube?.nodes).length === 0) return [];
  const condition = 'every node has the pod network';
  const run: Step['run'] = (ctx, { kube }) =>
    waitFor(ctx, { condition, deadlineMs: timeoutOf(entry), intervalMs: 1_000 }, async () => {
      const waiting = nodesWithoutNetwork(spec, await readNodes(await kube(ctx)));
      return waiting.length === 0 || `add-on ${entry.name} has not configured it on ${waiting.join(', ')}`;
    });
  return [
    { id: `${entry.name}/network`, lane, title: `wait until ${condition}`, why: `${entry.name} provides it`, run },
  ];
}
