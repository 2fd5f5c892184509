// Faults of one machine, as changes to the observation of a healthy cluster.

import { expect } from 'vitest';
import type { ObservedKube } from '../../../src/cluster/observed-kube.ts';
import type { UnitState } from '../../../src/node/facts/facts.ts';
import { rootDisk } from '../../helpers/machines/disks.ts';
import { withLatency, withLoss, withStall } from '../../helpers/machines/hardware.ts';
import { healthyCluster, type Seen } from '../../helpers/observed.ts';
import { makeSpec } from '../../helpers/spec/spec.ts';
import { withDead, withFacts, withMembers, withNode } from '../change/up/scenario.ts';

// Five members keep their quorum through any two faults.
export const spec = makeSpec({ controlPlanes: 5 });
export const healthy = spec.machines.map(({ name }) => name).reduce(withLatency(2), await healthyCluster(spec));

type Fault = (seen: Seen, name: string) => Seen;

function withUnit(unit: string, state: Partial<UnitState>): Fault {
  const running = { active: true, enabled: true, activeSinceMs: healthy.takenAtMs - 3_600_000, state: 'active' };
  return (seen, name) =>
    withFacts(seen, name, ({ units }) => ({ units: { ...units, [unit]: { ...running, ...state } } }));
}

function withKube(seen: Seen, change: (kube: ObservedKube) => Partial<ObservedKube>): Seen {
  const kube = seen.kube ?? expect.fail('the API responds');
  return { ...seen, kube: { ...kube, ...change(kube) } };
}

const bootedLongAgo = withUnit('kubelet.service', {});

const unreadyApi: Fault = (seen, name) => ({
  ...withFacts(seen, 'cp1', ({ backends }) => ({ backends: { ...backends, [name]: 'DOWN' } })),
  apiServers: seen.apiServers.map((one) => (one.machine === name ? { ...one, ready: false, detail: 'HTTP 500' } : one)),
});

const silentMember: Fault = (seen, name) =>
  withMembers(seen, (one) => (one.name === name ? { ...one, status: undefined } : one));

const unreadyScheduler: Fault = (seen, name) =>
  withKube(seen, ({ staticPods }) => ({
    staticPods: { ...staticPods, [`kube-scheduler-${name}`]: { ready: false, digest: '', restarts: 3 } },
  }));

export const WITH_RULE = {
  'failed backup': (seen, name) => {
    const lastAttempt = new Date(seen.takenAtMs).toISOString();
    return withFacts(seen, name, () => ({ backup: { lastAttempt, outcome: 'failed', error: 'upload failed' } }));
  },
  'dead machine': (seen, name) => withDead(unreadyApi(seen, name), name),
  'broken API server': (seen, name) => unreadyApi(bootedLongAgo(seen, name), name),
  'broken member': (seen, name) => silentMember(unreadyApi(bootedLongAgo(seen, name), name), name),
  'broken scheduler': (seen, name) => unreadyScheduler(bootedLongAgo(seen, name), name),
  'NotReady node': (seen, name) => withNode(seen, name, { ready: false }),
  'memory pressure': (seen, name) => withNode(seen, name, { pressures: ['MemoryPressure'] }),
  'crashing kubelet': withUnit('kubelet.service', { crashes: 9 }),
  'stopped keepalived': withUnit('keepalived.service', { active: false, state: 'inactive' }),
  'disabled HAProxy': withUnit('haproxy.service', { enabled: false }),
  'hanging runtime': (seen, name) => withFacts(seen, name, () => ({ runtimeFault: 'timeout' })),
  'full disk': (seen, name) => withFacts(seen, name, () => ({ disks: [rootDisk(0)] })),
  'hung disk': (seen, name) => withStall('hung')(silentMember(unreadyApi(seen, name), name), name),
  'failing disk': (seen, name) => withStall('failing')(withDead(unreadyApi(seen, name), name), name),
  'slow disk': (seen, name) => withLatency(400)(unreadyApi(bootedLongAgo(seen, name), name), name),
  'lossy link': (seen, name) => withLoss(unreadyApi(bootedLongAgo(seen, name), name), name),
  'flapping link': (seen, name) => withFacts(silentMember(seen, name), name, () => ({ carrierLosses: 9 })),
  'flushed firewall': (seen, name) => withFacts(seen, name, () => ({ tables: [] })),
} satisfies Record<string, Fault>;

/** The machines booted a minute ago, and no rule blames a component that early. */
export const WITHOUT_RULE = {
  'unready API server': unreadyApi,
  'silent member': silentMember,
  'unready scheduler': unreadyScheduler,
  'second holder of the virtual IP': (seen, name) => ({ ...seen, vipHolders: [...seen.vipHolders, name] }),
  'wrong clock': (seen, name) => withFacts(seen, name, () => ({ clockSkewMs: 9_000 })),
  'failing df': (seen, name) => withFacts(seen, name, () => ({ unmeasured: ['/var/log'] })),
  'stale Node': (seen, name) => withNode(seen, name, { bootId: 'former' }),
  'queued HAProxy': withUnit('haproxy.service', { active: false, state: 'inactive', isQueued: true }),
} satisfies Record<string, Fault>;
