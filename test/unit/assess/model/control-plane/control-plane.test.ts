import { describe, expect, it } from 'vitest';
import { assess, assessLoss, predictService } from '../../../../../src/assess/model/index.ts';
import { type FactsOutsideApi, flagValue } from '../../../../../src/assess/recording.ts';
import { apiHostIn } from '../../../../helpers/assess/distributions.ts';
import { Builder, lines, NOW, scenarioFor, threeZones } from '../../../../helpers/assess/recordings.ts';

const lose = ({ recording }: Builder, ...nodes: string[]) =>
  scenarioFor(assessLoss(recording, { nodes }), 'combination');
const risks = ({ recording }: Builder) =>
  assess(recording)
    .risks.filter(({ code }) => code !== 'no-backup')
    .map(({ severity, message }) => `${severity}: ${message}`);
const inDays = (days: number) => new Date(Date.parse(NOW) + days * 86_400_000).toISOString();
const knowing = (cluster: Builder, evidence: FactsOutsideApi) => {
  cluster.recording.evidence = evidence;
  return cluster;
};
const withEndpoint = (host: string) => apiHostIn(threeZones(), 'kube-public/cluster-info', host);
const daemon = { kind: 'DaemonSet', namespace: 'kube-system', service: false } as const;

describe('etcd', () => {
  it('survives one of three members, and not two', () => {
    expect(lose(threeZones(), 'cp1').api).toBe('keeps-serving');
    expect(lose(threeZones(), 'cp1', 'cp2').impacts[0]).toMatchObject({
      outcome: 'stays-down',
      why: 'etcd loses its quorum: 1 of 3 members is left',
    });
  });

  it('without a quorum replaces no pod, and removes no dead endpoint', () => {
    const cluster = threeZones().app('web', ['w1']).app('api', ['w1', 'w2']).app('other', ['w2']);
    expect(lines(lose(cluster, 'cp1', 'cp2', 'w1'))).toEqual([
      'API stays-down etcd-quorum',
      'web stays-down api-down',
      'api keeps-serving stale-endpoints',
    ]);
  });

  it('loses its quorum with the zone of two members', () => {
    const cluster = new Builder().controlPlane('cp1', 'a').controlPlane('cp2', 'a').controlPlane('cp3', 'b');
    const findings = assess(cluster.recording);
    expect(['a', 'b'].map((zone) => scenarioFor(findings, 'zone', zone).api)).toEqual(['stays-down', 'keeps-serving']);
    expect(findings.fixes[0]?.id).toBe('etcd-zones');
  });

  it('has no member to spare while one is unhealthy', () => {
    const cluster = threeZones();
    Object.assign(cluster.items('pods').find(({ name }) => name === 'etcd-cp3') ?? {}, { ready: false });
    expect(['cp1', 'cp3'].map((node) => lose(cluster, node).api)).toEqual(['stays-down', 'keeps-serving']);
    expect(risks(cluster)).toEqual(['warning: not healthy: etcd on cp3']);
  });

  it('counts the voters of its member list, also one that has no Node, and no learner', () => {
    const etcdMembers = [
      { name: 'cp1' },
      { name: 'cp2' },
      { name: 'cp3' },
      { name: 'old', healthy: false },
      { name: 'w1', learner: true },
    ];
    const cluster = knowing(threeZones(), { etcdMembers });
    expect(lose(cluster, 'cp1').api).toBe('stays-down');
    expect(risks(cluster)).toEqual([
      'warning: etcd has 4 members, which survive no more failures than 3 would',
      'warning: not healthy: etcd on old',
      'warning: etcd member old votes and has no Node',
    ]);
  });

  it('is unreachable for API servers that know only the lost member', () => {
    const flags = { 'kube-apiserver': { 'etcd-servers': 'https://10.0.0.1:2379' } };
    const cluster = new Builder()
      .controlPlane('cp1', 'a', flags)
      .controlPlane('cp2', 'b', flags)
      .controlPlane('cp3', 'c', flags);
    expect(['cp1', 'cp2'].map((node) => lines(lose(cluster, node)))).toEqual([['API stays-down etcd-address'], []]);
  });
});

