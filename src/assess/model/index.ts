// The model: pure functions from a recorded cluster to what its failures do. See docs/concepts/assessment.md.

import type { Findings, Loss, Options, Prediction } from '../findings.ts';
import type { Recording } from '../recording.ts';
import { applicationsOf, patternsOf, poolLosses } from './applications.ts';
import { buildModel } from './build.ts';
import { type Cluster, isSeen } from './cluster.ts';
import { ENDPOINT } from './control-plane/clients.ts';
import { layoutOf } from './control-plane/layout.ts';
import { whyDown } from './failures/down.ts';
import {
  everyFailure,
  grouped,
  isShown,
  lookUp,
  lostIn,
  requireNamespaces,
  type Simulation,
  scenarioOf,
  simulate,
  tally,
} from './failures/failures.ts';
import { simulateLoss } from './failures/loss.ts';
import { fixesFor } from './fixes/fixes.ts';
import { notModelledOf, unknownsOf } from './limits.ts';
import { risksOf } from './risks.ts';
import { detection, timingsOf } from './timing.ts';

function findingsOf(cluster: Cluster, simulations: readonly Simulation[], options: Options): Findings {
  const { recordedAt, name, revision } = cluster.recording;
  requireNamespaces(cluster, options);
  const results = simulations.map((simulation) => simulate(cluster, simulation, options));
  const risks = risksOf(cluster).filter(
    ({ subject, severity, code }) =>
      !subject || (severity === 'critical' && code !== 'already-down') || isShown(cluster, options, subject),
  );
  const unknowns = unknownsOf(cluster, (object) => isShown(cluster, options, object));
  const ofKind = (...kinds: Simulation['kind'][]) => tally(results.filter(({ kind }) => kinds.includes(kind)));
  const all = tally(results);
  const isAtRisk =
    all.outages + all.blocked > 0 ||
    risks.some(({ severity, accepted }) => severity === 'critical' && accepted === undefined);
  const { distribution, location, instances, nodes } = layoutOf(cluster);
  const applications = applicationsOf(cluster, results, options);
  const [apiServers = [], etcdMembers = []] = [instances['kube-apiserver'], instances.etcd].map((all) =>
    all.map((one) => one.name),
  );
  return {
    version: 1,
    revision,
    recordedAt,
    ...(name !== undefined && { name }),
    verdict: isAtRisk ? 'at-risk' : all.unknown + unknowns.length > 0 ? 'unknown' : 'survives',
    losses: ofKind('node', 'zone', 'combination'),
    drains: ofKind('drain'),
    controlPlane: { distribution, location, apiServers, etcdMembers },
    timings: timingsOf(cluster),
    nodes: [...cluster.nodes.values()].map((node) => ({
      name: node.name,
      ...(node.zone !== undefined && { zone: node.zone }),
      ready: node.ready,
      controlPlane: nodes.has(node),
      pods: node.pods.length,
    })),
    applications,
    patterns: patternsOf(cluster, options),
    pools: simulations[0]?.kind === 'combination' ? [] : poolLosses(cluster, options),
    scenarios: grouped(results.map((result) => scenarioOf(cluster, result))),
    risks: risks.map(({ remedies, ...risk }) => ({ ...risk, fixes: remedies.map(({ id }) => id) })),
    fixes: fixesFor(cluster, results, risks, applications, options),
    unknowns,
    notModelled: notModelledOf(cluster, (object) => isShown(cluster, options, object)),
  };
}

/** The loss of each node and each zone, the drain of each node, and a cold start. */
export function assess(recording: Recording, options: Options = {}): Findings {
  const cluster = buildModel(recording);
  return findingsOf(cluster, everyFailure(cluster), options);
}

/** The findings have one scenario. Throws USAGE for an unknown node or zone. */
export function assessLoss(recording: Recording, loss: Loss, options: Options = {}): Findings {
  return findingsOf(buildModel(recording), [{ kind: 'combination', loss }], options);
}

/** For a power cut that lasts. `service` is `namespace/name`. Throws USAGE for an unknown node, zone or Service. */
export function predictService(recording: Recording, loss: Loss, service: string): Prediction {
  const cluster = buildModel(recording);
  const lost = lostIn(cluster, loss);
  const [namespace] = service.split('/');
  if (!isSeen(recording, 'services', namespace) || !isSeen(recording, 'pods', namespace))
    return { outcome: 'unknown', cause: 'not-seen', why: 'its Service or its pods were not seen' };
  const subject = lookUp(cluster.services, 'Service', service, 'kubectl get services --all-namespaces');
  if (Object.keys(subject.service?.selector ?? {}).length === 0)
    return { outcome: 'unknown', cause: 'not-modelled', why: 'it has no selector' };
  const down = subject.serving === 0 ? 'has no ready pod' : whyDown(subject);
  if (down !== undefined) return { outcome: 'stays-down', cause: 'already-down', why: `it ${down}` };
  const { bySubject, effects, forecasts, staleEndpoints } = simulateLoss(cluster, lost);
  if (!staleEndpoints && !forecasts.stops(subject) && effects.some((effect) => effect.subject === ENDPOINT))
    return {
      outcome: 'unknown',
      cause: 'api-address',
      why: 'kubelets lose the API, so their pods may be marked not ready',
    };
  const hit = forecasts.losses.get(subject) ?? 0;
  const why =
    hit === 0 ? 'none of its pods is there' : `${subject.serving - hit} of its ${subject.serving} pods run elsewhere`;
  const verdict: Prediction = bySubject.get(subject) ?? { outcome: 'keeps-serving', cause: 'survives', why };
  const { outcome, stops, seconds, cause } = verdict;
  const isDegraded = outcome === 'keeps-serving' && hit > 0 && !staleEndpoints;
  const times = isDegraded ? { degradedSeconds: seconds ?? detection(cluster, lost.nodes) } : seconds && { seconds };
  return { outcome, cause, why: verdict.why, ...(stops && { stops }), ...times };
}
