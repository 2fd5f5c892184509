// The files that a new node needs from an existing one. `kubeadm join` copies only the CAs.

import { posix } from 'node:path';
import { parse } from 'yaml';
import type { Context } from '../../../core/context.ts';
import { QuorateError } from '../../../core/errors.ts';
import { shellQuote } from '../../../core/text.ts';
import type { Fleet } from '../../../machines/fleet.ts';
import type { Machine } from '../../../machines/machine.ts';
import type { Layout } from '../../../node/facts/layout.ts';
import { JOINING_PATH } from '../../../node/paths.ts';
import { renderScript, runScript } from '../../../node/scripts/script.ts';
import { KUBERNETES_DIR } from '../../../pki/names.ts';
import type { MachineSpec } from '../../../spec/types.ts';
import type { Json } from '../config.ts';
import { STATIC_PODS } from '../differences.ts';
import { forHost } from '../for-host.ts';
import { KUBELET_DIR, PATCHES_DIR, readFiles, type TextFile, writeFiles } from '../host.ts';
import type { Model } from '../machines.ts';
import markJoiningScript from './mark-joining.sh';
import { WAS_NODE } from './promotion.ts';
import recordCopiesScript from './record-copies.sh';

const SHARED_KEYS = ['ca.crt', 'ca.key', 'sa.key', 'sa.pub', 'front-proxy-ca.crt', 'front-proxy-ca.key'];
const ETCD_CA = ['etcd/ca.crt', 'etcd/ca.key'];
/** kubeadm issues these for each machine. */
const LEAVES = /^(apiserver(-kubelet-client)?|front-proxy-client|etcd\/(server|peer|healthcheck-client))\.(crt|key)$/;
const KUBECONFIGS = /^\/etc\/kubernetes\/(admin|super-admin|kubelet|scheduler|controller-manager)\.conf$/;

/** Pure. May name directories, and paths that the model lacks. */
export function pathsToCopy(layout: Layout, isControlPlane: boolean): readonly string[] {
  const { pkiDir, node, member } = layout;
  const kubeletDirs = [KUBELET_DIR, node?.rootDir ?? KUBELET_DIR];
  const taken = new Set<string>();
  // A file that another file names comes after that file.
  for (const { path, kind, namedBy } of layout.files) {
    const inPki = posix.relative(pkiDir, path);
    const isIssued = LEAVES.test(inPki) || (member !== undefined && inPki.startsWith('apiserver-etcd-client.'));
    const isOwn = isIssued || KUBECONFIGS.test(path) || kubeletDirs.some((dir) => path.startsWith(`${dir}/`));
    const isForKubelet = /^kubelet --(?!tls-|cert-dir)/.test(namedBy);
    const isForPlane = isControlPlane && /^(etcd|kube-[a-z-]+) --(?!cert-dir)/.test(namedBy);
    if (kind !== 'missing' && !isOwn && (isForKubelet || isForPlane || taken.has(namedBy))) taken.add(path);
  }
  // kubeadm refuses a worker that has the CA certificate already.
  if (!isControlPlane) return [...[...taken].filter((path) => path !== layout.caFile), PATCHES_DIR];
  const keys = [...SHARED_KEYS, ...(member === undefined ? [] : ETCD_CA)].map((name) => `${pkiDir}/${name}`);
  return [...new Set([...keys, ...taken, PATCHES_DIR])];
}

/** The hostPath volumes of manifests. */
export function hostPathsOf(
  manifests: readonly TextFile[],
): readonly { readonly path: string; readonly type?: string }[] {
  return manifests.flatMap(({ content }) => {
    const pod = parse(content, { uniqueKeys: false }) as { spec?: { volumes?: Json[] } } | null;
    return (pod?.spec?.volumes ?? []).flatMap(({ hostPath }) => (hostPath ? [hostPath as { path: string }] : []));
  });
}

export interface JoinFiles {
  /** Those that the host lacks. */
  readonly files: readonly TextFile[];
  readonly directories: readonly string[];
  /** The host has its own version of these, which stays. */
  readonly kept: readonly string[];
  readonly hasPatches: boolean;
}

