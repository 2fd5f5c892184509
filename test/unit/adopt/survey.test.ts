import { describe, expect, it } from 'vitest';
import { comparisonFindings } from '../../../src/adopt/kubeadm-findings.ts';
import { QuorateError } from '../../../src/core/errors.ts';
import { parseHostChoice } from '../../../src/machines/ssh/host-choice.ts';
import { parseEndpointFacts } from '../../../src/node/facts/endpoint-facts.ts';
import { parseSpec } from '../../../src/spec/load.ts';
import {
  kubeadmControlPlane,
  kubeadmEtcdHost,
  kubeadmWorker,
  kubesprayControlPlane,
} from '../../support/hosts/layouts.ts';
import { host, ID, inspect, node, OTHER_CA, type World } from './cluster.ts';

const plane = (number: number, options = {}) =>
  host(`10.0.0.1${number}`, kubeadmControlPlane({ name: `cp${number}`, address: `10.0.0.1${number}`, ...options }));
const worker = (options = {}, fields = {}) => host('10.0.0.21', kubeadmWorker(options), fields);

const ONE: World = {
  nodes: [node('w1', '10.0.0.21'), node('cp1', '10.0.0.11')],
  hosts: { '10.0.0.11': plane(1), '10.0.0.21': worker() },
};
const THREE: World = {
  nodes: [...ONE.nodes, node('cp2', '10.0.0.12'), node('cp3', '10.0.0.13')],
  hosts: {
    ...ONE.hosts,
    '10.0.0.12': plane(2),
    '10.0.0.13': plane(3),
    '10.0.0.21': worker({ server: 'https://10.0.0.10:8443' }),
  },
  kubeadm: 'controlPlaneEndpoint: 10.0.0.10:8443\nnetworking: { podSubnet: "10.244.0.0/16,fd00::/56" }',
  published: '10.0.0.10:8443',
};

