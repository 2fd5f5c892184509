// The sentences that the terminal and the HTML page share.

import type { CheckState } from '../../core/check.ts';
import { count } from '../../core/terminal/format.ts';
import type { Comparison } from '../baseline.ts';
import type { Duration, Findings, Impact, NotModelled, Recognised, Risk, Scenario, Unknown } from '../findings.ts';
import { keyOf, objectName } from '../model/cluster.ts';
import { isReached, isOutage as isStop, stops } from '../model/effects.ts';

/** Findings, and what the reader needs to know about where they come from. */
export interface Assessment extends Findings {
  readonly serverVersion?: string;
  /** Only these namespaces are reported. */
  readonly namespaces?: readonly string[];
  /** The command that reaches this cluster, so that a copied fix does not change another one. */
  readonly kubectl: readonly string[];
  readonly baseline?: Comparison;
}

/** `a, b or c`; with a limit: `a, b or 7 more`. */
export function listOf(names: readonly string[], word: string, limit: number = Number.POSITIVE_INFINITY): string {
  const shown = names.length > limit ? [...names.slice(0, limit - 1), `${names.length - limit + 1} more`] : names;
  return shown.length < 2 ? shown.join('') : `${shown.slice(0, -1).join(', ')} ${word} ${shown.at(-1)}`;
}

export { isReached, objectName, stops };

export function downNow(risks: readonly Pick<Risk, 'code' | 'accepted' | 'message'>[]): string[] {
  return risks.flatMap(({ code, accepted, message }) =>
    /^(already-down|node-not-ready)$/.test(code) && !accepted ? message : [],
  );
}

/** The first line: what is down, else what users would notice, else the count of failures. */
export function answerOf(report: Findings): string {
  const [first, ...more] = downNow(report.risks);
  if (first !== undefined) return `Down now: ${first}${more.length > 0 ? `, and ${more.length} more` : ''}`;
  if (report.nodes.length === 1 && report.applications.some(({ weakest }) => weakest?.cause === 'all-nodes'))
    return 'This cluster has one node: everything stops if it fails';
  const reached = report.applications.filter(isReached);
  const api = report.applications.filter((one) => stops(one) && one.weakest?.subject.name === 'API' && !isReached(one));
  const stopped = api[0] && reached.every((one) => one.minor || !stops(one)) ? api : reached.filter(stops);
  if (stopped.length === 0 || report.scenarios.some(({ kind }) => kind === 'combination')) {
    const isOnlyOther = report.verdict === 'at-risk' && report.losses.outages === 0;
    return `${headline(report)}${isOnlyOther ? ', but there are other findings' : ''}`;
  }
  const where = report.nodes.some(({ zone }) => zone) ? 'node or zone' : 'node';
  const who =
    stopped.length > 1
      ? `${stopped.length} of ${reached.length} host names and exposed Services stop`
      : `${stopped === api ? 'The Kubernetes API' : stopped[0]?.name} stops`;
  return `${who} if one ${where} fails`;
}

/** The count of failures, without a full stop. */
export function headline({
  losses: { total, outages, unknown },
  scenarios,
  verdict,
}: Pick<Findings, 'losses' | 'scenarios' | 'verdict'>): string {
  const asked = scenarios.find(({ kind }) => kind === 'combination');
  const caveat = verdict === 'unknown' ? ' that could be seen' : '';
  if (asked !== undefined) {
    const stopped = count(asked.impacts.filter(isOutage).length, 'service');
    const rest = unknown > 0 ? 'has an unknown outcome' : `takes nothing down${caveat}`;
    const answer = outages > 0 ? `takes down ${stopped}` : rest;
    return `Losing ${listOf(asked.names, 'and', 4)} ${answer}`;
  }
  if (total === 0) return 'No failure could be simulated';
  const all = count(total, 'single failure');
  if (outages > 0) return `${outages} of ${all} ${outages === 1 ? 'takes' : 'take'} something down`;
  if (unknown > 0) return `${unknown} of ${all} ${unknown === 1 ? 'has' : 'have'} an unknown outcome`;
  return `None of ${all} takes anything down${caveat}`;
}

export function isLoss({ kind }: Scenario): boolean {
  return kind !== 'drain' && kind !== 'cold-start';
}

