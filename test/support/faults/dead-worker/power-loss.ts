// What clients notice when the worker loses power.
import { setTimeout as sleep } from 'node:timers/promises';
import { endpointClient, openApi, read } from '../../../../bench/api.ts';
import { providerOf } from '../../../../bench/machines.ts';
import type { Figures } from '../../../../bench/report.ts';
import type { V1Pod } from '../../../../src/cluster/kube/api-types.ts';
import { isReady } from '../../../../src/cluster/pods/pods.ts';
import type { MachineSpec } from '../../../../src/spec/types.ts';
import type { Admin } from '../../clients/admin.ts';
import { until } from '../../wait.ts';
import { NAMESPACE } from './applications.ts';
import type { Attempt, Clients } from './clients.ts';
import { openConnections } from './open-connections.ts';

/** Attempts are counted for this long after the loss. Kubernetes drops the endpoints sooner. */
const WINDOW_MS = 70_000;
/** Longer than any attempt. */
const SETTLE_MS = 21_000;

interface Slice {
  readonly endpoints: readonly { readonly nodeName: string; readonly conditions: { readonly ready: boolean } }[];
}

/** Leaves the worker without power. */
export async function measurePowerLoss(admin: Admin, clients: Clients, victim: string): Promise<Figures> {
  const { ctx, fleet } = admin;
  const api = await openApi(ctx, fleet);
  const list = async <T>(group: string, query: string) =>
    (await read<{ items: readonly T[] }>(endpointClient(api), `${group}/namespaces/${NAMESPACE}/${query}`)).items;
  const connections = await openConnections(admin);
  const lostMs = Date.now();
  await providerOf(fleet).kill(ctx, fleet.spec, fleet.spec.machines.find(({ name }) => name === victim) as MachineSpec);
  const offMs = Date.now();
  const since = (ms: number) => (ms - lostMs) / 1000;
  const secondsUntil = (what: string, holds: () => Promise<boolean>) =>
    until(what, async () => ((await holds()) ? since(Date.now()) : undefined), { everyMs: 500 });

  const endpoints = await secondsUntil('its pods have left their Services', async () =>
    (await list<Slice>('/apis/discovery.k8s.io/v1', 'endpointslices'))
      .flatMap((slice) => slice.endpoints ?? [])
      .every(({ nodeName, conditions }) => nodeName !== victim || !conditions.ready),
  );
  const single = await secondsUntil('the single pod runs elsewhere', async () =>
    (await list<V1Pod>('/api/v1', 'pods?labelSelector=app%3Dsingle')).some(
      (pod) => isReady(pod) && pod.spec?.nodeName !== victim,
    ),
  );
  const write = await clients.firstWriteAfter(offMs);
  await sleep(Math.max(0, Math.max(lostMs + WINDOW_MS, write.endMs) + SETTLE_MS - Date.now()));

  const kept = await connections.end(offMs);
  const secondsOf = (row: string, ms: number | undefined) => (ms === undefined ? {} : { [row]: since(ms) });
  const counted = (await clients.attempts()).filter(({ startMs }) => startMs >= lostMs && startMs < lostMs + WINDOW_MS);
  const of = (kind: Attempt['kind']) => counted.filter((one) => one.kind === kind);
  const failed = (kind: Attempt['kind']) => of(kind).filter(({ isOk }) => !isOk);
  const last = (some: readonly Attempt[]) => Math.max(0, ...some.map(({ startMs }) => since(startMs)));
  return {
    'Service: new connections': of('connect').length,
    'Service: failed': failed('connect').length,
    'forbidden by a NetworkPolicy: new connections': of('forbidden').length,
    'forbidden by a NetworkPolicy: succeeded': of('forbidden').filter(({ isOk }) => isOk).length,
    'DNS: lookups': of('lookup').length,
    'DNS: failed': failed('lookup').length,
    'DNS: the last that takes over a second starts after, s': last(
      of('lookup').filter(({ startMs, endMs }) => endMs - startMs > 1000),
    ),
    'gateway: GET requests': of('gateway').length,
    'gateway: failed': failed('gateway').length,
    'gateway: the last that fails starts after, s': last(failed('gateway')),
    "the node's pods leave their Services, s": endpoints,
    'a single pod runs elsewhere, s': single,
    'PostgreSQL takes writes again, s': since(write.endMs),
    'open connections that still hang 20 s later, of 3': Object.values(kept).filter((ms) => ms === undefined).length,
    ...secondsOf('PostgreSQL takes writes from a client with one pooled connection, s', kept.pooled),
    ...secondsOf('a busy connection fails, s', kept.busy),
    ...secondsOf('a connection that waits for a response fails, s', kept.waiting),
    'PostgreSQL: acknowledged rows lost': (await clients.lostRows()).length,
  };
}
