// A cold start: all machines start at once, and controllers must recreate every pod. That happens after a graceful
// node shutdown, or when nodes start so long after the control plane that their pods have been evicted.

import { type Cluster, type Group, isSeen, type Subject } from '../cluster.ts';
import { isDns } from '../control-plane/clients.ts';
import { API } from '../control-plane/control-plane.ts';
import { type Effect, type Forecast, type Remedy, staysDown, unknown, unseen } from '../effects.ts';
import { nameOf } from '../fixes/remedies.ts';
import { describe } from '../subjects.ts';
import {
  exemption,
  intercepts,
  networkAndDnsPods,
  type PodWebhook,
  podWebhooks,
  unavailableWebhooks,
} from '../webhooks.ts';
import { type Result, unseenPods } from './loss.ts';

/** The webhooks that never start. `certain` is the best case; the worst assumes doubtful matches and a need for DNS. */
function webhooksDown(
  cluster: Cluster,
  certain: boolean,
): { unavailable: PodWebhook[]; blocker(group: Group): PodWebhook | undefined } {
  let unavailable = podWebhooks(cluster).filter(
    (hook) => hook.backend?.serving || unavailableWebhooks(cluster).includes(hook),
  );
  const rejecter = (group: Group) =>
    unavailable.find(
      (hook) =>
        (certain ? intercepts(hook, group) === 'yes' : intercepts(hook, group) !== 'no') &&
        group.workload.controller !== 'none',
    );
  let network: PodWebhook | undefined;
  const blocker = (group: Group) => rejecter(group) ?? (group.spec.hostNetwork ? undefined : network);
  for (let before = -1; before !== unavailable.length;) {
    before = unavailable.length;
    const needed = networkAndDnsPods(cluster).filter((group) =>
      certain ? !isDns(group) && group.workload.name.name !== 'kube-proxy' : true,
    );
    network = needed.map(rejecter).find((hook) => hook !== undefined);
    unavailable = unavailable.filter(({ backend }) => !backend?.serving || backend.groups.every(blocker));
  }
  return { unavailable, blocker };
}

function why(hook: PodWebhook, group: Group, verb: string): string {
  const { name } = hook.webhook;
  if (intercepts(hook, group) === 'no') {
    const needed = networkAndDnsPods(group.cluster).find((one) => intercepts(hook, one) !== 'no');
    return `webhook ${name} ${verb} the pods of ${needed ? nameOf(needed.workload) : 'the pod network'}, which it needs`;
  }
  const isOwn = hook.backend?.groups.includes(group);
  return isOwn
    ? `webhook ${name} ${verb} its own pods while it is down`
    : `webhook ${name} cannot start, and ${verb} its pods`;
}

/** Lists only what does not return by itself. */
export function simulateColdStart(cluster: Cluster): Result {
  const [surely, maybe] = [webhooksDown(cluster, true), webhooksDown(cluster, false)];
  const remedies: Remedy[] = maybe.unavailable.flatMap((hook) => exemption(cluster, hook));
  const forecastOf = ({ groups }: Subject): Forecast | undefined => {
    const [group] = groups;
    const hook = group && groups.every(maybe.blocker) ? (surely.blocker(group) ?? maybe.blocker(group)) : undefined;
    if (group === undefined || hook === undefined) return undefined;
    return groups.every(surely.blocker)
      ? staysDown('webhook-deadlock', why(hook, group, 'rejects'), ...remedies)
      : unknown('webhook-deadlock', why(hook, group, 'may reject'), ...remedies);
  };
  const effects: Effect[] = (maybe.unavailable.length === 0 ? [] : cluster.subjects).flatMap((subject) => {
    const forecast = subject.serving > 0 && !subject.isAuxiliary ? forecastOf(subject) : undefined;
    return forecast ? [{ ...describe(cluster, subject), ...forecast }] : [];
  });
  if (!isSeen(cluster.recording, 'webhooks') || !isSeen(cluster.recording, 'services'))
    effects.push(unseen('the webhooks or their Services were not seen, and one may reject its own pods'));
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