/** A scenario for display. In `zones`, the same things stop for the same reasons as with the nodes in `names`. */
export interface Shown extends Scenario {
  readonly zones?: readonly string[];
}

/** Joins the loss of a zone with that of a node, if only their durations differ. */
export function joined(scenarios: readonly Scenario[]): Shown[] {
  const all = new Map<string | Scenario, Shown>();
  for (const each of scenarios) {
    const isSingle = each.kind === 'node' || each.kind === 'zone';
    const key = isSingle
      ? JSON.stringify([each.api, each.impacts.map((one) => [one.subject, one.outcome, one.why])])
      : each;
    const { names, impacts, zones = [] } = all.get(key) ?? { names: [], impacts: each.impacts };
    const widened = impacts.map((impact, index) => {
      const [a, b] = [impact.seconds, each.impacts[index]?.seconds];
      return a && b ? { ...impact, seconds: { min: Math.min(a.min, b.min), max: Math.max(a.max, b.max) } } : impact;
    });
    const places =
      each.kind === 'zone' ? { names, zones: [...zones, ...each.names] } : { names: [...names, ...each.names], zones };
    all.set(key, { ...each, ...places, impacts: widened });
  }
  return [...all.values()];
}

export function about({ serverVersion, controlPlane, nodes, namespaces, timings }: Assessment): string[] {
  const zones = new Set(nodes.flatMap(({ zone }) => zone ?? [])).size;
  const pods = nodes.reduce((sum, node) => sum + node.pods, 0);
  return [
    ...(serverVersion === undefined ? [] : [`Kubernetes ${serverVersion}`]),
    ...(controlPlane.distribution === 'unknown' ? [] : [controlPlane.distribution]),
    `${count(nodes.length, 'node')}${zones > 0 ? ` in ${count(zones, 'zone')}` : ''}`,
    count(pods, 'pod'),
    ...(timings.assumed ? [`assuming a node grace period of ${timings.graceSeconds} s`] : []),
    ...(namespaces === undefined ? [] : [`only ${listOf(namespaces, 'and')}`]),
  ];
}

export const isOutage = (impact: Pick<Impact, 'outcome' | 'accepted' | 'stops'>): boolean =>
  impact.accepted === undefined && isStop(impact);

/** The failure as a condition: `w1, w2 or zone a fails`. */
function failureOf({ kind, names, zones = [] }: Shown, limit?: number): string {
  const any = listOf(names, 'or', limit);
  if (kind === 'drain') return `${any} is drained`;
  if (kind === 'cold-start') return 'all machines restart at once';
  if (kind === 'combination') return `${listOf(names, 'and', limit)} ${names.length === 1 ? 'fails' : 'fail together'}`;
  const zone = zones.length === 0 ? '' : `zone ${listOf(zones, 'or', limit)}`;
  return `${any}${any && zone && (names.length > 1 ? ', or ' : ' or ')}${zone} fails`;
}

/** Says that the API survives; if it does not, it is among the impacts. */
export function title(scenario: Shown, limit?: number): string {
  const api = isLoss(scenario) && scenario.api === 'keeps-serving' ? ' (the API survives)' : '';
  return `If ${failureOf(scenario, limit)}${api}`;
}

export function isHarmless({ kind, impacts, outcome }: Scenario): boolean {
  return impacts.length === 0 && outcome === (kind === 'cold-start' ? 'returns' : 'keeps-serving');
}

export function harmless(scenario: Shown, limit?: number): string {
  const outcome = scenario.kind === 'cold-start' ? 'Everything returns' : 'Nothing stops';
  return `${outcome} if ${failureOf(scenario, limit)}.`;
}

const CLUSTER_PARTS: Readonly<Record<string, string>> = {
  API: 'Kubernetes API',
  Endpoint: 'API endpoint',
  Nodes: 'All nodes',
  Pods: 'Pods',
};

export function subjectOf(
  { subject, role }: Pick<Impact, 'subject' | 'role'>,
  nameOf: typeof objectName = objectName,
): string {
  if (subject.kind === 'Cluster' && subject.namespace === undefined) return CLUSTER_PARTS[subject.name] ?? subject.name;
  if (role === 'dns' || role === 'pod-network') return role === 'dns' ? 'Cluster DNS' : 'Pod network';
  return nameOf(subject);
}

