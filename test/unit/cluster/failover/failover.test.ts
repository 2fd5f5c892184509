// Status, health, the dashboard and the quorum gate agree on which machine the cluster cannot lose.
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { promisify } from 'node:util';
import { describe, expect, it } from 'vitest';
import { checkQuorumGate } from '../../../../src/change/engine/gate.ts';
import { failoverRefusal } from '../../../../src/change/engine/gate-failover.ts';
import { PROBE_PATHS_SCRIPT, probeFailoverPaths } from '../../../../src/cluster/failover/probe.ts';
import { toleranceOf } from '../../../../src/cluster/failover/tolerance.ts';
import { resultOf } from '../../../../src/cluster/findings/condition.ts';
import { isSituation } from '../../../../src/cluster/findings/views.ts';
import { failoverWorks } from '../../../../src/cluster/health/endpoint/failover.ts';
import { silentContext } from '../../../../src/core/context.ts';
import { buildClusterState } from '../../../../src/dashboard/monitor/compose.ts';
import { verdictOf } from '../../../../src/dashboard/ui/model/verdict.ts';
import type { Fleet } from '../../../../src/machines/fleet.ts';
import type { MachineFacts } from '../../../../src/node/facts/facts.ts';
import { EMPTY_LAYOUT } from '../../../../src/node/facts/layout.ts';
import type { ClusterSpec } from '../../../../src/spec/types.ts';
import { healthyCluster, type Seen } from '../../../helpers/observed.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';
import { skipPauses } from '../../../helpers/system/pauses.ts';
import { makeToolbox } from '../../../helpers/toolbox.ts';

skipPauses();

const STACKED = makeSpec();
const EXTERNAL_ETCD = makeSpec({ etcdMachines: 3 });
const TWO_BALANCERS = makeSpec({ loadBalancers: 2 });
const NGINX = makeSpec({ loadBalancers: 3, overrides: { loadBalancer: { type: 'nginx' } } });
const NO_BALANCER = makeSpec({ overrides: { loadBalancer: { type: 'external' } } });
const FOLLOWERS = /cp[23] cp[23] 2380/;
const NONE = /^$/;

/** `silent` matches `PROBER TARGET PORT`. The probe fails on `broken` machines. */
async function probed(spec: ClusterSpec, silent: RegExp, change = (seen: Seen) => seen, broken = NONE): Promise<Seen> {
  const seen = change(await healthyCluster(spec));
  const named = (target: string) =>
    target.replace(/^\S+/, (host) => spec.machines.find(({ address }) => address === host)?.name ?? host);
  const machine = (name: string) => ({
    ...spec.machines.find((one) => one.name === name),
    exec: async (_ctx: unknown, argv: readonly string[]) => {
      if (broken.test(name)) throw new Error('connection lost');
      const answer = (target: string) => `${silent.test(`${name} ${named(target)}`) ? 'silent' : 'reached'}\t${target}`;
      return { stdout: argv.slice(7).map(answer).join('\n') };
    },
  });
  return {
    ...seen,
    inspection: { paths: await probeFailoverPaths(silentContext(), { spec, machine } as unknown as Fleet, seen) },
  };
}

const withFacts =
  (names: RegExp, more: Partial<MachineFacts>) =>
  (seen: Seen): Seen => ({
    ...seen,
    machines: Object.fromEntries(
      Object.values(seen.machines).map((one) => [
        one.name,
        one.facts && names.test(one.name) ? { ...one, facts: { ...one.facts, ...more } } : one,
      ]),
    ),
  });
const risksOf = (spec: ClusterSpec, seen: Seen) =>
  toleranceOf(spec, seen).risks.map(({ machines, stops }) => `${machines} ${stops}`);
const refused = (spec: ClusterSpec, seen: Seen, isOff = true) =>
  spec.machines
    .map(({ name }) => name)
    .filter((machine) => failoverRefusal(spec, seen, 'reboot', { machine, kind: 'restart', isOff }));

