// Programs and kernel settings that local machines need on this host.
import { join } from 'node:path';
import type { Context } from '../../core/context.ts';
import { findProgram, readTextOrUndefined } from '../../core/files/file.ts';
import { stateDir } from '../../core/files/paths.ts';
import { runCommand } from '../../core/processes/command.ts';
import { kernelModules, MINIMUM_SYSCTLS, prepareKernelScript } from '../../node/host/kernel-settings.ts';
import { scriptArgv } from '../../node/scripts/script.ts';
import { differsIn } from '../../spec/local-differences.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import restoreKernel from './restore-kernel.sh';

export interface HostTool {
  readonly tool: string;
  /** The Debian package. */
  readonly package: string;
}

/** Programs beyond a minimal Debian system. */
export const HOST_TOOLS: readonly HostTool[] = [
  { tool: 'systemd-nspawn', package: 'systemd-container' },
  { tool: 'mmdebstrap', package: 'mmdebstrap' },
  { tool: 'ip', package: 'iproute2' },
  { tool: 'nft', package: 'nftables' },
  { tool: 'nsenter', package: 'util-linux' },
  { tool: 'journalctl', package: 'systemd' },
];

export async function missingTools(): Promise<readonly HostTool[]> {
  const found = await Promise.all(HOST_TOOLS.map(({ tool }) => findProgram(tool)));
  return HOST_TOOLS.filter((_tool, index) => found[index] === undefined);
}

export function isRoot(): boolean {
  return process.geteuid?.() === 0;
}

/** Cilium sets this sysctl to 1, and the kernel keeps that value until a reboot. */
const UNPRIVILEGED_BPF = 'kernel.unprivileged_bpf_disabled';

/** True if Cilium will change a setting of this host that quorate cannot restore. */
export async function willLockBpf({ networking }: ClusterSpec): Promise<boolean> {
  const value = networking.cni === 'cilium' ? await readSysctl(UNPRIVILEGED_BPF) : undefined;
  return value !== undefined && value !== '1';
}

const sysctlPath = (key: string) => join('/proc/sys', ...key.split('.'));
const savedFile = () => join(stateDir(), 'host-sysctls');

async function readSysctl(key: string): Promise<string | undefined> {
  return (await readTextOrUndefined(sysctlPath(key)))?.trim();
}

/** Settings below their minimum. */
export async function lowSysctls(): Promise<readonly { key: string; needed: number }[]> {
  const low = [];
  for (const [key, needed] of Object.entries(MINIMUM_SYSCTLS)) {
    const value = await readSysctl(key);
    if (value !== undefined && Number(value) < needed) low.push({ key, needed });
  }
  return low;
}

/** The first cluster saves the original values. */
export async function raiseSysctls(ctx: Context): Promise<void> {
  await runCommand(ctx, scriptArgv(prepareKernelScript(), [savedFile()]));
}

/** Idempotent. */
export async function restoreSysctls(ctx: Context): Promise<void> {
  await runCommand(ctx, scriptArgv(restoreKernel, [savedFile()]));
}

/** The kernel modules that the machines would load themselves, plus the bridge module. */
export function hostModules(spec: ClusterSpec): readonly string[] {
  const local = spec.machines.filter((machine) => differsIn('kernel', machine));
  return [...new Set(['bridge', 'veth', 'overlay', 'nf_nat', ...local.flatMap((one) => kernelModules(spec, one))])];
}
