// `quorate import kubeadm`: teaches kubeadm what runs. Nothing reads these files until the next join or upgrade.
import { isDeepStrictEqual } from 'node:util';
import type { KubeClient } from '../../cluster/kube/client.ts';
import type { Context } from '../../core/context.ts';
import { writeYaml } from '../../core/formats/yaml.ts';
import { KUBERNETES_DIR } from '../../pki/names.ts';
import { changesOf, comparisonOf, differencesOf } from './compare.ts';
import type { Comparison, KubeadmDifference, Survey } from './comparison.ts';
import { CONFIG_MAPS, inItsFormat, type KubeadmConfig, writeConfigPart } from './config.ts';
import { type TextFile, textFile, writeFiles } from './host.ts';
import type { NodeState } from './render.ts';
import { correctSettings, isImportedPatch, patchesFor, withCommonChanges } from './settings.ts';

/** Where kubeadm keeps its own copies of what it replaces. */
const SAVED_DIR = `${KUBERNETES_DIR}/tmp`;

export interface KubeadmImport extends Comparison {
  readonly survey: Survey;
  readonly config: KubeadmConfig;
  /** The ConfigMaps that change. */
  readonly parts: readonly (keyof KubeadmConfig)[];
  /** Only machines whose imported patches change. */
  readonly patches: readonly { readonly node: NodeState; readonly files: readonly TextFile[] }[];
  /** Differences that remain after the import. */
  readonly left: readonly KubeadmDifference[];
}

/** Changes nothing. kubeadm itself renders the result, so `left` is what an import really leaves. */
export async function planImport(ctx: Context, kube: KubeClient, survey: Survey): Promise<KubeadmImport> {
  const comparison = await comparisonOf(ctx, kube, survey, await changesOf(ctx, kube, survey));
  const { differences, obstacles } = comparison;
  if (differences.length === 0 || obstacles.length > 0)
    return { ...comparison, survey, config: survey.config, parts: [], patches: [], left: differences };
  // Earlier imports are written anew, so that they do not pile up.
  const nodes = survey.nodes.map((node) => ({
    ...node,
    patches: node.patches.filter((file) => !isImportedPatch(file)),
  }));
  const corrected = correctSettings(survey).config;
  const first = await changesOf(ctx, kube, { ...survey, nodes, config: corrected });
  const config = withCommonChanges(corrected, first, survey.unread.length === 0);
  const second = await changesOf(ctx, kube, { ...survey, nodes, config });
  const patched = second.map(({ node, changes }) => ({ ...node, patches: [...node.patches, ...patchesFor(changes)] }));
  const left = differencesOf(await changesOf(ctx, kube, { ...survey, nodes: patched, config }));
  const imported = ({ patches }: NodeState) =>
    patches.filter(isImportedPatch).sort((a, b) => (a.path < b.path ? -1 : 1));
  return {
    ...comparison,
    survey,
    config,
    parts: (['cluster', 'kubelet'] as const).filter((part) => !isSameConfig(config[part], survey.config[part])),
    patches: survey.nodes.flatMap((node, index) => {
      const files = imported(patched[index] ?? node);
      return isDeepStrictEqual(files, imported(node)) ? [] : [{ node, files }];
    }),
    left,
  };
}

function isSameConfig(a: object, b: object): boolean {
  const text = (value: object) => writeYaml(value, { sortKeys: true }).replace(/^ *\w+: (\{\}|\[\])\n/gm, '');
  return text(a) === text(b);
}

/** Returns where the former ConfigMaps were saved. */
export async function applyImport(ctx: Context, kube: KubeClient, plan: KubeadmImport): Promise<readonly string[]> {
  const { survey, parts } = plan;
  const stamp = new Date().toISOString().replace(/[-:]|\.\d+/g, '');
  const saved = parts.map((part) =>
    textFile(`${SAVED_DIR}/${CONFIG_MAPS[part].name}-${stamp}.yaml`, writeYaml(inItsFormat(survey.config[part]))),
  );
  const keeper = survey.nodes.find(({ isControlPlane }) => isControlPlane)?.host;
  if (keeper !== undefined) await writeFiles(ctx, keeper, saved);
  for (const { node, files } of plan.patches) {
    await writeFiles(ctx, node.host, files);
    const stale = node.patches.filter((file) => isImportedPatch(file) && !files.some(({ path }) => path === file.path));
    if (stale.length > 0) await node.host.exec(ctx, ['rm', '-f', '--', ...stale.map(({ path }) => path)]);
  }
  for (const part of parts) await writeConfigPart(kube, part, plan.config[part]);
  return keeper === undefined ? [] : saved.map(({ path }) => `${keeper.name}:${path}`);
}
