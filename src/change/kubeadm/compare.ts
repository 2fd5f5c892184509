// The entry test for joins and upgrades: kubeadm must write what runs, or it would drop the owner's changes.
import { moveCopies } from '../../cluster/health/layers/static-pods.ts';
import type { KubeClient } from '../../cluster/kube/client.ts';
import { unlessMissing } from '../../cluster/kube/client.ts';
import type { Observed } from '../../cluster/observed.ts';
import { isMember } from '../../cluster/view/kubeadm-joins.ts';
import { MACHINES_AT_ONCE, mapLimit } from '../../core/concurrency.ts';
import type { Context } from '../../core/context.ts';
import { hasCode, QuorateError } from '../../core/errors.ts';
import { writeYaml } from '../../core/formats/yaml.ts';
import { hideSecrets } from '../../core/secrets/secret-patterns.ts';
import { shellQuote } from '../../core/text.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { STATIC_PODS } from '../../machines/log.ts';
import type { Layout } from '../../node/facts/layout.ts';
import { MANIFESTS_DIR } from '../../node/paths.ts';
import { runScript } from '../../node/scripts/script.ts';
import { isNode } from '../../spec/types.ts';
import { parseVersion } from '../../spec/versions/versions.ts';
import type { Comparison, KubeadmDifference, NodeChanges, Obstacle, Survey } from './comparison.ts';
import { type Json, type KubeadmConfig, NAMESPACE, readConfigMapKey, readKubeadmConfig } from './config.ts';
import { compareObjects, nameOf, splitImage, type Target } from './differences.ts';
import { isChangingVersion, isUpgrading } from './machines.ts';
import { imageOf, type NodeState, readNode, render, replaceCoreDns, versionOf } from './render.ts';
import missingFilesScript from './scripts/missing-files.sh';
import { correctSettings } from './settings.ts';

export type { Obstacle } from './comparison.ts';

/** Changes nothing. Throws the errors of KubeClient, MACHINE_UNREACHABLE. */
export async function compareWithKubeadm(
  ctx: Context,
  fleet: Fleet,
  observed: Observed,
  kube: KubeClient,
): Promise<Comparison> {
  try {
    const survey = await surveyCluster(ctx, fleet, observed, kube);
    return await comparisonOf(ctx, kube, survey, await changesOf(ctx, kube, survey));
  } catch (error) {
    if (!hasCode(error, 'KUBEADM_UNFIT', 'COMMAND_FAILED')) throw error;
    const hint = error.code === 'KUBEADM_UNFIT' ? error.hint : `correct kubeadm-config or the patches on that machine`;
    return { differences: [], obstacles: [{ text: error.message, hint }], notes: [] };
  }
}

/** Throws KUBEADM_UNFIT, KUBEADM_DIFFERS. `what`: `joining cp2`. */
export function refuseUnequal({ differences, obstacles }: Comparison, what: string): void {
  refuseObstacles(obstacles, what);
  if (differences.length === 0) return;
  const lines = differences.map((difference) => `  ${describeDifference(difference)}`);
  const text = `${what} would lose settings, because kubeadm does not write what runs:`;
  throw new QuorateError('KUBEADM_DIFFERS', [text, ...lines].join('\n'), { data: { differences } });
}

export function refuseObstacles(obstacles: readonly Obstacle[], what: string): void {
  if (obstacles.length === 0) return;
  const text = [`${what} is not possible:`, ...obstacles.map((obstacle) => `  ${obstacle.text}`)].join('\n');
  throw new QuorateError('KUBEADM_UNFIT', text, {
    hint: [...new Set(obstacles.map(({ hint }) => hint))].join('\n'),
    data: { check: obstacles.find(({ check }) => check)?.check },
  });
}

export function describeDifference({ machines, component, what, running, kubeadm }: KubeadmDifference): string {
  const place = machines.length === 0 ? '' : ` on ${machines.join(', ')}`;
  const runs = running === undefined ? 'is not set' : `is ${running}`;
  return `${component}${place}: ${what} ${runs}; kubeadm would ${kubeadm === undefined ? 'drop it' : `write ${kubeadm}`}`;
}

/** Labels and annotations of Helm, Argo CD, Flux and the add-on manager. kubeadm sets none of them. */
const MANAGER_KEYS =
  /^(app\.kubernetes\.io\/(managed-by|instance)$|(meta\.helm\.sh|argocd\.argoproj\.io|\w+\.toolkit\.fluxcd\.io|addonmanager\.kubernetes\.io)\/)/;

