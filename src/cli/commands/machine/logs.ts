import { setTimeout } from 'node:timers/promises';
import { Argument, Option } from 'commander';
import { machineNamed } from '../../../change/open/open-cluster.ts';
import { type DriverOptions, openFleet } from '../../../change/open/open-fleet.ts';
import type { Context } from '../../../core/context.ts';
import { FAMILIES } from '../../../core/error-codes.ts';
import { failureOutcome } from '../../../core/errors.ts';
import type { Emit, EventData } from '../../../core/events.ts';
import { COMPONENTS, type LogComponent, type LogOptions, reportLog } from '../../../machines/log.ts';
import type { ClusterSpec } from '../../../spec/types.ts';
import type { CommandDefinition, Invocation, Result, Session } from '../../command.ts';
import { abortOnSignals } from '../../signals.ts';

export const command: CommandDefinition = {
  kind: 'MachineLogs',
  description:
    'Shows the last lines of the console and the system journal of a machine. Machines that quorate created on this host may be down; hosts over SSH must be reachable, and have no console. With --component it shows the log of one component, including components in pods (etcd, kube-apiserver, the pod network and so on), which the journal does not contain. It needs no API server.',
  examples: [
    ['quorate machine logs cp1', ''],
    ['quorate machine logs cp1 --component etcd', 'why an etcd member does not start'],
    ['quorate machine logs cp1 --lines 500 --follow', 'and keep showing new lines'],
  ],
  takes: ['cluster'],
  arguments: [new Argument('<machine>', 'its name')],
  options: [
    new Option('--component <name>', 'only the log of this component').choices(COMPONENTS),
    new Option('-n, --lines <count>', 'how many lines to start with').default('50'),
    new Option('--follow', 'keep showing new lines until Ctrl-C'),
  ],
  isInteractive: true,
};

/** Emits a `note` for each line. With `follow`, runs until the context is aborted, then throws ABORTED. */
export async function machineLogs(
  ctx: Context,
  spec: ClusterSpec,
  name: string,
  options: LogOptions & DriverOptions,
): Promise<void> {
  const fleet = openFleet(ctx, spec, options);
  const machine = machineNamed(fleet, name);
  if (fleet.provider) return fleet.provider.logs(ctx, spec, machine, options);
  await reportLog(ctx, machine, options, (argv, exec) => fleet.machine(name).exec(ctx, argv, exec));
}

interface LogFlags {
  readonly lines: string;
  readonly follow?: boolean;
  readonly component?: LogComponent;
}

/** ssh or journalctl may exit before our own signal handler runs. */
const SIGNAL_MS = 200;

export async function run(
  session: Session,
  { args: [machine], options }: Invocation<LogFlags, [machine: string]>,
): Promise<Result | number> {
  const { ctx, io } = session;
  const { follow = false, component } = options;
  const collected: string[] | undefined = session.options.output === 'json' && !follow ? [] : undefined;
  // Here the lines are the result, not progress.
  const emit: Emit = (code, data) => {
    if (code !== 'note') return ctx.emit(code, data);
    const { text } = data as EventData['note'];
    if (collected) collected.push(text);
    else io.stdout.write(`${text}\n`);
  };
  const lines = Math.max(1, Number.parseInt(options.lines, 10) || 50);
  const wanted = { lines, follow, component };
  const spec = await session.spec({ isOffline: true });
  using stop = abortOnSignals();
  const signal = AbortSignal.any([ctx.signal, stop.signal]);
  try {
    await machineLogs({ ...ctx, emit, signal }, spec, machine, wanted);
  } catch (error) {
    if (follow && !stop.signal.aborted) await setTimeout(SIGNAL_MS);
    if (follow && (stop.signal.aborted || failureOutcome(error) === 'aborted')) return FAMILIES.aborted;
    throw error;
  }
  return collected ? { data: { machine, lines: collected }, text: () => '' } : 0;
}
