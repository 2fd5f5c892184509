// What people do to a cluster whose etcd is well: health sees it, and recover names the command.

import { beforeAll, describe, expect, it } from 'vitest';
import { renderDiagnosis } from '../../../src/cli/screens/diagnosis.ts';
import { evaluate } from '../../../src/cluster/findings/condition.ts';
import { HEALTH_CONDITIONS } from '../../../src/cluster/health/health.ts';
import { isolatedMachines } from '../../../src/cluster/health/network/paths.ts';
import type { ProbedConnection } from '../../../src/cluster/network/network.ts';
import type { ClusterInspection } from '../../../src/cluster/observe/inspect-cluster.ts';
import { workloadKey } from '../../../src/cluster/pods/pod-trouble.ts';
import { PLAIN_THEME } from '../../../src/core/terminal/theme.ts';
import { judgeCluster } from '../../../src/diagnosis/judge.ts';
import { situationsOf } from '../../../src/diagnosis/situations.ts';
import { unexplainedProblems } from '../../../src/diagnosis/unexplained.ts';
import { healthyCluster, type Seen, withoutFormedMark } from '../../helpers/observed.ts';
import { makeSpec } from '../../helpers/spec/spec.ts';
import { planned, withFacts, withMembers, withNode } from '../change/up/scenario.ts';

const spec = makeSpec();
const DAY_MS = 86_400_000;
let healthy: Seen;
beforeAll(async () => {
  healthy = await healthyCluster(spec);
});

const kubeOf = (observed: Seen) => observed.kube ?? expect.fail('answers');
const commands = (observed: Seen) => situationsOf(spec, observed).map(({ id, command }) => [id, command]);
const failing = (observed: Seen) =>
  evaluate(HEALTH_CONDITIONS, spec, observed).flatMap(({ id, state, detail }) =>
    state === 'failed' ? [`${id}: ${detail}`] : [],
  );
const inspected = (inspection: ClusterInspection): Seen => ({ ...healthy, inspection: inspection });

describe('what `quorate up` restores', () => {
  it('a node that was deleted', () => {
    const kube = { ...kubeOf(healthy), nodes: kubeOf(healthy).nodes.filter(({ name }) => name !== 'w2') };
    const observed = { ...healthy, kube };
    expect(failing(observed)).toEqual(['nodes: w2 is not registered']);
    expect(commands(observed)).toEqual([['changed-by-hand', 'quorate up']]);
  });

  it.each(['DaemonSet/kube-system/kube-proxy', 'ConfigMap/kube-system/coredns', 'ClusterRoleBinding//system:coredns'])(
    'an object that was deleted: %s',
    (key) => {
      const { [key]: gone, ...addons } = kubeOf(healthy).addons;
      expect(gone).toBeDefined();
      const observed = { ...healthy, kube: { ...kubeOf(healthy), addons } };
      const name = key.replace('//', ' ').replace('/', ' ');
      expect(failing(observed)).toEqual([`objects: missing: ${name}`]);
      expect(situationsOf(spec, observed)).toMatchObject([{ found: [name], command: 'quorate up' }]);
    },
  );

  it('taints that the owner removed', () => {
    const observed = withNode(healthy, 'cp2', { taints: [] });
    const found = ['cp2: missing: CriticalAddonsOnly:NoExecute, node-role.kubernetes.io/control-plane:NoSchedule'];
    expect(situationsOf(spec, observed)).toMatchObject([{ found, command: 'quorate up' }]);
  });

  it('a service that does not run, and a cordon that an interrupted change left', () => {
    const down = { active: false, enabled: true, activeSinceMs: 0, state: 'inactive' };
    const idle = withFacts(healthy, 'w1', ({ units }) => ({ units: { ...units, 'kubelet.service': down } }));
    expect(commands(idle)).toEqual([['node-broken', 'quorate up']]);
    const observed = withNode(healthy, 'w1', { schedulable: false, cordonedFor: 'change' });
    expect(judgeCluster(spec, { observed }).situations).toMatchObject([
      { id: 'run-interrupted', command: 'quorate up' },
    ]);
  });

  it('a member that was removed by hand', () => {
    const etcd = healthy.etcd ?? expect.fail('answers');
    const observed = { ...healthy, etcd: { ...etcd, members: etcd.members.filter(({ name }) => name !== 'cp3') } };
    expect(failing(observed)).toEqual(['etcd-members: cp3 is not an etcd member']);
    expect(commands(observed)).toEqual([['etcd-member-lost', 'quorate up']]);
  });

  it('is not looked for while a cluster is being made', () => {
    const { record: _none, ...kube } = kubeOf(healthy);
    expect(
      commands({ ...healthy, machines: withoutFormedMark(healthy), kube: { ...kube, nodes: [], addons: {} } }),
    ).toEqual([]);
  });
});

