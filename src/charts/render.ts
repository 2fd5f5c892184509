// The objects of a chart, as Helm would apply them. It changes nothing in the cluster.
import { type AddonRecord, releaseName } from '../cluster/addons/charts/record.ts';
import { messageOf } from '../core/errors.ts';
import type { KubeObject } from '../node/object.ts';
import type { AddonEntry } from '../spec/settings/charts.ts';
import type { EntryContent } from './content.ts';
import { obtainChart } from './fetch.ts';
import { valueArguments, withHelm } from './helm.ts';
import { parseObjects } from './objects.ts';
import type { AddonTools } from './run.ts';

const RENDER_TIMEOUT_MS = 120_000;

export interface Rendered {
  /** Those of the release, without hooks. */
  readonly objects: readonly KubeObject[];
  /** From the `crds/` directories. They belong to no release. */
  readonly definitions: readonly KubeObject[];
}

/** `new`: there is no API yet. */
export type Target = 'new' | 'install' | 'upgrade';

/** Throws an Error with Helm's message, masked. */
export async function renderChart(
  tools: AddonTools,
  entry: AddonEntry,
  record: AddonRecord,
  { mask, valueTexts }: EntryContent,
  target: Target,
): Promise<Rendered> {
  const { ctx, spec } = tools;
  const chart = await obtainChart(ctx, spec, entry, tools);
  return withHelm(ctx, tools.helm, { kube: target === 'new' ? undefined : await tools.kube(), mask }, async (helm) => {
    const args = [
      ...['template', releaseName(record), chart, `--namespace=${record.namespace}`, '--no-hooks', '--include-crds'],
      ...(target === 'upgrade' ? ['--is-upgrade'] : []),
      ...(await valueArguments(helm, valueTexts)),
    ];
    const run = (...more: readonly string[]) => helm.run([...args, ...more], RENDER_TIMEOUT_MS);
    // Charts look up the passwords that they have generated. quorate checks the ownership of objects itself.
    let result = target === 'new' ? undefined : await run('--dry-run=server', '--take-ownership');
    if (result === undefined || result.error?.includes('no matches for kind')) {
      const served = target === 'new' ? [] : await servedVersions(tools);
      result = await run(`--kube-version=${spec.kubernetesVersion}`, ...served.map((one) => `--api-versions=${one}`));
    }
    if (result.error !== undefined) throw new Error(result.error);
    try {
      return split(result.stdout);
    } catch (error) {
      throw new Error(`in the output of the chart, ${messageOf(error)}`);
    }
  });
}

async function servedVersions({ api }: AddonTools): Promise<readonly string[]> {
  type Groups = { readonly groups: readonly { readonly versions: readonly { readonly groupVersion: string }[] }[] };
  const { groups } = await api<Groups>('list the API groups', '/apis');
  return groups.flatMap(({ versions }) => versions.map(({ groupVersion }) => groupVersion));
}

/** Helm prints the files of `crds/` first, each after a comment with its path. Such a file may have more of these. */
function split(output: string): Rendered {
  const files = output.split(/^---\n(?=# Source: )/m).filter((text) => text.trim() !== '');
  const pathOf = (text = '') => /^# Source: ([^/\n]+)(?:\/charts\/[^/\n]+)*\/(\w+)\//.exec(text) ?? [];
  const [, chart] = pathOf(files[0]);
  const start = files.findIndex((text) => pathOf(text)[1] === chart && pathOf(text)[2] === 'templates');
  const parse = (texts: readonly string[]) => parseObjects(texts.join('\n---\n'));
  const at = start < 0 ? files.length : start;
  return { definitions: parse(files.slice(0, at)), objects: parse(files.slice(at)) };
}
