// CustomResourceDefinitions that exist already. The API drops from stored objects what a new schema lacks.
import { abbreviateNames } from '../core/text.ts';
import { waitFor } from '../core/time/wait.ts';
import type { KubeObject } from '../node/object.ts';
import { isMap } from '../spec/yaml/values.ts';
import { refOf } from './objects.ts';
import { firstUnready } from './ready.ts';
import type { AddonTools } from './run.ts';

const ESTABLISHED_DEADLINE_MS = 60_000;

export async function missingDefinitions(
  { request }: AddonTools,
  definitions: readonly KubeObject[],
): Promise<readonly KubeObject[]> {
  const missing: KubeObject[] = [];
  for (const one of definitions) if ((await request('read', refOf(one))) === undefined) missing.push(one);
  return missing;
}

/** Helm 4 would overwrite those that exist. Throws KUBE_FAILED, WAIT_TIMED_OUT. */
export async function createDefinitions(tools: AddonTools, definitions: readonly KubeObject[]): Promise<void> {
  for (const body of definitions) {
    const { path } = (await tools.locate(refOf(body))) ?? {};
    if (path === undefined) throw new Error(`the API does not serve ${body.kind} in ${body.apiVersion}`);
    // Subcharts can repeat one.
    if ((await missingDefinitions(tools, [body])).length > 0)
      await tools.api(`create ${body.kind} ${body.metadata.name}`, path.replace(/\/[^/]+$/, ''), {
        method: 'POST',
        body,
      });
  }
  if (definitions.length === 0) return;
  const refs = definitions.map((one) => refOf(one));
  const wait = { condition: 'the API serves the new kinds', deadlineMs: ESTABLISHED_DEADLINE_MS };
  await waitFor(tools.ctx, wait, async () => (await firstUnready(tools, refs)) ?? true);
}

/** `v1`, and its fields such as `v1 spec.tls`. */
function fieldsOf({ spec }: KubeObject): readonly string[] {
  const walk = (schema: unknown, path: string): readonly string[] => {
    if (!isMap(schema)) return [];
    const own = Object.entries(isMap(schema.properties) ? schema.properties : {});
    const below = own.flatMap(([name, child]) => [`${path}${name}`, ...walk(child, `${path}${name}.`)]);
    return [...below, ...walk(schema.items, path), ...walk(schema.additionalProperties, path)];
  };
  type Version = { readonly name: string; readonly served?: boolean; readonly schema?: { openAPIV3Schema?: unknown } };
  const { versions = [] } = (spec ?? {}) as { readonly versions?: readonly Version[] };
  return versions.flatMap(({ name, served, schema }) =>
    served ? [name, ...walk(schema?.openAPIV3Schema, `${name} `)] : [],
  );
}

/** What applying `objects` does to definitions in the cluster. `before`: what the entry has applied until now. */
export async function definitionWarnings(
  { request }: AddonTools,
  objects: readonly KubeObject[],
  before: readonly KubeObject[],
): Promise<readonly string[]> {
  const warnings: string[] = [];
  for (const wanted of objects.filter(({ kind }) => kind === 'CustomResourceDefinition')) {
    const { kind, metadata } = wanted;
    const live = await request<KubeObject>('read', refOf(wanted));
    if (live === undefined) continue;
    const [had, has] = [fieldsOf(live), new Set(fieldsOf(wanted))];
    const gone = had.filter((field) => !has.has(field));
    const lost = gone.filter(
      (field) => !gone.some((parent) => field.startsWith(`${parent}.`) || field.startsWith(`${parent} `)),
    );
    const isOwn = before.some((one) => one.kind === kind && one.metadata.name === metadata.name);
    if (lost.length > 0)
      warnings.push(
        `${kind} ${metadata.name} loses ${abbreviateNames(lost)}: existing objects lose these fields, and clients these versions`,
      );
    else if (!isOwn && has.size > had.length) warnings.push(`${kind} ${metadata.name} exists, and is overwritten`);
  }
  return warnings;
}
