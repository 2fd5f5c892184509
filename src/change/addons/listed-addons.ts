// The phases for spec.addons. Only `up` has them: a chart that fails must not block a recovery or a rotation.

import { pullArtifacts } from '../../artifacts/pull.ts';
import { readContent } from '../../charts/content.ts';
import { type Decision, decide, type Removal, removalsOf } from '../../charts/decide.ts';
import { explainChart, explainManifests, explainRemoval } from '../../charts/explain.ts';
import { obtainChart } from '../../charts/fetch.ts';
import { helmFinder } from '../../charts/helm.ts';
import { applyManifests, deleteObjects, refuseForeignObjects } from '../../charts/manifests.ts';
import { applyChart, removeChart } from '../../charts/release.ts';
import { type Rename, renamesOf, withRenames } from '../../charts/rename.ts';
import { type AddonTools, addonTools, recordOf } from '../../charts/run.ts';
import { tryEntry } from '../../charts/try-entry.ts';
import { NO_CHARTS } from '../../cluster/addons/charts/observe.ts';
import { type AddonRecord, deleteRecord, readRecords, writeRecord } from '../../cluster/addons/charts/record.ts';
import { nodesWithoutNetwork } from '../../cluster/nodes/without-network.ts';
import { readNodes } from '../../cluster/observe/read-kube.ts';
import type { Observed } from '../../cluster/observed.ts';
import type { Context } from '../../core/context.ts';
import { hasCode, messageOf } from '../../core/errors.ts';
import { count } from '../../core/terminal/format.ts';
import { waitFor } from '../../core/time/wait.ts';
import { type AddonEntry, describeSource, listsAddons, timeoutOf } from '../../spec/settings/charts.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import type { Phase, Step, StepDetail } from '../plan/step.ts';
import type { Toolbox } from '../plan/toolbox.ts';

const lane = 'listed-addons';
/** A plan must not hang on a repository that only a bundle can replace. */
const PLAN_TIMEOUT_MS = 30_000;

interface Work {
  readonly renames: readonly Rename[];
  readonly removals: readonly Removal[];
  readonly decisions: readonly Decision[];
}

/** Nothing while the add-ons cannot be read: that must not block the other phases. applyAddons waits for them. */
function workOf(spec: ClusterSpec, observed: Observed): Work {
  const { charts = NO_CHARTS } = observed;
  if (charts.problem !== undefined) return { renames: [], removals: [], decisions: [] };
  const entries = spec.addons ?? [];
  const renames = renamesOf(entries, charts);
  const installed = withRenames(charts, renames);
  return {
    renames,
    removals: removalsOf(entries, installed),
    decisions: entries.map((entry) => decide(entry, observed.chartFiles, installed)),
  };
}

/** The first phase: a wrong file or version must fail before any machine changes. */
export const prepareAddons: Phase = {
  id: 'prepare-addons',
  title: 'Prepare the add-ons',
  isImplied: 'follow-up',
  appliesTo: listsAddons,
  needs: 'api',
  plan: (spec, observed) => {
    const { removals, decisions } = workOf(spec, observed);
    const changed = decisions.filter(({ action }) => action === 'apply');
    const entries = changed.map(({ entry }) => entry);
    const names = [...removals.map(({ record }) => record), ...entries].map(({ name }) => name);
    if (names.length === 0) return [];
    const charts = entries.filter(({ chart }) => chart);
    const needsHelm = charts.length > 0 || removals.some(({ action }) => action === 'uninstall-chart');
    const run: Step['run'] = async (ctx, toolbox) => {
      const tools = toolsOf(ctx, toolbox);
      for (const entry of entries) {
        const { objects } = await readContent(spec, entry);
        const checksOwnership = observed.kube !== undefined && !entry.handOver && removals.length === 0;
        if (checksOwnership) await refuseForeignObjects(tools, entry, objects);
      }
      if (needsHelm) await tools.helm();
      for (const entry of charts) await obtainChart(ctx, spec, entry, tools);
      if (removals.length === 0) return;
      // A removal cannot be rolled back, so the changed entries are tried before it.
      const removed = removals.filter(({ action }) => action !== 'forget').map(({ record }) => record);
      for (const decision of changed) await tryEntry(tools, decision, removed);
    };
    const check = `check ${count(names.length, 'add-on')} (${names.join(', ')})`;
    const title = needsHelm ? `get Helm and the charts, and ${check}` : check;
    return [{ id: 'prepare-addons', lane, title, why: 'before anything changes', run }];
  },
};

/** The last phase, so that a failing chart leaves no change of the cluster unfinished. */
export const applyAddons: Phase = {
  id: 'apply-addons',
  title: 'Apply the add-ons',
  appliesTo: listsAddons,
  needs: 'api',
  lacks: ({ charts }) => (charts?.problem === undefined ? undefined : `cannot read the add-ons: ${charts.problem}`),
  plan: (spec, observed) => {
    const { renames, removals, decisions } = workOf(spec, observed);
    return [
      ...renames.map(renameStep),
      ...removals.map(removalStep),
      ...decisions.flatMap((decision) => [
        ...entrySteps(decision, observed.kube === undefined),
        ...networkSteps(spec, observed, decision),
      ]),
    ];
  },
};

