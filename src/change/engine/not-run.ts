// Each phase is planned again before it runs, so a confirmed step can drop out. The user learns of each.
import type { Context } from '../../core/context.ts';
import { count } from '../../core/terminal/format.ts';
import { firstLine } from '../../core/text.ts';
import { stepKey } from './apply.ts';
import type { Pass } from './pass.ts';
import type { PlanReport } from './plan.ts';

export interface NotRun {
  readonly phase: string;
  readonly id: string;
  readonly machine?: string;
  readonly title: string;
  readonly reason: string;
}

const NOT_NEEDED = 'not needed any more';
const SHOWN = 3;

/** `missed`: the machines that lost steps because they did not answer. */
export function stepsNotRun(
  ctx: Context,
  passes: readonly Pass[],
): { readonly notRun: readonly NotRun[]; readonly missed: PlanReport['skipped'] } {
  const all = passes.flatMap(({ agreed, missed }) =>
    agreed.phases.flatMap((phase) =>
      phase.steps.flatMap((step): [string, readonly [NotRun, isMissed: boolean]][] => {
        const { id, machine, title } = step;
        const key = stepKey(phase, step);
        const reason = firstLine(missed.get(machine ?? '') ?? NOT_NEEDED);
        return passes.some(({ ran }) => ran.has(key))
          ? []
          : [[key, [{ phase: phase.id, id, machine, title, reason }, missed.has(machine ?? '')]]];
      }),
    ),
  );
  const unique = [...new Map(all).values()];
  const notRun = unique.map(([step]) => step);
  const lost = unique.flatMap(([step, isMissed]) => (isMissed ? step : []));
  const needless = notRun.filter((step) => !lost.includes(step));
  if (needless.length > 0) ctx.emit('note', { text: `${describe(needless, NOT_NEEDED)}` });
  if (lost.length > 0)
    ctx.emit('warning', { text: describe(lost, 'not run, because a machine did not answer'), isLeftUndone: true });
  return { notRun, missed: lost.map(({ machine = '', reason }) => ({ name: machine, reason })) };
}

/** `2 steps of the plan not needed any more: boot the machine (w1, w2)` */
function describe(steps: readonly NotRun[], why: string): string {
  const titles = [...new Set(steps.map(({ title }) => title))];
  const shown = titles.slice(0, SHOWN).map((title) => {
    const machines = steps.flatMap((step) => (step.title === title ? (step.machine ?? []) : []));
    return machines.length === 0 || machines.length > SHOWN ? title : `${machines.join(', ')}: ${title}`;
  });
  return `${count(steps.length, 'step')} of the plan ${why}: ${shown.join('; ')}${titles.length > SHOWN ? '; …' : ''}`;
}
