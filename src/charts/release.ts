// Installs, upgrades and removes the release of a chart.
import { WORKLOAD_KINDS } from '../cluster/addons/charts/observe.ts';
import {
  type AddonRecord,
  ENTRY_LABEL,
  type ObjectRef,
  releaseName,
  writeRecord,
} from '../cluster/addons/charts/record.ts';
import {
  historyOf,
  isPending,
  listRevisions,
  type Revision,
  readRelease,
  rewriteRelease,
} from '../cluster/addons/charts/releases.ts';
import { messageOf, QuorateError } from '../core/errors.ts';
import { writeYaml } from '../core/formats/yaml.ts';
import { scaled } from '../core/time/time-factor.ts';
import { waitFor } from '../core/time/wait.ts';
import type { KubeObject } from '../node/object.ts';
import { type AddonEntry, namespaceOf, timeoutOf, withRollbackTimeout } from '../spec/settings/charts.ts';
import { addonFailure, type EntryContent, type Mask, maskOf, readContent } from './content.ts';
import { createDefinitions, missingDefinitions } from './definitions.ts';
import { obtainChart } from './fetch.ts';
import { type Helm, valueArguments, withHelm } from './helm.ts';
import { disownClaims, markAsKept } from './keep.ts';
import { prepareNamespace } from './namespace.ts';
import { droppedFrom, keptOf, parseObjects, refOf } from './objects.ts';
import { checkOwnership, takeKept } from './ownership.ts';
import { firstUnready } from './ready.ts';
import { renderChart } from './render.ts';
import { type AddonTools, appliedVersion, recordOf } from './run.ts';
import { withoutStuckPods } from './stuck-pods.ts';

/** Fields that were changed with kubectl must not make an upgrade fail. */
const APPLY = ['--server-side=true', '--force-conflicts'];
const WAIT = ['--wait', '--wait-for-jobs'];
/** Helm's timeout applies to each hook and each wait. */
const TIMEOUTS_PER_COMMAND = 10;

async function historyFor({ api }: AddonTools, record: AddonRecord): Promise<readonly Revision[]> {
  const name = releaseName(record);
  return historyOf(await listRevisions(api, [name]), name, record.namespace);
}

/** Returns Helm's error. */
async function helmOn(helm: Helm, record: AddonRecord, verb: string, args: readonly string[]) {
  const timeoutMs = timeoutOf(record);
  const common = [verb, releaseName(record), `--namespace=${record.namespace}`, `--timeout=${scaled(timeoutMs)}ms`];
  return (await helm.run([...common, ...args], Math.max(timeoutMs, 60_000) * TIMEOUTS_PER_COMMAND)).error;
}

export async function objectsOfRevision({ api }: AddonTools, revision?: Revision): Promise<readonly KubeObject[]> {
  return revision === undefined ? [] : parseObjects((await readRelease(api, revision)).manifest ?? '');
}

function workloadsIn(objects: readonly KubeObject[], { namespace }: AddonRecord): ObjectRef[] {
  return objects.filter(({ kind }) => WORKLOAD_KINDS.includes(kind)).map((object) => refOf(object, namespace));
}

export function foreignRelease(entry: AddonEntry): QuorateError {
  const text = `Helm release ${namespaceOf(entry)}/${entry.name} exists, and quorate did not install it`;
  return new QuorateError('ADDON_CONFLICT', text, {
    hint: 'rename the entry of spec.addons; or give it the values of that release, and add takeOver: true',
    data: { addon: entry.name },
  });
}

