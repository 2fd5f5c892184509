// Restarts, limits and differences that the machines report. The records are as self-report.sh prints them.

import { describe, expect, it } from 'vitest';
import { evaluate, lowestCause } from '../../../src/cluster/findings/condition.ts';
import { hasJustStarted } from '../../../src/cluster/findings/starting.ts';
import { HEALTH_CONDITIONS, healthNotes } from '../../../src/cluster/health/health.ts';
import { findByName } from '../../../src/core/per-object.ts';
import { nextInspection } from '../../../src/diagnosis/advice/next-inspection.ts';
import { parseMachineReport } from '../../../src/diagnosis/gather/machine-report.ts';
import { judgeCluster } from '../../../src/diagnosis/judge.ts';
import { recentEvents } from '../../../src/diagnosis/reports/history.ts';
import { isErrorLine } from '../../../src/machines/last-error.ts';
import { WRITTEN_DIR } from '../../../src/node/paths.ts';
import { SA_KEY_PATH } from '../../../src/pki/names.ts';
import { healthyCluster, longAfterBoot, type Seen } from '../../helpers/observed.ts';
import { makeSpec } from '../../helpers/spec/spec.ts';
import { withDead, withFacts, withMembers, withNode } from '../change/up/scenario.ts';

const spec = makeSpec();
const healthy = longAfterBoot(await healthyCluster(spec));
const PLANES = ['cp1', 'cp2', 'cp3'];
const secondsAgo = (seconds: number): number => Math.floor(healthy.takenAtMs / 1000) - seconds;

function exit(pod: string, seconds: number, ExitCode: number, Reason = 'Error'): string {
  return `container\tkube-system\t${pod}\t${JSON.stringify({ FinishedAt: secondsAgo(seconds) * 1e9, ExitCode, Reason })}`;
}

function diagnose(recordsOf: (machine: string) => readonly string[], seen: Seen = healthy, bootedAgo = 86_400) {
  const machines = PLANES.map((name) =>
    parseMachineReport(name, [`boot\t${secondsAgo(bootedAgo)}`, ...recordsOf(name), 'complete'].join('\n'), []),
  );
  const reports = { complaints: [], failingApplications: [], machines, elections: [], throttled: [], unread: [] };
  return {
    ...judgeCluster(spec, { observed: seen, reports }),
    recent: recentEvents(seen, reports).map(({ text }) => text),
  };
}

const withoutApiServers = (...names: string[]): Seen => ({
  ...healthy,
  apiServers: healthy.apiServers.map((one) =>
    names.includes(one.machine) ? { ...one, ready: false, detail: 'HTTP 500' } : one,
  ),
});

it('one OOM kill of a unit is one event, although cgroup v2 has three lines for it', () => {
  const at = secondsAgo(60);
  const lines = [`unit\t${at}\tetcd\tcode=killed, status=9/KILL`, `unit\t${at}\tetcd\toom-kill`, `oom\t${at}\tetcd`];
  const { recent } = diagnose((name) => (name === 'cp1' ? lines : []));
  expect(recent).toEqual(['etcd ended on cp1: the machine ran out of memory']);
});

describe('API servers that ran out of memory', () => {
  const killed = (seconds: number) => (name: string) => [exit(`kube-apiserver-${name}`, seconds, 137, 'OOMKilled')];

  it('are one finding, also when they run again', () => {
    expect(diagnose(killed(120)).situations).toMatchObject([
      {
        title: 'kube-apiserver ran out of memory on cp1, cp2, cp3',
        does: expect.stringMatching(/more memory, raise apiServer.memoryLimit/),
      },
    ]);
  });

  it('have those that are still down as consequences', () => {
    expect(diagnose(killed(20), withoutApiServers('cp2', 'cp3')).situations).toMatchObject([
      { id: 'replicas-failed', consequences: ['kube-apiserver is down on cp2', 'kube-apiserver is down on cp3'] },
    ]);
  });

  it('point to the machine, not to their limit, if the kernel says that it was full', () => {
    const found = diagnose((name) => [...killed(120)(name), `oom\t${secondsAgo(121)}\tkube-apiserver`]);
    expect(found).toMatchObject({
      situations: [{ command: expect.stringContaining('systemd-cgtop'), does: expect.not.stringContaining('limit') }],
      recent: ['kube-apiserver ended on cp1, cp2, cp3: the machine ran out of memory'],
    });
  });

  it('are forgotten after an hour', () => {
    expect(diagnose(killed(3_700))).toMatchObject({ situations: [], notes: [], recent: [] });
  });

  it('are a note if it was only one', () => {
    expect(diagnose((name) => (name === 'cp2' ? killed(120)(name) : []))).toMatchObject({
      situations: [],
      notes: [{ id: 'limit-near' }],
    });
  });
});

