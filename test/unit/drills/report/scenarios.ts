// The scenarios of the fixture: one of each way to end, and one whose every text is hostile.
import type { CheckResult, DrillReport, DrillRunReport } from '../../../../src/drills/judging/report-model.ts';
import { reportOf, scenarioOf, skippedScenario } from './fixture.ts';
import type { Recipe } from './fixture-run.ts';

export const apiServerKill: Recipe = {
  name: 'api-server-kill',
  title: 'One API server is killed',
  family: 'api-server',
  description:
    'The API server of the machine that holds the virtual IP gets SIGKILL. Its load balancer takes it out and sends new connections to the others; the kubelet starts it again.',
  proves: ['one API server fails'],
  fault: { name: 'process-kill', title: 'kube-apiserver of cp2 gets SIGKILL', target: 'cp2' },
  outageMs: { default: 1400, fast: 600 },
  limitMs: { default: 3000, fast: 1500 },
  repetitions: 10,
};

export const vipHolderPowerOff: Recipe = {
  name: 'vip-holder-power-off',
  title: 'The holder of the virtual IP loses power',
  family: 'machine',
  description:
    'The machine that has the virtual IP is switched off. Another one takes the address; connections that were kept have to be made anew.',
  proves: ['a control plane fails', 'vIP failover'],
  fault: { name: 'machine-power-off', title: 'cp1 loses power', target: 'cp1', healAfterMs: 18_000 },
  outageMs: { default: 3300, fast: 1450 },
  limitMs: { default: 5000, fast: 1500 },
  repetitions: 10,
};

const LOST: CheckResult = {
  check: 'lost-writes',
  verdict: 'fail',
  detail: '1,418 acknowledged writes, 2 of them are not there',
  counts: { acknowledged: 1418, lost: 2, uncertain: 4 },
  anomaly: {
    t: 10_912.4,
    text: 'drill-set: element 733 was acknowledged at 10.91 s and is not there at the end',
    excerpt: [
      '10.812 s  #4  add drill-set 731      ok    6 ms  revision 48211',
      '10.861 s  #4  add drill-set 732      ok    5 ms  revision 48213',
      '10.912 s  #4  add drill-set 733      ok    7 ms  revision 48215   <- not there at the end',
      '10.960 s  #4  add drill-set 734      fail  1 ms  connect ECONNREFUSED 10.88.0.11:2379',
      '11.004 s  etcd-leader cp1: nobody',
      '12.530 s  etcd-leader cp2: cp2',
    ],
  },
};

export const etcdLeaderKill: Recipe = {
  ...apiServerKill,
  name: 'etcd-leader-kill',
  title: 'The leader of etcd is killed',
  family: 'etcd',
  description:
    'The member that leads gets SIGKILL. The others elect one of them; writes wait for it, and none that was acknowledged may be lost.',
  proves: ['etcd leader fails'],
  fault: { name: 'process-kill', title: 'etcd of cp1 gets SIGKILL', target: 'cp1' },
  spoil: (run) =>
    run.profile === 'fast' || run.repetition !== 3
      ? run
      : { ...run, verdict: 'fail', checks: run.checks.map((check) => (check.check === 'lost-writes' ? LOST : check)) },
};

export const partition: Recipe = {
  ...vipHolderPowerOff,
  name: 'partition-minority',
  title: 'One control plane is cut off from the others',
  family: 'network',
  description:
    'Nothing passes between one control plane and the rest. The majority goes on; the one that is alone refuses writes.',
  proves: ['network partition'],
  fault: { name: 'partition', title: 'cp3 is cut off', target: 'cp3', healAfterMs: 15_000 },
  outageMs: { default: 900, fast: 500 },
  repetitions: 4,
  spoil: (run) =>
    run.repetition !== 2
      ? run
      : {
          ...run,
          verdict: 'unknown',
          error: 'timers of the prober were 840 ms late: its time stamps cannot be trusted',
          expectations: run.expectations.map((result, at) =>
            at > 0
              ? result
              : { ...result, verdict: 'unknown', measurement: { ...result.measurement, value: undefined } },
          ),
        },
};

/** Markup, quotes, escape sequences, text direction and halves of characters. */
export const HOSTILE = `"><script>alert('x')</script><img src=x onerror=alert(1)>\u001b[2J\u0000&amp;\u202e]]>\ud800`;

const hostileRun = (run: DrillRunReport): DrillRunReport => ({
  ...run,
  error: HOSTILE,
  run: HOSTILE,
  verdict: 'fail',
  checks: [
    {
      check: HOSTILE,
      verdict: 'fail',
      detail: HOSTILE,
      counts: { [HOSTILE]: 1 },
      anomaly: { t: 1, text: HOSTILE, excerpt: [HOSTILE] },
    },
  ],
  faults: run.faults.map((fault) => ({ ...fault, id: HOSTILE, fault: HOSTILE, title: HOSTILE, targets: [HOSTILE] })),
  series: run.series.map((series) => ({
    ...series,
    name: HOSTILE,
    title: HOSTILE,
    outages: series.outages.map((outage) => ({ ...outage, errors: [HOSTILE] })),
  })),
  changes: run.changes.map((change) => ({ ...change, subject: HOSTILE, value: `${change.value}${HOSTILE}` })),
});

export const hostile: Recipe = {
  ...apiServerKill,
  name: HOSTILE,
  title: HOSTILE,
  description: HOSTILE,
  proves: [HOSTILE],
  repetitions: 2,
  spoil: hostileRun,
};

const zone: Recipe = {
  ...vipHolderPowerOff,
  name: 'zone-power-off',
  title: 'A zone loses power',
  description: 'All machines of one zone are switched off at once.',
  proves: ['loss of a zone'],
};

/** The report whose pictures are the golden files: both profiles, every way to end. */
export function sampleReport(): DrillReport {
  const recipes = [apiServerKill, etcdLeaderKill, vipHolderPowerOff, partition];
  return reportOf([
    ...recipes.map((recipe) => scenarioOf(recipe, 'default')),
    {
      ...skippedScenario(zone, 'default', 'it needs 3 zones; the machines of this cluster name none'),
      notApplicable: true,
    },
    ...recipes.map((recipe) => scenarioOf(recipe, 'fast')),
  ]);
}

/** A report in which every text that comes from outside is hostile. */
export function hostileReport(): DrillReport {
  const report = reportOf([scenarioOf(hostile, 'default'), skippedScenario(hostile, 'fast', HOSTILE)]);
  return {
    ...report,
    cluster: HOSTILE,
    kubernetesVersion: HOSTILE,
    environment: HOSTILE,
    startedAt: HOSTILE,
    runs: [HOSTILE],
  };
}

/** A report in which all is well. */
export function greenReport(): DrillReport {
  return reportOf([scenarioOf(apiServerKill, 'fast')]);
}
