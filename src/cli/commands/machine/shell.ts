import { Argument } from 'commander';
import { machineNamed } from '../../../change/open/open-cluster.ts';
import { openFleet } from '../../../change/open/open-fleet.ts';
import { runCommand } from '../../../core/processes/command.ts';
import type { CommandDefinition, Invocation, Session } from '../../command.ts';

export const command: CommandDefinition = {
  kind: 'MachineShell',
  description: 'Opens a root shell on a machine in your terminal. Leave it with exit or Ctrl-D.',
  examples: [['quorate machine shell cp1', '']],
  takes: ['cluster'],
  arguments: [new Argument('<machine>', 'its name')],
  isInteractive: true,
};

export async function run(
  { ctx, spec }: Session,
  { args: [name] }: Invocation<object, [name: string]>,
): Promise<number> {
  const fleet = openFleet(ctx, await spec({ isOffline: true }));
  const machine = machineNamed(fleet, name);
  const options = { stdio: 'inherit', allowFailure: true } as const;
  const { exitCode } = fleet.provider
    ? await runCommand(ctx, await fleet.provider.shellArgv(ctx, fleet.spec, machine), options)
    : await fleet.machine(name).exec(ctx, ['bash', '-l'], options);
  return exitCode;
}