describe('the file that adopt writes', () => {
  it('describes a cluster without an endpoint, and only reads it', async () => {
    const { spec, ids, requests } = await inspect(ONE);
    expect(spec).toMatchObject({
      name: 'kubernetes-0b6f',
      adopted: { id: ID, level: 'manage' },
      endpoint: { isDirect: true },
    });
    expect(spec.machines.map(({ name, role, address }) => `${name} ${role} ${address}`)).toEqual([
      'cp1 control-plane 10.0.0.11',
      'w1 worker 10.0.0.21',
    ]);
    expect(ids).toEqual(['one-control-plane', 'no-endpoint']);
    expect(new Set(requests.map(({ method }) => method))).toEqual(new Set(['GET']));
  });

  it('has comments that are the edit for three control planes', async () => {
    let next = 12;
    const edited = (await inspect(ONE)).text
      .replace('# controlPlaneEndpoint: FREE-ADDRESS', 'controlPlaneEndpoint: 10.0.0.10')
      .replace(/# (- .*)ADDRESS/g, (_all, start) => `${start}10.0.0.${next++}`);
    const { spec, warnings } = parseSpec(edited);
    expect([spec.endpoint.authority, spec.loadBalancer.type, spec.machines.length, warnings]).toEqual([
      '10.0.0.10:8443',
      'haproxy',
      4,
      [],
    ]);
  });

  it("leaves the owner's load balancer alone, and finds nothing in a sound cluster", async () => {
    const { spec, ids } = await inspect(THREE);
    expect(spec).toMatchObject({ loadBalancer: { type: 'external' }, networking: { podSubnetV6: 'fd00::/56' } });
    expect(ids).toEqual([]);
  });

  it("recognises quorate's load balancer in a released cluster", async () => {
    const endpoint = { servers: {}, pending: {}, served: ['10.0.0.10:8443', '10.0.0.9:8443'] };
    const { spec } = await inspect({ ...THREE, hosts: { ...THREE.hosts, '10.0.0.11': { ...plane(1), endpoint } } });
    expect(spec).toMatchObject({ loadBalancer: { type: 'haproxy' }, previousEndpoints: [{ host: '10.0.0.9' }] });
  });

  it('takes the endpoint from cluster-info if kubeadm-config is missing', async () => {
    const { spec, ids } = await inspect({ ...THREE, kubeadm: null });
    expect([spec.endpoint.authority, ids]).toEqual(['10.0.0.10:8443', ['kubeadm-config-missing']]);
  });

  it('lists external etcd hosts, also one that is off', async () => {
    const layout = kubeadmControlPlane();
    const etcdServers = ['https://10.0.0.31:2379', 'https://10.0.0.32:2379'];
    const cp1 = host('10.0.0.11', { ...layout, member: undefined, apiServer: { port: 6443, etcdServers } });
    const etcd1 = host('10.0.0.31', kubeadmEtcdHost({ address: '10.0.0.31' }));
    const { spec } = await inspect({ ...ONE, hosts: { ...ONE.hosts, '10.0.0.11': cp1, '10.0.0.31': etcd1 } });
    expect(spec.etcd.topology).toBe('external');
    expect(spec.machines.filter(({ role }) => role === 'etcd').map(({ name }) => name)).toEqual([
      'etcd1',
      'etcd-10-0-0-32',
    ]);
  });
});

describe('access over SSH', () => {
  const away = { ...ONE, hosts: { '10.0.0.11': plane(1), w1: worker(), 'w1.example.com': worker() } };

  it("uses an alias of the user's configuration, and writes no personal account", async () => {
    const { spec } = await inspect({ ...away, aliases: { w1: { hostname: '203.0.113.7' } } });
    expect(spec.machines[1]?.address).toBe('10.0.0.21');
    expect(spec.machines[1]?.ssh).toEqual({ host: 'w1', port: 22 });
  });

  it.each(['w1=admin@w1.example.com:2222', 'admin@w1.example.com:2222'])('follows --host %s', async (text) => {
    const { spec } = await inspect(away, { hosts: [parseHostChoice(text) ?? { host: '' }] });
    expect(spec.machines[1]?.ssh).toEqual({ host: 'w1.example.com', user: 'admin', port: 2222 });
  });

  it('tries the settings of an existing file first', async () => {
    const first = await inspect(away, { hosts: [{ name: 'w1', host: 'w1.example.com', user: 'admin' }] });
    expect((await inspect(away, { listed: first.spec.machines })).text).toBe(first.text);
  });

  it('refuses a --host that fits no machine', async () => {
    await expect(inspect(ONE, { hosts: [{ name: 'w9', host: '10.0.0.99' }] })).rejects.toThrow('--host w9');
    expect(['-oProxyCommand=x', 'a b', 'host:0', 'w1='].map(parseHostChoice)).toEqual([
      undefined,
      undefined,
      undefined,
      undefined,
    ]);
  });

  it.each([
    ['machine-unreachable', 'fault', undefined],
    ['ssh-failed', 'blocker', new QuorateError('SSH_AUTH_FAILED', 'rejected')],
    ['ssh-failed', 'blocker', host('10.9.9.9', kubeadmWorker({ name: 'other' }))],
    ['other-cluster', 'blocker', worker({}, { certificates: { '/etc/kubernetes/pki/ca.crt': OTHER_CA } })],
  ])('reports %s as a %s', async (id, severity, found) => {
    const { report, spec } = await inspect({
      ...ONE,
      hosts: { '10.0.0.11': plane(1), ...(found && { '10.0.0.21': found }) },
    });
    expect(report.findings[0]).toMatchObject({ id, severity });
    expect(spec.machines).toHaveLength(2);
  });
});

describe('findings', () => {
  it('name every leftover of a conversion by hand', async () => {
    const nodes = [...ONE.nodes, node('cp2', '10.0.0.12')];
    const { ids } = await inspect({ nodes, hosts: { ...ONE.hosts, '10.0.0.12': plane(2) }, kubeadm: THREE.kubeadm });
    expect(ids).toEqual(['even-members', 'stale-cluster-info', 'stale-kube-proxy', 'stale-kubelet']);
  });

  it('name a control plane whose kubelet would wait for the endpoint before it starts etcd', async () => {
    const hosts = { ...THREE.hosts, '10.0.0.12': plane(2, { server: 'https://10.0.0.10:8443' }) };
    const { report } = await inspect({ ...THREE, hosts });
    expect(report.findings).toMatchObject([{ id: 'etcd-starts-late', text: expect.stringContaining('on cp2 has') }]);
  });

  it('name a voter without a Node, which the file omits', async () => {
    const { ids, spec } = await inspect({
      ...ONE,
      members: [
        ['cp1', '10.0.0.11'],
        ['gone', '10.0.0.12'],
      ],
    });
    expect([ids, spec.machines.length]).toEqual([expect.arrayContaining(['member-without-node']), 2]);
  });

  it('name a missing CA key and a copied manifest, and what they stop', async () => {
    const cp1 = host('10.0.0.11', { ...kubeadmControlPlane(), strayManifests: ['/etc/kubernetes/manifests/a b.bak'] });
    const { report } = await inspect({
      ...ONE,
      hosts: { ...ONE.hosts, '10.0.0.11': cp1 },
      commands: { test: [1, ''] },
    });
    expect(report.findings.find(({ id }) => id === 'stray-manifest')?.next).toContain(
      "mv '/etc/kubernetes/manifests/a b.bak'",
    );
    expect(report.abilities.find(({ what }) => what === 'add and replace machines')?.stoppedBy).toEqual([
      'ca-key-missing',
      'stray-manifest',
    ]);
  });

  it('name a pod network that has the address of one control plane', async () => {
    const ownerReferences = [{ kind: 'DaemonSet', name: 'cilium', controller: true }];
    const containers = [{ name: 'agent', env: [{ name: 'KUBERNETES_SERVICE_HOST', value: '10.0.0.11' }] }];
    const pod = {
      metadata: { namespace: 'kube-system', name: 'cilium-a', ownerReferences },
      spec: { nodeName: 'w1', containers },
    };
    const { report } = await inspect({ ...THREE, pods: [pod] });
    expect(report.findings).toMatchObject([
      { id: 'pinned-client', text: expect.stringContaining('kube-system/cilium has 10.0.0.11') },
    ]);
  });

  it('see through a name that only the machines resolve', async () => {
    const { report } = await inspect({
      ...THREE,
      kubeadm: 'controlPlaneEndpoint: k8s-api',
      commands: { getent: [0, '10.0.0.11 STREAM k8s-api\n'] },
    });
    expect(report.findings).toMatchObject([
      { id: 'no-endpoint', text: expect.stringContaining('k8s-api is a name for cp1 alone') },
    ]);
  });

  it.each([
    ['127.0.1.1', '10.0.0.11', 'k8s-api', true],
    ['127.0.0.1', '10.0.0.10', 'k8s-api', false],
    ['10.0.0.11', '10.0.0.10', 'k8s-api', false],
    ['127.0.0.1', '127.0.0.1', '10.0.0.11', false],
  ])('judge a name that is %s on the control plane and %s on the worker', async (own, other, endpoint, isSingle) => {
    const commands = { '10.0.0.11 getent': [0, own], '10.0.0.21 getent': [0, other] } as const;
    const named = { kubeadm: 'controlPlaneEndpoint: k8s-api', published: 'k8s-api:6443' };
    const { spec, text } = await inspect({ ...ONE, ...named, commands });
    expect([spec.endpoint.host, text.includes('# previousEndpoints: ["k8s-api:6443"]')]).toEqual([endpoint, isSingle]);
  });

  it("raise no alarm about kubespray's endpoint, and keep its level at operate", async () => {
    const cp1 = host('10.0.0.11', kubesprayControlPlane({ name: 'cp1' }));
    const hosts = { '10.0.0.11': cp1, '10.0.0.21': worker({ server: 'https://localhost:6443' }) };
    const { ids, spec } = await inspect({ ...ONE, hosts, kubeadm: 'controlPlaneEndpoint: 10.0.0.11:6443' });
    expect([ids, spec.adopted?.level, spec.etcd.topology]).toEqual([
      ['one-control-plane', 'other-tool'],
      'operate',
      'stacked',
    ]);
  });

  it('include the members of a host without etcdctl', async () => {
    const members = [11, 12].map((last) => ({ ID: `106522000${last}`, peerURLs: [`https://10.0.0.${last}:2380`] }));
    const commands = { sh: [127, 'etcdctl is not installed'], curl: [0, JSON.stringify({ members })] } as const;
    const { ids } = await inspect({ ...ONE, commands });
    expect(ids).toEqual(['one-control-plane', 'even-members', 'member-without-node', 'no-endpoint']);
    expect((await inspect({ ...ONE, commands: { ...commands, curl: [7, ''] } })).ids).toContain('etcd-unreadable');
  });

  it('name what kubeadm would drop, and repeat no obstacle', async () => {
    const differences = [{ machines: ['cp1'], component: 'kube-apiserver', what: '--audit-log-path', running: '/a' }];
    const obstacles = [
      { text: 'a key is missing', hint: '', path: '/etc/kubernetes/pki/ca.key' },
      { text: 'kubeadm is not installed', hint: '' },
    ];
    expect(comparisonFindings((await inspect(ONE)).found, { differences, obstacles, notes: [] })).toMatchObject([
      { id: 'kubeadm-refuses', text: 'kubeadm is not installed' },
      { id: 'kubeadm-differs', text: expect.stringContaining('--audit-log-path'), next: 'quorate import kubeadm' },
    ]);
  });

  it('accept a version for which quorate has no binaries', async () => {
    const { ids, spec } = await inspect({ ...THREE, version: 'v1.29.4+build' });
    expect([spec.kubernetesVersion, ids]).toEqual(['v1.29.4', ['version-unsupported', 'version-skew']]);
  });
});

describe('a kubelet that reports the virtual IP', () => {
  const VIP = '10.0.0.10';
  const kubeVip = parseEndpointFacts([['balancer', 'kube-vip', 'pod', 'running', `cp_enable=true address=${VIP}`]]);
  const mirror = {
    metadata: {
      ...{ namespace: 'kube-system', name: 'kube-apiserver-cp1', labels: { component: 'kube-apiserver' } },
      annotations: { 'kubernetes.io/config.mirror': 'a' },
      ownerReferences: [{ kind: 'Node', name: 'cp1', controller: true }],
    },
    spec: {
      nodeName: 'cp1',
      containers: [{ name: 'kube-apiserver', command: ['kube-apiserver', '--advertise-address=10.0.0.11'] }],
    },
  };
  const worldOf = (holder: number, fields: object): World => {
    const planes = [1, 2, 3].map((n) => ({
      ...plane(n),
      ...fields,
      addresses: [`10.0.0.1${n}`, ...(n === holder ? [VIP] : [])],
    }));
    const hosts = Object.fromEntries(planes.flatMap((facts) => facts.addresses.map((address) => [address, facts])));
    const nodes = [node('cp1', VIP), ...THREE.nodes.filter((one) => one !== ONE.nodes[1])];
    const members = [1, 2, 3].map((n) => [`cp${n}`, `10.0.0.1${n}`] as const);
    return { ...THREE, nodes, members, pods: [mirror], hosts: { ...THREE.hosts, ...hosts } };
  };

  it.each([
    ['kube-vip has it on that machine', 1, kubeVip],
    ['kube-vip has it on another', 2, kubeVip],
    ['an unknown program has it on another', 2, {}],
  ])('keeps its own address, member and endpoint: %s', async (_name, holder, fields) => {
    const { spec, ids } = await inspect(worldOf(holder, fields));
    expect([spec.machines[0], ids]).toMatchObject([
      { name: 'cp1', address: '10.0.0.11', ssh: { host: '10.0.0.11' } },
      [],
    ]);
  });

  it('is not removed from etcd when a member has another address', async () => {
    const members = [1, 2, 9].map((n) => [`m${n}`, `10.0.0.1${n}`] as const);
    const { ids, report } = await inspect({ ...THREE, members });
    expect([ids, /remove/.test(JSON.stringify(report.findings))]).toEqual([['identity-disputed'], false]);
  });
});

describe('other kinds of cluster', () => {
  it.each<[string, Partial<World>]>([
    ['K3s', { version: 'v1.34.1+k3s1' }],
    ['RKE2', { version: 'v1.34.1+rke2r1' }],
    ['k0s', { version: 'v1.34.1+k0s' }],
    ['Talos', { nodes: [node('cp1', '10.0.0.11', {}, { osImage: 'Talos (v1.11.0)' })] }],
    ['a provider', { version: 'v1.34.1-eks-1234', nodes: [node('w1', '10.0.0.21')] }],
    ['Cluster API', { nodes: [node('cp1', '10.0.0.11', { annotations: { 'cluster.x-k8s.io/machine': 'm' } })] }],
    ['no node is a control plane', { nodes: [node('w1', '10.0.0.21')] }],
    ['no IPv4 address', { nodes: [node('cp1', 'fd00::11')] }],
  ])('are declined: %s', async (why, world) => {
    const declined = {
      code: 'ADOPTION_DECLINED',
      message: expect.stringContaining(why),
      hint: expect.stringContaining('quorate assess'),
    };
    await expect(inspect({ ...ONE, ...world })).rejects.toMatchObject(declined);
  });
});

describe('a read that fails', () => {
  it('leaves the same file, or is named', async () => {
    const reads = new Set<string>();
    const whole = await inspect(THREE, {}, (read) => !reads.add(read));
    expect(reads.size).toBeGreaterThan(15);
    for (const lost of reads) {
      const outcome = await inspect(THREE, {}, (read) => read === lost).catch((error: Error) => error);
      const said = outcome instanceof Error ? outcome.message : JSON.stringify(outcome.report.findings);
      const isSame = !(outcome instanceof Error) && outcome.text === whole.text && outcome.ids.length === 0;
      const isNamed = /the read was lost|"unchecked":true|does not respond/.test(said);
      expect({ lost, said, isHonest: isSame || isNamed }).toMatchObject({ isHonest: true });
      if (!(outcome instanceof Error))
        expect([lost, outcome.ids]).not.toContainEqual(expect.arrayContaining(['no-endpoint']));
    }
  });

  it('hides no control plane that etcd lists, and no endpoint', async () => {
    const first = plane(1, { server: 'https://10.0.0.11:6443' });
    const world = { ...THREE, hosts: { ...THREE.hosts, '10.0.0.11': first }, commands: { grep: [0, ID] } } as const;
    const listed = (await inspect(ONE)).spec.machines.map((one) => ({
      ...one,
      ssh: { host: one.address, port: 22, user: 'ops' },
    }));
    const kubeconfig = {
      host: '10.0.0.11',
      connect: () => Promise.reject(new QuorateError('API_AUTH_FAILED', 'expired')),
    };
    const { spec, ids } = await inspect(world, { kubeconfig, listed });
    expect(spec.machines.map(({ name, ssh }) => `${ssh?.user}@${name}`)).toEqual(['ops@cp1', 'ops@cp2', 'ops@cp3']);
    expect([ids.includes('api-unreadable'), ids.includes('no-endpoint')]).toEqual([true, false]);
  });
});
