// Discards what Kubernetes and quorate can make again on a node. That happens in a boot without the kubelet, so no
// container runs and no volume is mounted, whatever was broken. Every function is idempotent.
import { requiredArtifacts } from '../../artifacts/catalog.ts';
import { forArch } from '../../artifacts/platform.ts';
import { readMachineFacts } from '../../cluster/observe/machine-facts.ts';
import type { Context } from '../../core/context.ts';
import { escapeControlCharacters } from '../../core/terminal/escape.ts';
import type { Machine } from '../../machines/machine.ts';
import { runsThere } from '../../node/component.ts';
import { podNetwork } from '../../node/components/pod-network.ts';
import type { MachineFacts } from '../../node/facts.ts';
import { KUBELET_STATE } from '../../node/known-entries.ts';
import { renderScript } from '../../node/script.ts';
import carryImages from '../../node/scripts/carry-images.sh';
import repairNode from '../../node/scripts/repair-node.sh';
import { isOurs } from '../../spec/owners.ts';
import type { ClusterSpec, MachineSpec } from '../../spec/types.ts';
import type { StepDetail } from '../step.ts';
import { imageSteps, wantedImages } from '../steps/images.ts';
import { installBinaries } from '../steps/software.ts';
import type { Toolbox } from '../toolbox.ts';

export const REPAIR_NODE: readonly string[] = ['sh', '-c', renderScript(repairNode, { KUBELET_STATE }), 'repair-node'];
export const CARRY_IMAGES: readonly string[] = ['sh', '-c', renderScript(carryImages), 'carry-images'];
/** An image store can have millions of files. */
const STAGE_TIMEOUT_MS = 1_800_000;

async function runStage(ctx: Context, remote: Machine, argv: readonly string[]): Promise<void> {
  const { stdout } = await remote.exec(ctx, argv, { timeoutMs: STAGE_TIMEOUT_MS });
  for (const line of stdout.split('\n').filter(Boolean))
    ctx.emit('warning', { text: `${remote.name}: ${escapeControlCharacters(line)}` });
}

/** What can be done while the node still serves. Throws COMMAND_FAILED, and the errors of downloads. */
export async function prepareRepair(ctx: Context, tools: Toolbox, machine: MachineSpec): Promise<void> {
  const { spec } = tools.fleet;
  const remote = tools.fleet.machine(machine.name);
  const isBuilt = isOurs(spec, 'runtime');
  if (isBuilt) {
    const facts = await readMachineFacts(ctx, remote);
    // No image is deleted unless this host can load it again.
    await tools.artifacts(ctx, forArch(wantedImages(spec, machine), facts.arch));
    await replaceDamagedBinaries(ctx, tools, remote, facts);
  }
  const own = isBuilt ? requiredArtifacts(spec).flatMap((one) => (one.kind === 'image' ? one.reference : [])) : [];
  await runStage(ctx, remote, [...CARRY_IMAGES, 'save', ...own]);
}

async function replaceDamagedBinaries(
  ctx: Context,
  tools: Toolbox,
  remote: Machine,
  facts: MachineFacts,
): Promise<void> {
  const { binaries, deletedBinaries = [] } = facts;
  const paths = Object.keys(binaries);
  const { stdout } = await remote.exec(ctx, ['sha256sum', ...paths], { allowFailure: true, timeoutMs: 300_000 });
  const sums = stdout.split('\n');
  const damaged = [...deletedBinaries, ...paths.filter((path) => !sums.includes(`${binaries[path]?.sha256}  ${path}`))];
  // Another version needs the order of an upgrade. An interrupted installation has recorded no checksum.
  const replacements = requiredArtifacts(tools.fleet.spec)
    .filter((one) => one.kind === 'binary')
    .filter(({ installPath }) => damaged.includes(installPath))
    .filter(({ installPath, version }) => !binaries[installPath]?.sha256 || binaries[installPath].version === version);
  for (const path of damaged) {
    const isReplaced = replacements.some(({ installPath }) => installPath === path);
    const next = isReplaced ? 'installing it again' : 'cluster.yaml has another version, so run: quorate up';
    ctx.emit('warning', { text: `${remote.name}: ${path} is not as quorate installed it; ${next}` });
  }
  await installBinaries(ctx, tools, remote.name, facts, replacements);
}

/** The machine must reboot next. Throws COMMAND_FAILED. */
export function holdNode(ctx: Context, remote: Machine): Promise<void> {
  return runStage(ctx, remote, [...REPAIR_NODE, 'hold']);
}

/** False if the kubelet was not disabled before this boot, or somebody has started it. */
export async function isNodeIdle(ctx: Context, remote: Machine): Promise<boolean> {
  return (await remote.exec(ctx, [...REPAIR_NODE, 'is_idle'], { allowFailure: true })).exitCode === 0;
}

export function describeRepair(spec: ClusterSpec): readonly StepDetail[] {
  return [
    "discards containers, images, the kubelet's checkpoints and pod directories, and the pod network's state",
    ...(isOurs(spec, 'runtime') ? ["installs damaged binaries and the cluster's images again"] : []),
    ...(resetsCni(spec) ? ["renames CNI configurations that are not quorate's to NAME.disabled"] : []),
    "keeps persistent volumes, etcd's data, certificates, logs and the Node",
    { warning: 'an image that no registry has is lost if containerd cannot export it' },
  ];
}

function resetsCni(spec: ClusterSpec): boolean {
  return isOurs(spec, 'pod-network') && spec.networking.cni !== 'none' && spec.networking.former === undefined;
}

/** Leaves containerd running with its images, and the kubelet stopped. Throws COMMAND_FAILED. */
export async function renewNodeState(ctx: Context, tools: Toolbox, machine: MachineSpec): Promise<void> {
  const { spec } = tools.fleet;
  const remote = tools.fleet.machine(machine.name);
  const start = (unit: string) => remote.exec(ctx, ['systemctl', 'start', unit], { timeoutMs: 180_000 });
  const facts = await readMachineFacts(ctx, remote);
  ctx.emit('note', { text: `${machine.name}: discarding the state of containerd, the kubelet and the pod network` });
  await runStage(ctx, remote, [...REPAIR_NODE, 'discard', facts.layout.node?.rootDir ?? '/var/lib/kubelet']);
  if (resetsCni(spec)) {
    await runStage(ctx, remote, [...REPAIR_NODE, 'reset_cni']);
    if (runsThere(podNetwork, spec, machine)) await start('flannel-cni.service');
  }
  await start('containerd.service');
  ctx.emit('note', { text: `${machine.name}: loading images` });
  const steps = isOurs(spec, 'runtime') ? imageSteps(spec, machine, { ...facts, images: [], pinnedImages: [] }) : [];
  for (const step of steps) await step.run(ctx, tools);
  await runStage(ctx, remote, [...CARRY_IMAGES, 'restore']);
  await remote.syncDisks?.(ctx);
}

/** Undoes holdNode. Throws COMMAND_FAILED. */
export async function releaseNode(ctx: Context, remote: Machine): Promise<void> {
  await runStage(ctx, remote, [...CARRY_IMAGES, 'forget']);
  await runStage(ctx, remote, [...REPAIR_NODE, 'release']);
}