it.each([
  [
    'a kill of all',
    137,
    86_400,
    ['kube-apiserver was killed on cp1, cp2, cp3'],
    ['kube-apiserver ended on cp1, cp2, cp3: SIGKILL'],
  ],
  ['a crash that has ended', 1, 86_400, [], ['kube-apiserver ended on cp1, cp2, cp3: exit code 1']],
  ['a planned stop', 0, 86_400, [], []],
  ['a kill while the machines start', 137, 200, [], ['cp1, cp2, cp3 booted']],
])('%s', (_what, code, bootedAgo, titles, recent) => {
  const found = diagnose((name) => [exit(`kube-apiserver-${name}`, 120, code)], healthy, bootedAgo);
  expect([found.situations.map(({ title }) => title), found.recent]).toEqual([titles, recent]);
});

it("lists elections and crashes of services, and no application's", () => {
  const election = `election\t${new Date(secondsAgo(60) * 1000).toISOString()}`;
  const crash = (unit: string) => `unit\t${secondsAgo(30)}\t${unit}\tcode=dumped, status=11/SEGV`;
  const { recent } = diagnose((name) =>
    name === 'cp2' ? [election, crash('haproxy'), crash('cron'), exit('shop-1', 30, 1)] : [],
  );
  expect(recent).toEqual(['haproxy ended on cp2: SIGSEGV', 'etcd elected cp2']);
});

it('a component that is down on several machines is one finding', () => {
  expect(diagnose(() => [], withoutApiServers('cp2', 'cp3'))).toMatchObject({
    situations: [{ title: 'kube-apiserver fails on cp2, cp3', machines: ['cp2', 'cp3'] }],
    unexplained: [],
  });
});

describe('a limit', () => {
  const onFirst = (...records: string[]) => diagnose((name) => (name === 'cp1' ? records : []));

  it('of HAProxy names the client, and the command looks there', () => {
    const client = `client\thaproxy\t${findByName(spec.machines, 'w2')?.address}\t240`;
    expect(onFirst('gauge\tconnections\thaproxy\t250\t250', client).situations).toMatchObject([
      {
        title: 'HAProxy has reached its limit of connections on cp1',
        found: ['250 of 250 on cp1', 'connections: 240 from w2'],
        command: expect.stringMatching(/^quorate machine exec w2 -- .*ss -Htnp/),
      },
    ]);
  });

  it.each([
    [50, 0, 0],
    [90, 0, 1],
    [99, 1, 0],
  ])('at %i percent gives %i findings and %i notes', (used, findings, notes) => {
    const found = onFirst(`gauge\tmemory\tkube-apiserver\t${used}\t100`);
    expect([found.situations.length, found.notes.length]).toEqual([findings, notes]);
  });
});

it('a truncated report is not taken for an empty one', () => {
  expect(parseMachineReport('cp1', 'boot\t1\n', []).unread).toEqual(['its restarts and limits']);
});

describe('a key that differs', () => {
  const withKey = (seen: Seen, name: string) =>
    withFacts(seen, name, ({ files }) => ({
      files: { ...files, [SA_KEY_PATH]: { ...(files[SA_KEY_PATH] ?? expect.fail()), sha256: name } },
    }));
  const situationsIn = (observed: Seen) =>
    judgeCluster(spec, { observed, probes: { probed: observed, faults: [], damagedMembers: [], volumes: [] } })
      .situations;

  it('is copied from the majority', () => {
    expect(situationsIn(withKey(healthy, 'cp1'))).toMatchObject([
      {
        title: 'cp1 has other keys than cp2, cp3',
        command: 'quorate up',
      },
    ]);
  });

  it('is left to a person without a majority', () => {
    expect(situationsIn(['cp1', 'cp2'].reduce(withKey, healthy))).toMatchObject([
      { id: 'up-refused', kind: 'inspect' },
    ]);
  });
});

