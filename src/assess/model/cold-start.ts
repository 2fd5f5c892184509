// A cold start: all machines start at once, and every pod that has a controller must be created again. That is so after
// a graceful shutdown of the nodes, or when they start later than the control plane and their pods have been evicted.
import { isDns } from './clients.ts';
import { type Cluster, type Group, isSeen, type Subject } from './cluster.ts';
import { API } from './control-plane.ts';
import { type Effect, type Fate, type Remedy, staysDown, unknown } from './effects.ts';
import { type Result, unseenPods } from './loss.ts';
import { nameOf } from './remedies.ts';
import { describe } from './subjects.ts';
import { deadGates, essentials, exemption, type Gate, gatesOf, intercepts } from './webhooks.ts';

/** `certain`: a webhook that only may intercept a pod lets it pass. Otherwise it rejects it, and webhooks may need DNS. */
function closedGates(cluster: Cluster, certain: boolean): { closed: Gate[]; holder(group: Group): Gate | undefined } {
  let closed = gatesOf(cluster).filter((gate) => gate.backend?.serving || deadGates(cluster).includes(gate));
  const rejecter = (group: Group) =>
    closed.find(
      (gate) =>
        (certain ? intercepts(gate, group) === 'yes' : intercepts(gate, group) !== 'no') &&
        group.workload.controller !== 'none',
    );
  let network: Gate | undefined;
  const holder = (group: Group) => rejecter(group) ?? (group.spec.hostNetwork ? undefined : network);
  for (let before = -1; before !== closed.length; ) {
    before = closed.length;
    const needed = essentials(cluster).filter((group) =>
      certain ? !isDns(group) && group.workload.name.name !== 'kube-proxy' : true,
    );
    network = needed.map(rejecter).find((gate) => gate !== undefined);
    closed = closed.filter(({ backend }) => !backend?.serving || backend.groups.every(holder));
  }
  return { closed, holder };
}

function why(gate: Gate, group: Group, verb: string): string {
  const { name } = gate.webhook;
  if (intercepts(gate, group) === 'no') {
    const essential = essentials(group.cluster).find((one) => intercepts(gate, one) !== 'no');
    return `webhook ${name} ${verb} the pods of ${essential ? nameOf(essential.workload) : 'the pod network'}, which it needs`;
  }
  const isOwn = gate.backend?.groups.includes(group);
  return isOwn
    ? `webhook ${name} ${verb} its own pods while it is down`
    : `webhook ${name} cannot start, and ${verb} its pods`;
}

/** Lists only what does not return by itself. */
export function simulateColdStart(cluster: Cluster): Result {
  const [surely, maybe] = [closedGates(cluster, true), closedGates(cluster, false)];
  const remedies: Remedy[] = maybe.closed.flatMap((gate) => exemption(cluster, gate));
  const fateOf = ({ groups }: Subject): Fate | undefined => {
    const [group] = groups;
    const gate = group && groups.every(maybe.holder) ? (surely.holder(group) ?? maybe.holder(group)) : undefined;
    if (group === undefined || gate === undefined) return undefined;
    return groups.every(surely.holder)
      ? staysDown('webhook-deadlock', why(gate, group, 'rejects'), ...remedies)
      : unknown('webhook-deadlock', why(gate, group, 'may reject'), ...remedies);
  };
  const effects: Effect[] = (maybe.closed.length === 0 ? [] : cluster.subjects).flatMap((subject) => {
    const fate = subject.serving > 0 ? fateOf(subject) : undefined;
    return fate ? [{ ...describe(cluster, subject), ...fate }] : [];
  });
  if (!isSeen(cluster.recording, 'webhooks') || !isSeen(cluster.recording, 'services')) {
    const fate = unknown('not-seen', 'the webhooks or their Services were not seen, and one may reject its own pods');
    effects.push({ subject: { kind: 'Cluster', name: 'Pods' }, ...fate });
  }
  const { recordedAt, evidence } = cluster.recording;
  const expired = evidence?.certificates?.find(
    ({ notAfter, source }) => source !== 'kubeconfig' && Date.parse(notAfter) < Date.parse(recordedAt),
  );
  if (expired !== undefined)
    effects.push({
      subject: API,
      role: 'api',
      ...unknown('certificate', `the certificate of ${expired.name} has expired`),
    });
  return { api: expired ? 'unknown' : 'returns', effects: [...effects, ...unseenPods(cluster)] };
}