/** A failed upgrade is rolled back. A failed first install stays. Throws ADDON_FAILED, ADDON_CONFLICT. */
export async function applyChart(tools: AddonTools, entry: AddonEntry, before: AddonRecord | undefined): Promise<void> {
  const { ctx, spec, api } = tools;
  const content = await readContent(spec, entry);
  const chart = await obtainChart(ctx, spec, entry, tools);
  const record = recordOf(entry, before);
  const [found] = await historyFor(tools, record);
  if (found !== undefined && !found.isOurs && !entry.takeOver) throw foreignRelease(entry);
  if (before?.unfinished === undefined) await awaitOtherHelm(tools, record);
  await prepareNamespace(api, entry, before);
  let mask = content.mask;
  await withHelm(ctx, tools.helm, { kube: await tools.kube(), mask: (text) => mask(text) }, async (helm) => {
    await repair(tools, helm, record, before?.unfinished === content.digest);
    const history = await historyFor(tools, record);
    const good = history.find(({ status }) => status === 'deployed');
    // Helm upgrades from the deployed revision, or else from the last one.
    const wanted = await prepareUpgrade(tools, entry, record, content, good ?? history[0]);
    const ofChart = maskOf([], wanted);
    mask = (text) => ofChart(content.mask(text));
    await writeRecord(api, { ...record, unfinished: content.digest });
    const upgrade = helmOn(helm, record, 'upgrade', [
      ...[chart, '--install', '--reset-values', '--hide-notes', `--labels=${ENTRY_LABEL}=${releaseName(record)}`],
      ...[...APPLY, ...WAIT, '--skip-crds', ...(entry.takeOver ? ['--take-ownership'] : [])],
      ...(await valueArguments(helm, content.valueTexts)),
    ]);
    const error = await withoutStuckPods(tools, workloadsIn(wanted, record), good === undefined, upgrade);
    const [latest] = await historyFor(tools, record);
    if (latest === undefined || latest.revision === history[0]?.revision) {
      await writeRecord(api, { ...record, unfinished: before?.unfinished });
      throw addonFailure(entry, `was not changed: ${error ?? 'Helm made no revision'}`);
    }
    const objects = workloadsIn(await objectsOfRevision(tools, latest), record);
    if (error !== undefined) throw await rollBack(tools, helm, { record, mask, good, latest, objects, error });
    const applied = { ...appliedVersion(entry, content.digest), revision: latest.revision };
    await writeRecord(api, { ...record, applied, objects });
  });
}

/** Returns the objects that the release will have. `base`: the revision that Helm upgrades from. */
async function prepareUpgrade(
  tools: AddonTools,
  entry: AddonEntry,
  record: AddonRecord,
  content: EntryContent,
  base: Revision | undefined,
): Promise<readonly KubeObject[]> {
  const refuse = (error: unknown): never => {
    throw error instanceof QuorateError ? error : addonFailure(entry, `was not changed: ${messageOf(error)}`);
  };
  const { objects, definitions } = await renderChart(tools, entry, record, content, base ? 'upgrade' : 'install').catch(
    refuse,
  );
  const kept = await checkOwnership(tools, entry, record, objects);
  await createDefinitions(tools, await missingDefinitions(tools, definitions)).catch(refuse);
  await takeKept(tools, record, kept);
  await keepDropped(tools, record, await objectsOfRevision(tools, base), objects);
  return objects;
}

/** Before Helm replaces the objects `from` with the objects `to`. */
function keepDropped(
  tools: AddonTools,
  { namespace }: AddonRecord,
  from: readonly KubeObject[],
  to: readonly KubeObject[],
): Promise<void> {
  return markAsKept(tools, droppedFrom(from, to, namespace), namespace);
}

/** Returns Helm's error. */
async function returnTo(
  tools: AddonTools,
  helm: Helm,
  record: AddonRecord,
  good: Revision,
  latest: Revision,
  wait: readonly string[],
) {
  const [from, to] = [await objectsOfRevision(tools, latest), await objectsOfRevision(tools, good)];
  await keepDropped(tools, record, from, to);
  await takeKept(
    tools,
    record,
    keptOf(droppedFrom(to, from, record.namespace)).map((one) => refOf(one, record.namespace)),
  );
  const rollback = helmOn(helm, record, 'rollback', [String(good.revision), ...APPLY, ...wait]);
  return withoutStuckPods(tools, workloadsIn(to, record), true, rollback);
}

/** The operator lock does not stop a person's own Helm. After the timeout, that Helm counts as killed. */
async function awaitOtherHelm(tools: AddonTools, record: AddonRecord): Promise<void> {
  const isBusy = ([latest]: readonly Revision[]) =>
    latest !== undefined && isPending(latest) && Date.now() - latest.createdMs < scaled(timeoutOf(record));
  if (!isBusy(await historyFor(tools, record))) return;
  const wait = { condition: `no other Helm changes release ${record.name}`, deadlineMs: 2 * timeoutOf(record) };
  await waitFor(tools.ctx, { ...wait, intervalMs: 1_000 }, async () =>
    isBusy(await historyFor(tools, record)) ? 'it is pending' : true,
  );
}

