// Each machine has a cgroup in every hierarchy, to enforce its limits and to find all of its processes.
import { mkdir, readdir, readFile, rmdir, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { readdirOrEmpty, readTextOrUndefined } from '../../core/files/file.ts';
import { type ClusterSpec, type MachineSpec, machinesOf } from '../../spec/types.ts';
import type { CgroupLayout, HostFacts } from './host-facts.ts';

/** The parent of all groups that quorate makes. */
const PARENT = 'quorate';
/** Accounting period of the CPU limit, the kernel's default (sched-bwc). */
const CPU_PERIOD_US = 100_000;

/** The transient unit of a machine, where systemd is PID 1. */
export function unitName(cluster: string, machine: string): string {
  return `quorate-${cluster}-${machine}.service`;
}

/**
 * Groups that quorate makes for a machine. Where systemd is PID 1, it owns the `systemd` and `unified` trees, and the
 * machine's unit has a delegated group there.
 */
export function managedCgroups(facts: HostFacts, cluster: string, machine?: string): readonly string[] {
  const below = machine === undefined ? [PARENT, cluster] : [PARENT, cluster, machine];
  const { cgroup, hasSystemd } = facts;
  if (cgroup.version === 'v2') return hasSystemd ? [] : [join(cgroup.root, ...below)];
  return cgroup.hierarchies
    .filter(({ name }) => !(hasSystemd && (name === 'systemd' || name === 'unified')))
    .map(({ path }) => join(path, ...below));
}

/** Every cgroup that may contain processes of the machine, including its systemd unit's cgroup. */
export function allCgroups(facts: HostFacts, cluster: string, machine: string): readonly string[] {
  const own = managedCgroups(facts, cluster, machine);
  if (!facts.hasSystemd) return own;
  const unit = join('machine.slice', unitName(cluster, machine));
  return [...own, ...systemdTrees(facts.cgroup).map((root) => join(root, unit))];
}

function systemdTrees(cgroup: CgroupLayout): readonly string[] {
  if (cgroup.version === 'v2') return [cgroup.root];
  return cgroup.hierarchies.filter(({ name }) => name === 'systemd' || name === 'unified').map(({ path }) => path);
}

/**
 * CPU weight of all machines together. With the default of 1024 (v1) or 100 (v2), five machines would share the CPU of
 * a single shell, and a busy host would look like a failing cluster.
 */
const WEIGHT_OF_ALL = 400;
const USUAL_WEIGHT = 100;
/** Shared, or dozens of workers would starve etcd and keepalived. With a total of 100, commands on them time out. */
const WEIGHT_OF_WORKERS = 400;

/** In the unit of cgroup v2. Undefined for the usual weight. */
export function cpuWeightOf(spec: ClusterSpec, { role }: MachineSpec): number | undefined {
  const share = Math.ceil(WEIGHT_OF_WORKERS / machinesOf(spec, 'worker').length);
  return role === 'worker' && share < USUAL_WEIGHT ? share : undefined;
}

function setWeight({ cgroup }: HostFacts, group: string, weight = USUAL_WEIGHT): Promise<void> {
  const [file, value] = cgroup.version === 'v2' ? ['cpu.weight', weight] : ['cpu.shares', Math.round(weight * 10.24)];
  return writeFile(join(group, file), String(value)).catch(ignoreMissing);
}

/** Makes the machine's groups and sets its limits. Idempotent. */
export async function createCgroups(facts: HostFacts, spec: ClusterSpec, machine: MachineSpec): Promise<void> {
  for (const group of managedCgroups(facts, spec.name, machine.name)) {
    await mkdir(group, { recursive: true });
    if (facts.cgroup.version === 'v2') await delegateControllers(facts.cgroup.root, group);
    else await inheritCpuset(group);
    for (const { file, value } of cgroupLimitFiles(facts.cgroup.version, machine.local ?? {}))
      await writeFile(join(group, file), value).catch(ignoreMissing);
    await setWeight(facts, group, cpuWeightOf(spec, machine));
    for (const parent of [dirname(group), dirname(dirname(group))]) await setWeight(facts, parent, WEIGHT_OF_ALL);
  }
}

/** Control files and their values. A group may lack some of the files. */
export function cgroupLimitFiles(
  version: 'v1' | 'v2',
  limits: { readonly memoryBytes?: number; readonly cpus?: number },
): readonly { readonly file: string; readonly value: string }[] {
  const quota = limits.cpus === undefined ? undefined : Math.round(limits.cpus * CPU_PERIOD_US);
  const memory = limits.memoryBytes;
  if (version === 'v2')
    return [
      { file: 'memory.max', value: String(memory ?? 'max') },
      { file: 'cpu.max', value: `${quota ?? 'max'} ${CPU_PERIOD_US}` },
    ];
  return [
    { file: 'memory.limit_in_bytes', value: String(memory ?? -1) },
    { file: 'cpu.cfs_period_us', value: String(CPU_PERIOD_US) },
    { file: 'cpu.cfs_quota_us', value: String(quota ?? -1) },
  ];
}

/** A cpuset group of v1 needs CPUs and memory nodes before it can be used; parents first (cpuset(7)). */
async function inheritCpuset(group: string): Promise<void> {
  const below = group.slice(group.indexOf(`/${PARENT}/`) + 1).split('/');
  let directory = group.slice(0, group.length - below.join('/').length - 1);
  if ((await readTextOrUndefined(join(directory, 'cpuset.cpus'))) === undefined) return;
  for (const name of below) {
    const parent = directory;
    directory = join(directory, name);
    for (const file of ['cpuset.cpus', 'cpuset.mems'])
      if ((await readFile(join(directory, file), 'utf8')).trim() === '')
        await writeFile(join(directory, file), await readFile(join(parent, file), 'utf8'));
  }
}

/** In v2, every parent must enable the controllers of its children. */
async function delegateControllers(root: string, group: string): Promise<void> {
  const controllers = (await readFile(join(root, 'cgroup.controllers'), 'utf8')).trim().split(/\s+/);
  const wanted = controllers.filter((name) => name !== '').map((name) => `+${name}`);
  const chain: string[] = [];
  for (let directory = dirname(group); directory.startsWith(root); directory = dirname(directory))
    chain.unshift(directory);
  for (const directory of chain)
    for (const controller of wanted)
      await writeFile(join(directory, 'cgroup.subtree_control'), controller).catch(() => {});
}

/** Process ids of this host in a group and below it. */
export async function cgroupPids(group: string): Promise<readonly number[]> {
  const own = ((await readTextOrUndefined(join(group, 'cgroup.procs')).catch(() => '')) ?? '').split('\n');
  const pids = own.filter((line) => line !== '').map(Number);
  for (const child of await subgroups(group)) pids.push(...(await cgroupPids(child)));
  // 0 is a process that this PID namespace cannot see.
  return pids.filter((pid) => pid > 0);
}

/**
 * Sends SIGKILL to all processes of the groups, with `cgroup.kill` from Linux 5.14 on. Returns the processes that
 * were there. Repeat it until there are none.
 */
export async function killCgroups(groups: readonly string[]): Promise<readonly number[]> {
  const alive = new Set<number>();
  for (const group of groups) {
    await writeFile(join(group, 'cgroup.kill'), '1').catch(() => {});
    for (const pid of await cgroupPids(group)) alive.add(pid);
  }
  for (const pid of alive) signalQuietly(pid, 'SIGKILL');
  return [...alive];
}

/** Ignores processes that have exited. */
export function signalQuietly(pid: number, signal: number | 'SIGKILL'): void {
  try {
    process.kill(pid, signal);
  } catch {}
}

/** Removes empty groups with everything below. Idempotent. */
export async function removeCgroups(groups: readonly string[]): Promise<void> {
  for (const group of groups) {
    await removeCgroups(await subgroups(group));
    await rmdir(group).catch(() => {});
  }
}

async function subgroups(group: string): Promise<string[]> {
  const entries = await readdir(group, { withFileTypes: true }).catch(() => []);
  return entries.filter((entry) => entry.isDirectory()).map((entry) => join(group, entry.name));
}

/** Also removes the parent of all groups if no other cluster uses it. */
export async function removeClusterCgroups(facts: HostFacts, cluster: string): Promise<void> {
  const groups = managedCgroups(facts, cluster);
  await removeCgroups(groups);
  for (const group of groups)
    if ((await readdirOrEmpty(dirname(group))).length > 0) await rmdir(dirname(group)).catch(() => {});
}

function ignoreMissing(error: NodeJS.ErrnoException): void {
  if (error.code !== 'ENOENT' && error.code !== 'EACCES' && error.code !== 'EPERM') throw error;
}
