// Moves differences into kubeadm's configuration, or into patches. Pure.
import { isDeepStrictEqual } from 'node:util';
import { writeYaml } from '../../core/formats/yaml.ts';
import { hideSecrets } from '../../core/secrets/secret-patterns.ts';
import type { KubeadmDifference, NodeChanges, Survey } from './comparison.ts';
import {
  type ClusterConfiguration,
  type ComponentSettings,
  isBeta3,
  isObject,
  type Json,
  type KubeadmConfig,
} from './config.ts';
import {
  type Change,
  type FieldChange,
  type FlagChange,
  OWN_FLAGS,
  type Segment,
  STATIC_PODS,
  type Target,
} from './differences.ts';
import { hasAddress, PATCHES_DIR, type TextFile, textFile } from './host.ts';
import { type NodeState, versionOf } from './render.ts';

/** kubeadm applies patches in the order of their names. These follow the usual names of the owner's. */
const SUFFIX = '_quorate';
const PATCH_HEADER = '# Written by quorate import kubeadm. Pass this directory to kubeadm with --patches.\n';

/** With these, a new member would take the name of the first, or found a cluster of its own. */
const MEMBER_FLAGS = /^(name|initial-cluster(-state)?|force-new-cluster)$/;

export function isImportedPatch({ path }: TextFile): boolean {
  return path.includes(`${SUFFIX}+`);
}

/** Creates the component's section if it is missing. Undefined for external etcd, and for what is no static pod. */
function settingsOf(cluster: ClusterConfiguration, target: Target): ComponentSettings | undefined {
  const key = {
    'kube-apiserver': 'apiServer',
    'kube-controller-manager': 'controllerManager',
    'kube-scheduler': 'scheduler',
  }[target as string];
  if (key !== undefined) cluster[key] ??= {};
  return key !== undefined ? (cluster[key] as ComponentSettings) : target === 'etcd' ? cluster.etcd?.local : undefined;
}

function isOwnValue(flag: string, values: readonly string[], { host }: NodeState): boolean {
  return (
    OWN_FLAGS.test(flag) && values.some((value) => hasAddress(value, host.address) || value.includes(`//${host.name}:`))
  );
}

/** Corrects what kubeadm-config says about the whole cluster. */
export function correctSettings(survey: Survey): { config: KubeadmConfig; differences: readonly KubeadmDifference[] } {
  const cluster = structuredClone(survey.config.cluster);
  const planes = survey.nodes.filter(({ isControlPlane }) => isControlPlane);
  const differences: KubeadmDifference[] = [];
  const differs = (what: string, running: string, kubeadm: string, component = 'kubeadm-config') =>
    differences.push({ machines: [], component, what, running, kubeadm });
  const [version, other] = new Set(planes.map(versionOf));
  if (!survey.isChanging && version !== undefined && other === undefined && version !== cluster.kubernetesVersion) {
    differs('the version', version, cluster.kubernetesVersion, 'control plane');
    cluster.kubernetesVersion = version;
  }
  const addons = [
    ['dns', 'CoreDNS', survey.coreDns !== undefined] as const,
    ['proxy', 'kube-proxy', survey.hasProxy] as const,
  ];
  for (const [key, name, isInstalled] of addons) {
    // v1beta3 has no such field. returningAddons guards its upgrade.
    if (isInstalled || cluster[key]?.disabled || isBeta3(cluster)) continue;
    differs("kubeadm's add-on", 'not installed', 'its own', name);
    cluster[key] = { ...cluster[key], disabled: true };
  }
  for (const target of STATIC_PODS) {
    const settings = settingsOf(cluster, target);
    for (const arg of settings?.extraArgs ?? []) {
      const owner = planes.find((node) => isOwnValue(arg.name, [arg.value], node));
      const isOfMember = target === 'etcd' && MEMBER_FLAGS.test(arg.name);
      if (settings === undefined || (owner === undefined && !isOfMember)) continue;
      const whose = owner && !isOfMember ? `the address of ${owner.host.name}` : 'a setting of one member';
      differs(`--${arg.name}`, whose, `${arg.value} on every control plane`, target);
      settings.extraArgs = settings.extraArgs?.filter((one) => one !== arg);
    }
  }
  return { config: differences.length === 0 ? survey.config : { ...survey.config, cluster }, differences };
}

function commonChanges(found: readonly NodeChanges[]): readonly Change[] {
  return (found[0]?.changes ?? []).filter((change) =>
    found.every(({ changes }) => changes.some((other) => isDeepStrictEqual(change, other))),
  );
}

