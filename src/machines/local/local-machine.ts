// A systemd-nspawn machine on this host. Its commands are local commands that enter the machine's namespaces.
import { join } from 'node:path';
import type { Context } from '../../core/context.ts';
import { hasCode, QuorateError } from '../../core/errors.ts';
import { readTextOrUndefined } from '../../core/files/file.ts';
import { hostInstall } from '../../core/package-hints.ts';
import { type ExecOptions, type ExecResult, runCommand } from '../../core/processes/command.ts';
import type { ClusterSpec, MachineSpec } from '../../spec/types.ts';
import { cleanEnvironment, inProcessGroup, requireSuccess } from '../commands.ts';
import type { Machine } from '../machine.ts';
import { type Exec, machineFromExec } from '../remote-files.ts';
import { cgroupV2Root, readHostFacts } from './host-facts.ts';
import { machineLayout } from './layout.ts';
import { findInitPid, liveSupervisor } from './supervisor.ts';

/** For commands with a stream: if this process is killed, the kernel sends SIGTERM to the shell outside. */
const DIE_WITH_QUORATE: readonly string[] = ['setpriv', '--pdeathsig', 'TERM'];

export function localMachine(spec: ClusterSpec, machine: MachineSpec): Machine {
  const exec: Exec = (ctx, argv, options = {}) => execIn(ctx, spec, machine.name, argv, options);
  return machineFromExec(exec, machine);
}

/** The process id of the machine's init on this host. Throws MACHINE_UNREACHABLE. */
export async function initPid(cluster: string, machine: string): Promise<number> {
  const supervisor = await liveSupervisor(machineLayout(cluster, machine).supervisor);
  const leader = supervisor === undefined ? undefined : await findInitPid(supervisor);
  if (leader !== undefined) return leader;
  const how = supervisor === undefined ? 'is not running' : 'is starting or stopping';
  throw new QuorateError('MACHINE_UNREACHABLE', `machine ${machine} ${how}`, {
    hint: `start it with: quorate machine start ${machine}`,
    data: { machine },
  });
}

async function execIn(
  ctx: Context,
  spec: ClusterSpec,
  machine: string,
  argv: readonly string[],
  options: ExecOptions,
): Promise<ExecResult> {
  const leader = await initPid(spec.name, machine);
  const entering = [...(await joinCgroupArgv(spec, leader)), ...nsenterArgv(leader, argv, options)];
  const { env: _env, cwd: _cwd, allowFailure, ...passed } = options;
  let result: ExecResult;
  try {
    const own = options.connect === undefined ? entering : [...DIE_WITH_QUORATE, ...entering];
    result = await runCommand(ctx, own, { ...passed, allowFailure: true }, { machine, argv });
  } catch (error) {
    if (!hasCode(error, 'COMMAND_NOT_FOUND')) throw error;
    throw new QuorateError('HOST_TOOL_MISSING', 'nsenter is not installed on this host', {
      hint: `install it with: ${hostInstall(['util-linux'])}`,
      cause: error,
    });
  }
  // If the machine has stopped meanwhile, report that instead of a command failure.
  if (result.exitCode !== 0) await initPid(spec.name, machine);
  return requireSuccess(ctx, result, allowFailure);
}

const JOIN_GROUP = 'echo 0 > "$1/cgroup.procs"; shift; exec "$@"';

/**
 * A prefix for nsenterArgv that joins the machine's cgroup. Without kube-proxy, Cilium translates Service addresses at
 * connect(), and only for processes in that cgroup.
 */
export async function joinCgroupArgv({ networking }: ClusterSpec, leader: number): Promise<readonly string[]> {
  if (!networking.cilium?.kubeProxyReplacement) return [];
  const root = cgroupV2Root((await readHostFacts()).cgroup);
  const group = /^0::(.*)$/m.exec((await readTextOrUndefined(`/proc/${leader}/cgroup`)) ?? '')?.[1];
  return root === undefined || group === undefined ? [] : ['sh', '-c', JOIN_GROUP, 'sh', join(root, group)];
}

/**
 * Only a child process enters the PID namespace. A direct child of nsenter(1) would never be reaped after init stops it
 * at shutdown, and the machine would hang; a shell waits for its child. On a terminal, Ctrl-C reaches only the command.
 * The operator's PATH may name no directory that the machine has.
 */
const asChild = (run: string) => ['/bin/sh', '-c', `PATH=/usr/bin:/bin; trap : INT QUIT; ${run}; exit $?`, 'sh'];

/** The child's descriptor 3 is a pipe that only this shell reads. */
const WITH_PIPE = '{ _=$(exec "$@" 3>&1 >&4 4>&-); } 4>&1';

/** The kernel sends SIGTERM when the parent dies. `start` must fail if it died before setpriv ran. */
const dieWithParent = (start: string) => ['setpriv', '--pdeathsig', 'TERM', '/bin/sh', '-c', start, 'sh'];

/** Ends the command when the shell on this host dies, because that shell's signals do not reach the machine. */
const DIE_WITH_SHELL: readonly string[] = [
  // PPID is 0 for any parent outside the machine, so only the pipe shows whether the shell lives.
  ...dieWithParent('echo >&3 && exec "$@" 3>&-'),
  ...inProcessGroup(),
  // A signal just after its fork ends only timeout(1) itself.
  ...dieWithParent('[ "$PPID" != 1 ] && exec "$@"'),
  // requireSuccess knows its message for a missing program.
  'env',
];

/** argv that runs a command in the machine whose init is process `leader` of this host. */
export function nsenterArgv(
  leader: number,
  argv: readonly string[],
  options: Pick<ExecOptions, 'env' | 'cwd' | 'stdio'> & { readonly terminal?: string } = {},
): readonly string[] {
  // On a terminal the user's Ctrl-C ends the command, and timeout would take the terminal away from it.
  const hasTerminal = options.stdio === 'inherit' || options.terminal !== undefined;
  return [
    ...['nsenter', '--target', String(leader), '--mount', '--uts', '--ipc', '--net', '--pid', '--cgroup'],
    ...['--root', '--wd', '--no-fork'],
    ...asChild(hasTerminal ? '"$@"' : WITH_PIPE),
    ...cleanEnvironment(options, options.terminal),
    ...(hasTerminal ? [] : DIE_WITH_SHELL),
    ...argv,
  ];
}
