// What adoption reads from the API. It sends only GET requests.

import { parse } from 'yaml';
import { recordCluster } from '../assess/collect/record.ts';
import { indexCluster, itemsOf } from '../assess/model/cluster.ts';
import { hostsIn, type Instance, layoutOf } from '../assess/model/control-plane/layout.ts';
import type { Recording } from '../assess/recording.ts';
import type { V1ConfigMap, V1NodeList } from '../cluster/kube/api-types.ts';
import { apiOf, type KubeClient, unlessMissing } from '../cluster/kube/client.ts';
import { readClusterId } from '../cluster/kube/cluster-id.ts';
import type { Context } from '../core/context.ts';
import { QuorateError } from '../core/errors.ts';
import { hashesIn } from '../node/facts/joined.ts';

export interface ApiNode {
  readonly name: string;
  readonly ready: boolean;
  /** By its label, or by the mirror pod of an API server. */
  readonly isControlPlane: boolean;
  /** InternalIP first. */
  readonly addresses: readonly string[];
  /** What its etcd member and its API server advertise, by their mirror pods. */
  readonly advertised: readonly string[];
  readonly zone?: string;
  readonly version: string;
  readonly os: string;
  /** No taint keeps ordinary pods away. */
  readonly takesWorkloads: boolean;
}

/** The fields of kubeadm's ClusterConfiguration that cluster.yaml repeats. */
export interface KubeadmSettings {
  readonly apiVersion?: string;
  readonly clusterName?: string;
  readonly controlPlaneEndpoint?: string;
  readonly networking?: { readonly podSubnet?: string; readonly serviceSubnet?: string; readonly dnsDomain?: string };
}

export interface ApiView {
  readonly id: string;
  readonly version: string;
  /** Of the CA bundle that pods get. Empty if it is not published. */
  readonly caHashes: readonly string[];
  readonly nodes: readonly ApiNode[];
  /** Absent if kubeadm-config is missing or damaged. */
  readonly kubeadm?: KubeadmSettings;
  /** host:port in kube-public/cluster-info. */
  readonly publishedEndpoint?: string;
  /** The tool that runs kubeadm, and whose next run would undo changes. */
  readonly tool?: 'kubespray' | 'KubeOne';
  readonly recording: Recording;
}

export function declined(why: string, hint = 'to see what stops when a machine fails: quorate assess'): QuorateError {
  return new QuorateError('ADOPTION_DECLINED', `quorate cannot adopt this cluster: ${why}`, { hint });
}

const OTHER_KINDS: Readonly<Record<string, string>> = {
  k3s: 'it is K3s, which runs its control plane in one process and does not use kubeadm',
  rke2: 'it is RKE2, which writes its own manifests and does not use kubeadm',
  k0s: 'it is k0s, which supervises its own control plane and does not use kubeadm',
  talos: 'it is Talos, whose machines have neither SSH nor kubeadm',
  managed: 'a provider manages its control plane',
};

/** Throws ADOPTION_DECLINED, API_UNREACHABLE, KUBE_FAILED. */
export async function readApi(ctx: Context, connect: () => Promise<KubeClient>): Promise<ApiView> {
  const recording = await recordCluster(ctx, connect);
  const { distribution, instances } = layoutOf(indexCluster(recording));
  const why = OTHER_KINDS[distribution];
  if (why !== undefined) throw declined(why);
  const get = <T>(path: string) => apiOf(ctx, connect)<T>(`get ${path}`, path);
  const data = (namespace: string, name: string) =>
    unlessMissing(get<V1ConfigMap>(`/api/v1/namespaces/${namespace}/configmaps/${name}`)).then((map) => map?.data);
  const { items } = await get<V1NodeList>('/api/v1/nodes');
  refuseClusterApi(items);
  const published = (await data('kube-public', 'cluster-info'))?.kubeconfig ?? '';
  return {
    id: await readClusterId(await connect()),
    version: recording.serverVersion ?? '',
    caHashes: hashesIn((await data('kube-system', 'kube-root-ca.crt'))?.['ca.crt']),
    nodes: items.map((node) => toApiNode(node, instances['kube-apiserver'], instances.etcd)),
    kubeadm: parseSettings((await data('kube-system', 'kubeadm-config'))?.ClusterConfiguration),
    publishedEndpoint: /\bserver:\s*["']?https:\/\/([^\s"'/]+)/.exec(published)?.[1],
    tool: distribution === 'kubespray' ? 'kubespray' : isKubeOne(recording) ? 'KubeOne' : undefined,
    recording,
  };
}

function refuseClusterApi(nodes: V1NodeList['items']): void {
  const owned = nodes.find(({ metadata }) => metadata?.annotations?.['cluster.x-k8s.io/machine'] !== undefined);
  if (owned === undefined) return;
  const evidence = `node ${owned.metadata?.name} has the annotation cluster.x-k8s.io/machine`;
  throw declined(`Cluster API manages it (${evidence}), and replaces machines with everything on them`);
}

function isKubeOne(recording: Recording): boolean {
  return itemsOf(recording, 'nodes').some(({ labels }) =>
    Object.keys(labels).some((key) => key.includes('kubeone.io/')),
  );
}

function toApiNode(
  { metadata, spec, status }: V1NodeList['items'][number],
  servers: readonly Instance[],
  members: readonly Instance[],
): ApiNode {
  const { name = '', labels = {} } = metadata ?? {};
  const [server, member] = [servers, members].map((all) => all.find(({ node }) => node?.name === name));
  const peer = member?.flags?.['initial-cluster']?.split(',').find((one) => one.startsWith(`${member.flags?.name}=`));
  const ofType = (wanted: string) =>
    (status?.addresses ?? []).flatMap(({ type, address }) => (type === wanted ? address : []));
  const isLabelled = ['control-plane', 'master'].some((role) => `node-role.kubernetes.io/${role}` in labels);
  const isReserved = ({ key, effect }: { key: string; effect: string }) =>
    effect !== 'PreferNoSchedule' && !key.startsWith('node.kubernetes.io/');
  return {
    name,
    ready: status?.conditions?.some((each) => each.type === 'Ready' && each.status === 'True') ?? false,
    isControlPlane: isLabelled || server !== undefined,
    advertised: [...hostsIn(peer), server?.flags?.['advertise-address'] ?? []].flat(),
    addresses: [...ofType('InternalIP'), ...ofType('ExternalIP')],
    zone: labels['topology.kubernetes.io/zone'] || undefined,
    version: status?.nodeInfo?.kubeletVersion ?? '',
    os: status?.nodeInfo?.operatingSystem || 'linux',
    takesWorkloads: !(spec?.taints ?? []).some(isReserved),
  };
}

function parseSettings(text: string | undefined): KubeadmSettings | undefined {
  try {
    const value: unknown = parse(text ?? '', { schema: 'failsafe', uniqueKeys: false, logLevel: 'error' });
    return typeof value === 'object' && value !== null ? value : undefined;
  } catch {
    return undefined;
  }
}
