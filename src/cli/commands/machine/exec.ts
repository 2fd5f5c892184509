import { Argument } from 'commander';
import { openFleet } from '../../../change/open/open-fleet.ts';
import { QuorateError } from '../../../core/errors.ts';
import type { ExecResult } from '../../../core/processes/command.ts';
import type { CommandDefinition, Invocation, Result, Session } from '../../command.ts';

export const command: CommandDefinition = {
  kind: 'MachineExec',
  description:
    "Runs a command as root on a machine, without a shell, and exits with its exit code. Several machines run it one after the other, until it fails on one. Options before -- belong to quorate. Without --, everything after the command's name is passed to the command. With -o json the output is captured.",
  examples: [
    ['quorate machine exec cp1 -- systemctl status kubelet', ''],
    ['quorate machine exec cp1 --cluster demo -- ls -l /etc', 'on a machine of another cluster'],
    ['quorate machine exec worker1,worker2 -- uptime', 'on two machines'],
    ["quorate machine exec cp1 -- sh -c 'ls /etc/kubernetes/manifests | wc -l'", 'with a shell'],
  ],
  takes: ['cluster'],
  arguments: [
    new Argument('<machine>', "the machine's name, or several names with commas between them"),
    new Argument('<command...>', 'the command and its arguments'),
  ],
  isInteractive: true,
  passesOptionsOn: true,
};

/** The result on the last machine that ran the command. */
export interface MachineExec extends ExecResult {
  /** Of each machine that ran it, in order. */
  readonly results: readonly ExecResult[];
}

export async function run(
  { ctx, options, spec }: Session,
  { args: [machine, words] }: Invocation<object, [machine: string, words: string[]]>,
): Promise<Result | number> {
  const argv = words[0] === '--' ? words.slice(1) : words;
  if (argv.length === 0) {
    throw new QuorateError('USAGE', 'there is no command to run', {
      hint: 'write it as: quorate machine exec NAME -- COMMAND',
    });
  }
  const isCaptured = options.output === 'json';
  const fleet = openFleet(ctx, await spec({ isOffline: true }));
  // A misspelt name is refused before the command runs anywhere.
  const hosts = machine.split(',').map((name) => fleet.machine(name));
  const stdio = isCaptured ? 'capture' : 'inherit';
  const results: ExecResult[] = [];
  for (const host of hosts) {
    if (hosts.length > 1) ctx.emit('note', { text: `${host.name}:` });
    results.push(await host.exec(ctx, argv, { stdio, allowFailure: true, timeoutMs: 0 }));
    if (results.at(-1)?.exitCode !== 0) break;
  }
  const last = results.at(-1) as ExecResult;
  const skipped = hosts.slice(results.length).map(({ name }) => name);
  if (skipped.length > 0)
    ctx.emit('warning', { text: `the command failed on ${last.machine}, and did not run on ${skipped.join(',')}` });
  const data: MachineExec = { ...last, results };
  return isCaptured ? { data, text: () => last.stdout, exitCode: last.exitCode } : last.exitCode;
}
