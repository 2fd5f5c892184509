import { Option } from 'commander';
import type { CommandDefinition, Invocation, Result, Session } from '../command.ts';
import { showPlan } from '../operations/plan.ts';
import { outOption } from '../operations/saved-plan.ts';
import { wipeForeignOption } from '../options/global-options.ts';

export const command: CommandDefinition = {
  kind: 'Plan',
  description:
    'Inspects the machines and prints every step that `quorate up` would run, with the reason for each. It names the shipped objects that were edited by hand. Preflight problems come first; the exit code is 3 when `up` would refuse them. It is 12 when the plan is incomplete because a part of the cluster could not be read: try again, or run `quorate diagnose`.',
  examples: [
    ['quorate plan', 'for ./cluster.yaml, or the demo'],
    ['quorate plan -f prod.yaml -o json', 'as JSON; nothing is due if `changes`, `drift` and the exit code are 0'],
    ['quorate plan --out plan.json', 'save it for quorate up --plan plan.json'],
    ['quorate plan --exit-code', 'find drift, in a pipeline'],
  ],
  takes: ['cluster'],
  options: [
    wipeForeignOption(),
    outOption(),
    new Option(
      '--exit-code',
      'exit with 13 if the plan has steps or the cluster has manual changes; otherwise with 12 if something could not be compared',
    ),
  ],
};

interface Flags {
  readonly wipeForeign?: readonly string[];
  readonly exitCode?: boolean;
  readonly out?: string;
}

export async function run(session: Session, { options }: Invocation<Flags>): Promise<Result> {
  return showPlan(
    session,
    await session.spec({ showWarnings: true }),
    { wipeForeign: options.wipeForeign ?? [] },
    options,
  );
}
