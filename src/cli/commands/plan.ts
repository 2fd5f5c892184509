import { Option } from 'commander';
import type { CommandDefinition, Invocation, Result, Session } from '../command.ts';
import { showPlan } from '../operations/plan.ts';
import { wipeForeignOption } from '../options/global-options.ts';

export const command: CommandDefinition = {
  kind: 'Plan',
  description:
    'Inspects the machines and prints every step that `quorate up` would run, with the reason for each. It names the shipped objects that were edited by hand. Preflight problems come first; the exit code is 3 when `up` would refuse them. It is 12 when the plan is incomplete because a part of the cluster could not be read: try again, or run `quorate diagnose`.',
  examples: [
    ['quorate plan', 'for ./cluster.yaml, or the demo'],
    ['quorate plan -f prod.yaml -o json', 'as JSON; nothing is due if `changes` and the exit code are 0'],
    ['quorate plan --exit-code', 'in a pipeline'],
  ],
  takes: ['cluster'],
  options: [wipeForeignOption(), new Option('--exit-code', 'exit with 13 if the plan has steps')],
};

export async function run(
  session: Session,
  { options }: Invocation<{ readonly wipeForeign?: readonly string[]; readonly exitCode?: boolean }>,
): Promise<Result> {
  return showPlan(
    session,
    await session.spec({ showWarnings: true }),
    { wipeForeign: options.wipeForeign ?? [] },
    options.exitCode,
  );
}