it('a node that its owner cordoned is no trouble, and is named', () => {
  const observed = withNode(healthy, 'w1', { schedulable: false });
  expect([failing(observed), commands(observed)]).toEqual([[], []]);
  const nodes = evaluate(HEALTH_CONDITIONS, spec, observed).find(({ id }) => id === 'nodes');
  expect(nodes?.detail).toBe('5 of 5; cordoned: w1');
});

describe('certificates that have expired', () => {
  it('are the cause, also where etcd is silent', () => {
    const { etcd: _etcd, kube: _kube, ...rest } = healthy;
    const late = { ...rest, takenAtMs: healthy.takenAtMs + 400 * DAY_MS };
    expect(commands(late)).toEqual([['certificates-expired', 'quorate certs renew']]);
    expect(failing(late).find((line) => line.startsWith('certificates'))).toMatch(
      /\d+ of \d+ have expired.*and \d+ more/,
    );
  });

  it('need new authorities where those have expired', () => {
    const late = { ...healthy, takenAtMs: healthy.takenAtMs + 4_000 * DAY_MS };
    expect(commands(late)[0]).toEqual(['certificates-expired', 'quorate certs rotate-ca']);
  });
});

it('an API that refuses pods', () => {
  const by = { resource: 'resourcequota', name: 'q', namespace: 'kube-system' };
  const observed = inspected({ refusal: { reason: 'exceeded quota: q', by } });
  expect(failing(observed)).toEqual(['admission: exceeded quota: q']);
  expect(commands(observed)).toEqual([['pods-refused', 'quorate kubectl -n kube-system delete resourcequota q']]);
  expect(failing(inspected({ refusal: null }))).toEqual([]);
});

describe('deleted RBAC permissions', () => {
  it('are detected for anonymous readiness checks', () => {
    const apiServers = healthy.apiServers.map((server) => ({ ...server, ready: false, status: 403 }));
    expect(commands({ ...healthy, apiServers })).toEqual([
      ['api-server-trouble', 'quorate machine restart cp1 --component kube-apiserver'],
    ]);
  });

  it('are detected for the scheduler', () => {
    const { leases } = kubeOf(healthy);
    const old = { holder: 'cp2', transitions: 1, renewedMs: healthy.takenAtMs - 60_000 };
    const observed = { ...healthy, kube: { ...kubeOf(healthy), leases: { ...leases, 'kube-scheduler': old } } };
    expect(commands(observed)).toEqual([['no-leader-elected', 'quorate machine logs cp1 --component kube-scheduler']]);
  });
});

