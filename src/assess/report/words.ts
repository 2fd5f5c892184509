// The sentences that the terminal and the HTML page share.
import type { CheckState } from '../../core/check.ts';
import { count } from '../../core/terminal/format.ts';
import { shellJoin } from '../../core/text.ts';
import type {
  Duration,
  Findings,
  Fix,
  Impact,
  NotModelled,
  ObjectName,
  Outcome,
  Risk,
  Scenario,
  Unknown,
} from '../findings.ts';

/** Findings, and what the reader needs to know about where they come from. */
export interface Assessment extends Findings {
  readonly serverVersion?: string;
  /** Only these namespaces are reported. */
  readonly namespaces?: readonly string[];
  /** The command that reaches this cluster, so that a copied fix does not change another one. */
  readonly kubectl: readonly string[];
}

/** `a, b or c`; with a limit: `a, b or 7 more`. */
export function listOf(names: readonly string[], word: string, limit: number = Number.POSITIVE_INFINITY): string {
  const shown = names.length > limit ? [...names.slice(0, limit - 1), `${names.length - limit + 1} more`] : names;
  return shown.length < 2 ? shown.join('') : `${shown.slice(0, -1).join(', ')} ${word} ${shown.at(-1)}`;
}

/** The answer to the question, without a full stop. */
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