/** The Deployment of CoreDNS and the DaemonSet of kube-proxy, unless Helm or another tool manages them. */
export async function readAddons(kube: KubeClient): Promise<{ readonly coreDns?: Json; readonly proxy?: Json }> {
  const found = await Promise.all([
    unlessMissing(kube.get('Deployment', { namespace: NAMESPACE, name: 'coredns' })),
    unlessMissing(kube.get('DaemonSet', { namespace: NAMESPACE, name: 'kube-proxy' })),
  ]);
  const [coreDns, proxy] = found.map((object) => {
    const { labels, annotations, ownerReferences = [] } = object?.metadata ?? {};
    const isManaged = Object.keys({ ...labels, ...annotations }).some((key) => MANAGER_KEYS.test(key));
    return isManaged || ownerReferences.length > 0 ? undefined : object;
  });
  return { coreDns, proxy };
}

export async function surveyCluster(ctx: Context, fleet: Fleet, observed: Observed, kube: KubeClient): Promise<Survey> {
  if (observed.kube === undefined)
    throw new QuorateError('API_UNREACHABLE', 'the nodes could not be listed, so nothing was compared with kubeadm');
  const [config, { coreDns, proxy }] = await Promise.all([readKubeadmConfig(kube), readAddons(kube)]);
  // A machine in the middle of an upgrade was compared before it began.
  const members = fleet.spec.machines.filter(isNode).flatMap(({ name }) => {
    const facts = observed.machines[name]?.facts;
    return facts && isMember(observed, name) && !isUpgrading(facts) ? [{ name, facts }] : [];
  });
  const read = await mapLimit(members, MACHINES_AT_ONCE, async ({ name, facts }) => {
    const node = await readNode(ctx, fleet.machine(name), facts.layout);
    return { node, obstacles: await obstaclesOn(ctx, node, config) };
  });
  const nodes = read.flatMap(({ node, obstacles }) => (obstacles.length === 0 ? [node] : []));
  return {
    config,
    nodes,
    coreDns,
    hasProxy: proxy !== undefined,
    isChanging: isChangingVersion(observed),
    obstacles: read.flatMap(({ obstacles }) => obstacles),
    unread: (observed.kube?.nodes ?? []).flatMap(({ name }) =>
      members.some((one) => one.name === name) ? [] : [name],
    ),
  };
}

async function obstaclesOn(ctx: Context, node: NodeState, { cluster }: KubeadmConfig): Promise<readonly Obstacle[]> {
  const { host, layout } = node;
  const found: Obstacle[] = [];
  const add = (text: string, hint: string, path?: string) => found.push({ text: `${host.name}: ${text}`, hint, path });
  if (layout.programs.kubeadm === undefined) add('kubeadm is not installed', `install kubeadm on ${host.name}`);
  for (const path of layout.strayManifests)
    add(
      `the kubelet also reads ${path}, and may run it instead of the real manifest`,
      moveHint(host.name, layout, path),
      path,
    );
  if (layout.apiServer === undefined) return found;
  if (!node.isControlPlane || layout.manifestsDir !== MANIFESTS_DIR)
    add(`its API server does not run from ${MANIFESTS_DIR}/kube-apiserver.yaml`, 'keep this cluster at level operate');
  else if (parseVersion(versionOf(node) ?? '') === undefined)
    add(`the image ${imageOf(node.running['kube-apiserver'])} names no version`, 'use an image with a version tag');
  const names = ['ca.key', 'front-proxy-ca.key', 'sa.key', ...(cluster.etcd?.external ? [] : ['etcd/ca.key'])];
  const keys = names.map((name) => `${layout.pkiDir}/${name}`);
  const { stdout } = await runScript(ctx, host, missingFilesScript, keys);
  for (const path of stdout.split('\n').filter(Boolean))
    add(`${path} is missing, so kubeadm cannot sign certificates`, `copy the key to ${path} on ${host.name}`, path);
  return found;
}

function moveHint(machine: string, { components }: Layout, path: string): string {
  const pod = STATIC_PODS.find((name) => components[name]?.copies?.includes(path));
  if (pod !== undefined) return moveCopies(machine, pod).command;
  return `quorate machine exec ${machine} -- mv ${shellQuote(path)} /root/`;
}