describe('a blocked path', () => {
  it('is not reported between the two machines that fail to reach a third one without a login', async () => {
    const seen = await probed(STACKED, /cp[23] cp1 2380/);
    const machines = Object.values(seen.machines).map((one) => [
      one.name,
      one.name === 'cp1' ? { ...one, facts: undefined } : one,
    ]);
    expect(
      failoverWorks.find(STACKED, { ...seen, machines: Object.fromEntries(machines) }).filter(isSituation),
    ).toMatchObject([
      {
        title: 'TCP port 2380 is blocked between cp1 and cp2 and cp3',
        command: 'quorate machine exec cp2,cp3 -- nft list ruleset',
      },
    ]);
  });

  it.each<[string, ClusterSpec, RegExp, readonly string[]]>([
    ['between followers', STACKED, FOLLOWERS, ['cp1 writes']],
    ['between followers, one way', STACKED, /cp2 cp3 2380/, []],
    ['behind an external load balancer', NO_BALANCER, FOLLOWERS, ['cp1 writes']],
    ['between external members', EXTERNAL_ETCD, /etcd[23] etcd[23] 2380/, ['etcd1 writes']],
    ['to all members but one', EXTERNAL_ETCD, /etcd[12] 2379/, ['etcd3 api']],
    ['from all API servers but one', EXTERNAL_ETCD, /cp[13] etcd. 2379/, ['cp2 api']],
    ['for VRRP between standbys', STACKED, /vrrp/, ['cp1 endpoint']],
    ['from the standby to the API servers', TWO_BALANCERS, /lb2 cp. 6443/, ['lb1 endpoint']],
    ['to all API servers but one', TWO_BALANCERS, /cp[12] 6443/, ['cp3 endpoint']],
    ['to the port of the standby', TWO_BALANCERS, /lb2 6443/, ['lb1 endpoint']],
    ['from an NGINX that would take the virtual IP', NGINX, /lb2 cp. 6443/, ['lb1 endpoint']],
  ])('%s', async (_what, spec, silent, risks) => {
    const seen = await probed(spec, silent);
    expect(risksOf(spec, seen)).toEqual(risks);
    expect(refused(spec, seen)).toEqual(risks.map((risk) => risk.split(' ')[0]));
    const state = buildClusterState(spec, seen);
    expect(state.status.quorum.survives).toBe(1 - risks.length);
    expect(state.status.warnings.map(({ id }) => id)).toContain('failover');
    expect(state.situations.map(({ id }) => id)).toContain('node-cut-off');
    expect(verdictOf(state).headline).toBe(
      risks.length > 0 ? 'Survives no failure' : 'Survives 1 more failure, but something has failed',
    );
    expect(resultOf(failoverWorks, spec, await probed(spec, NONE)).state).toBe('ok');
  });

  it('costs five members one of their two failures', async () => {
    const spec = makeSpec({ controlPlanes: 5 });
    const seen = await probed(spec, /cp[345] cp[345] 2380/);
    expect([toleranceOf(spec, seen).survives, risksOf(spec, seen), refused(spec, seen)]).toEqual([
      1,
      ['cp1,cp2 writes'],
      [],
    ]);
  });

  it.each(['restart', 'remove'] as const)(
    'makes the gate refuse to %s the leader, and not a follower',
    async (kind) => {
      const seen = await probed(STACKED, FOLLOWERS);
      const ask = (machine: string) =>
        checkQuorumGate(
          silentContext(),
          makeToolbox(STACKED, () => seen),
          kind,
          { machine, kind },
        );
      await expect(ask('cp1')).rejects.toThrow('the loss of cp1 stops writes: cp2 does not reach port 2380 of cp3');
      await ask('cp2');
    },
  );

  it('is not assumed where firewalls admit only the virtual IP', async () => {
    expect(toleranceOf(TWO_BALANCERS, await probed(TWO_BALANCERS, /lb. 6443/)).paths).toEqual([]);
  });
});

it('probes that fail are no proof, unless the other end has one', async () => {
  const seen = await probed(NO_BALANCER, NONE, undefined, /cp[23]/);
  expect(resultOf(failoverWorks, NO_BALANCER, seen)).toEqual({
    state: 'unknown',
    detail: 'cannot probe the paths from cp2, cp3',
  });
  expect(verdictOf(buildClusterState(NO_BALANCER, seen)).headline).toBe('May survive 1 more failure');
  expect(refused(NO_BALANCER, seen)).toEqual(['cp1']);
  expect(toleranceOf(NO_BALANCER, await probed(NO_BALANCER, NONE, undefined, /cp3/)).verified).toBe(true);
  expect(toleranceOf(STACKED, await probed(STACKED, /vrrp/, undefined, /cp3/))).toMatchObject({
    verified: false,
    risks: [],
  });
});

