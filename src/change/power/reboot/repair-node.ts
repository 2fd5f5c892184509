// Discards what Kubernetes and quorate can make again on a node. That happens in a boot without the kubelet, so no
// container runs and no volume is mounted, whatever was broken. Every function is idempotent.

import { requiredArtifacts } from '../../../artifacts/catalog.ts';
import { forArch } from '../../../artifacts/platform.ts';
import { readMachineFacts } from '../../../cluster/machines/machine-facts.ts';
import type { Context } from '../../../core/context.ts';
import { hasCode, messageOf } from '../../../core/errors.ts';
import { findByName } from '../../../core/per-object.ts';
import { escapeControlCharacters } from '../../../core/terminal/escape.ts';
import { bytes } from '../../../core/terminal/format.ts';
import { abbreviateNames, shellJoin } from '../../../core/text.ts';
import { timeoutSignal } from '../../../core/time/time-factor.ts';
import type { Machine } from '../../../machines/machine.ts';
import { runsThere } from '../../../node/component.ts';
import type { MachineFacts } from '../../../node/facts/facts.ts';
import { DISPOSABLE_STATE } from '../../../node/host/disposable-state.ts';
import { KUBELET_STATE } from '../../../node/host/known-entries.ts';
import { podNetwork } from '../../../node/network/pod-network.ts';
import { renderScript, scriptArgv } from '../../../node/scripts/script.ts';
import { isOurs } from '../../../spec/owners.ts';
import { specOn } from '../../../spec/settings/held-workers.ts';
import type { ClusterSpec, MachineSpec } from '../../../spec/types.ts';
import type { StepDetail } from '../../plan/step.ts';
import type { Toolbox } from '../../plan/toolbox.ts';
import { imageSteps, wantedImages } from '../../software/images.ts';
import { installBinaries } from '../../software/software.ts';
import { stageArtifacts } from '../../software/transfer/stage.ts';
import { CARRY_IMAGES, checkImages, namesAndLabels } from './carry-images.ts';
import repairNode from './repair-node.sh';

const SCRIPT = renderScript(repairNode, { KUBELET_STATE, ...DISPOSABLE_STATE });
export const REPAIR_NODE: readonly string[] = scriptArgv(SCRIPT);
/** An image store can have millions of files. */
const STAGE_TIMEOUT_MS = 1_800_000;
const DROP_TIMEOUT_MS = 15_000;

const warn = (ctx: Context, { name }: Pick<Machine, 'name'>, text: string) =>
  ctx.emit('warning', { text: `${name}: ${escapeControlCharacters(text)}` });
const kubeletDirectory = ({ layout }: MachineFacts) => layout.node?.rootDir ?? '/var/lib/kubelet';

async function runStage(ctx: Context, remote: Machine, argv: readonly string[], stdin?: string): Promise<void> {
  const { stdout } = await remote.exec(ctx, argv, { timeoutMs: STAGE_TIMEOUT_MS, stdin });
  for (const line of stdout.split('\n').filter(Boolean)) warn(ctx, remote, line);
}

/** Before the plan is confirmed. Throws what checkImages throws. */
export async function checkRepair(ctx: Context, tools: Toolbox, machine: MachineSpec): Promise<void> {
  const { whyKept } = await checkImages(ctx, tools, machine);
  if (whyKept.length === 0) return;
  const effect = 'Of its images, only those return that Kubernetes can pull or quorate can load';
  warn(ctx, machine, `containerd's data will be set aside: ${whyKept.join('; ')}. ${effect}`);
}

/** What can be done while the node still serves. Throws COMMAND_FAILED, and the errors of downloads. */
export async function prepareRepair(ctx: Context, tools: Toolbox, machine: MachineSpec): Promise<void> {
  const remote = tools.fleet.machine(machine.name);
  if (!isOurs(tools.fleet.spec, 'runtime')) return;
  const facts = await readMachineFacts(ctx, remote);
  await replaceDamagedBinaries(ctx, tools, remote, facts);
  if (!remote.isDistant) return;
  const { cached, needs } = await checkImages(ctx, tools, machine);
  await stageArtifacts(ctx, tools.fleet, remote, facts, cached, needs).catch((error: unknown) => {
    // The repair frees the room for them, and a full disk may be the reason for it.
    if (!hasCode(error, 'DISK_FULL')) throw error;
    ctx.emit('note', { text: `${remote.name} has no room for copies of its images, so it gets them after its reboot` });
  });
}

/** After the drain, so that a blocked drain leaves no archive. Throws COMMAND_FAILED, and what checkImages throws. */
export async function saveImages(ctx: Context, tools: Toolbox, machine: MachineSpec): Promise<void> {
  const plan = await checkImages(ctx, tools, machine);
  const argv = [...CARRY_IMAGES, 'save', plan.whyKept.length === 0 ? 'disposable' : 'kept'];
  await runStage(ctx, tools.fleet.machine(machine.name), argv, namesAndLabels(plan));
}

