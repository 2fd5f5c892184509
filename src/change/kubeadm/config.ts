// kubeadm's configuration in the cluster: the ConfigMaps kubeadm-config and kubelet-config.
import { parse } from 'yaml';
import { type KubeClient, unlessMissing } from '../../cluster/kube/client.ts';
import { mergePatch } from '../../cluster/kube/resources.ts';
import { messageOf, QuorateError } from '../../core/errors.ts';
import { writeYaml } from '../../core/formats/yaml.ts';
import { firstLine } from '../../core/text.ts';

export type Json = Record<string, unknown>;

export interface Arg {
  readonly name: string;
  readonly value: string;
}

export interface ComponentSettings {
  extraArgs?: Arg[];
  extraVolumes?: Json[];
  extraEnvs?: Json[];
}

/** The fields that quorate reads or sets. Others pass through. */
export interface ClusterConfiguration extends Json {
  apiVersion: string;
  kubernetesVersion: string;
  apiServer?: ComponentSettings;
  controllerManager?: ComponentSettings;
  scheduler?: ComponentSettings;
  etcd?: { local?: ComponentSettings & { imageTag?: string }; external?: Json };
  dns?: { disabled?: boolean };
  proxy?: { disabled?: boolean };
}

export interface KubeadmConfig {
  readonly cluster: ClusterConfiguration;
  readonly kubelet: Json;
}

export const NAMESPACE = 'kube-system';

export const CONFIG_MAPS = {
  cluster: { name: 'kubeadm-config', key: 'ClusterConfiguration' },
  kubelet: { name: 'kubelet-config', key: 'kubelet' },
} as const;

export async function readConfigMapKey(kube: KubeClient, name: string, key: string): Promise<string | undefined> {
  return (await unlessMissing(kube.get('ConfigMap', { namespace: NAMESPACE, name })))?.data?.[key];
}

/** Throws KUBEADM_UNFIT. */
export async function readKubeadmConfig(kube: KubeClient): Promise<KubeadmConfig> {
  const read = async (part: keyof KubeadmConfig, phase: string): Promise<Json> => {
    const { name, key } = CONFIG_MAPS[part];
    const hint = `on a control plane: kubeadm init phase upload-config ${phase} --config FILE`;
    const refuse = (why: string) => new QuorateError('KUBEADM_UNFIT', `the ConfigMap ${name} ${why}`, { hint });
    const text = await readConfigMapKey(kube, name, key);
    if (text === undefined) throw refuse(`is missing, or has no ${key}`);
    const content = parseObject(text, (why) => refuse(`cannot be read: ${why}`));
    if (/^kubeadm.*beta[12]$/.test(String(content.apiVersion)))
      throw refuse(`has the old format ${content.apiVersion}`);
    return isBeta3(content) ? withArgs(content, asList) : content;
  };
  const [cluster, kubelet] = await Promise.all([read('cluster', 'kubeadm'), read('kubelet', 'kubelet')]);
  return { cluster: cluster as ClusterConfiguration, kubelet };
}

/** The format of kubeadm v1.30. quorate works with the lists of v1beta4, and converts at both ends. */
export function isBeta3({ apiVersion }: Json): boolean {
  return apiVersion === 'kubeadm.k8s.io/v1beta3';
}

const asList = (args: object): unknown => Object.entries(args).map(([name, value]) => ({ name, value: String(value) }));
const asMap = (args: object): unknown => Object.fromEntries((args as Arg[]).map(({ name, value }) => [name, value]));

function withArgs(content: Json, convert: (args: object) => unknown): Json {
  const converted = (key: string, value: unknown): unknown => {
    if (/^(kubeletE|e)xtraArgs$/.test(key) && typeof value === 'object' && value !== null) return convert(value);
    return isObject(value) ? withArgs(value, convert) : value;
  };
  return Object.fromEntries(Object.entries(content).map(([key, value]) => [key, converted(key, value)]));
}

export function inItsFormat(content: Json): Json {
  return isBeta3(content) ? withArgs({ ...content, timeouts: undefined }, asMap) : content;
}

/** Reads YAML as Kubernetes does: 0644 is octal, `yes` is true, and the last of two equal keys counts. */
export function parseObject(text: string, refuse: (why: string) => Error): Json {
  let content: unknown;
  try {
    content = parse(text, { version: '1.1', uniqueKeys: false, logLevel: 'error' });
  } catch (error) {
    throw refuse(firstLine(messageOf(error)));
  }
  if (!isObject(content)) throw refuse('it is not a YAML object');
  return content;
}

export function isObject(value: unknown): value is Json {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

export async function writeConfigPart(kube: KubeClient, part: keyof KubeadmConfig, content: Json): Promise<void> {
  const { name, key } = CONFIG_MAPS[part];
  const body = { data: { [key]: writeYaml(inItsFormat(content), { sortKeys: true }) } };
  await kube.patch(`update ${name}`, 'ConfigMap', { namespace: NAMESPACE, name }, mergePatch(body));
}

export function documents(...contents: readonly Json[]): string {
  return contents.map((content) => writeYaml(inItsFormat(content))).join('---\n');
}
