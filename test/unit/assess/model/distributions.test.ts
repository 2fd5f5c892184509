import { describe, expect, it } from 'vitest';
import { assess } from '../../../../src/assess/model/index.ts';
import { eks, k0s, k3s, kubespray, rke2, talos } from '../../../helpers/assess/distributions.ts';
import { type Builder, lines, scenarioFor } from '../../../helpers/assess/recordings.ts';

/** Every outage as `FAILURE: SUBJECT CAUSE`, and every risk. */
function alarms({ recording }: Builder): string[] {
  const { scenarios, risks } = assess(recording);
  const outages = scenarios.flatMap(({ kind, names, impacts }) =>
    impacts
      .filter(({ outcome, blocksDrain }) => outcome === 'returns' || outcome === 'stays-down' || blocksDrain)
      .flatMap(({ subject, cause }) => names.map((name) => `${kind} ${name}: ${subject.name} ${cause}`)),
  );
  return [...outages, ...risks.map(({ code }) => code)].sort();
}

const unknowns = ({ recording }: Builder) => assess(recording).unknowns.map(({ code }) => code);
const ONE_DNS_POD = ['drain server1', 'node server1', 'zone a'].map((failure) => `${failure}: kube-dns single-replica`);

describe('a highly available cluster gets no false alarm', () => {
  it.each([
    ['k3s', k3s(3), ['server1', 'server2', 'server3'], ONE_DNS_POD],
    ['rke2', rke2(3), ['server1', 'server2', 'server3'], []],
    ['rke2', rke2(2, 3), ['etcd1', 'etcd2', 'etcd3'], []],
    ['kubespray', kubespray(), ['node1', 'node2', 'node3'], ['no-backup']],
    ['talos', talos(3), ['cp1', 'cp2', 'cp3'], ['no-backup']],
    ['k0s', k0s('node-local'), [], []],
    ['k0s', k0s('external'), [], []],
    ['managed', eks(), [], []],
  ])('with %s (%#)', (distribution, cluster, etcdMembers, expected) => {
    const { controlPlane, scenarios } = assess(cluster.recording);
    expect(controlPlane).toMatchObject({ distribution, etcdMembers });
    expect(alarms(cluster)).toEqual(expected);
    expect(scenarios.filter(({ kind, api }) => kind === 'node' && api !== 'keeps-serving')).toEqual([]);
  });

  it('and survives if it is managed, where the control plane is named as not modelled', () => {
    const { verdict, notModelled } = assess(eks().recording);
    expect(verdict).toBe('survives');
    expect(notModelled.map(({ code }) => code)).toContain('managed');
  });
});

describe('a control plane that cannot be seen is unknown', () => {
  it('with k0s', () => {
    expect(assess(k0s('node-local').recording).verdict).toBe('unknown');
    expect(unknowns(k0s('node-local'))).toEqual(['control-plane', 'flags', 'certificates', 'backup']);
    expect(unknowns(k0s('external'))).toContain('endpoint');
  });

  it('with an external datastore, for the loss of a zone', () => {
    for (const cluster of [k3s(2, 'sql'), kubespray({ etcdHosts: ['10.9.0.1', '10.9.0.2', '10.9.0.3'] })]) {
      const findings = assess(cluster.recording);
      expect(unknowns(cluster)).toContain('etcd');
      expect(scenarioFor(findings, 'zone', 'b').api).toBe('unknown');
      expect(findings.scenarios.filter(({ kind, api }) => kind === 'node' && api !== 'keeps-serving')).toEqual([]);
    }
  });
});

describe('a deserved alarm', () => {
  it.each([
    ['k3s with SQLite', k3s(1, 'sql'), ['node server1: API api-servers', 'no-backup']],
    ['k3s with two servers', k3s(2), ['node server1: API etcd-quorum', 'node server2: API etcd-quorum', 'etcd-even']],
    ['RKE2 with one etcd node', rke2(2, 1), ['node etcd1: API etcd-quorum']],
    ['RKE2 with four servers', rke2(4), ['zone a: API etcd-quorum', 'etcd-even']],
    ['kubespray with one etcd host', kubespray({ etcdHosts: ['10.0.0.2'] }), ['node node2: API etcd-quorum']],
    [
      'kubespray without NGINX',
      kubespray({ nginx: false }),
      ['node node1: Endpoint api-address', 'node node1: kube-proxy api-address'],
    ],
    ['k0s without load balancing', k0s('none'), ['api-address']],
    ['Talos with one control plane', talos(1), ['node cp1: API etcd-quorum']],
    [
      "Talos whose flannel has one machine's address",
      talos(3, { apiHost: '10.0.0.2' }),
      ['node cp2: kube-flannel api-address'],
    ],
  ])('is raised for %s', (_what, cluster, expected) => {
    expect(alarms(cluster)).toEqual(expect.arrayContaining(expected));
  });

  it('is raised for a managed cluster with both DNS pods on one node', () => {
    const findings = assess(eks(['ip1', 'ip1']).recording);
    expect(lines(scenarioFor(findings, 'node', 'ip1'))).toEqual(['kube-dns returns all-replicas']);
    expect(scenarioFor(findings, 'node', 'ip1').impacts[0]).toMatchObject({ role: 'dns', why: 'both pods are there' });
  });
});