it.each([
  ['', false, 'quorate etcd member replace cp3'],
  ['cp3', true, 'quorate up'],
])('a member named "%s" that is listed at the client port', (name, hasEtcdData, command) => {
  const url = `https://${findByName(spec.machines, 'cp3')?.address}`;
  const listed = withMembers(healthy, (one) =>
    one.name === 'cp3' ? { ...one, name, status: undefined, peerURLs: [`${url}:2379`] } : one,
  );
  const member = { name: 'cp3', localUrl: '', clientUrls: [], metricsUrls: [], peerUrls: [`${url}:2380`] };
  const seen = withFacts(listed, 'cp3', ({ layout }) => ({ hasEtcdData, layout: { ...layout, member } }));
  expect(judgeCluster(spec, { observed: seen }).situations).toMatchObject([{ id: 'machines-disagree', command }]);
});

it('without a known repair, the command shows the log of the lowest problem, and waits only for a start', () => {
  const problem = { condition: 'api-servers', title: '', text: '', machines: ['cp2'] } as const;
  const starting = withFacts(healthy, 'cp2', () => ({ manifestsChangedMs: healthy.takenAtMs }));
  expect(nextInspection(spec, healthy, problem).command).toBe('quorate machine logs cp2 --component kube-apiserver');
  expect(nextInspection(spec, starting, problem).command).toBe('quorate health --wait');
});

it('a wait names the lowest problem, and counts the rest', () => {
  const seen = withNode(withDead(withoutApiServers('cp2'), 'cp2'), 'cp2', { ready: false, reason: 'x'.repeat(900) });
  const failed = evaluate(HEALTH_CONDITIONS, spec, seen).filter(({ state }) => state === 'failed');
  expect(lowestCause(failed, spec, seen, HEALTH_CONDITIONS)).toMatch(
    /^all machines answer: cp2 is \w+ \(and \d more\)$/,
  );
});

it.each([
  ['linux/amd64, go1.26.8,', false],
  ['I0104 06:00:00.000000 1 secure_serving.go:211] Serving metrics server', false],
  ['I0104 06:00:00.000000 1 server.go:1] "Failed probe" probe="metric-storage-ready"', false],
  ['[ERROR] plugin/kubernetes: Unhandled Error', true],
  ['E0104 06:00:00.000000 1 run.go:72] "command failed"', true],
])('a wait quotes "%s": %s', (line, isQuoted) => {
  expect(isErrorLine(line)).toBe(isQuoted);
});

describe('a Lease that another program holds', () => {
  const heldBy = (holder: string, renewedMs: number): Seen => ({
    ...healthy,
    kube: healthy.kube && {
      ...healthy.kube,
      leases: { ...healthy.kube.leases, 'kube-scheduler': { holder, renewedMs, transitions: 1 } },
    },
  });

  it('is deleted once it is stale', () => {
    expect(judgeCluster(spec, { observed: heldBy('other-7vkl4', 0) }).situations).toMatchObject([
      { title: expect.stringContaining('other-7vkl4'), command: expect.stringMatching(/delete lease kube-scheduler$/) },
    ]);
    expect(judgeCluster(spec, { observed: heldBy('cp2', 0) }).situations).toMatchObject([{ kind: 'inspect' }]);
  });

  it('is a note while it is renewed', () => {
    const seen = heldBy('other-7vkl4', healthy.takenAtMs);
    expect(judgeCluster(spec, { observed: seen }).situations).toEqual([]);
    expect(healthNotes(spec, seen).map(({ id }) => id)).toContain('lease-taken');
  });
});

it('a kubelet that was restarted for an edit by hand gets no time to start', () => {
  const path = '/var/lib/kubelet/config.yaml';
  const restarted = (editedAgoMs: number) =>
    withFacts(healthy, 'w1', ({ files, units }) => {
      const [file, unit] = [files[path] ?? expect.fail(), units['kubelet.service'] ?? expect.fail()];
      const edited = { ...file, sha256: 'edited', mtimeMs: healthy.takenAtMs - editedAgoMs };
      return {
        files: { ...files, [WRITTEN_DIR + path]: file, [path]: edited },
        units: { ...units, 'kubelet.service': { ...unit, activeSinceMs: healthy.takenAtMs - 5_000 } },
      };
    });
  expect([10_000, 86_400_000].map((ms) => hasJustStarted(restarted(ms), 'w1'))).toEqual([false, true]);
});

it('lists boots at different times apart', () => {
  const machines = PLANES.map((name) => parseMachineReport(name, `boot\t${secondsAgo(name === 'cp2' ? 60 : 900)}`, []));
  const reports = { complaints: [], failingApplications: [], machines, elections: [], throttled: [], unread: [] };
  expect(recentEvents(healthy, reports).map(({ text }) => text)).toEqual(['cp2 booted', 'cp1, cp3 booted']);
});
