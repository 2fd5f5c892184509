// `--out` and `--plan`, for `plan`, `up` and `apply`.
import { Option } from 'commander';
import type { ConfirmPlan } from '../../change/engine/agreement.ts';
import { irreversibleIn } from '../../change/engine/plan.ts';
import { readSavedPlan } from '../../change/engine/saved/file.ts';
import { Hold } from '../../change/engine/saved/hold.ts';
import type { FleetOptions } from '../../change/open/open-fleet.ts';
import { matchNames, unconfirmedError, withoutNames } from '../../change/plan/irreversible.ts';
import type { UpRequest } from '../../change/up/up-plan.ts';
import { shellJoin } from '../../core/text.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import type { Session } from '../command.ts';
import { planWarnings } from '../screens/plan-screen.ts';

type Request = UpRequest & Pick<FleetOptions, 'wipeForeign'>;

export function outOption(condition = ''): Option {
  return new Option('--out <file>', `${condition}save the plan, for quorate up --plan`);
}

/** The options that add steps. A saved plan does not supply them, so that a command shows what it wipes. */
export function optionWords({ wipeForeign = [], restore, rebalance }: Request): readonly string[] {
  return [
    ...(wipeForeign.length === 0 ? [] : ['--wipe-foreign', ...[...wipeForeign].sort()]),
    ...(restore === undefined ? [] : ['--restore-objects', ...[...restore.names].sort()]),
    ...(restore?.removesAdded ? ['--remove-added-fields'] : []),
    ...(rebalance ? ['--rebalance'] : []),
  ];
}

function commandLine({ options: { file, cluster } }: Session, words: readonly string[]): string {
  const target = file ? ['-f', file] : cluster ? ['--cluster', cluster] : [];
  return shellJoin(['quorate', ...words, ...target]);
}

export function applyCommand(session: Session, path: string, request: Request, confirm: readonly string[]): string {
  const names = confirm.length === 0 ? [] : ['--confirm', confirm.join(',')];
  return commandLine(session, ['up', '--plan', path, ...optionWords(request), ...names]);
}

/** Throws PLAN_UNUSABLE. */
export async function openHold(session: Session, spec: ClusterSpec, path: string, request: Request): Promise<Hold> {
  const command = request.restore || request.rebalance ? ['up', '--dry-run'] : ['plan'];
  const hint = `make and review a new plan: ${commandLine(session, [...command, '--out', path, ...optionWords(request)])}`;
  return new Hold(await readSavedPlan(path, hint), { path, hint }, spec.name, optionWords(request));
}

/** The review was the confirmation. What cannot be taken back still needs --confirm. */
export function confirmSaved({ ctx, options }: Session): ConfirmPlan {
  return async (plan, evidence) => {
    for (const text of planWarnings(plan)) ctx.emit('warning', { text });
    const { confirmed = [] } = options;
    const { open, unused } = matchNames(confirmed, irreversibleIn(plan));
    if (open.length > 0) throw unconfirmedError({ open, unused });
    // Nobody has reviewed what the other names would allow.
    evidence.confirm(withoutNames(confirmed, unused));
  };
}
