// The details of a plan: which values and objects change. It changes nothing in the cluster.
import { type AddonRecord, describeObject, readAppliedObjects } from '../cluster/addons/charts/record.ts';
import { type Revision, readRelease } from '../cluster/addons/charts/releases.ts';
import { hasCode, messageOf } from '../core/errors.ts';
import { firstLine } from '../core/text.ts';
import { namespaceOf } from '../spec/settings/charts.ts';
import { readContent } from './content.ts';
import type { EntryState } from './decide.ts';
import { definitionWarnings, missingDefinitions } from './definitions.ts';
import { objectLines, valueLines } from './differences.ts';
import { inNamespace, leftObjects, listedElsewhere } from './manifests.ts';
import { keyOf, parseObjects, refOf } from './objects.ts';
import { objectsOfRevision } from './release.ts';
import { renderChart } from './render.ts';
import { type AddonTools, recordOf } from './run.ts';

export type Line = string | { readonly warning: string };

const warningsOf = async (...args: Parameters<typeof definitionWarnings>): Promise<readonly Line[]> =>
  (await definitionWarnings(...args)).map((warning) => ({ warning }));

/** `isNew`: there is no API yet. Throws ADDON_INVALID. */
export async function explainChart(
  tools: AddonTools,
  { entry, record: before, history }: EntryState,
  isNew: boolean,
): Promise<readonly Line[]> {
  const [content, record] = [await readContent(tools.spec, entry), recordOf(entry, before)];
  const installed = history.find(({ status }) => status === 'deployed');
  const { config = {}, manifest = '' } = installed === undefined ? {} : await readRelease(tools.api, installed);
  const [values, old] = [valueLines(config, content.values), parseObjects(manifest)];
  try {
    const target = isNew ? 'new' : installed === undefined ? 'install' : 'upgrade';
    const { objects, definitions } = await renderChart(tools, entry, record, content, target);
    const missing = isNew ? definitions : await missingDefinitions(tools, definitions);
    const others = installed ? [] : definitions.filter((one) => !missing.includes(one));
    return [
      ...values,
      ...objectLines(old, [...missing, ...objects], record.namespace),
      ...others.map(({ kind, metadata }) => `  ${kind} ${metadata.name} exists, and stays as it is`),
      ...(isNew ? [] : await warningsOf(tools, objects, old)),
    ];
  } catch (error) {
    if (hasCode(error, 'ABORTED')) throw error;
    return [...values, `its objects cannot be listed: ${firstLine(messageOf(error))}`];
  }
}

/** Throws ADDON_INVALID. */
export async function explainManifests(
  tools: AddonTools,
  { entry, record }: EntryState,
  isNew: boolean,
): Promise<readonly Line[]> {
  const namespace = namespaceOf(entry);
  const objects = (await readContent(tools.spec, entry)).objects.map((object) => inNamespace(object, namespace));
  const before = (record?.applied && (await readAppliedObjects(tools.api, entry.name))) ?? [];
  const moved = await listedElsewhere(tools, entry.name);
  const staying = before.filter(
    (one) => !moved.has(keyOf(refOf(one))) || objects.some((own) => keyOf(refOf(own)) === keyOf(refOf(one))),
  );
  return [...objectLines(staying, objects, namespace), ...(isNew ? [] : await warningsOf(tools, objects, before))];
}

/** `installed`: the last revision of a chart. */
export async function explainRemoval(
  tools: AddonTools,
  record: AddonRecord,
  installed: Revision | undefined,
): Promise<readonly Line[]> {
  if (installed !== undefined) return objectLines(await objectsOfRevision(tools, installed), [], record.namespace);
  const { dropped, moved } = await leftObjects(tools, record);
  const moves = moved.map(({ ref, heir }) => `  ${describeObject(ref)} stays, in add-on ${heir}`);
  return [...objectLines(dropped, [], record.namespace), ...moves];
}