describe('an add-on whose pods do not run', () => {
  const broken = (trouble: { reason: string }, nodes: readonly (string | undefined)[] = []): Seen => {
    const workloads = kubeOf(healthy).workloads.map((workload) => ({ ...workload, ready: 0 }));
    return {
      ...healthy,
      kube: { ...kubeOf(healthy), workloads },
      inspection: { workloads: { 'Deployment kube-system/coredns': { ...trouble, nodes } } },
    };
  };

  it('says why', () => {
    const observed = broken({ reason: "Unknown directive 'forwrad'" });
    expect(failing(observed)).toEqual(["addons: coredns 0/2 (Unknown directive 'forwrad')"]);
  });

  it('names the nodes that are cordoned when no other takes it', () => {
    const observed = broken({ reason: 'unschedulable: 2 node(s) were unschedulable' });
    expect(commands(withNode(observed, 'w1', { schedulable: false }))).toEqual([
      ['addon-broken', 'quorate node uncordon w1'],
    ]);
  });

  it('are not blamed for what they lack on a machine that is down', () => {
    const { w2 } = healthy.machines;
    const kube = kubeOf(healthy);
    const workloads = kube.workloads.map((one) =>
      one.kind === 'DaemonSet' ? { ...one, ready: one.desired - 1 } : one,
    );
    const observed = {
      ...healthy,
      machines: { ...healthy.machines, w2: { ...w2, name: 'w2', state: 'stopped' as const } },
      kube: { ...kube, workloads },
      inspection: {
        workloads: Object.fromEntries(workloads.map((one) => [workloadKey(one), { reason: '', nodes: [] }])),
      },
    };
    expect(commands(observed)).toEqual([['machine-down', 'quorate machine start w2']]);
  });

  it.each([
    [['w2', 'w2'], false],
    [['w2', 'w1'], true],
    [['w2', undefined], true],
    [['w2'], true],
  ])('with two pods missing, unready pods on %j and w2 down, is blamed: %s', (nodes, isBlamed) => {
    const observed = broken({ reason: 'Node is not ready' }, nodes);
    const machines = { ...healthy.machines, w2: { name: 'w2', state: 'stopped' as const } };
    const found = commands({ ...observed, machines }).map(([id]) => id);
    expect(found).toEqual(['machine-down', ...(isBlamed ? ['addon-broken'] : [])]);
  });

  it('shows what its pods have been through otherwise', () => {
    expect(commands(broken({ reason: 'OOMKilled' }))).toEqual([
      ['addon-broken', 'quorate kubectl -n kube-system describe deployment coredns'],
    ]);
  });
});