describe('the address of the API', () => {
  it.each([
    ['an IP address', withEndpoint('10.0.0.1')],
    ['a host name', withEndpoint('CP1.')],
    [
      'a name that resolves to it',
      knowing(withEndpoint('api.example.com'), { resolved: { 'api.example.com': ['10.0.0.1'] } }),
    ],
    [
      "one kubelet's file",
      knowing(withEndpoint('10.0.0.100'), { kubeletApiHosts: { cp2: '10.0.0.2', w1: '10.0.0.1' } }),
    ],
  ])('depends on one machine through %s', (_what, cluster) => {
    expect(lines(lose(cluster, 'cp1'))).toEqual(['Endpoint stays-down api-address']);
    expect(lose(cluster, 'cp1').api).toBe('keeps-serving');
    expect(lines(lose(cluster, 'cp2'))).toEqual([]);
  });

  it('is recognised in another spelling of IPv6', () => {
    const cluster = withEndpoint('fd00:0:0:0:0:0:0:A');
    cluster.items('nodes')[0]?.addresses.push('fd00::a');
    expect(lose(cluster, 'cp1').outcome).toBe('stays-down');
  });

  it('makes the prediction for any Service unknown if kubelets lose it', () => {
    const { recording } = withEndpoint('10.0.0.1').app('web', ['w1', 'w2']);
    expect(predictService(recording, { nodes: ['cp1'] }, 'shop/web').outcome).toBe('unknown');
  });

  it('is unknown if nothing shows what is behind it', () => {
    const { unknowns, losses } = assess(withEndpoint('10.0.0.100').recording);
    expect(unknowns.find(({ code }) => code === 'endpoint')?.message).toContain('10.0.0.100');
    expect(losses.outages).toBe(0);
  });

  it('moves with kube-vip, even if its holder reports it as an address', () => {
    const cluster = withEndpoint('10.0.0.100').staticPod('kube-vip', 'cp1');
    cluster.items('nodes')[0]?.addresses.push('10.0.0.100');
    expect(lines(lose(cluster, 'cp1'))).toEqual(['Endpoint stays-down virtual-ip']);
    expect(lines(lose(cluster.staticPod('kube-vip', 'cp2'), 'cp1'))).toEqual([]);
  });

  it('in kube-proxy keeps replacements without traffic; in the pod network it makes them unknown', () => {
    const proxy = apiHostIn(threeZones(), 'kube-system/kube-proxy', '10.0.0.1').app('kube-proxy', ['w1', 'w2'], daemon);
    expect(lines(lose(proxy.app('web', ['w1']), 'cp1', 'w1'))).toEqual([
      'kube-proxy stays-down api-address',
      'web stays-down api-address',
    ]);
    const cilium = threeZones().app('cilium', ['w1', 'w2'], { ...daemon, apiHost: '10.0.0.1' });
    expect(lines(lose(cilium.app('web', ['w1']), 'cp1', 'w1'))).toEqual([
      'cilium stays-down api-address',
      'web unknown api-address',
    ]);
  });

  it('in the kubeconfig is a warning', () => {
    const cluster = threeZones();
    cluster.recording.apiHost = '10.0.0.2';
    expect(risks(cluster)).toEqual(['warning: the kubeconfig stops working with one machine: its server is 10.0.0.2']);
  });
});

describe('risks', () => {
  it('name certificates by the clock of the recording', () => {
    const certificates = [-1, 6.5, 29, 31].map((days) => ({
      name: `cp${days}`,
      notAfter: inDays(days),
      source: 'handshake' as const,
    }));
    expect(risks(knowing(threeZones(), { certificates }))).toEqual([
      'critical: the certificate of cp-1 has expired',
      'critical: the certificate of cp6.5 expires in 6 days',
      'warning: the certificate of cp29 expires in 29 days',
    ]);
  });

  it("name flags that differ, but not a machine's own, and flags that kubeadm would drop", () => {
    const cluster = new Builder();
    for (const index of [1, 2, 3]) {
      const own = { 'advertise-address': `10.0.0.${index}`, profiling: `${index === 1}`, 'audit-log-path': '*' };
      const flags = { ...own, ...(index < 3 && { 'encryption-provider-config': '*' }) };
      cluster.controlPlane(`cp${index}`, undefined, { 'kube-apiserver': flags, etcd: { name: `cp${index}` } });
    }
    apiHostIn(cluster, 'kube-system/kubeadm-config', '10.0.0.100', {
      extraArgs: { 'kube-apiserver': { 'audit-log-path': '*' } },
    });
    expect(risks(cluster)).toEqual([
      'critical: --encryption-provider-config of kube-apiserver differs: set on cp1, cp2; not set on cp3',
      'warning: --profiling of kube-apiserver differs: true on cp1; false on cp2, cp3',
      expect.stringContaining('kubeadm-config lacks --encryption-provider-config of kube-apiserver'),
    ]);
  });

  it.each([
    [{ name: 'etcd-backup', lastSuccessfulTime: inDays(-1) }, []],
    [{ name: 'etcd-backup', lastSuccessfulTime: inDays(-20) }, ['old-backup']],
    [{ name: 'etcd-backup' }, ['old-backup']],
    [{ name: 'etcd-backup', suspend: true }, ['no-backup']],
    [{ name: 'etcd-defrag' }, ['no-backup']],
    [{ name: 'postgres-backup' }, ['no-backup']],
  ])('judge the CronJob %j as %j', (job, expected) => {
    const { recording } = threeZones().add('cronJobs', { namespace: 'kube-system', images: [], ...job });
    expect(assess(recording).risks.map(({ code }) => code)).toEqual(expected);
  });
});

it.each([
  ['node-monitor-grace-period', '1m30s', '1m30s'],
  ['etcd-servers', 'https://user:secret@10.0.0.1:2379', 'https://10.0.0.1:2379'],
  ['initial-cluster-token', '12345', '*'],
  ['oidc-client-id', 'private', '*'],
])('a recording holds --%s=%s as %s', (flag, value, expected) => {
  expect(flagValue(flag, value)).toBe(expected);
});
