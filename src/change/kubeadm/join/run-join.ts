// Runs phases of `kubeadm join`. The token is in a file in memory, and is revoked when kubeadm ends.

import { createToken, listTokens, revokeToken } from '../../../cluster/kube/access/tokens.ts';
import type { Context } from '../../../core/context.ts';
import { messageOf } from '../../../core/errors.ts';
import { findByName } from '../../../core/per-object.ts';
import { scaled } from '../../../core/time/time-factor.ts';
import { apiPortOf, type Layout } from '../../../node/facts/layout.ts';
import { formatBootstrapToken } from '../../../node/kubelet/bootstrap-token.ts';
import { renderKubeconfig } from '../../../pki/kubeconfig.ts';
import type { MachineSpec } from '../../../spec/types.ts';
import { isOlder } from '../../../spec/versions/versions.ts';
import type { Toolbox } from '../../plan/toolbox.ts';
import { type Arg, documents, type Json } from '../config.ts';
import { KUBELET_CONFIG_PATH, PATCHES_DIR, readFiles, replaceAddress, runKubeadm, textFile } from '../host.ts';
import type { Model } from '../machines.ts';
import { socketOf } from '../render.ts';
import { CONTROL_PLANE } from './promotion.ts';

/** In kubeadm's order. They run through --skip-phases, because some are hidden. */
const PHASES = [
  'preflight',
  'control-plane-prepare/download-certs',
  'control-plane-prepare/certs',
  'control-plane-prepare/kubeconfig',
  'control-plane-prepare/control-plane',
  'check-etcd',
  'kubelet-start',
  'etcd-join',
  'kubelet-wait-bootstrap',
  'control-plane-join',
  'wait-control-plane',
] as const;
export type JoinPhase = (typeof PHASES)[number];

/** Before v1.35, a feature gate decides whether `etcd-join` or a part of `control-plane-join` adds the member. Pure. */
export function skippedPhases(wanted: readonly JoinPhase[], version: string): readonly string[] {
  const skipped = PHASES.filter((phase) => !wanted.includes(phase));
  if (!isOlder(version, 'v1.35.0')) return skipped;
  const parts = wanted.includes('etcd-join')
    ? [...skipped.filter((phase) => phase !== 'control-plane-join'), 'control-plane-join/mark-control-plane']
    : [...skipped, 'control-plane-join/etcd'];
  return parts.filter((phase) => !isOlder(version, 'v1.31.0') || !/^(etcd-join|kubelet-wait-bootstrap)$/.test(phase));
}

/**
 * Warnings instead of errors, because the existing nodes may fail them too. quorate itself checks swap, the images
 * that it needs, and etcd's directory, in which kubeadm would refuse lost+found.
 */
export const TOLERATED_CHECKS = ['SystemVerification', 'NumCPU', 'Mem', 'Swap', 'ContainerRuntimeVersion', 'ImagePull'];

/** Flags that describe one machine, or that kubeadm sets. */
const OWN_KUBELET_FLAGS =
  /^((bootstrap-)?kubeconfig|hostname-override|node-(ip|labels)|provider-id|register-with-taints|container-runtime-endpoint|pod-infra-container-image|tls-(cert|private-key)-file)$/;

const TOKEN_TTL_MS = 30 * 60_000;
/** A learner first receives the whole database. */
const ETCD_DEADLINE_S = 300;
const DISCOVERY_DEADLINE_S = 30;
const KUBELET_DEADLINE_S = 120;

export interface Join {
  readonly machine: MachineSpec;
  readonly model: Model;
  /** The host's kubeadm. */
  readonly kubeadm: string;
  /** The version of the host's kubelet. */
  readonly kubelet?: string;
  /** Of kubeadm-config: its format, and its version of Kubernetes. */
  readonly apiVersion: string;
  readonly version: string;
  /** A worker that becomes a control plane. Its kubelet and its pods keep running. */
  readonly isPromotion?: boolean;
  /** The host's interface with the machine's address. */
  readonly device?: string;
  /** The owner's static pods that a control plane gets. */
  readonly pods?: readonly string[];
  /** The model runs ordinary pods although it is a control plane. */
  readonly isUntainted: boolean;
}

export function isUntainted(
  nodes: readonly { name: string; taints: readonly { key: string }[] }[],
  name: string,
): boolean {
  return findByName(nodes, name)?.taints.every(({ key }) => key !== CONTROL_PLANE) === true;
}

function kubeletArgs({ machine, model }: Join): readonly Arg[] {
  const inherited = [...(model.facts.layout.components.kubelet?.flags ?? [])].flatMap(([name, values]) =>
    OWN_KUBELET_FLAGS.test(name) ? [] : [...new Set(values)].map((value) => ({ name, value })),
  );
  return [
    ...inherited
      .filter(({ value }) => value !== KUBELET_CONFIG_PATH)
      .map(({ name, value }) => ({ name, value: replaceAddress(value, model.machine.address, machine.address) })),
    { name: 'node-ip', value: machine.address },
  ];
}

