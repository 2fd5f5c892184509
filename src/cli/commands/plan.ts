import { Option } from 'commander';
import type { CommandDefinition, Invocation, Result, Session } from '../command.ts';
import { wipeForeignOption } from '../global-options.ts';
import { showPlan } from '../operations/plan.ts';

export const command: CommandDefinition = {
  kind: 'Plan',
  description:
    'Inspects the machines and prints every step that `quorate up` would run, with the reason for each. Preflight problems come first; the exit code is 3 when `up` would refuse them.',
  examples: [
    ['quorate plan', 'for ./cluster.yaml, or the demo'],
    ['quorate plan -f prod.yaml -o json', 'as JSON; `changes` is 0 when there is nothing to do'],
    ['quorate plan --exit-code', 'in a pipeline'],
  ],
  takes: ['cluster'],
  options: [wipeForeignOption(), new Option('--exit-code', 'exit with 13 if the plan has steps')],
};

export async function run(
  session: Session,
  { options }: Invocation<{ readonly wipeForeign?: readonly string[]; readonly exitCode?: boolean }>,
): Promise<Result> {
  return showPlan(session, await session.spec({ showWarnings: true }), options.wipeForeign ?? [], options.exitCode);
}
