// Findings as commands print them, in text and in JSON. Pure.

import type { NextStep } from '../advice/next-step.ts';
import { type Finding, SEVERITIES, type Severity, type Situation, severityOf } from './finding.ts';
import { type PublishedLayer, publishedLayer } from './layers.ts';
import { type ConditionId, dependentsOf, isOfWholeCluster } from './needs.ts';
import { type MachineRoles, machineOf, rolesOf, scopeOf } from './where.ts';

export interface Note {
  /** For scripts. `diagnosed`: a fault that fails no condition. */
  readonly id: Finding['id'] | 'diagnosed';
  readonly severity: Severity;
  readonly text: string;
  /** Set in notes about a node that is down or out of service. */
  readonly machine?: string;
  /** The next command. */
  readonly fix?: string;
  /** Default: repair. */
  readonly fixKind?: NextStep['kind'];
  /** The manual page with details. */
  readonly more: string;
}

const isFault = (one: Finding): boolean => ['fault', 'past'].includes(severityOf(one));

export const isSituation = (one: Finding): one is Situation => isFault(one) && one.command !== undefined;

export const detailOf = ({ title, detail }: Finding): string => detail ?? title;

export const pageOf = ({ id, more }: Pick<Finding, 'id' | 'more'>): string => more ?? `docs/runbooks/${id}.md`;

export function noteOf(finding: Finding): Note {
  const { id, title, command, kind } = finding;
  const machine = machineOf(finding);
  return {
    id: isFault(finding) ? 'diagnosed' : id,
    severity: severityOf(finding),
    text: title,
    ...(machine !== undefined && !isFault(finding) && { machine }),
    ...(command !== undefined && { fix: command }),
    ...(kind !== undefined && { fixKind: kind }),
    more: pageOf(finding),
  };
}

/** The findings that are milder than a fault. */
export const notesIn = (findings: readonly Finding[]): readonly Note[] =>
  findings.filter((one) => !isFault(one)).map(noteOf);

/** Findings of equal severity keep their order. */
export function bySeverity<T extends Pick<Finding, 'severity'>>(findings: readonly T[]): readonly T[] {
  return findings.toSorted((a, b) => SEVERITIES.indexOf(severityOf(a)) - SEVERITIES.indexOf(severityOf(b)));
}

/** One reason why a condition fails. */
export interface ConditionProblem extends Pick<Finding, 'subject' | 'needsApi'> {
  readonly condition: ConditionId;
  /** Of the condition. */
  readonly title: string;
  readonly text: string;
  /** Where to look for the cause. Empty for a problem of the whole cluster. */
  readonly machines: readonly string[];
}

export function problemOf(
  { id, title }: { readonly id: ConditionId; readonly title: string },
  finding: Finding,
): ConditionProblem {
  const { subject, needsApi } = finding;
  const more = { ...(subject !== undefined && { subject }), ...(needsApi && { needsApi }) };
  return { condition: id, title, text: detailOf(finding), machines: scopeOf(finding), ...more };
}

export interface Explanation {
  readonly conditions: readonly ConditionId[];
  /** Only their problems on these machines. Absent: in the whole cluster. */
  readonly machines?: readonly string[];
  /** Only their problems with this subject. */
  readonly subject?: string;
}

/** The problems that a finding accounts for, its own first. */
export function explanationsOf(finding: Finding): readonly Explanation[] {
  const { fails, breaks, subject, covers = [] } = finding;
  const scope = scopeOf(finding);
  const on = (conditions: readonly ConditionId[], only?: string): Explanation => ({
    conditions,
    ...(scope.length > 0 && !(breaks && isOfWholeCluster(breaks)) && { machines: scope }),
    ...(only !== undefined && { subject: only }),
  });
  const dependents = breaks ? dependentsOf(breaks) : [];
  const own =
    fails && subject !== undefined
      ? [on([fails], subject), on(dependents)]
      : [on([...new Set([...(fails ? [fails] : []), ...dependents])], subject)];
  return [...own.filter(({ conditions }) => conditions.length > 0), ...covers.flatMap(explanationsOf)];
}

type Internal =
  | 'where'
  | 'layer'
  | 'isBelowEtcd'
  | 'isContained'
  | 'isLocal'
  | 'isUnlisted'
  | 'detail'
  | 'breaks'
  | 'subject'
  | 'covers'
  | 'needsApi';

/** A situation as JSON has it. */
export interface PublishedSituation extends Omit<Situation, Internal>, Omit<MachineRoles, 'seenOn'> {
  readonly layer?: PublishedLayer;
  /** The problems of health conditions that it accounts for. */
  readonly explains?: readonly Explanation[];
}

export function publish(situation: Situation): PublishedSituation {
  const { where, layer, isBelowEtcd, isContained, isLocal, isUnlisted, ...others } = situation;
  const { detail, breaks, subject, covers, needsApi, ...rest } = others;
  const { seenOn, ...machines } = rolesOf(situation);
  const shown = publishedLayer(layer);
  return {
    ...rest,
    ...machines,
    ...(shown && { layer: shown }),
    severity: severityOf(situation),
    explains: explanationsOf(situation),
  };
}
