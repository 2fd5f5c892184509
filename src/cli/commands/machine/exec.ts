import { Argument } from 'commander';
import { openFleet } from '../../../change/open-cluster.ts';
import { QuorateError } from '../../../core/errors.ts';
import type { CommandDefinition, Invocation, Result, Session } from '../../command.ts';

export const command: CommandDefinition = {
  kind: 'MachineExec',
  description:
    "Runs a command as root on a machine, without a shell, and exits with its exit code. Options before -- belong to quorate. Without --, everything after the command's name is passed to the command. With -o json the output is captured.",
  examples: [
    ['quorate machine exec cp1 -- systemctl status kubelet', ''],
    ['quorate machine exec cp1 --cluster demo -- ls -l /etc', 'on a machine of another cluster'],
    ["quorate machine exec cp1 -- sh -c 'ls /etc/kubernetes/manifests | wc -l'", 'with a shell'],
  ],
  takes: ['cluster'],
  arguments: [
    new Argument('<machine>', "the machine's name"),
    new Argument('<command...>', 'the command and its arguments'),
  ],
  isInteractive: true,
  passesOptionsOn: true,
};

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
  const host = openFleet(ctx, await spec()).machine(machine);
  const stdio = isCaptured ? 'capture' : 'inherit';
  const result = await host.exec(ctx, argv, { stdio, allowFailure: true, timeoutMs: 0 });
  return isCaptured ? { data: result, text: () => result.stdout, exitCode: result.exitCode } : result.exitCode;
}
