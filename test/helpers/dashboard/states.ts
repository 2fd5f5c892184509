// The recorded states, by name: for tests in a browser, for screenshots, and for whoever works on the page.

import { type AssessmentSummary, summarize } from '../../../src/assess/summary.ts';
import { silentContext } from '../../../src/core/context.ts';
import type { Connections } from '../../../src/dashboard/monitor/connections.ts';
import type { Activity, Alert, ClusterState } from '../../../src/dashboard/monitor/picture.ts';
import type { ClusterSpec } from '../../../src/spec/types.ts';
import { threeZones } from '../assess/recordings.ts';
import { blockedConnections, hostileConnections } from './connections.ts';
import { healthyModel, type Model, pictureOf, switchedOff, withoutQuorum } from './pictures.ts';

/** One state of one cluster. */
export interface State {
  readonly spec: ClusterSpec;
  readonly picture: ClusterState;
  readonly activity?: readonly Activity[];
  /** Of a cluster with Cilium, at a time. */
  readonly connections?: (nowMs: number) => Connections;
}

const stateOf = (model: Model, more: Partial<ClusterState> = {}): State => ({
  spec: model.spec,
  picture: { ...pictureOf(model), ...more },
});

/** Of a cluster in which one Service has a single pod. */
function assessmentOf(service: string): Promise<AssessmentSummary> {
  const { recording } = threeZones().node('w4', 'a').app(service, ['w1']);
  return summarize(silentContext(), { ...recording, recordedAt: new Date().toISOString() });
}

/** Words that break a page which takes them for more than text. */
export const HOSTILE = {
  image: '<img src=x onerror="window.hacked=1">',
  script: '"><script>window.hacked=1</script>',
  rightToLeft: '\u202Eelgoog\u202C שלום عالم',
  long: 'w'.repeat(300),
} as const;

/** How each state is made. */
export const STATES = {
  healthy: async () => stateOf(await healthyModel({ workers: 4 }), { assessment: await assessmentOf('db') }),
  'one-down': async () => {
    const model = switchedOff(await healthyModel({ workers: 4 }), 'cp1');
    const picture = pictureOf(model);
    const since = picture.takenAtMs - 42_000;
    return { spec: model.spec, picture: { ...picture, survivesSinceMs: since, alerts: [tolerance(since)] } };
  },
  'quorum-lost': async () => {
    const model = withoutQuorum(switchedOff(await healthyModel({ workers: 4 }), 'cp1', 'cp3'));
    return stateOf(model, { survivesSinceMs: model.observed.takenAtMs - 95_000 });
  },
  off: async () => {
    const model = await healthyModel();
    return stateOf(withoutQuorum(switchedOff(model, ...model.spec.machines.map(({ name }) => name))));
  },
  restoring,
  'external-etcd': async () => stateOf(await healthyModel({ etcdMachines: 3, loadBalancers: 2, workers: 3 })),
  'external-balancer': async () => {
    const { spec, observed } = await healthyModel({ zones: false, overrides: { loadBalancer: { type: 'external' } } });
    return stateOf({ spec, observed: { ...observed, vipHolders: [] } });
  },
  single: async () => stateOf(await healthyModel({ controlPlanes: 1, workers: 0, zones: false })),
  five: async () => stateOf(await healthyModel({ controlPlanes: 5, workers: 14 })),
  seven: async () =>
    stateOf(switchedOff(await healthyModel({ controlPlanes: 7, workers: 3, zones: false }), 'cp4', 'w2')),
  large: async () => stateOf(switchedOff(await healthyModel({ workers: 497 }), 'w17', 'w230', 'w231', 'w232')),
  cilium: async () => ({ ...stateOf(await healthyModel({ workers: 4 })), connections: blockedConnections }),
  hostile,
} satisfies Record<string, () => Promise<State>>;

/** Name of a state. */
export type StateName = keyof typeof STATES;

function tolerance(activeAtMs: number): Alert {
  return {
    name: 'QuorumToleranceZero',
    severity: 'critical',
    state: 'firing',
    summary: 'etcd survives no further failure: 2 of 3 members are up',
    activeAtMs,
    runbookUrl: 'https://example.org/runbooks/control-plane-lost.md',
  };
}

/** One control plane has the backup's data and serves; the others are being made members again. */
async function restoring(): Promise<State> {
  const { spec, observed } = await healthyModel({ workers: 4 });
  const members = observed.etcd?.members ?? [];
  const back = members.slice(0, 2).map((member, index) => ({ ...member, isLearner: index === 1 }));
  const model = {
    spec,
    observed: {
      ...observed,
      etcd: { alarms: [], members: back },
      apiServers: observed.apiServers.map((server, index) =>
        index === 0 ? server : { ...server, ready: false, detail: 'waits for etcd' },
      ),
    },
  };
  const now = observed.takenAtMs;
  const lines = [
    'restoring demo-20261120T100000Z.tar.age on cp1',
    'cp1: etcd serves the data of 10:00',
    'cp2: joins as a learner',
  ];
  const activity = lines.map((text, index) => ({
    t: now - (30 - 10 * index) * 1000,
    run: 'restore',
    text,
    level: 'info' as const,
  }));
  return { ...stateOf(model, { survivesSinceMs: now - 20_000 }), activity };
}

/**
 * Names of machines and zones, and the texts of conditions, alerts and runs, as somebody would choose them who wants
 * to break the page.
 */
async function hostile(): Promise<State> {
  const { spec, observed } = await healthyModel({ workers: 4 });
  const names: Readonly<Record<string, string>> = {
    cp1: HOSTILE.image,
    cp2: HOSTILE.script,
    w1: HOSTILE.rightToLeft,
    w2: HOSTILE.long,
    a: HOSTILE.image,
  };
  const picture = JSON.parse(
    JSON.stringify(pictureOf({ spec, observed })),
    (_key, value) => names[value] ?? value,
  ) as ClusterState;
  const alert = {
    ...tolerance(picture.takenAtMs),
    name: HOSTILE.image,
    summary: HOSTILE.script,
    runbookUrl: 'javascript:window.hacked=1',
  };
  const warning = { id: 'x', title: HOSTILE.script, detail: HOSTILE.long, state: 'failed' as const };
  const assessment = await assessmentOf(`${HOSTILE.image}${HOSTILE.long}`);
  return {
    spec,
    picture: { ...picture, status: { ...picture.status, warnings: [warning] }, alerts: [alert], assessment },
    activity: [{ t: picture.takenAtMs, run: 'x', text: HOSTILE.image, level: 'error' }],
    connections: (nowMs) => hostileConnections(nowMs, Object.values(HOSTILE)),
  };
}
