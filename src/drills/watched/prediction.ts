// What the model of `quorate assess` predicts for the watched applications, just before the fault.
import { itemsOf } from '../../assess/collect/evidence.ts';
import type { Loss, Prediction } from '../../assess/findings.ts';
import { predictService } from '../../assess/model/index.ts';
import type { Recording } from '../../assess/recording.ts';
import { messageOf } from '../../core/errors.ts';
import { firstLine } from '../../core/text.ts';
import { type ClusterSpec, isNode } from '../../spec/types.ts';
import type { WatchedInfo } from '../history/history.ts';
import type { FaultCall, Scenario } from '../scenarios/scenario.ts';
import type { Watch } from './parse.ts';

export interface Hit {
  readonly call: FaultCall;
  readonly targets: readonly string[];
}

const unknown = (cause: string, why: string): Prediction => ({ outcome: 'unknown', cause, why });

/** Calls `record` only if the model covers the faults. Never throws: a drill can run without a prediction. */
export async function predictWatched(
  spec: ClusterSpec,
  watches: readonly Watch[],
  hits: readonly Hit[],
  record: () => Promise<Recording>,
): Promise<WatchedInfo[]> {
  const all = (predicted: Prediction) => watches.map(({ name }) => ({ series: name, predicted }));
  const loss = lossOf(spec, hits);
  if (loss === undefined) return all(unknown('not-modelled', 'the model covers only nodes that lose power together'));
  const failed = (error: unknown) => unknown('not-seen', firstLine(messageOf(error)));
  let recording: Recording;
  try {
    recording = await record();
  } catch (error) {
    return all(failed(error));
  }
  return watches.map((watch) => {
    const series = watch.name;
    const service = 'url' in watch ? serviceBehind(recording, watch.url) : `${watch.namespace}/${watch.service}`;
    if (service === undefined)
      return { series, predicted: unknown('not-modelled', 'its host does not lead to exactly one Service') };
    try {
      return { series, service, predicted: predictService(recording, loss, service) };
    } catch (error) {
      return { series, service, predicted: failed(error) };
    }
  });
}

function isOnePowerCut(faults: readonly FaultCall[]): boolean {
  return faults.length > 0 && faults.every(({ fault, atMs }) => fault === 'power-off' && atMs === faults[0]?.atMs);
}

/** Kubernetes' defaults: NotReady after 50 s, evicted 300 s later, and time to start. */
const RETURN_MS = 430_000;

/** Lets a power cut last until watched applications have returned, if the cluster tolerates it. */
export function withTimeToReturn(scenario: Scenario): Scenario {
  if (scenario.beyondTolerance || !isOnePowerCut(scenario.faults)) return scenario;
  const faults = scenario.faults.map((call) => ({
    ...call,
    atMostMs: Math.max(call.atMostMs ?? call.forMs ?? 0, RETURN_MS),
  }));
  return { ...scenario, faults };
}

function lossOf({ machines }: ClusterSpec, hits: readonly Hit[]): Loss | undefined {
  if (!isOnePowerCut(hits.map(({ call }) => call))) return undefined;
  const lost = machines.filter(({ name }) => hits.some(({ targets }) => targets.includes(name)));
  if (hits.every(({ call }) => call.target.pick === 'zones'))
    return { zones: [...new Set(lost.flatMap(({ zone }) => zone ?? []))] };
  return lost.every(isNode) ? { nodes: lost.map(({ name }) => name) } : undefined;
}

/** By the hosts of Ingresses and routes, else by the external addresses of Services. */
function serviceBehind(recording: Recording, url: string): string | undefined {
  const { hostname } = new URL(url);
  const routed = [...itemsOf(recording, 'ingresses'), ...itemsOf(recording, 'routes')]
    .filter(({ hosts }) => hosts?.includes(hostname))
    .flatMap(({ backends }) => backends);
  const direct = itemsOf(recording, 'services')
    .filter(({ external }) => external?.includes(hostname))
    .map(({ namespace, name }) => `${namespace}/${name}`);
  const [only, ...more] = new Set(routed.length > 0 ? routed : direct);
  return more.length === 0 ? only : undefined;
}