/** Helm refuses to upgrade a pending release. */
async function markAsFailed({ api }: AddonTools, revision: Revision): Promise<void> {
  if (isPending(revision)) await rewriteRelease(api, revision, await readRelease(api, revision), 'failed');
}

/** Ends what a killed run began. `isContinued`: that run was applying the same version. */
async function repair(tools: AddonTools, helm: Helm, record: AddonRecord, isContinued: boolean): Promise<void> {
  const history = await historyFor(tools, record);
  const [latest] = history;
  if (latest === undefined) return;
  if (latest.status === 'uninstalling') return uninstall(tools, helm, record, latest);
  await markAsFailed(tools, latest);
  const good = history.find(({ status }) => status === 'deployed');
  if (isContinued || good === undefined || good === latest) return;
  // An upgrade would leave behind the objects that only the unfinished revision has.
  const error = await returnTo(tools, helm, record, good, latest, []);
  const text = `release ${record.name} was not rolled back before its upgrade: ${error}`;
  if (error !== undefined) tools.ctx.emit('warning', { text });
}

interface Failure {
  readonly record: AddonRecord;
  readonly mask: Mask;
  readonly good: Revision | undefined;
  readonly latest: Revision;
  readonly objects: readonly ObjectRef[];
  readonly error: string;
}

/** Returns the error to throw. Helm's own --rollback-on-failure would uninstall a first revision. */
async function rollBack(tools: AddonTools, helm: Helm, failure: Failure): Promise<QuorateError> {
  const { record, mask, good, latest, objects, error } = failure;
  // The rollback deletes the pods that show the reason.
  const reason = await firstUnready(tools, objects, await tools.kube()).catch(() => undefined);
  const why = `${error}${reason === undefined ? '' : `\n${mask(reason)}`}`;
  const inspect = `inspect it: quorate kubectl -n ${record.namespace} get pods; then correct the entry, and run: quorate up`;
  await markAsFailed(tools, latest);
  if (good === undefined) return addonFailure(record, `failed, and its objects stay: ${why}`, inspect);
  const again = await returnTo(tools, helm, withRollbackTimeout(record), good, latest, WAIT);
  if (again !== undefined) return addonFailure(record, `failed: ${why}\nits rollback failed too: ${again}`, inspect);
  const { applied } = record;
  const revision = applied?.revision === good.revision ? latest.revision + 1 : undefined;
  await writeRecord(tools.api, { ...record, applied: applied && { ...applied, revision } });
  return addonFailure(record, `failed, and was rolled back to revision ${good.revision}: ${why}`);
}

/** Leaves a release alone that someone else has installed under the name since. Throws ADDON_FAILED. */
export async function removeChart(tools: AddonTools, record: AddonRecord): Promise<void> {
  const [latest] = await historyFor(tools, record);
  if (latest === undefined || !latest.isOurs) return;
  await withHelm(tools.ctx, tools.helm, { kube: await tools.kube() }, async (helm) => {
    await writeRecord(tools.api, { ...record, unfinished: 'removal' });
    await uninstall(tools, helm, record, latest);
  });
}

/** Helm deletes what the last revision lists, so the objects to keep are taken out of it. */
async function uninstall(tools: AddonTools, helm: Helm, record: AddonRecord, latest: Revision): Promise<void> {
  const release = await readRelease(tools.api, latest);
  const all = parseObjects(release.manifest ?? '');
  const kept = keptOf(all);
  await markAsKept(tools, all, record.namespace);
  const doomed = all.filter((object) => !kept.includes(object));
  const manifest = doomed.map((object) => `---\n${writeYaml(object)}`).join('');
  await rewriteRelease(tools.api, latest, { ...release, manifest });
  await disownClaims(
    tools,
    doomed.map((object) => refOf(object, record.namespace)),
  );
  const error = await helmOn(helm, record, 'uninstall', ['--wait']);
  if (error !== undefined) throw addonFailure(record, `was not removed: ${error}`, 'to try again, run: quorate up');
}