describe('connections between nodes', () => {
  const path = (
    from: string,
    to: string,
    answer: ProbedConnection['answer'] = 'reached',
    what: ProbedConnection['what'] = 'pod',
  ) => ({ from, to, answer, what }) as const;

  it('blame the node at one end of all that fail', () => {
    const network = [
      path('cp1', 'w2', 'silent', 'kubelet'),
      path('cp1', 'w1', 'reached', 'kubelet'),
      // Its own control plane reaches itself, firewall or not.
      path('w2', 'w1', 'silent'),
      path('w2', 'cp1', 'silent'),
      path('cp1', 'w1'),
      path('w1', 'cp1'),
    ];
    expect(isolatedMachines(network).map(({ machine }) => machine)).toEqual(['w2']);
    expect(failing(inspected({ network }))).toEqual([
      'kubelets: port 10250 of w2 is unreachable from cp1',
      'pod-network: w2 is cut off from pods on w1, cp1',
    ]);
    expect(commands(inspected({ network }))).toEqual([['node-cut-off', 'quorate machine exec w2 -- nft list ruleset']]);
  });

  it('blame both of two nodes, not the ones that others reach', () => {
    const network = ['w1', 'w2'].flatMap((from) => [path(from, 'cp1', 'silent'), path(from, 'cp2', 'silent')]);
    const others = [path('cp1', 'cp2'), path('cp2', 'cp1'), path('cp3', 'cp1'), path('cp3', 'cp2')];
    expect(isolatedMachines([...network, ...others]).map(({ machine }) => machine)).toEqual(['w1', 'w2']);
  });

  it('tell a machine whose pods alone are cut off', () => {
    const network = [path('w1', 'cp1', 'pods-only'), path('cp1', 'cp2')];
    expect(failing(inspected({ network }))).toEqual([
      'pod-network: w1 is cut off from pods on cp1 (only its pods are affected, not the machine itself)',
    ]);
  });

  const tunnel = (from: string, to: string, about: Partial<ProbedConnection> = {}): ProbedConnection => ({
    ...{ from, to, what: 'tunnel', answer: 'reached' },
    ...about,
  });
  const nodes = ['cp1', 'cp2', 'cp3', 'w1', 'w2'];
  const allPairs = nodes.flatMap((from, index) => nodes.slice(index + 1).map((to) => tunnel(from, to)));
  const without = (cause: Partial<ProbedConnection>) =>
    inspected({
      network: [...allPairs.slice(0, -1), tunnel('w1', 'w2', { answer: 'silent', ...cause })],
    });
  const flannelOnW1 = '-n kube-flannel -l app=flannel --field-selector spec.nodeName=w1';

  it.each([
    [{ cause: 'blocked' }, 'UDP port 8472 is blocked', 'quorate machine exec w1 -- nft list ruleset'],
    [{ cause: 'size' }, 'large packets are lost', 'quorate machine exec w1 -- ip link show'],
    [
      { cause: 'entry', at: 'w1' },
      'flannel has not set up routes to those pods on w1',
      `quorate kubectl delete pod ${flannelOnW1}`,
    ],
    [{ cause: 'agent', at: 'w1' }, 'flannel does not run on w1', `quorate kubectl get pod ${flannelOnW1} -o wide`],
  ] as const)('name both of two nodes that only miss each other, and why: %o', (cause, why, command) => {
    // Nodes that have just booted count as starting.
    const { machines } = ['w1', 'w2'].reduce((seen, name) => {
      const { units = {} } = seen.machines[name]?.facts ?? {};
      const kubelet = { ...(units['kubelet.service'] ?? expect.fail('runs')), activeSinceMs: 1 };
      return withFacts(seen, name, () => ({ units: { ...units, 'kubelet.service': kubelet } }));
    }, healthy);
    const observed = { ...without(cause), machines };
    expect(failing(observed)).toEqual([
      `pod-network: w1 and w2 do not reach each other's pods: ${why}; next: ${command}`,
    ]);
    expect(situationsOf(spec, observed)).toMatchObject([
      { id: 'node-cut-off', title: 'w1 and w2 are cut off from each other', command },
    ]);
  });

  it('name one node that misses all others', () => {
    const network = allPairs.map((path) =>
      path.to === 'w2' ? ({ ...path, answer: 'silent', cause: 'blocked' } as const) : path,
    );
    expect(failing(inspected({ network }))).toEqual([
      'pod-network: w2 is cut off from pods on cp1, cp2, cp3, w1: UDP port 8472 is blocked; next: quorate machine exec w2 -- nft list ruleset',
    ]);
  });

  it('name checksum offload if the tunnel carries ARP but not TCP', () => {
    const observed = inspected({ network: [...allPairs, path('w2', 'cp1', 'silent'), path('w2', 'w1', 'silent')] });
    expect(failing(observed)).toEqual([expect.stringMatching(/w2 is cut off .* checksum offload/)]);
    expect(commands(observed)).toEqual([['node-cut-off', expect.stringContaining('w2 -- ethtool --show-offload')]]);
  });

  it.each<[string, ProbedConnection]>([
    ['the machine itself gets through', path('w2', 'w1', 'pods-only')],
    ['only IPv6 fails', { ...path('w2', 'w1', 'silent'), isIPv6: true }],
    ['a kubelet is unreachable', path('cp1', 'w2', 'silent', 'kubelet')],
  ])('do not name checksum offload if %s', (_what, failure) => {
    expect(commands(inspected({ network: [...allPairs, failure] }))).toEqual([
      ['node-cut-off', expect.stringContaining('nft list ruleset')],
    ]);
  });

  it('say how many pairs were tried', () => {
    const detail = (network: readonly ProbedConnection[]) =>
      evaluate(HEALTH_CONDITIONS, spec, inspected({ network })).find(({ id }) => id === 'pod-network')?.detail;
    expect(detail(allPairs)).toBe('all 10 pairs of nodes');
    expect(detail(allPairs.slice(1))).toBe('9 of 10 pairs of nodes, sampled at random');
  });

  it('are well when all are reached', () => {
    expect(failing(inspected({ network: [path('w1', 'cp1')] }))).toEqual([]);
  });
});

