// The command that starts a machine. Pure, so that tests cover hosts with other cgroup versions and init systems.
import { scaled } from '../../core/time/time-factor.ts';
import { scriptArgv } from '../../node/scripts/script.ts';
import { shutdownSeconds } from '../../spec/settings/kubelet-values.ts';
import type { ClusterSpec, MachineSpec } from '../../spec/types.ts';
import { managedCgroups, unitName } from './cgroups.ts';
import detach from './detach.sh';
import type { HostFacts } from './host-facts.ts';
import launchMachine from './launch-machine.sh';
import { hostMachineName, type MachineLayout } from './layout.ts';

interface StartInput {
  readonly facts: HostFacts;
  readonly cluster: string;
  readonly machine: MachineSpec;
  readonly layout: MachineLayout;
  readonly bridge: string;
  /** Read-only layers of the root, topmost first. */
  readonly lowerDirs: readonly string[];
  readonly cpuWeight?: number;
}

/** For systemd to stop a machine's units. */
const UNITS_DEADLINE_MS = 30_000;

/** logind first waits for the kubelet to stop its pods. */
export function stopDeadlineOf(spec: ClusterSpec, machine: MachineSpec): number {
  return shutdownSeconds(spec, machine) * 1000 + UNITS_DEADLINE_MS;
}

/** Starts a machine and returns at once. */
export function startArgv(input: StartInput): readonly string[] {
  const { facts, cluster, machine, layout } = input;
  const launch = [
    ...['unshare', '--mount', '--propagation', 'slave', ...scriptArgv(launchMachine)],
    ...[...managedCgroups(facts, cluster, machine.name), '--'],
    ...[layout.supervisor, overlayOptions(input), layout.root],
    ...nspawnArgv(input),
  ];
  if (!facts.hasSystemd) return scriptArgv(detach, [layout.console, layout.supervisor, ...launch]);
  return [
    ...['systemd-run', '--quiet', '--collect', `--unit=${unitName(cluster, machine.name)}`, '--slice=machine.slice'],
    `--description=quorate machine ${machine.name} of cluster ${cluster}`,
    ...unitProperties(input).flatMap((property) => ['-p', property]),
    ...['--', ...launch.map(escapeForSystemd)],
  ];
}

/** systemd expands variables in command lines; `$$` is one `$` (systemd.service(5), "Command lines"). */
function escapeForSystemd(argument: string): string {
  return argument.split('$').join('$$');
}

function unitProperties({ facts, machine, layout, cpuWeight }: StartInput): readonly string[] {
  const { memoryBytes, cpus } = machine.local ?? {};
  const isV2 = facts.cgroup.version === 'v2';
  return [
    'Delegate=yes',
    'KillMode=mixed',
    // When this host shuts down, an API server whose etcd is gone would hold it up for systemd's 90 s.
    `TimeoutStopSec=${scaled(UNITS_DEADLINE_MS)}ms`,
    'TasksMax=infinity',
    // If one process runs out of memory, the machine continues.
    'OOMPolicy=continue',
    `StandardOutput=truncate:${layout.console}`,
    `StandardError=append:${layout.console}`,
    ...(isV2 && memoryBytes !== undefined ? [`MemoryMax=${memoryBytes}`] : []),
    ...(isV2 && cpus !== undefined ? [`CPUQuota=${Math.round(cpus * 100)}%`] : []),
    ...(isV2 && cpuWeight !== undefined ? [`CPUWeight=${cpuWeight}`] : []),
  ];
}

function overlayOptions({ layout, lowerDirs }: StartInput): string {
  return `lowerdir=${lowerDirs.join(':')},upperdir=${layout.upper},workdir=${layout.work}`;
}

/** systemd-nspawn(1). Some settings exist only as variables. */
function nspawnArgv(input: StartInput): readonly string[] {
  const { facts, cluster, machine, layout, bridge } = input;
  const { binds } = layout;
  return [
    ...['env', `SYSTEMD_NSPAWN_UNIFIED_HIERARCHY=${facts.cgroup.version === 'v2' ? 1 : 0}`],
    // The kubelet sets kernel parameters.
    'SYSTEMD_NSPAWN_API_VFS_WRITABLE=1',
    ...['systemd-nspawn', '--quiet', '--boot', `--directory=${layout.root}`],
    ...[`--machine=${hostMachineName(cluster, machine.name)}`, `--hostname=${machine.name}`],
    // Works without systemd-machined. The machine has its own group or unit.
    ...['--register=no', '--keep-unit'],
    `--network-bridge=${bridge}`,
    // Nodes run containers, privileged ones too.
    '--capability=all',
    '--system-call-filter=add_key keyctl bpf perf_event_open @mount',
    ...['--console=read-only', '--link-journal=no', '--resolv-conf=off', '--timezone=off'],
    ...(facts.hasKmsg ? ['--bind=/dev/kmsg'] : []),
    `--bind=${binds.containerd}:/var/lib/containerd`,
    `--bind=${binds.kubelet}:/var/lib/kubelet`,
    `--bind=${binds.etcd}:/var/lib/etcd`,
    // systemd 256 and 257 refuse to boot with cgroup v1 without this.
    ...(facts.cgroup.version === 'v1' ? ['SYSTEMD_CGROUP_ENABLE_LEGACY_FORCE=1'] : []),
  ];
}
