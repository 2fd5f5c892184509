// What runs on a node, and what its kubeadm would write.
import { posix } from 'node:path';
import type { KubeClient } from '../../cluster/kube/client.ts';
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import type { Machine } from '../../machines/machine.ts';
import { apiPortOf, type Layout } from '../../node/facts/layout.ts';
import { MANIFESTS_DIR } from '../../node/paths.ts';
import { scriptArgv } from '../../node/scripts/script.ts';
import { documents, type Json, type KubeadmConfig, NAMESPACE, parseObject } from './config.ts';
import { containersOf, type Objects, STATIC_PODS, splitImage } from './differences.ts';
import {
  bytesOf,
  KUBELET_CONFIG_PATH,
  KUBELET_DIR,
  PATCHES_DIR,
  parseFiles,
  readFiles,
  runWithFiles,
  type TextFile,
  textFile,
} from './host.ts';
import script from './scripts/render.sh';

/** kubeadm applies this file to the kubelet's configuration after the patches. */
const INSTANCE_CONFIG_PATH = `${KUBELET_DIR}/instance-config.yaml`;
const ADDRESS_ANNOTATION = 'kubeadm.kubernetes.io/kube-apiserver.advertise-address.endpoint';

export interface NodeState {
  readonly host: Machine;
  readonly layout: Layout;
  readonly isControlPlane: boolean;
  /** kubeadm's path. */
  readonly kubeadm: string;
  readonly running: Objects;
  readonly patches: readonly TextFile[];
  readonly instanceConfig?: TextFile;
}

export interface Rendered {
  readonly objects: Objects;
  readonly corefile?: string;
}

function objectIn(host: Machine, file: TextFile, text = bytesOf(file).toString()): Json {
  return parseObject(
    text,
    (why) =>
      new QuorateError('KUBEADM_UNFIT', `${host.name}: ${file.path} cannot be read: ${why}`, {
        hint: 'correct the file, then run the same command again',
      }),
  );
}

/** Throws KUBEADM_UNFIT, MACHINE_UNREACHABLE. */
export async function readNode(ctx: Context, host: Machine, layout: Layout): Promise<NodeState> {
  const manifests = STATIC_PODS.map((pod) => [pod, `${MANIFESTS_DIR}/${pod}.yaml`] as const);
  // kubeadm does not touch a file that has another name.
  const isKubeadms = layout.node?.configFile === KUBELET_CONFIG_PATH;
  const paths = [...manifests, ...(isKubeadms ? [['kubeletconfiguration', KUBELET_CONFIG_PATH] as const] : [])];
  const files = await readFiles(ctx, host, [...paths.map(([, path]) => path), PATCHES_DIR, INSTANCE_CONFIG_PATH]);
  const at = (wanted: string) => files.find(({ path }) => path === wanted);
  const running: Objects = {};
  for (const [target, path] of paths) {
    const file = at(path);
    if (file !== undefined) running[target] = objectIn(host, file);
  }
  return {
    host,
    layout,
    isControlPlane: running['kube-apiserver'] !== undefined,
    kubeadm: layout.programs.kubeadm?.path ?? 'kubeadm',
    running,
    patches: files.filter(({ path }) => path.startsWith(`${PATCHES_DIR}/`)),
    instanceConfig: at(INSTANCE_CONFIG_PATH),
  };
}

export function imageOf(pod: Json | undefined): string {
  return String(containersOf(pod)[0]?.image ?? '');
}

/** The version of its API server. Undefined for a worker. */
export function versionOf({ running }: NodeState): string | undefined {
  return splitImage(imageOf(running['kube-apiserver'])).tag || undefined;
}

/** An InitConfiguration with what `kubeadm upgrade` would find out about the node, and the cluster's configuration. */
export function initConfig(node: NodeState, { cluster, kubelet }: KubeadmConfig, version = versionOf(node)): TextFile {
  const { host, layout, running } = node;
  const { annotations } = (running['kube-apiserver']?.metadata ?? {}) as { annotations?: Json };
  const [, address, port] = /^\[?(.+?)\]?:(\d+)$/.exec(String(annotations?.[ADDRESS_ANNOTATION])) ?? [];
  const init = {
    apiVersion: cluster.apiVersion,
    kind: 'InitConfiguration',
    nodeRegistration: { name: host.name, criSocket: socketOf(layout), imagePullPolicy: 'IfNotPresent' },
    localAPIEndpoint: { advertiseAddress: address ?? host.address, bindPort: Number(port ?? apiPortOf(layout)) },
    patches: { directory: 'patches' },
  };
  // kubeadm takes a worker's CA certificate without its key for an external CA, and then demands all certificates.
  const own = node.isControlPlane ? { kubernetesVersion: version } : { certificatesDir: '/run/quorate-none' };
  return textFile('config.yaml', documents(init, { ...cluster, ...own }, kubelet));
}

export function socketOf({ runtime }: Layout): string {
  const socket = runtime?.socket ?? '/run/containerd/containerd.sock';
  return socket.includes('://') ? socket : `unix://${socket}`;
}

/** Changes nothing on the host. Throws COMMAND_FAILED. */
export async function render(
  ctx: Context,
  node: NodeState,
  config: KubeadmConfig,
  version?: string,
): Promise<Rendered> {
  const { host, instanceConfig } = node;
  const inputs = [
    initConfig(node, config, version),
    ...node.patches.map((file) => ({ ...file, path: `patches/${posix.relative(PATCHES_DIR, file.path)}` })),
    ...(instanceConfig ? [{ ...instanceConfig, path: 'patches/~/kubeletconfiguration.yaml' }] : []),
  ];
  const argv = scriptArgv(script, [node.kubeadm, node.isControlPlane ? 'control-plane' : 'worker']);
  const files = parseFiles(await runWithFiles(ctx, host, "kubeadm's dry run", argv, inputs));
  const objects: Objects = {};
  let corefile: string | undefined;
  for (const file of files) {
    const pod = STATIC_PODS.find((name) => file.path === `${name}.yaml`);
    if (pod !== undefined) objects[pod] = objectIn(host, file);
    if (file.path === 'config.yaml') objects.kubeletconfiguration = objectIn(host, file);
    if (file.path !== 'coredns.yaml') continue;
    // The separator is not always followed by a line break.
    const [, deployment = '', configMap = ''] = bytesOf(file).toString().split(/^---/m);
    objects.corednsdeployment = objectIn(host, file, deployment);
    corefile = (objectIn(host, file, configMap).data as { Corefile?: string }).Corefile;
  }
  return { objects, corefile };
}

/** With `dryRun`, returns the Deployment with the API server's defaults and changes nothing. */
export async function replaceCoreDns(kube: KubeClient, deployment: Json, dryRun?: 'All'): Promise<Json> {
  const what = `${dryRun ? 'compare' : 'update'} the Deployment coredns`;
  return kube.replace(what, 'Deployment', { namespace: NAMESPACE, name: 'coredns' }, deployment, { query: { dryRun } });
}
