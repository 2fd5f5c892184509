// What comes first, and when no command may say that all is well.

import { describe, expect, it, onTestFinished } from 'vitest';
import { renderDiagnosis } from '../../../src/cli/screens/diagnosis.ts';
import type { AddonCheckInput } from '../../../src/cluster/addons/checks/check.ts';
import { announceAddresses } from '../../../src/cluster/addons/metallb/addresses.ts';
import { poolUse } from '../../../src/cluster/addons/metallb/pool.ts';
import { type Finding, severityOf } from '../../../src/cluster/findings/finding.ts';
import { silentContext } from '../../../src/core/context.ts';
import { PLAIN_THEME } from '../../../src/core/terminal/theme.ts';
import { pendingClaims } from '../../../src/diagnosis/gather/pending-claims.ts';
import { judgeCluster } from '../../../src/diagnosis/judge.ts';
import type { Reports } from '../../../src/diagnosis/reports/types.ts';
import { startApi } from '../../helpers/api/kube-server.ts';
import { healthyCluster, longAfterBoot, type Seen } from '../../helpers/observed.ts';
import { makeSpec } from '../../helpers/spec/spec.ts';
import { withFacts } from '../change/up/scenario.ts';

const spec = makeSpec();
const healthy = longAfterBoot(await healthyCluster(spec));
const NOTHING: Reports = {
  complaints: [],
  failingApplications: [],
  machines: [],
  elections: [],
  throttled: [],
  unread: [],
};

async function apiWith(objects: Readonly<Record<string, object>>) {
  const { kube, close } = await startApi(silentContext(), ({ path, query }) => {
    const key = query.get('fieldSelector')?.endsWith('reason=Provisioning') ? 'provisioning' : path.split('/').at(-1);
    return { body: objects[key ?? ''] ?? { items: [] } };
  });
  onTestFinished(close);
  return kube;
}

describe('API servers that were killed five minutes ago', () => {
  const machines = ['cp1', 'cp2'].map((machine) => {
    const exit = {
      machine,
      component: 'kube-apiserver',
      how: 'oom',
      words: 'OOM',
      atMs: healthy.takenAtMs - 300_000,
    } as const;
    return { machine, bootMs: 0, exits: [exit], elections: [], gauges: [], unread: [] };
  });

  function screen(observed: Seen, found: readonly Finding[] = []): string {
    const judgement = judgeCluster(spec, { observed, found, reports: { ...NOTHING, machines } });
    const problems = judgement.conditions.filter(({ state }) => state === 'failed');
    return renderDiagnosis({ cluster: 'a', ...judgement, problems }, PLAIN_THEME);
  }

  it('get no all-clear', () => {
    expect(screen(healthy)).toMatch(
      /^. cluster a passes its checks, but .* happen again\n\n. kube-apiserver ran out of memory/,
    );
  });

  it('come after a failed condition that has no known cause', () => {
    const text = screen(withFacts(healthy, 'w1', () => ({ clockSkewMs: 9_000 })));
    expect(text).toMatch(/w1 is 9000 ms off.*ran out of memory/s);
  });

  it.each(['blocked', 'risk'] as const)('come after a finding of the severity %s', (severity) => {
    expect(screen(healthy, [{ id: 'next-boot', severity, title: 'now' }])).toMatch(/ now\n.*ran out of memory/s);
  });
});

it('events that cannot be read leave the verdict unknown', () => {
  const { conditions } = judgeCluster(spec, {
    observed: healthy,
    reports: { ...NOTHING, whyIncomplete: 'events: refused' },
  });
  expect(conditions.at(-1)).toMatchObject({
    id: 'workloads',
    unchecked: true,
    detail: 'cannot check: events: refused',
  });
});

it('the condition workloads does not pass beside another that fails', () => {
  const observed = withFacts(healthy, 'w1', () => ({ clockSkewMs: 9_000 }));
  expect(judgeCluster(spec, { observed, reports: NOTHING }).conditions.at(-1)).toMatchObject({
    id: 'workloads',
    state: 'skipped',
  });
});

describe('the pool of addresses', () => {
  const pools = [{ spec: { addresses: ['192.0.2.1-192.0.2.2'] } }];
  const service = (name: string, ip?: string, annotations = {}) => ({
    metadata: { namespace: 'shop', name, annotations, creationTimestamp: new Date(healthy.takenAtMs) },
    status: { loadBalancer: { ingress: ip ? [{ ip }] : [] } },
  });

  async function check(...items: readonly object[]) {
    const kube = await apiWith({ services: { items }, ipaddresspools: { items: pools } });
    const input = { ctx: silentContext(), fleet: { spec }, kube, observed: healthy, seen: healthy.kube };
    return announceAddresses.run(input as unknown as AddonCheckInput);
  }
  const taken = [service('a', '192.0.2.1'), service('b', '192.0.2.2')];

  it('that is used up fails its check as soon as a Service waits', async () => {
    expect((await check(...taken, service('new'))).problems).toMatchObject([
      {
        found: 'no address for shop/new: 2 of 2 in 192.0.2.1-192.0.2.2 are taken, by Services in shop (2)',
        does: expect.stringContaining('services.addresses'),
      },
    ]);
  });

  it('is not at fault while it has room, or if the Service asks for a certain address', async () => {
    const wish = service('new', undefined, { 'metallb.io/loadBalancerIPs': '198.51.100.1' });
    expect((await check(...taken, wish)).problems).toEqual([]);
    expect(await check(service('a', '192.0.2.1'), service('b', '192.0.2.1'), service('new'))).toMatchObject({
      problems: [],
      pool: { used: 1, limit: 2 },
    });
  });

  it.each([
    [{ addresses: ['10.0.0.0/23'], avoidBuggyIPs: true }, 508],
    [{ addresses: ['10.0.0.250 - 10.0.1.4', '2001:db8::/120'], avoidBuggyIPs: true }, 9],
    [{ addresses: ['10.0.0.0/24'] }, 256],
    [{ addresses: ['10.0.0.0/24'], autoAssign: false }, undefined],
  ])('%j has %s addresses', (pool, limit) => {
    expect(poolUse([{ spec: pool }], [])?.limit).toBe(limit);
  });
});

it.each([
  ['ignores it', {}, 'fault'],
  ['works on it', { provisioning: { items: [{ metadata: {} }] } }, 'blocked'],
  ['refuses it', { events: { items: [{ metadata: {}, message: 'invalid parameter' }] } }, 'blocked'],
])('a claim whose provisioner %s', async (_what, events, severity) => {
  const annotations = { 'volume.kubernetes.io/storage-provisioner': 'csi.example.com' };
  const claim = {
    metadata: { namespace: 'shop', name: 'data', annotations },
    spec: { storageClassName: 'fast' },
    status: { phase: 'Pending' },
  };
  const volumes = [{ name: 'v', persistentVolumeClaim: { claimName: 'data' } }];
  const pod = { metadata: { namespace: 'shop', name: 'db' }, spec: { containers: [], volumes } };
  const claims = await pendingClaims(
    await apiWith({ persistentvolumeclaims: { items: [claim] }, ...events }),
    healthy,
    [pod],
  );
  const { findings, conditions } = judgeCluster(spec, { observed: healthy, reports: { ...NOTHING, claims } });
  expect(findings.map(severityOf)).toEqual([severity]);
  expect(conditions.at(-1)?.state).toBe(severity === 'fault' ? 'failed' : 'ok');
});