/** Renders every node of the survey with its configuration and patches. */
export function changesOf(ctx: Context, kube: KubeClient, survey: Survey): Promise<readonly NodeChanges[]> {
  const { config, coreDns } = survey;
  return mapLimit(survey.nodes, MACHINES_AT_ONCE, async (node) => {
    const { objects, corefile } = await render(ctx, node, config);
    // During an upgrade, CoreDNS and a control plane can be of different versions.
    const dns = coreDns && !config.cluster.dns?.disabled && !survey.isChanging ? objects.corednsdeployment : undefined;
    const rendered = { ...objects, corednsdeployment: dns && (await replaceCoreDns(kube, dns, 'All')) };
    const changes = compareObjects({ ...node.running, corednsdeployment: coreDns }, rendered);
    return { node, changes, rendered, corefile: dns && corefile };
  });
}

export async function comparisonOf(
  ctx: Context,
  kube: KubeClient,
  survey: Survey,
  found: readonly NodeChanges[],
): Promise<Comparison> {
  const skewed = await Promise.all(found.map((one) => skewObstacles(ctx, one)));
  const unread = survey.unread.length === 0 ? [] : [`not compared: ${survey.unread.join(', ')}`];
  return {
    differences: [...correctSettings(survey).differences, ...differencesOf(found)],
    obstacles: [...survey.obstacles, ...skewed.flat()],
    notes: [...unread, ...new Set(found.flatMap(etcdNotes)), ...(await corefileNotes(kube, found))],
  };
}

/** Importing what another minor version of kubeadm writes differently would keep the old flags for ever. */
async function skewObstacles(ctx: Context, { node, changes }: NodeChanges): Promise<readonly Obstacle[]> {
  const runs = versionOf(node);
  if (changes.length === 0 || runs === undefined) return [];
  const { host, kubeadm } = node;
  const has = (await host.exec(ctx, [kubeadm, 'version', '-o', 'short'])).stdout.trim();
  if (parseVersion(has)?.minor === parseVersion(runs)?.minor) return [];
  const text = `${host.name}: kubeadm ${has} cannot tell what kubeadm ${runs} would write`;
  return [{ text, hint: `install kubeadm ${runs} on ${host.name}` }];
}

function etcdNotes({ node, rendered }: NodeChanges): readonly string[] {
  const [runs, wanted] = [node.running.etcd, rendered.etcd].map((pod) => splitImage(imageOf(pod)).tag);
  if (!runs || !wanted || runs === wanted) return [];
  return [`etcd ${runs} runs, and new members get ${wanted}; etcd.local.imageTag in kubeadm-config sets their version`];
}

async function corefileNotes(kube: KubeClient, found: readonly NodeChanges[]): Promise<readonly string[]> {
  const standard = found.find(({ corefile }) => corefile !== undefined)?.corefile;
  if (standard === undefined || (await readConfigMapKey(kube, 'coredns', 'Corefile')) === standard) return [];
  return ["the Corefile differs from kubeadm's: quorate upgrade keeps it, kubeadm upgrade may reset it"];
}

const COMPONENT_NAMES: Partial<Record<Target, string>> = {
  kubeletconfiguration: 'kubelet',
  corednsdeployment: 'CoreDNS',
};

/** One entry for a change that several machines have. */
export function differencesOf(found: readonly Pick<NodeChanges, 'node' | 'changes'>[]): readonly KubeadmDifference[] {
  const merged = new Map<string, KubeadmDifference>();
  for (const { node, changes } of found) {
    for (const change of changes) {
      const { target } = change;
      const what = nameOf(change);
      const [running, kubeadm] = [change.running, change.kubeadm].map((value) => show(what, value, 'flag' in change));
      const key = JSON.stringify([target, what, change.running, change.kubeadm]);
      const machines = target === 'corednsdeployment' ? [] : [...(merged.get(key)?.machines ?? []), node.host.name];
      merged.set(key, { machines, component: COMPONENT_NAMES[target] ?? target, what, running, kubeadm });
    }
  }
  return [...merged.values()];
}

function show(what: string, value: unknown, isFlag: boolean): string | undefined {
  const values = isFlag ? (value as readonly string[]) : value === undefined ? [] : [writeYaml(value, { flow: true })];
  if (values.length === 0) return undefined;
  // The name tells whether the value is a secret.
  const hidden = values.map((text) => hideSecrets(`${what}=${text.trim().replace(/\s*\n\s*/g, ' ')}`));
  return hidden.map((text) => text.slice(text.indexOf('=') + 1) || '""').join(' and ');
}
