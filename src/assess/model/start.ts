// A replacement starts only when its registry, the servers of its volumes and what its init containers name are up.
import { type Group, keyOf, memo, type Subject } from './cluster.ts';
import { type Forecast, lateness, staysDown, unknown } from './effects.ts';
import { entriesOf } from './entries.ts';
import type { Forecasts } from './forecasts.ts';
import { serversAt, serversOf, withNeeds } from './needs.ts';
import { neededBy } from './patterns.ts';
import { plus, startOf } from './timing.ts';

/** The kubelet's longest wait between two attempts. */
const BACKOFF_SECONDS = 300;
const NEEDS = {
  volume: 'its volume needs',
  init: 'an init container names',
  Always: 'the pull of its image needs',
  IfNotPresent: 'a node without its image needs',
};
export const NEVER_STARTS: Forecast = staysDown('start-dependency', 'it needs itself to start');

const needsOf = memo((group: Group) => [
  { by: 'volume' as const, ...serversOf(group), nodes: [] },
  ...(group.spec.startNeeds ?? []).map(({ host, by }) => {
    const { nodes, subjects } = serversAt(group, [host]);
    if (by === 'init') return { by, nodes, subjects: subjects.filter((one) => !group.subjects.includes(one)) };
    const fronts = entriesOf(group.cluster).find(({ name }) => name === host)?.fronts ?? [];
    return { by, nodes, subjects: [...withNeeds(group.cluster, [...subjects, ...fronts])] };
  }),
]);

function stateOf(subject: Subject, forecasts: Forecasts): Forecast | undefined {
  const needed = subject.set?.pattern === 'majority' ? neededBy(subject.set) : 1;
  if (subject.groups.length === 0 || forecasts.left(subject) >= needed) return undefined;
  return subject.serving < needed ? NEVER_STARTS : forecasts.best(subject).forecast;
}

export function withStartNeeds(own: Forecast, group: Group, forecasts: Forecasts): Forecast {
  const { kind, nodes: lost } = forecasts.disruption;
  const all = needsOf(group).flatMap(({ by, nodes, subjects }) => {
    const isCertain = by === 'Always' || by === 'volume';
    const after = (name: string, state: Forecast | undefined): Forecast => {
      if (state === undefined) return own;
      if (state.outcome === 'stays-down')
        return (isCertain ? staysDown : unknown)('start-dependency', `${NEEDS[by]} ${name}, which stays down`);
      if (!state.seconds || !own.seconds) return { ...state, why: `${NEEDS[by]} ${name}: ${state.why}`, remedies: [] };
      const retry = Math.min(BACKOFF_SECONDS, Math.max(0, state.seconds.max - own.seconds.min));
      const { min, max } = plus(state.seconds, startOf(group));
      return { ...own, seconds: { min: Math.max(own.seconds.min, isCertain ? min : 0), max: max + retry } };
    };
    const gone = kind === 'loss' && nodes.some((node) => lost.has(node)) ? NEVER_STARTS : undefined;
    return [after('that node', gone), ...subjects.map((one) => after(keyOf(one.name), stateOf(one, forecasts)))];
  });
  return all.reduce((a, b) => (lateness(b) > lateness(a) ? b : a), own);
}