function toolsOf(ctx: Context, { fleet: { spec }, kube, artifacts, bundle }: Toolbox): AddonTools {
  const helm = helmFinder(ctx, spec, (wanted) => artifacts(ctx, wanted));
  return addonTools({ ctx, spec, helm, bundle, kube: () => kube(ctx) });
}

/** A plan compiles nothing. What it cannot find out is a warning. */
function explaining(lines: (tools: AddonTools) => Promise<readonly StepDetail[]>, warning?: string): Step['explain'] {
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

/** The new record comes first: with both, the next run only forgets the old one. */
function renameStep({ from, record }: Rename): Step {
  const run: Step['run'] = async (ctx, toolbox) => {
    const { api } = toolsOf(ctx, toolbox);
    await writeRecord(api, record);
    await deleteRecord(api, from);
  };
  const details = [`it keeps release ${record.release} in namespace ${record.namespace}, with all objects and data`];
  return {
    id: `${record.name}/rename`,
    lane,
    title: `rename add-on ${from} to ${record.name}`,
    why: 'it has the same chart',
    details,
    run,
  };
}

function forgetStep({ name }: AddonRecord, why: string): Step {
  const run: Step['run'] = async (ctx, toolbox) => {
    await deleteRecord(toolsOf(ctx, toolbox).api, name);
  };
  return { id: `${name}/forget`, lane, title: `forget add-on ${name}, and delete none of its objects`, why, run };
}

function removalStep(removal: Removal): Step {
  if (removal.action === 'forget') return forgetStep(removal.record, removal.why);
  const { record } = removal;
  const { name } = record;
  const run: Step['run'] = async (ctx, toolbox) => {
    const tools = toolsOf(ctx, toolbox);
    if (removal.action === 'uninstall-chart') {
      await removeChart(tools, record);
    } else {
      await writeRecord(tools.api, { ...record, unfinished: 'removal' });
      await deleteObjects(tools, record);
    }
    await deleteRecord(tools.api, name);
  };
  const revision = removal.action === 'uninstall-chart' ? removal.revision : undefined;
  const warning = `add-on ${name} is removed; its namespaces, CustomResourceDefinitions and volumes are kept, and Secrets with the volumes`;
  const explain = explaining((tools) => explainRemoval(tools, record, revision), warning);
  return { id: `${name}/remove`, lane, title: `remove add-on ${name}`, why: 'no longer in cluster.yaml', explain, run };
}

/** A step that is tried again must see what its first attempt has written. */
async function freshRecord({ api }: AddonTools, { name }: AddonEntry): Promise<AddonRecord | undefined> {
  return (await readRecords(api)).find((record) => record.name === name);
}

function entrySteps(decision: Decision, isNewCluster: boolean): Step[] {
  const { entry, action } = decision;
  if (action === 'none' || action === 'skip') return [];
  if (action === 'hand-over') return [handOverStep(entry)];
  const apply = applyStep(decision, isNewCluster);
  return entry.handOver ? [apply, handOverStep(entry)] : [apply];
}

function handOverStep(entry: AddonEntry): Step {
  return {
    id: `${entry.name}/hand-over`,
    lane,
    title: `hand over add-on ${entry.name}: quorate will neither change nor remove it`,
    why: 'cluster.yaml has handOver',
    run: async (ctx, toolbox) => {
      const tools = toolsOf(ctx, toolbox);
      await writeRecord(tools.api, { ...recordOf(entry, await freshRecord(tools, entry)), handedOver: true });
    },
  };
}

function verbOf({ entry, history }: Decision): string {
  if (entry.chart === undefined) return 'apply';
  return history.some(({ status }) => status === 'deployed') ? 'upgrade' : 'install';
}

function applyStep(decision: Decision, isNewCluster: boolean): Step {
  const { entry, record, why, warning } = decision;
  const { namespace } = recordOf(entry, record);
  const explain = entry.chart === undefined ? explainManifests : explainChart;
  const apply = entry.chart === undefined ? applyManifests : applyChart;
  return {
    id: `${entry.name}/apply`,
    lane,
    title: `${verbOf(decision)} add-on ${entry.name} in namespace ${namespace} (${describeSource(entry)})`,
    why,
    targets: [{ name: `add-on ${entry.name}`, from: JSON.stringify([record?.applied, decision.history[0]?.revision]) }],
    explain: explaining((tools) => explain(tools, decision, isNewCluster), warning),
    run: async (ctx, toolbox) => {
      const tools = toolsOf(ctx, toolbox);
      await apply(tools, entry, await freshRecord(tools, entry));
    },
  };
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