function etcdDirectoryCheck({ member }: Layout): readonly string[] {
  return member?.dataDir === undefined ? [] : [`DirAvailable-${member.dataDir.replaceAll('/', '-')}`];
}

/** Pure. */
export function joinConfiguration(join: Join, hasPatches: boolean): Json {
  const { machine, model, apiVersion } = join;
  const { layout } = model.facts;
  const isControlPlane = machine.role === 'control-plane';
  const seconds = (timeout: number) => `${scaled(timeout)}s`;
  return {
    apiVersion,
    kind: 'JoinConfiguration',
    caCertPath: layout.caFile,
    discovery: { file: { kubeConfigPath: 'discovery.conf' } },
    nodeRegistration: {
      name: machine.name,
      criSocket: socketOf(layout),
      imagePullPolicy: 'IfNotPresent',
      kubeletExtraArgs: kubeletArgs(join),
      // The checks expect an empty host. A node passes those that matter.
      ignorePreflightErrors: join.isPromotion ? ['all'] : [...TOLERATED_CHECKS, ...etcdDirectoryCheck(layout)],
      taints: isControlPlane && (join.isUntainted || machine.takesWorkloads) ? [] : undefined,
    },
    controlPlane: isControlPlane
      ? { localAPIEndpoint: { advertiseAddress: machine.address, bindPort: apiPortOf(layout) } }
      : undefined,
    patches: hasPatches ? { directory: PATCHES_DIR } : undefined,
    timeouts: {
      discovery: seconds(DISCOVERY_DEADLINE_S),
      etcdAPICall: seconds(ETCD_DEADLINE_S),
      kubeletHealthCheck: seconds(KUBELET_DEADLINE_S),
      tlsBootstrap: seconds(KUBELET_DEADLINE_S),
    },
  };
}

/** Returns kubeadm's output. Throws COMMAND_FAILED. */
export async function runJoin(ctx: Context, tools: Toolbox, join: Join, phases: readonly JoinPhase[]): Promise<string> {
  const { fleet } = tools;
  const host = fleet.machine(join.machine.name);
  const [ca] = await readFiles(ctx, fleet.machine(join.model.machine.name), [join.model.facts.layout.caFile]);
  const hasPatches = (await readFiles(ctx, host, [PATCHES_DIR])).length > 0;
  const description = `quorate joins ${host.name}`;
  const { token } = await createToken(ctx, await tools.kube(ctx), { ttlMs: scaled(TOKEN_TTL_MS), description });
  try {
    const discovery = renderKubeconfig({
      cluster: 'kubernetes',
      user: 'tls-bootstrap-token-user',
      server: fleet.spec.endpoint.url,
      caBundle: ca?.content ?? '',
      credentials: { token: formatBootstrapToken(token) },
    });
    const files = [
      textFile('join.yaml', documents(joinConfiguration(join, hasPatches))),
      textFile('discovery.conf', discovery),
    ];
    const skipped = skippedPhases(phases, join.version).join(',');
    return await runKubeadm(ctx, host, [join.kubeadm, 'join', '--config=join.yaml', `--skip-phases=${skipped}`], files);
  } finally {
    if (!ctx.signal.aborted) await revokeTokens(ctx, tools, description);
  }
}

/** Also those of interrupted runs. */
async function revokeTokens(ctx: Context, tools: Toolbox, description: string): Promise<void> {
  try {
    const kube = await tools.kube(ctx);
    for (const token of await listTokens(kube))
      if (token.description === description) await revokeToken(kube, token.id);
  } catch (error) {
    if (ctx.signal.aborted) throw error;
    ctx.emit('warning', {
      text: `a bootstrap token stays until it expires (quorate token list): ${messageOf(error)}`,
      isLeftUndone: true,
    });
  }
}

/** The images that kubeadm's preflight checks could not pull. A control plane works without CoreDNS and that pause. */
export function missingImages(output: string): readonly string[] {
  const failed = [...output.matchAll(/\[WARNING ImagePull\]: failed to pull image (\S+?):? /g)];
  return [...new Set(failed.map(([, image = '']) => image))].filter((image) =>
    /\/(etcd|kube-(?!proxy)[a-z-]+):/.test(image),
  );
}

/** Passes on what kubeadm would have refused. */
export function warnOfChecks(ctx: Context, name: string, output: string): void {
  for (const [, check, text = ''] of output.matchAll(/\[WARNING (SystemVerification|NumCPU|Mem|ImagePull)\]: (.*)/g))
    ctx.emit('warning', { text: `${name}: kubeadm's check ${check}: ${text.split(/\. |: rpc error/)[0]}` });
}
