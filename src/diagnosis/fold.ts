// The one place where a finding becomes the consequence of another, and gets its rank. causes/ declares what follows.

import type { Situation } from '../cluster/findings/finding.ts';

export interface Cause {
  readonly finding: Situation;
  /** Listed as its consequences. It accounts for their problems. */
  readonly symptoms?: readonly Situation[];
  /** Findings that it says better. They are dropped. */
  readonly replaces?: readonly Situation[];
  /** It ranks before the first such finding. Otherwise it keeps its rank or that of what it replaces, or comes last. */
  readonly precedes?: (other: Situation) => boolean;
}

/** Causes of equal rank keep their order. */
export function fold(situations: readonly Situation[], causes: readonly Cause[]): readonly Situation[] {
  const gone = new Set(
    causes.flatMap(({ finding, symptoms = [], replaces = [] }) => [finding, ...symptoms, ...replaces]),
  );
  const ranks = causes.map(({ finding, replaces, precedes }) =>
    situations.findIndex((one) => one === finding || replaces?.includes(one) || precedes?.(one)),
  );
  const causesAt = (rank: number) => causes.filter((_, at) => ranks[at] === rank).map(withConsequences);
  return [...situations.flatMap((one, at) => [...causesAt(at), ...(gone.has(one) ? [] : [one])]), ...causesAt(-1)];
}

export type CauseRule = (situations: readonly Situation[]) => readonly Cause[];

/** Each rule sees what the rules before it have left. */
export function foldInTurn(situations: readonly Situation[], rules: readonly CauseRule[]): readonly Situation[] {
  return rules.reduce((all, causesIn) => fold(all, causesIn(all)), situations);
}

export function titlesOf(symptoms: readonly Situation[]): readonly string[] {
  return symptoms.flatMap(({ title, isUnlisted, consequences = [] }) => [
    ...(isUnlisted ? [] : [title]),
    ...consequences,
  ]);
}

function withConsequences({ finding, symptoms = [] }: Cause): Situation {
  const consequences = [...new Set([...(finding.consequences ?? []), ...titlesOf(symptoms)])];
  const covers = [...(finding.covers ?? []), ...symptoms];
  return { ...finding, covers, ...(consequences.length > 0 && { consequences }) };
}