it('the last load balancer may restart its API server, and may not reboot', async () => {
  const seen = await probed(STACKED, NONE, withFacts(/cp[23]/, { units: {} }));
  expect([refused(STACKED, seen, false), refused(STACKED, seen)]).toEqual([[], ['cp1']]);
});

describe('keepalived in FAULT', () => {
  const FAULT = { vrrpStates: { [STACKED.endpoint.vip ?? '']: 'FAULT' } };

  it.each([FAULT, { lacksVrrpSocket: true } as const])('is no standby: %j', async (facts) => {
    const seen = await probed(STACKED, NONE, withFacts(/cp[23]/, facts));
    expect([risksOf(STACKED, seen), refused(STACKED, seen)]).toEqual([['cp1 endpoint'], ['cp1']]);
    expect(resultOf(failoverWorks, STACKED, seen).detail).toContain('keepalived on cp3 is in the FAULT state');
    expect(buildClusterState(STACKED, seen).situations.map(({ machine }) => machine)).toEqual(['cp2', 'cp3']);
  });

  it('is reported while another standby is left', async () => {
    const { status, situations } = buildClusterState(STACKED, await probed(STACKED, NONE, withFacts(/cp3/, FAULT)));
    expect([status.quorum.survives, status.warnings.map(({ id }) => id)]).toEqual([1, ['failover']]);
    expect(situations).toMatchObject([{ command: 'quorate machine exec cp3 -- systemctl restart haproxy keepalived' }]);
  });

  it('does not hide the blocked path that causes it', async () => {
    const seen = await probed(TWO_BALANCERS, /lb2 cp. 6443/, withFacts(/lb2/, FAULT));
    expect(buildClusterState(TWO_BALANCERS, seen).situations[0]?.id).toBe('node-cut-off');
  });

  it('does not count for a former virtual IP', async () => {
    const seen = await probed(STACKED, NONE, withFacts(/cp/, { vrrpStates: { '10.88.0.9': 'FAULT' } }));
    expect(resultOf(failoverWorks, STACKED, seen).state).toBe('ok');
  });
});

it('an outage does not block its repair', async () => {
  const noApi = (seen: Seen) => ({ ...seen, apiServers: seen.apiServers.map((one) => ({ ...one, ready: false })) });
  const split = (seen: Seen) => ({ ...seen, vipHolders: ['cp1', 'cp2'] });
  for (const change of [noApi, split, withFacts(/cp/, { units: {} })]) {
    const seen = await probed(STACKED, NONE, change);
    expect([toleranceOf(STACKED, seen).survives, refused(STACKED, seen)]).toEqual([0, []]);
  }
});

const oneMember = { layout: { ...EMPTY_LAYOUT, apiServer: { port: 6443, etcdServers: ['https://10.88.0.32:2379'] } } };
it.each<[string, ClusterSpec, Partial<MachineFacts>]>([
  ['lb1 endpoint', makeSpec({ loadBalancers: 1 }), {}],
  ['cp1 endpoint', { ...NO_BALANCER, endpoint: { ...NO_BALANCER.endpoint, host: '10.88.0.11' } }, {}],
  ['etcd2 api', EXTERNAL_ETCD, oneMember],
])('a single point by design (%s) is named, and fails neither health nor a reboot', async (risk, spec, facts) => {
  const seen = await probed(spec, NONE, withFacts(/cp/, facts));
  expect([risksOf(spec, seen), resultOf(failoverWorks, spec, seen).state, refused(spec, seen)]).toEqual([
    [risk],
    'not-applicable',
    [],
  ]);
});

it('the script tells an open port from a closed one', async () => {
  const server = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const target = `127.0.0.1 ${(server.address() as AddressInfo).port}`;
  const run = () => promisify(execFile)('perl', ['-e', PROBE_PATHS_SCRIPT, '--', '30', '127.0.0.1', 'token', target]);
  expect((await run()).stdout).toBe(`reached\t${target}\n`);
  await once(server.close(), 'close');
  expect((await run()).stdout).toBe(`refused\t${target}\n`);
});
