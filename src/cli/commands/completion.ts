import { Argument } from 'commander';
import type { CommandDefinition, Invocation, Result, Session } from '../command.ts';
import { COMPLETION_SCRIPTS, SHELLS, type Shell } from '../completion/scripts.ts';

export const command: CommandDefinition = {
  kind: 'Completion',
  description:
    'Prints a script that completes commands, options, their values, and the names of your machines. The script calls quorate, so it never needs an update.',
  examples: [
    ['source <(quorate completion bash)', 'this shell only'],
    ['quorate completion bash > /etc/bash_completion.d/quorate', 'every new bash'],
    ['quorate completion fish > ~/.config/fish/completions/quorate.fish', 'every new fish'],
  ],
  arguments: [new Argument('<shell>', 'your shell').choices(SHELLS)],
};

export async function run(_session: Session, { args: [shell] }: Invocation<object, [shell: Shell]>): Promise<Result> {
  const script = COMPLETION_SCRIPTS[shell];
  return { data: { shell, script }, text: () => script };
}
