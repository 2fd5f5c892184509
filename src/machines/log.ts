// Logs of a machine or one component, read on the machine itself or from its disk.

import type { Context } from '../core/context.ts';
import type { ExecOptions } from '../core/processes/command.ts';
import { lineReporter } from '../core/text.ts';
import { scriptArgv } from '../node/scripts/script.ts';
import type { MachineSpec } from '../spec/types.ts';
import podLog from './pod-log.sh';

/** Static pods of control planes. On a machine of its own, etcd is a service. */
export const STATIC_PODS = ['etcd', 'kube-apiserver', 'kube-controller-manager', 'kube-scheduler'] as const;
/** Containers of the pod network, on any node. If the pod network is down, `kubectl logs` may not reach them. */
const NETWORK_PODS = ['kube-flannel', 'cilium-agent', 'cilium-operator'] as const;
/** Components that have a log. */
export const COMPONENTS = [
  ...STATIC_PODS,
  'kubelet',
  'containerd',
  'haproxy',
  'nginx',
  'keepalived',
  ...NETWORK_PODS,
] as const;
export type LogComponent = (typeof COMPONENTS)[number];

export interface LogOptions {
  readonly lines: number;
  /** Continue until the context is aborted. */
  readonly follow: boolean;
  /** Absent: the whole journal. */
  readonly component?: LogComponent;
}

/** Strips containerd's prefix: time, stream, and whether the line is complete. */
export function stripCriPrefix(line: string): string {
  return line.replace(/^\S+ (?:stdout|stderr) [FP] /, '');
}

/** The command that prints the log. `root` is the path of the machine's disk where the command runs. */
export function logArguments(
  machine: Pick<MachineSpec, 'role'>,
  { component, lines, follow }: LogOptions,
  root = '',
): readonly string[] {
  if (isPodOf(machine, component)) {
    return podLogArguments(`${component}`, { lines, follow }, root);
  }
  return [
    ...['journalctl', ...(root === '' ? [] : [`--directory=${root}/var/log/journal`])],
    ...(component === undefined ? [] : [`--unit=${component}.service`]),
    ...['--no-pager', '--quiet', `--lines=${lines}`, ...(follow ? ['--follow'] : [])],
  ];
}

export function podLogArguments(container: string, { lines, follow }: LogOptions, root = ''): readonly string[] {
  return scriptArgv(podLog, [root, container, `${lines}`, follow ? 'follow' : '']);
}

function isPodOf({ role }: Pick<MachineSpec, 'role'>, component: LogComponent | undefined): boolean {
  const isStatic = role === 'control-plane' && STATIC_PODS.some((name) => name === component);
  return isStatic || NETWORK_PODS.some((name) => name === component);
}

/**
 * Emits a `note` for each line, and a warning if the component has no log. `run` runs argv where the log can be read;
 * `root` is the machine's disk there. With `follow` it throws ABORTED in the end.
 */
export async function reportLog(
  ctx: Context,
  machine: Pick<MachineSpec, 'name' | 'role'>,
  options: LogOptions,
  run: (argv: readonly string[], options: ExecOptions) => Promise<unknown>,
  root = '',
): Promise<void> {
  const { component, follow } = options;
  const isPod = isPodOf(machine, component);
  let count = 0;
  const reporter = lineReporter((line) => {
    count += 1;
    ctx.emit('note', { text: isPod ? stripCriPrefix(line) : line });
  });
  await run(logArguments(machine, options, root), {
    timeoutMs: follow ? 0 : 60_000,
    isEndless: follow,
    onOutput: reporter.add,
  });
  reporter.end();
  if (component !== undefined && count === 0)
    ctx.emit('warning', { text: `${machine.name} has no log of ${component}` });
}