/** What the headline leaves out, as sentences. */
export function summary({ drains, scenarios, risks, unknowns }: Findings): string[] {
  const outages = scenarios.flatMap((each) => (isLoss(each) ? each.impacts.filter(isOutage) : []));
  const named = new Set<string>();
  // Each is named once, with its worst outcome.
  const stopped = (label: string, wanted: Outcome): string | false => {
    const names = new Set(outages.flatMap((each) => (each.outcome === wanted ? shortSubject(each) : [])));
    const fresh = [...names].filter((name) => !named.has(name) && named.add(name));
    return fresh.length > 0 && `${label}: ${listOf(fresh, 'and', 4)}.`;
  };
  const critical = risks.filter(({ severity, accepted }) => severity === 'critical' && accepted === undefined).length;
  const harmful = drains.outages + drains.blocked;
  const coldStart = scenarios.find(({ kind }) => kind === 'cold-start');
  return [
    stopped('Stays down', 'stays-down'),
    stopped('Stops and may not return', 'unknown'),
    stopped('Stops and returns', 'returns'),
    harmful > 0 && `${harmful} of ${count(drains.total, 'drain')} would stop something or never end.`,
    coldStart?.outcome === 'stays-down' && 'Not everything returns after a cold start.',
    critical > 0 && `${count(critical, 'risk is', 'risks are')} critical.`,
    unknowns.length > 0 && `${count(unknowns.length, 'thing')} could not be checked.`,
  ].filter((sentence) => sentence !== false);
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

export function about({ serverVersion, controlPlane, nodes, namespaces }: Assessment): string[] {
  const zones = new Set(nodes.flatMap(({ zone }) => zone ?? [])).size;
  const pods = nodes.reduce((sum, node) => sum + node.pods, 0);
  return [
    ...(serverVersion === undefined ? [] : [`Kubernetes ${serverVersion}`]),
    ...(controlPlane.distribution === 'unknown' ? [] : [controlPlane.distribution]),
    `${count(nodes.length, 'node')}${zones > 0 ? ` in ${count(zones, 'zone')}` : ''}`,
    count(pods, 'pod'),
    ...(namespaces === undefined ? [] : [`only ${listOf(namespaces, 'and')}`]),
  ];
}

export function isOutage({ outcome, accepted, stops }: Impact): boolean {
  return accepted === undefined && (outcome === 'returns' || outcome === 'stays-down' || stops === true);
}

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

export function objectName({ kind, namespace, name }: ObjectName): string {
  return `${kind} ${namespace === undefined ? '' : `${namespace}/`}${name}`;
}

const CLUSTER_PARTS: Readonly<Record<string, string>> = {
  API: 'Kubernetes API',
  Endpoint: 'API endpoint',
  Nodes: 'All nodes',
  Pods: 'Pods',
};

export function subjectOf({ subject, role }: Impact): string {
  if (subject.kind === 'Cluster') return CLUSTER_PARTS[subject.name] ?? subject.name;
  if (role === 'dns' || role === 'pod-network') return role === 'dns' ? 'Cluster DNS' : 'Pod network';
  return objectName(subject);
}

export function shortSubject(impact: Impact): string {
  return subjectOf(impact).replace(/^Service /, '');
}

function durationOf({ min, max }: Duration): string {
  const [unit, seconds] = max < 120 ? ['s', 1] : ['min', 60];
  const [from, to] = [Math.round(min / seconds), Math.round(max / seconds)];
  return from === to ? `about ${to} ${unit}` : from === 0 ? `up to ${to} ${unit}` : `${from} to ${to} ${unit}`;
}

export function outcomeOf({ outcome, seconds, blocksDrain, stops }: Impact): string {
  if (outcome === 'keeps-serving') return blocksDrain ? 'blocks the drain' : 'keeps serving';
  const words = {
    unknown: stops ? 'down, may not return' : 'unknown',
    returns: `down ${seconds ? durationOf(seconds) : 'for a while'}`,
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
  return `${impact.why}${behind}${impact.accepted === undefined ? '' : ` (accepted: ${impact.accepted})`}`;
}

export type Tone = Exclude<CheckState, 'not-applicable'>;

export function toneOf({ outcome, accepted, blocksDrain }: Pick<Impact, 'outcome' | 'accepted' | 'blocksDrain'>): Tone {
  if (accepted !== undefined) return 'ok';
  const serving = blocksDrain ? 'warning' : 'ok';
  return ({ 'stays-down': 'failed', returns: 'warning', unknown: 'unknown', 'keeps-serving': serving } as const)[
    outcome
  ];
}

export function helpOf({ failures, simulated }: Fix): string {
  return failures === 0 ? '' : `helps in ${count(failures, 'failure')}${simulated ? ', simulated' : ''}`;
}

/** A line for a shell, if the fix has one. */
export function commandOf({ patch, command }: Fix, kubectl: readonly string[]): string | undefined {
  if (patch === undefined) {
    const [program, ...args] = command ?? [];
    if (program === undefined) return undefined;
    // `quorate -f FILE kubectl` also says how other commands of quorate name the cluster.
    const own = program === 'quorate' && kubectl[0] === program ? kubectl.slice(0, -1) : [program];
    return shellJoin([...(program === 'kubectl' ? kubectl : own), ...args]);
  }
  const { kind, namespace, name } = patch.target;
  const where = namespace === undefined ? [] : ['-n', namespace];
  return shellJoin([
    ...kubectl,
    'patch',
    kind.toLowerCase(),
    name,
    ...where,
    '--type',
    patch.type,
    '-p',
    JSON.stringify(patch.body),
  ]);
}

export function riskTone({ severity, accepted }: Risk): Tone {
  if (accepted !== undefined) return 'ok';
  return severity === 'critical' ? 'failed' : 'warning';
}

export function riskWords({ message, accepted }: Risk): string {
  return accepted === undefined ? message : `${message} (accepted: ${accepted})`;
}

export function unknownWords({ message, permission }: Unknown): string {
  return permission === undefined || message.includes(permission) ? message : `${message} (needs: ${permission})`;
}

export function notModelledWords({ message, examples }: NotModelled): string {
  return examples.length === 0 ? message : `${message}: ${listOf(examples.map(objectName), 'and', 3)}`;
}

/** How to see what was unknown. */
export function unknownHints({ unknowns, kubectl }: Assessment): string[] {
  const isHidden = unknowns.some(({ code }) => code === 'certificates') && kubectl.includes('--context');
  return [
    ...(unknowns.some(({ permission }) => permission)
      ? ['For the missing permissions, run: quorate assess --print-role']
      : []),
    ...(isHidden ? ['To read the certificates, etcd members and kubelet settings on the nodes, add --ssh USER.'] : []),
  ];
}