/** Changes nothing. Throws KUBEADM_UNFIT if the host has other keys. */
export async function planFiles(ctx: Context, fleet: Fleet, machine: MachineSpec, model: Model): Promise<JoinFiles> {
  const [host, source] = [fleet.machine(machine.name), fleet.machine(model.machine.name)];
  const { layout } = model.facts;
  const isControlPlane = machine.role === 'control-plane';
  const manifests = isControlPlane ? STATIC_PODS.flatMap((pod) => layout.staticPods[pod] ?? []) : [];
  const volumes = hostPathsOf(await readFiles(ctx, source, manifests));
  const typed = (type: string) =>
    volumes.flatMap((one) => (one.type === type && !KUBECONFIGS.test(one.path) ? one.path : []));
  const paths = [...pathsToCopy(layout, isControlPlane), ...typed('File')];
  const isPatch = ({ path }: TextFile) => path.startsWith(`${PATCHES_DIR}/`);
  const wanted = (await readFiles(ctx, source, paths))
    .filter((file) => isControlPlane || !isPatch(file) || posix.basename(file.path).startsWith('kubeletconfiguration'))
    .map((file) => (isPatch(file) ? { ...file, content: forHost(file.content, source, host) } : file));
  const present = await readFiles(ctx, host, paths);
  const at = ({ path }: TextFile) => present.find((file) => file.path === path);
  const kept = wanted.filter((file) => at(file) && at(file)?.content !== file.content).map(({ path }) => path);
  const key = kept.find((path) => path.startsWith(`${layout.pkiDir}/`) || path === layout.apiServer?.encryptionFile);
  if (key !== undefined) {
    throw new QuorateError(
      'KUBEADM_UNFIT',
      `${host.name} cannot join: its ${key} differs from that of ${source.name}`,
      {
        hint: `move it away: quorate machine exec ${host.name} -- mv ${shellQuote(key)} /root/`,
      },
    );
  }
  const files = wanted.filter((file) => at(file) === undefined);
  return { files, directories: typed('Directory'), kept, hasPatches: [...wanted, ...present].some(isPatch) };
}

/**
 * Lists what the host has, so that a failed join removes only what came with it. A kubelet that starts without the
 * manifests' directory finds new files only every 20 s.
 */
const MARK_SCRIPT = renderScript(markJoiningScript, { KUBERNETES_DIR });

export async function markJoining(ctx: Context, host: Machine, { pkiDir }: Layout, isNode = false): Promise<void> {
  await runScript(ctx, host, MARK_SCRIPT, [JOINING_PATH, pkiDir, isNode ? WAS_NODE : '']);
}

export async function copyFiles(
  ctx: Context,
  host: Machine,
  { files, directories }: Pick<JoinFiles, 'files' | 'directories'>,
): Promise<void> {
  const stdin = files.map(({ path }) => `wrote ${path}\n`).join('');
  await runScript(ctx, host, recordCopiesScript, [JOINING_PATH, ...directories], { stdin });
  await writeFiles(ctx, host, files);
}

/** The address of a name on a host, as its kubelet would resolve it. */
export async function resolveOn(ctx: Context, host: Machine, name: string): Promise<readonly string[]> {
  const { stdout } = await host.exec(ctx, ['getent', 'ahosts', name], { allowFailure: true });
  return [...new Set(stdout.match(/^\S+/gm) ?? [])];
}

/** The line that the host needs in /etc/hosts to find the endpoint. Throws KUBEADM_UNFIT. */
export async function hostsLine(
  ctx: Context,
  host: Machine,
  source: Machine,
  name: string,
): Promise<string | undefined> {
  const [own, wanted] = await Promise.all([resolveOn(ctx, host, name), resolveOn(ctx, source, name)]);
  const isOther = !wanted.some((address) => own.includes(address) || address.startsWith('127.'));
  if (own.length > 0 && wanted.length > 0 && isOther)
    throw new QuorateError(
      'KUBEADM_UNFIT',
      `${host.name} cannot join: it resolves ${name} to ${own[0]}, and ${source.name} to ${wanted[0]}`,
      {
        hint: `correct DNS, or the line of ${name} in /etc/hosts on ${host.name}`,
      },
    );
  if (own.length > 0) return undefined;
  const [hosts] = await readFiles(ctx, source, ['/etc/hosts']);
  const entries = (hosts?.content ?? '').split('\n').map((line) => line.replace(/#.*/, '').trim().split(/\s+/));
  const [address] = entries.find((words) => words.slice(1).includes(name)) ?? [];
  if (address !== undefined) return `${address.startsWith('127.') ? source.address : address} ${name}`;
  throw new QuorateError('KUBEADM_UNFIT', `${host.name} cannot join: it cannot resolve the endpoint ${name}`, {
    hint: `add ${name} to DNS, or to /etc/hosts on ${host.name}`,
  });
}