/** Undoes saveImages, also after Ctrl-C. Never throws. */
export async function dropSavedImages(ctx: Context, remote: Machine): Promise<void> {
  await runStage({ ...ctx, signal: timeoutSignal(DROP_TIMEOUT_MS) }, remote, [...CARRY_IMAGES, 'drop_copies']).catch(
    (error: unknown) => warn(ctx, remote, `an archive of its images stays until the next repair: ${messageOf(error)}`),
  );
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
  const { spec } = tools.fleet;
  const replacements = requiredArtifacts(specOn(spec, findByName(spec.machines, remote.name)))
    .filter((one) => one.kind === 'binary')
    .filter(({ installPath }) => damaged.includes(installPath))
    .filter(({ installPath, version }) => !binaries[installPath]?.sha256 || binaries[installPath].version === version);
  for (const path of damaged) {
    const isReplaced = replacements.some(({ installPath }) => installPath === path);
    const next = isReplaced ? 'installing it again' : 'cluster.yaml has another version, so run: quorate up';
    ctx.emit('warning', { text: `${remote.name}: ${path} is not as quorate installed it; ${next}` });
  }
  const overwritten = replacements.map(({ installPath }) => installPath);
  if (overwritten.length > 0) await runStage(ctx, remote, [...REPAIR_NODE, 'keep_programs', ...overwritten]);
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

/** held: the kubelet is disabled. renewed: the state is new, and the run has not seen the node healthy yet. */
export async function readRepairStage(ctx: Context, remote: Machine): Promise<'held' | 'renewed' | undefined> {
  const { stdout } = await remote.exec(ctx, [...REPAIR_NODE, 'stage']);
  return (['held', 'renewed'] as const).find((stage) => stage === stdout.trim());
}

/** Removes the stage `renewed`. Throws COMMAND_FAILED. */
export function forgetRepair(ctx: Context, remote: Machine): Promise<void> {
  return runStage(ctx, remote, [...REPAIR_NODE, 'unmark']);
}

export function describeRepair(spec: ClusterSpec): readonly StepDetail[] {
  return [
    'discards containers, images, and the state that the kubelet and the pod network make again',
    'loads the images again that no registry has, with all their names',
    'sets aside and names what nothing makes again, such as files in the directory of an unmounted volume',
    ...(isOurs(spec, 'runtime') ? ["installs damaged binaries and the cluster's images again"] : []),
    ...(resetsCni(spec) ? ["renames CNI configurations that are not quorate's to NAME.disabled"] : []),
    "keeps persistent volumes, etcd's data, certificates, logs and the Node",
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
  // Another host than the one that began the repair may finish it.
  if (isOurs(spec, 'runtime')) await tools.artifacts(ctx, forArch(wantedImages(spec, machine), facts.arch));
  ctx.emit('note', { text: `${machine.name}: discarding the state of containerd, the kubelet and the pod network` });
  await runStage(ctx, remote, [...REPAIR_NODE, 'discard', kubeletDirectory(facts)]);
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
  await runStage(ctx, remote, [...REPAIR_NODE, 'mark_renewed']);
}

/** Undoes holdNode. Throws COMMAND_FAILED. */
export function releaseNode(ctx: Context, remote: Machine, repair: 'renewed' | 'postponed'): Promise<void> {
  return runStage(ctx, remote, [...REPAIR_NODE, 'release', repair]);
}

/** Also names what an interrupted or earlier repair has set aside. Throws COMMAND_FAILED. */
export async function reportSetAside(ctx: Context, remote: Machine): Promise<void> {
  const argv = [...REPAIR_NODE, 'list_aside', kubeletDirectory(await readMachineFacts(ctx, remote))];
  const { stdout } = await remote.exec(ctx, argv, { timeoutMs: STAGE_TIMEOUT_MS });
  for (const [, kib, path = '', entries = ''] of stdout.matchAll(/^(\d+)\t(.+)\n((?:\t.*\n)*)/gm)) {
    const names = entries.split('\n').flatMap((line) => line.slice(1) || []);
    const what = names.some((name) => name.startsWith('io.containerd.metadata.'))
      ? "containerd's old images and containers"
      : abbreviateNames(names);
    const remove = `quorate machine exec ${remote.name} -- ${shellJoin(['rm', '-r', '--one-file-system', path])}`;
    warn(ctx, remote, `set aside ${bytes(Number(kib) * 1024)} in ${path}: ${what}; to remove it: ${remove}`);
  }
}
