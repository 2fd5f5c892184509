// The details of a plan: which values and objects change. It changes nothing in the cluster.
import { type AddonRecord, readAppliedObjects } from '../cluster/charts/record.ts';
import { type Revision, readRelease } from '../cluster/charts/releases.ts';
import { hasCode, messageOf } from '../core/errors.ts';
import { firstLine } from '../core/text.ts';
import type { KubeObject } from '../node/object.ts';
import { type AddonEntry, namespaceOf } from '../spec/charts.ts';
import { type EntryContent, readContent } from './content.ts';
import { objectLines, valueLines } from './differences.ts';
import { obtainChart } from './fetch.ts';
import { valueArguments, withHelm } from './helm.ts';
import { inNamespace } from './manifests.ts';
import { parseObjects } from './objects.ts';
import type { AddonTools } from './run.ts';

const RENDER_TIMEOUT_MS = 120_000;

/** `installed`: the revision that runs. Throws ADDON_INVALID. */
export async function explainChart(
  tools: AddonTools,
  entry: AddonEntry,
  installed: Revision | undefined,
): Promise<readonly string[]> {
  const content = await readContent(tools.spec, entry);
  const { config = {}, manifest = '' } = installed === undefined ? {} : await readRelease(tools.api, installed);
  const values = valueLines(config, content.values);
  try {
    const rendered = await render(tools, entry, content, installed !== undefined);
    return [...values, ...objectLines(parseObjects(manifest), rendered, namespaceOf(entry))];
  } catch (error) {
    if (hasCode(error, 'ABORTED')) throw error;
    return [...values, `its objects cannot be listed: ${firstLine(messageOf(error))}`];
  }
}

/** Charts look up the passwords that they have generated, so an upgrade is rendered with the API. */
async function render(
  tools: AddonTools,
  entry: AddonEntry,
  { mask, valueTexts }: EntryContent,
  isUpgrade: boolean,
): Promise<readonly KubeObject[]> {
  const { ctx, spec } = tools;
  const chart = await obtainChart(ctx, spec, entry, tools);
  return withHelm(ctx, tools.helm, { kube: isUpgrade ? await tools.kube() : undefined, mask }, async (helm) => {
    const against = isUpgrade ? ['--dry-run=server', '--is-upgrade'] : [`--kube-version=${spec.kubernetesVersion}`];
    const args = ['template', entry.name, chart, `--namespace=${namespaceOf(entry)}`, '--no-hooks', '--skip-crds'];
    const { stdout, error } = await helm.run(
      [...args, ...against, ...(await valueArguments(helm, valueTexts))],
      RENDER_TIMEOUT_MS,
    );
    if (error !== undefined) throw new Error(error);
    return parseObjects(stdout);
  });
}

/** Throws ADDON_INVALID. */
export async function explainManifests(
  tools: AddonTools,
  entry: AddonEntry,
  record: AddonRecord | undefined,
): Promise<readonly string[]> {
  const namespace = namespaceOf(entry);
  const objects = (await readContent(tools.spec, entry)).objects.map((object) => inNamespace(object, namespace));
  const before = record?.applied === undefined ? [] : await readAppliedObjects(tools.api, entry.name);
  return objectLines(before ?? [], objects, namespace);
}

/** `installed`: the last revision of a chart. */
export async function explainRemoval(
  { api }: AddonTools,
  record: AddonRecord,
  installed: Revision | undefined,
): Promise<readonly string[]> {
  const objects =
    installed === undefined
      ? record.objects.map(({ apiVersion, kind, ...metadata }) => ({ apiVersion, kind, metadata }))
      : parseObjects((await readRelease(api, installed)).manifest ?? '');
  return objectLines(objects, [], record.namespace);
}