/** Adds what all machines have in common, as far as the ConfigMaps can express it. `hasAllNodes`: none is unread. */
export function withCommonChanges(
  config: KubeadmConfig,
  found: readonly NodeChanges[],
  hasAllNodes: boolean,
): KubeadmConfig {
  const { cluster, kubelet } = structuredClone(config);
  const planes = found.filter(({ node }) => node.isControlPlane);
  const common = commonChanges(planes).filter(({ target }) => target !== 'kubeletconfiguration');
  for (const change of common) {
    if ('flag' in change && planes.some(({ node }) => isOwnValue(change.flag, change.running, node))) continue;
    const settings = settingsOf(cluster, change.target);
    if (settings === undefined || hasSecret(change)) continue;
    if ('flag' in change) setFlag(settings, change);
    // v1beta3 has no extraEnvs.
    else if (!isBeta3(cluster) || change.path.at(-2) !== 'env') addItem(settings, change, common);
  }
  for (const change of hasAllNodes ? commonChanges(found) : []) {
    if (change.target === 'kubeletconfiguration' && 'path' in change) setField(kubelet, change.path, change.running);
  }
  return { cluster, kubelet };
}

/** Every node and bootstrap token may read kubeadm-config. Only root reads a patch. */
function hasSecret(change: Change): boolean {
  const { name, value } = isObject(change.running) ? change.running : {};
  const text = 'flag' in change ? `--${change.flag}=${change.running.join(',')}` : `${name}=${value}`;
  return hideSecrets(text) !== text;
}

function setFlag(settings: ComponentSettings, { flag, running }: FlagChange): void {
  const others = (settings.extraArgs ?? []).filter(({ name }) => name !== flag);
  settings.extraArgs = [...others, ...running.map((value) => ({ name: flag, value }))];
}

/** A variable, or a hostPath volume with one plain mount. */
function addItem(
  settings: ComponentSettings,
  { target, path, running, kubeadm }: FieldChange,
  all: readonly Change[],
): void {
  if (!isObject(running) || kubeadm !== undefined) return;
  const isMain = (segment: Segment | undefined) => typeof segment === 'object' && segment.value === target;
  if (path.at(-2) === 'env' && isMain(path[2])) settings.extraEnvs = [...(settings.extraEnvs ?? []), running];
  if (path.at(-2) !== 'volumes' || target === 'etcd' || !isObject(running.hostPath)) return;
  const [mount, second] = all.flatMap((change) => {
    const isMount = 'path' in change && change.target === target && change.path.at(-2) === 'volumeMounts';
    return isMount && isMain(change.path[2]) && isObject(change.running) && change.running.name === running.name
      ? [change.running]
      : [];
  });
  if (mount === undefined || second !== undefined) return;
  const { path: hostPath, type: pathType } = running.hostPath;
  const volume = { name: running.name, hostPath, pathType, mountPath: mount.mountPath, readOnly: mount.readOnly };
  settings.extraVolumes = [...(settings.extraVolumes ?? []), volume];
}

/** undefined deletes the field. */
function setField(object: Json, [segment, ...rest]: readonly Segment[], value: unknown): void {
  const key = segment as string;
  const [next] = rest;
  if (next === undefined) {
    if (value === undefined) delete object[key];
    else object[key] = value;
  } else if (typeof next === 'string') {
    object[key] ??= {};
    setField(object[key] as Json, rest, value);
  } else {
    object[key] ??= [];
    const list = object[key] as Json[];
    const item = list.find((one) => one[next.key] === next.value) ?? { [next.key]: next.value };
    if (!list.includes(item)) list.push(item);
    if (rest.length > 1) setField(item, rest.slice(1), value);
    else Object.assign(item, value ?? { $patch: 'delete' });
  }
}

/** Patches that give kubeadm's objects these changes. What no lasting patch can express is left out. */
export function patchesFor(changes: readonly Change[]): readonly TextFile[] {
  return [...new Set(changes.map(({ target }) => target))].flatMap((target) => {
    const own = changes.filter((change) => change.target === target);
    const fields: Json = {};
    for (const change of own) {
      // A patched image would keep its version in an upgrade.
      if ('path' in change && !['image', 'program'].includes(change.path.at(-1) as string))
        setField(fields, change.path, change.running ?? null);
    }
    const flags = own.flatMap((change) => ('flag' in change ? addedFlags(change) : []));
    const operations = flags.map((value) => ({ op: 'add', path: '/spec/containers/0/command/-', value }));
    const file = (type: string, content: object) =>
      Object.keys(content).length === 0
        ? []
        : [textFile(`${PATCHES_DIR}/${target}${SUFFIX}+${type}.yaml`, PATCH_HEADER + writeYaml(content))];
    return [...file('json', operations), ...file(target === 'kubeletconfiguration' ? 'merge' : 'strategic', fields)];
  });
}

/** Flags are only appended: their positions change between versions. */
function addedFlags({ flag, running, kubeadm }: FlagChange): readonly string[] {
  const isExtended = isDeepStrictEqual(running.slice(0, kubeadm.length), kubeadm);
  const values = isExtended ? running.slice(kubeadm.length) : OWN_FLAGS.test(flag) ? running.slice(-1) : [];
  return values.map((value) => `--${flag}=${value}`);
}
