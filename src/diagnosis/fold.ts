// The one place where a finding becomes the consequence of another, and moves in the list. See causes/rules.ts.

import type { Situation } from '../cluster/findings/finding.ts';

export interface Cause {
  readonly finding: Situation;
  /** Listed as its consequences. It accounts for their problems. */
  readonly symptoms?: readonly Situation[];
  /** Those of `symptoms` whose titles are left out. */
  readonly unlisted?: readonly Situation[];
  /** Findings that are dropped. Example: "kubelet has failed on w1", once a swap file is known as its cause. */
  readonly replaces?: readonly Situation[];
  /** It is printed before the first such finding. Default: at its place, at that of what it replaces, or last. */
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

export function titlesOf(symptoms: readonly Situation[]): readonly string[] {
  return symptoms.flatMap(({ title, consequences = [] }) => [title, ...consequences]);
}

function withConsequences({ finding, symptoms = [], unlisted = [] }: Cause): Situation {
  const listed = symptoms.filter((one) => !unlisted.includes(one));
  const consequences = [...new Set([...(finding.consequences ?? []), ...titlesOf(listed)])];
  const covers = [...(finding.covers ?? []), ...symptoms];
  return { ...finding, covers, ...(consequences.length > 0 && { consequences }) };
}