export function shortSubject(impact: Pick<Impact, 'subject' | 'role'>): string {
  return subjectOf(impact, impact.subject.kind === 'Service' ? keyOf : objectName);
}

function durationOf({ min, max }: Duration): string {
  const [unit, seconds] = max < 120 ? ['s', 1] : ['min', 60];
  const [from, to] = [Math.round(min / seconds), Math.round(max / seconds)];
  return from === to ? `about ${to} ${unit}` : from === 0 ? `up to ${to} ${unit}` : `${from} to ${to} ${unit}`;
}

export function outcomeOf({
  outcome,
  seconds,
  blocksDrain,
  stops,
}: Pick<Impact, 'outcome' | 'seconds' | 'blocksDrain' | 'stops'>): string {
  if (outcome === 'keeps-serving' && seconds) return `fails over in ${durationOf(seconds)}`;
  if (outcome === 'keeps-serving') return blocksDrain ? 'blocks the drain' : 'keeps serving';
  const words = {
    unknown: stops ? 'down, may not return' : 'unknown',
    returns: `down ${seconds ? durationOf(seconds) : 'until a node joins'}`,
    'stays-down': 'stays down',
  };
  return `${words[outcome]}${blocksDrain ? ', blocks the drain' : ''}`;
}

/** The host names that users would see fail, or else the routes. */
export function routesOf({ routes = [] }: Impact): string[] {
  return [...new Set(routes.flatMap((route) => (route.hosts?.length ? route.hosts : objectName(route))))];
}

export function reasonOf(impact: Impact): string {
  const routes = routesOf(impact);
  const behind = routes.length === 0 ? '' : `; it serves ${listOf(routes, 'and', 3)}`;
  const users = impact.neededBy?.map((subject) => shortSubject({ subject }));
  const needed = users && isOutage(impact) ? `; it is needed by ${listOf(users, 'and', 3)}` : '';
  return `${impact.why}${needed}${behind}${impact.accepted === undefined ? '' : ` (accepted: ${impact.accepted})`}`;
}

export type Tone = Exclude<CheckState, 'not-applicable'>;

export function toneOf({ outcome, accepted, blocksDrain }: Pick<Impact, 'outcome' | 'accepted' | 'blocksDrain'>): Tone {
  if (accepted !== undefined) return 'ok';
  const serving = blocksDrain ? 'warning' : 'ok';
  return ({ 'stays-down': 'failed', returns: 'warning', unknown: 'unknown', 'keeps-serving': serving } as const)[
    outcome
  ];
}

export function riskTone({ severity, accepted }: Risk): Tone {
  if (accepted !== undefined) return 'ok';
  return severity === 'critical' ? 'failed' : 'warning';
}

export function riskWords({ message, accepted }: Risk): string {
  return accepted === undefined ? message : `${message} (accepted: ${accepted})`;
}

export function unknownWords({ message, permission }: Unknown): string {
  return permission === undefined ? message : `${message} (needs: ${permission})`;
}

export function notModelledWords({ message, examples }: NotModelled): string {
  return examples.length === 0 ? message : `${message}: ${listOf(examples.map(objectName), 'and', 3)}`;
}

/** How to see what was unknown. */
export function unknownHints({ unknowns, kubectl }: Assessment): string[] {
  const isHidden = unknowns.some(({ code }) => code === 'certificates') && kubectl.includes('--context');
  return [
    unknowns.some(({ permission }) => permission) && 'For the missing permissions, run: quorate assess --print-role',
    unknowns.some(({ kind, permission }) => kind === 'nodes' && !permission) &&
      'To add the Nodes, pass this to --from too: kubectl get nodes -o json > nodes.json',
    isHidden && 'To read the certificates, etcd members and kubelet settings on the nodes, add --ssh USER.',
  ].filter((hint) => hint !== false);
}

export function patternWords({ subject, pattern, sign }: Recognised): string {
  return `${objectName(subject)}: ${pattern}, because ${sign}`;
}

/** The verdict that sets the exit code. With a baseline, only what is new counts. */
export function stateOf({ verdict, baseline }: Assessment): Findings['verdict'] {
  if (baseline === undefined) return verdict;
  return baseline.added.length > 0 ? 'at-risk' : baseline.addedUnknowns.length > 0 ? 'unknown' : 'survives';
}
