// Runs self-report.sh: restarts, elections and limits on one machine.

import type { KubeState } from '../../cluster/observed-kube.ts';
import type { Context } from '../../core/context.ts';
import { parseRows, recordsOf } from '../../core/processes/script.ts';
import { escapeControlCharacters } from '../../core/terminal/escape.ts';
import { parseJson } from '../../core/text.ts';
import { STATIC_PODS } from '../../machines/log.ts';
import type { Machine } from '../../machines/machine.ts';
import { renderScript, runScript } from '../../node/scripts/script.ts';
import type { Exit, MachineReport } from '../reports/types.ts';
import { HISTORY_MS } from '../reports/types.ts';
import selfReport from './self-report.sh';

const SCRIPT = renderScript(selfReport, { HISTORY_MINUTES: HISTORY_MS / 60_000 });
const UNITS = ['kubelet', 'containerd', 'etcd', 'haproxy', 'keepalived', 'nginx', 'quorate-node-balancer'];
/** A container that was asked to stop, or that a reboot has ended. */
const ORDERLY = [0, 143];
const KILLED = 137;
const NO_MEMORY = 'the machine ran out of memory';
/** The kernel, systemd and containerd each note one kill within this time. */
const SAME_KILL_MS = 5_000;

type Workloads = KubeState['workloads'];

/** `allowedBytes`: the memory limit of a local machine. Throws what exec throws. */
export async function readMachineReport(
  ctx: Context,
  machine: Machine,
  workloads: Workloads,
  allowedBytes?: number,
): Promise<MachineReport> {
  const namespaces = new Set(['kube-system', ...workloads.map(({ namespace }) => namespace)]);
  const args = [String(allowedBytes ?? 'max'), ...namespaces];
  const { stdout } = await runScript(ctx, machine, SCRIPT, args, { timeoutMs: 20_000 });
  return parseMachineReport(machine.name, stdout, workloads);
}

export function parseMachineReport(machine: string, text: string, workloads: Workloads): MachineReport {
  const of = recordsOf(escapeControlCharacters(parseRows(text)));
  const msOf = (seconds = '') => Number(seconds) * 1000;
  const exits = [
    ...of('container').flatMap((fields) => containerExit(fields, workloads)),
    ...of('unit').flatMap(([at, component = '', words = '']) =>
      UNITS.includes(component) ? unitExit(words).map((exit) => ({ ...exit, component, atMs: msOf(at) })) : [],
    ),
    ...of('oom').map(([at, component = '']) => ({
      component,
      atMs: msOf(at),
      how: 'no-memory' as const,
      words: NO_MEMORY,
    })),
  ];
  const clientsOf = (unit: string) =>
    of('client').flatMap(([own, address = '', number]) =>
      own === unit ? { address, connections: Number(number) } : [],
    );
  return {
    machine,
    bootMs: msOf(of('boot')[0]?.[0]),
    exits: mergeOomKills(exits.map((exit) => ({ ...exit, machine }))),
    elections: of('election').map(([at = '']) => ({ component: 'etcd', winner: machine, atMs: Date.parse(at) })),
    gauges: of('gauge').map(([resource = '', component = '', used, limit, pid]) => ({
      machine,
      component,
      resource,
      used: Number(used),
      limit: Number(limit),
      ...(pid && { pid }),
      ...(resource === 'connections' && { clients: clientsOf(component) }),
    })),
    unread: [...of('unread').flat(), ...(of('complete').length === 0 ? ['its restarts and limits'] : [])],
  };
}

/**
 * With cgroup v2, systemd and containerd report an OOM kill also if the whole machine lacked memory, and systemd
 * reports a SIGKILL beside it. Only the kernel's line tells the cause.
 */
function mergeOomKills(exits: readonly Exit[]): readonly Exit[] {
  const near = ({ atMs }: Exit, how: Exit['how']) =>
    exits.filter((other) => other.how === how && Math.abs(other.atMs - atMs) <= SAME_KILL_MS);
  return exits.flatMap((exit): Exit | [] => {
    if (exit.how === 'oom')
      return near(exit, 'no-memory').length > 0 ? { ...exit, words: NO_MEMORY, isMachineFull: true } : exit;
    // The kernel cuts names after 15 characters.
    const isRepeat = near(exit, 'oom').some(({ component }) => component.startsWith(exit.component));
    return isRepeat && exit.how !== 'error' ? [] : exit;
  });
}

/** The fields of containerd's pkg/cri/store/container/status.go that are read here. */
interface ContainerStatus {
  readonly FinishedAt?: number;
  readonly ExitCode?: number;
  readonly Reason?: string;
}

function containerExit(
  [namespace = '', name = '', json]: readonly string[],
  workloads: Workloads,
): Omit<Exit, 'machine'>[] {
  const { FinishedAt = 0, ExitCode = 0, Reason } = (parseJson(json) ?? {}) as ContainerStatus;
  const own = workloads.filter((one) => one.namespace === namespace).map((one) => one.name);
  const [component] = [...(namespace === 'kube-system' ? STATIC_PODS : []), ...own]
    .filter((one) => name.startsWith(`${one}-`))
    .sort((a, b) => b.length - a.length);
  if (component === undefined || ORDERLY.includes(ExitCode) || Reason === 'Unknown') return [];
  const about = { component, atMs: Math.round(FinishedAt / 1e6), pod: { namespace, name } };
  if (Reason === 'OOMKilled') return [{ ...about, how: 'oom', words: 'OOMKilled' }];
  return [
    {
      ...about,
      how: ExitCode === KILLED ? 'killed' : 'error',
      words: ExitCode === KILLED ? 'SIGKILL' : `exit code ${ExitCode}`,
    },
  ];
}

/** `words`: `oom-kill`, or as in `code=killed, status=9/KILL`. */
function unitExit(words: string): Pick<Exit, 'how' | 'words'>[] {
  if (words === 'oom-kill') return [{ how: 'oom', words: 'OOMKilled' }];
  const [, code, status, signal] = /^code=(\w+), status=(\d+)(?:\/(\w+))?/.exec(words) ?? [];
  if (code === undefined || signal === 'TERM' || ORDERLY.includes(Number(status))) return [];
  return [
    code === 'exited' ? { how: 'error', words: `exit code ${status}` } : { how: 'killed', words: `SIG${signal}` },
  ];
}
