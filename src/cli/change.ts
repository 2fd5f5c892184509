// Shared by commands that change a cluster: shows the plan before the confirmation, and the result after it.

import type { ComponentOrigins } from '../artifacts/stock.ts';
import type { UncopiedKey } from '../backup-archive/keys.ts';
import type { ConfirmPlan } from '../change/engine/agreement.ts';
import type { ChangeReport } from '../change/engine/change-cluster.ts';
import { irreversibleIn, type PlanReport } from '../change/engine/plan.ts';
import { FAMILIES } from '../core/error-codes.ts';
import { count } from '../core/terminal/format.ts';
import type { Theme } from '../core/terminal/theme.ts';
import { formatDuration } from '../core/time/wait.ts';
import type { Result } from './command.ts';
import type { ConfirmationPrompt } from './confirm.ts';
import { confirmEffects, type Question } from './irreversible.ts';
import { originsLine } from './screens/origins.ts';
import { planVolumes, planWarnings, renderPlan } from './screens/plan-screen.ts';
import { rebalanceLines } from './screens/rebalance.ts';
import { uncopiedKeyLines } from './screens/uncopied-key.ts';
import { volumeClause, volumeResults } from './screens/volumes.ts';
import type { Session } from './session.ts';

/** Shows the plan and asks. With --yes it only shows the warnings. */
export function confirmPlan(session: Session): ConfirmPlan {
  return asking(session, (plan) => ({
    text: `Apply this plan to cluster ${plan.cluster}${volumeClause(planVolumes(plan))}?`,
  }));
}

/** Shows the plan, and asks for the name of the cluster. `loss` says what the command gives up. */
export function confirmLoss(session: Session, loss: (plan: PlanReport) => string): ConfirmPlan {
  return asking(session, (plan) => ({ text: loss(plan), cluster: plan.cluster }));
}

function asking(session: Session, question: (plan: PlanReport) => Pick<Question, 'text' | 'cluster'>): ConfirmPlan {
  return async (plan, evidence) => {
    const irreversible = irreversibleIn(plan);
    evidence.confirm(await confirmEffects(session, { ...planSummary(plan), ...question(plan), irreversible }));
  };
}

export const LOSS_CONFIRMATION =
  'the name of the cluster, instead of typing it, and the other names that the plan asks for: prod,w1,shop/cache';

export function planSummary(plan: PlanReport): ConfirmationPrompt {
  return { details: (theme) => renderPlan(plan, theme), warnings: planWarnings(plan) };
}

/** The report as a result. Its exit code says when machines were skipped. */
export function changeResult<R extends ChangeReport>(
  report: R,
  render: (report: R, theme: Theme) => string = renderChange,
): Result {
  return {
    data: report,
    text: (theme) => render(report, theme),
    ...(report.skipped.length === 0 ? {} : { exitCode: FAMILIES.incomplete }),
  };
}

export function skippedLines(skipped: ChangeReport['skipped'], { style, glyphs }: Theme): readonly string[] {
  return skipped.map(({ name, reason }) => style.yellow(`${glyphs.warning} ${name} was skipped: ${reason}`));
}

/** How a change ended, and the commands to type next. */
export function renderChange(
  report: ChangeReport & { readonly backupKey?: UncopiedKey; readonly components?: ComponentOrigins },
  theme: Theme,
  details: readonly string[] = [],
): string {
  const { style, glyphs } = theme;
  const { cluster, changes, conditions, skipped, backupKey, components } = report;
  const took = style.dim(formatDuration(theme.waitedMs ?? report.durationMs));
  const failed = conditions.filter(({ state }) => state === 'failed');
  const open = conditions.filter(({ unchecked }) => unchecked && failed.length === 0);
  const verdict =
    failed.length === 0
      ? `is up${open.length === 0 ? ' and healthy' : ''}`
      : skipped.length > 0
        ? 'is up, with machines missing'
        : 'is up, but unhealthy';
  const done =
    changes === 0
      ? `${cluster} matches cluster.yaml${failed.length > 0 && skipped.length === 0 ? ', but is unhealthy' : ''}; nothing to do  ${took}`
      : `cluster ${cluster} ${verdict} at ${report.endpoint}  ${count(changes, 'step')}, ${took}`;
  const next = [
    '',
    'next:',
    `  ${style.bold('quorate status')}             the whole cluster on one screen`,
    `  ${style.bold('quorate kubectl get nodes')}  kubectl in the cluster's version`,
    `  ${style.bold('quorate kubeconfig --merge')} add a context to your kubeconfig`,
  ];
  return [
    `${failed.length === 0 ? style.green(glyphs.ok) : style.yellow(glyphs.warning)} ${done}`,
    ...details,
    ...skippedLines(skipped, theme),
    ...failed.map(({ title, detail }) => style.yellow(`${glyphs.warning} failed: ${title} (${detail})`)),
    ...(failed.length === 0 ? [] : [`find the cause: ${style.bold('quorate diagnose')}`]),
    ...open.map(({ title, detail }) => style.yellow(`${glyphs.unknown} unknown: ${title} (${detail})`)),
    ...volumeResults(report.volumes, theme),
    ...rebalanceLines(report, theme),
    ...(backupKey === undefined ? [] : ['', ...uncopiedKeyLines(backupKey, theme)]),
    ...(changes === 0 ? [] : next),
    ...(components === undefined ? [] : ['', originsLine(components, theme)]),
  ].join('\n');
}