describe('what `quorate diagnose` prints', () => {
  it('never says that nothing has happened while health shows problems', () => {
    const observed = withMembers(healthy, (member) => member);
    const problems = evaluate(HEALTH_CONDITIONS, spec, { ...observed, vipHolders: [] }).filter(
      ({ state }) => state === 'failed',
    );
    const unexplained = unexplainedProblems(spec, { ...observed, vipHolders: [] }, []);
    const text = renderDiagnosis({ cluster: 'demo', situations: [], checks: [], problems, unexplained }, PLAIN_THEME);
    expect(text).not.toContain('needs no recovery');
    expect(text).toContain('failed: exactly one machine holds the virtual IP: no machine holds 10.88.0.10');
    expect(
      renderDiagnosis({ cluster: 'demo', situations: [], checks: [], problems: [], unexplained: [] }, PLAIN_THEME),
    ).toContain('needs no recovery');
  });
});

describe('a cluster whose owner brings the pod network', () => {
  const own = makeSpec({ overrides: { networking: { ...spec.networking, cni: 'none' } } });
  const reason = 'container runtime network not ready: NetworkReady=false reason:NetworkPluginNotReady message: …';

  it('is told what to install, and nothing else about it', async () => {
    const seen = await healthyCluster(own);
    const kube = kubeOf(seen);
    const workloads = [
      { kind: 'DaemonSet' as const, namespace: 'kube-system', name: 'kube-proxy', desired: 5, ready: 5 },
      { kind: 'Deployment' as const, namespace: 'kube-system', name: 'coredns', desired: 2, ready: 0 },
    ];
    const nodes = kube.nodes.map((node) => ({ ...node, ready: false, reason }));
    const bare = { ...seen, kube: { ...kube, nodes, workloads, dnsNodes: [] } };
    const failures = evaluate(HEALTH_CONDITIONS, own, bare).filter(({ state }) => state === 'failed');
    expect(failures.map(({ id }) => id)).toEqual(['nodes']);
    expect(failures[0]?.detail).toBe(
      'no pod network on cp1, cp2, cp3, w1, w2: install a CNI plugin such as Cilium or Calico, with the pod CIDR 10.42.0.0/16',
    );
    expect(situationsOf(own, bare).map(({ id }) => id)).toEqual(['no-pod-network']);
  });
});

describe('a node that joined by hand', () => {
  const guest = {
    name: 'edge1',
    ready: false,
    schedulable: true,
    roles: [],
    version: 'v1.36.3',
    address: '10.88.0.31',
  };
  const joined = (address: string): Seen => {
    const kube = kubeOf(healthy);
    return { ...healthy, kube: { ...kube, nodes: [...kube.nodes, { ...guest, address, labels: {}, taints: [] }] } };
  };

  it('is let in by `quorate up`, and does not make the cluster ill', () => {
    const observed = joined('10.88.0.31');
    expect(failing(observed)).toEqual([]);
    expect(situationsOf(spec, observed)).toMatchObject([
      { title: 'nodes joined by hand', found: ['edge1 (10.88.0.31) is not in cluster.yaml'], command: 'quorate up' },
    ]);
    const steps = planned(spec, observed);
    const ids = steps.map(({ id }) => id);
    expect(ids.filter((id) => /network/.test(id))).toEqual([
      ...spec.machines.map(({ name }) => `${name}/network`),
      'network-objects',
    ]);
    expect(steps.filter(({ disruptive }) => disruptive)).toEqual([]);
  });

  it('cannot claim the address of another machine or the virtual IP', () => {
    for (const address of ['10.88.0.11', '10.88.0.10', 'fe80::1']) expect(planned(spec, joined(address))).toEqual([]);
  });
});
