import { beforeAll, describe, expect, it } from 'vitest';
import { renderStatus } from '../../../../src/cli/screens/status.ts';
import { statusReport } from '../../../../src/cluster/status/status.ts';
import { PLAIN_THEME } from '../../../../src/core/terminal/theme.ts';
import { healthyCluster, type Seen } from '../../../helpers/observed.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';

const spec = makeSpec();
let healthy: Seen;
beforeAll(async () => {
  healthy = await healthyCluster(spec);
});
const screen = (observed: Seen) => `${renderStatus(statusReport(spec, observed), PLAIN_THEME)}\n`;

/** The same cluster after control planes lost power. */
function without(observed: Seen, ...names: string[]): Seen {
  const machines = Object.fromEntries(names.map((name) => [name, { name, state: 'stopped' as const }]));
  const members = observed.etcd?.members.map((member) => {
    const { status, ...rest } = member;
    return names.includes(member.name) || !status ? rest : member;
  });
  return {
    ...observed,
    machines: { ...observed.machines, ...machines },
    apiServers: observed.apiServers.map((server) =>
      names.includes(server.machine) ? { ...server, ready: false, detail: 'the machine is stopped' } : server,
    ),
    vipHolders: observed.vipHolders.filter((name) => !names.includes(name)),
    etcd: { alarms: [], members: members ?? [] },
  };
}

describe('the status screen', () => {
  it('shows a healthy cluster', async () => {
    await expect(screen(healthy)).toMatchFileSnapshot('../../../golden/status/healthy.txt');
  });

  it('says that the next failure stops writes when one of three is down', async () => {
    await expect(screen(without(healthy, 'cp3'))).toMatchFileSnapshot('../../../golden/status/one-down.txt');
  });

  it('does not say "no warnings" while a condition is undecided', () => {
    const undecided = [
      { id: 'x', title: 'pods reach pods', state: 'skipped', detail: 'no response', unchecked: true } as const,
    ];
    const text = renderStatus({ ...statusReport(spec, healthy), undecided }, PLAIN_THEME);
    expect(text.split('\n').at(-1)).toBe('? pods reach pods  no response');
  });

  it('treats a removed member as yet to join, not as by design', () => {
    const members = (healthy.etcd?.members ?? []).filter(({ name }) => name !== 'cp3');
    expect(screen({ ...healthy, etcd: { alarms: [], members } })).toContain(
      'survives no failure: 2 of 2 voters up, 2 needed; 1 member of 3 has yet to join; the next failure stops writes',
    );
  });

  it('says that quorum is lost when two of three are down and the API is gone', async () => {
    const { kube: _kube, endpoint: _endpoint, ...rest } = without(healthy, 'cp2', 'cp3');
    const observed = { ...rest, endpoint: { ready: false, detail: 'no answer' } };
    await expect(screen(observed)).toMatchFileSnapshot('../../../golden/status/quorum-lost.txt');
  });

  it.each([
    ['stopped', 'Quorum       all machines are off: '],
    ['absent', 'Quorum       no machine exists: '],
  ] as const)('does not report a lost quorum when every machine is %s', (state, line) => {
    const { kube: _kube, etcd: _etcd, ...rest } = healthy;
    const machines = Object.fromEntries(spec.machines.map(({ name }) => [name, { name, state }]));
    const shown = screen({ ...rest, machines });
    expect(shown).toContain(line);
    expect(shown).not.toContain('quorum lost');
    expect(shown).toContain('Backups      unknown: no control plane is reachable');
    const [first] = spec.machines.map(({ name }) => name);
    const unreachable = { ...machines, [first ?? '']: { name: first ?? '', state: 'unreachable' as const } };
    expect(screen({ ...rest, machines: unreachable })).toContain('quorum lost');
  });

  it.each([
    ['every machine', spec.machines.map(({ name }) => name)],
    ['two control planes', ['cp2', 'cp3']],
  ])('calls the quorum unknown if no member responds, and %s cannot be reached', (_which, names) => {
    const { kube: _kube, etcd: _etcd, ...rest } = healthy;
    const unreachable = Object.fromEntries(names.map((name) => [name, { name, state: 'unreachable' as const }]));
    const shown = screen({ ...rest, machines: { ...rest.machines, ...unreachable } });
    expect(shown).toContain('Quorum       unknown: 0 of 3 etcd voters seen, 2 needed; those on unreachable machines');
    expect(shown).not.toContain('quorum lost');
  });

  it.each([
    ['has no leader', (_id: string) => '0', 'quorum lost: 1 of 3 voters up'],
    ['follows a leader', (id: string) => id, 'unknown: 1 of 3 etcd voters seen'],
  ])('believes the only reachable member, which %s', (_what, leaderOf, line) => {
    const seen = without(healthy, 'cp2', 'cp3');
    const members = (seen.etcd?.members ?? []).map(({ status, ...member }) => ({
      ...member,
      ...(status && { status: { ...status, leaderId: leaderOf(status.leaderId) } }),
    }));
    const unreachable = Object.fromEntries(
      ['cp2', 'cp3'].map((name) => [name, { name, state: 'unreachable' as const }]),
    );
    const machines = { ...seen.machines, ...unreachable };
    expect(screen({ ...seen, machines, etcd: { alarms: [], members } })).toContain(`Quorum       ${line}`);
  });

  it('shows dedicated load balancers, which have no node', async () => {
    const dedicated = makeSpec({ loadBalancers: 2 });
    const report = statusReport(dedicated, await healthyCluster(dedicated));
    await expect(`${renderStatus(report, PLAIN_THEME)}\n`).toMatchFileSnapshot('../../../golden/status/balancers.txt');
  });

  it('looks for no virtual IP when the load balancer is external', async () => {
    const external = makeSpec({ overrides: { loadBalancer: { type: 'external' } } });
    const observed = { ...(await healthyCluster(external)), vipHolders: ['cp1'] };
    expect(statusReport(external, observed)).toMatchObject({ endpoint: { vipHolders: [] }, warnings: [] });
  });
});
