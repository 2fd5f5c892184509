// Builds clusters on the hosts with the real kubeadm.

import { randomBytes } from 'node:crypto';
import { stringify } from 'yaml';
import { isOlder } from '../../../src/spec/versions/versions.ts';
import { until } from '../../support/wait.ts';
import { type Hosts, SUBNETS } from './hosts.ts';

export const KUBEADM_API = 'kubeadm.k8s.io/v1beta4';

/** The hosts are containers that share one disk. */
export const KUBELET = {
  apiVersion: 'kubelet.config.k8s.io/v1beta1',
  kind: 'KubeletConfiguration',
  cgroupDriver: 'cgroupfs',
  failCgroupV1: false,
  failSwapOn: false,
  featureGates: { KubeletInUserNamespace: true },
  evictionHard: { 'nodefs.available': '1Gi', 'imagefs.available': '1Gi' },
  imageGCHighThresholdPercent: 100,
};
/** The image of kube-proxy that is packed from source has only nft. */
const KUBE_PROXY = {
  apiVersion: 'kubeproxy.config.k8s.io/v1alpha1',
  kind: 'KubeProxyConfiguration',
  mode: 'nftables',
  conntrack: { maxPerCore: 0 },
};

export interface NodeOptions {
  /** Default: the host's. */
  readonly name?: string;
  /** Appended to the host's name. */
  readonly domain?: string;
  readonly patches?: string;
  /** For `init`: more fields of KubeletConfiguration. */
  readonly kubelet?: object;
}

/** kubectl on a control plane, with kubeadm's kubeconfig, against that machine's own API server. */
export function kubectlOn(hosts: Hosts, host: string, args: string, input = ''): Promise<string> {
  const server = `https://${hosts.address(host)}:6443`;
  return hosts.run(host, `kubectl --kubeconfig /etc/kubernetes/admin.conf --server ${server} ${args}`, input);
}

export async function installPackages(hosts: Hosts, version: string, ...names: readonly string[]): Promise<void> {
  await Promise.all(names.map((host) => hosts.asOwner(host, ['packages', version.slice(1)])));
}

/** On cp1. `cluster`: more fields of ClusterConfiguration. */
export async function init(hosts: Hosts, version: string, cluster = {}, options: NodeOptions = {}): Promise<void> {
  const common = { kubernetesVersion: version, networking: SUBNETS };
  const isOldest = isOlder(version, 'v1.31.0');
  await withConfig(hosts, 'cp1', 'init', [
    { kind: 'InitConfiguration', ...nodeFields('cp1', options) },
    { kind: 'ClusterConfiguration', ...common, ...cluster },
    { ...KUBELET, failCgroupV1: isOldest ? undefined : false, ...options.kubelet },
    { ...KUBE_PROXY, featureGates: isOldest ? { NFTablesProxyMode: true } : undefined },
  ]);
}

/** Hosts named cp… become control planes. */
export async function join(hosts: Hosts, host: string, options: NodeOptions = {}): Promise<void> {
  const command = await hosts.run('cp1', 'kubeadm token create --print-join-command');
  const [, , apiServerEndpoint, , token, , hash] = command.trim().split(/\s+/);
  const discovery = { bootstrapToken: { apiServerEndpoint, token, caCertHashes: [hash] } };
  const certificateKey = randomBytes(32).toString('hex');
  const controlPlane = host.startsWith('cp') ? { certificateKey } : undefined;
  if (controlPlane !== undefined) {
    // Only the configuration names the files of external etcd.
    const withKey =
      'sed "s/^kind: InitConfiguration/&\\ncertificateKey: $(cat)/" /root/kubeadm.yaml > /run/upload.yaml';
    await hosts.run(
      'cp1',
      `${withKey}; kubeadm init phase upload-certs --upload-certs --config /run/upload.yaml`,
      certificateKey,
    );
  }
  const configuration = { kind: 'JoinConfiguration', discovery, controlPlane, ...nodeFields(host, options) };
  await withConfig(hosts, host, 'join', [configuration]);
}

/** Runs `kubeadm VERB` with a configuration file, which stays in /root as it would with an owner. */
export async function withConfig(hosts: Hosts, host: string, verb: string, documents: readonly object[]) {
  const isOldest = isOlder((await hosts.run(host, 'kubeadm version -o short')).trim(), 'v1.31.0');
  const apiVersion = isOldest ? 'kubeadm.k8s.io/v1beta3' : KUBEADM_API;
  const text = documents.map((document) => stringify({ apiVersion, ...document })).join('---\n');
  await hosts.run(host, `cat > /root/kubeadm.yaml; kubeadm ${verb} --config /root/kubeadm.yaml`, text);
}

function nodeFields(host: string, { name = host, domain = '', patches }: NodeOptions): object {
  return {
    nodeRegistration: { name: name + domain, ignorePreflightErrors: ['all'] },
    patches: patches === undefined ? undefined : { directory: patches },
  };
}

interface Item {
  readonly metadata: { readonly name: string };
  readonly spec: { readonly nodeName?: string; readonly renewTime?: string };
  readonly status: {
    readonly conditions?: readonly { readonly type: string; readonly status: string }[];
    readonly containerStatuses?: readonly { readonly state: { readonly running?: { readonly startedAt: string } } }[];
  };
}

/** Waits until every node and pod is ready. `sinceMs`: a boot, before which reports do not count. */
export async function awaitSettled(hosts: Hosts, sinceMs = 0, host = 'cp1'): Promise<void> {
  const isReady = ({ status }: Item) =>
    status.conditions?.some(({ type, status }) => type === 'Ready' && status === 'True') &&
    (status.containerStatuses ?? []).every(({ state }) => Date.parse(state.running?.startedAt ?? '') > sinceMs - 1000);
  const look = async () => {
    const { items } = JSON.parse(await kubectlOn(hosts, host, 'get nodes,pods -A -o json')) as { items: Item[] };
    const waiting = items.filter((item) => !isReady(item)).map(({ metadata }) => metadata.name);
    if (waiting.length > 0) throw new Error(`not ready: ${waiting.join(', ')}`);
    return items.some(({ metadata }) => metadata.name.startsWith('coredns'));
  };
  await until('nodes and pods are ready', look, { everyMs: 2000 });
}
