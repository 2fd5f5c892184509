// A cluster with Cilium, as users see it: Services, names, node ports, and policies that allow and block in both
// directions, also while the agents restart.

import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { ClusterInput } from '../../../src/spec/schema.ts';
import { expectHealthy } from '../checks/health.ts';
import { ADDRESSES, mustRun } from '../cli.ts';
import { allowEveryPod, apply, get, kubectl, type List } from '../kubectl.ts';
import { variant } from '../variant.ts';
import { until } from '../wait.ts';
import { AGNHOST } from './image.ts';
import { answerAt, answersByName, startWorkload, workloadPods } from './workload.ts';

const PORT = 8080;
const HOST_PORT = 8099;
/** A connection that is blocked gets no answer at all. */
const REQUEST_TIMEOUT = '5s';

type Settings = NonNullable<NonNullable<ClusterInput['spec']['networking']>['cilium']>;

export function describeCilium(title: string, settings: Settings) {
  describe(title, () => {
    let file = '';
    beforeAll(async () => {
      file = await variant((document) =>
        document.setIn(['spec', 'networking'], document.createNode({ cni: 'cilium', cilium: settings })),
      );
      await mustRun(['artifacts', 'pull', '-f', file]);
      await mustRun(['up', '--yes', '-f', file]);
      await startWorkload();
    });
    afterAll(() => mustRun(['down', '--yes', '-f', file]));

    it('gives a healthy cluster that needs no further change', async () => {
      await expectHealthy(file);
      expect((await mustRun(['plan', '-f', file])).stdout).toContain('nothing to change');
      const proxies = await kubectl(['get', 'pods', '-n', 'kube-system', '-l', 'k8s-app=kube-proxy', '-o', 'name']);
      const count = settings.kubeProxyReplacement ? 0 : (await nodeNames()).length;
      expect(proxies.split('\n').filter(Boolean)).toHaveLength(count);
    });

    it('serves a Service by name to pods, by address to machines, and by node port to the outside', async () => {
      const pods = await workloadPods();
      const names = pods.map(({ metadata }) => metadata.name).sort();
      for (const pod of pods) expect([...new Set(await answersByName(pod))].sort()).toEqual(names);
      const { spec } = await get<{ spec: { clusterIP: string } }>('service', 'web');
      const ask = ['curl', '-sS', '-m', '20', `http://${spec.clusterIP}/hostname`];
      for (const machine of await nodeNames()) {
        expect(names).toContain((await mustRun(['machine', 'exec', '-f', file, machine, '--', ...ask])).stdout);
        expect(names).toContain(await answerAt(machine));
      }
    });

    it('lets through only what policies allow, in both directions, also while the agents restart', async () => {
      await allowEveryPod('default');
      await apply(client('friend', 'w1'), client('stranger', 'w1'), client('server', 'w2'));
      await kubectl(['wait', '--for=condition=Ready', 'pod/friend', 'pod/stranger', 'pod/server', '--timeout=100s']);
      const atHostPort = await fetch(`http://${ADDRESSES.w2}:${HOST_PORT}/hostname`);
      expect(await atHostPort.text()).toBe('server');
      const [server, stranger] = [await addressOf('server'), await addressOf('stranger')];
      for (const from of ['friend', 'stranger']) expect(await connect(from, server)).toBe('connected');

      await apply(policy('to-server', 'server', { policyTypes: ['Ingress'], ingress: [{ from: peers('friend') }] }));
      await untilBlocked('stranger', server);
      expect(await connect('friend', server)).toBe('connected');
      await apply(policy('from-friend', 'friend', { policyTypes: ['Egress'], egress: [{ to: peers('server') }] }));
      await untilBlocked('friend', stranger);
      expect(await connect('friend', server)).toBe('connected');
      expect(await connect('server', stranger)).toBe('connected');

      await kubectl(['rollout', 'restart', 'daemonset/cilium', '-n', 'kube-system']);
      const answers = new Set<string>();
      do answers.add(await connect('stranger', server)).add(await connect('friend', stranger));
      while (!(await areAgentsNew()));
      expect([...answers]).toEqual(['TIMEOUT']);
      expect(await connect('friend', server)).toBe('connected');
    });

    if (settings.extraConfig !== undefined) itPassesSettings(() => file, settings);
  });
}

function itPassesSettings(file: () => string, { clusterName, clusterID, extraConfig }: Settings): void {
  const KEY = 'tofqdns-min-ttl';

  it('gives every running agent the name, the ID and further settings', async () => {
    expect(await valuesInAgents('cluster-name')).toEqual([clusterName]);
    expect(await valuesInAgents('cluster-id')).toEqual([String(clusterID)]);
    expect(await valuesInAgents(KEY)).toEqual([String(extraConfig?.[KEY])]);
  });

  it('shows flows with the name of the cluster', async () => {
    const { stdout } = await mustRun(['-f', file(), 'hubble', 'observe', '--last', '5', '-o', 'json']);
    expect(stdout).toContain(`"node_name":"${clusterName}/`);
  });

  it('has changed a setting in every agent when `up` returns', async () => {
    const path = ['spec', 'networking', 'cilium', 'extraConfig', KEY];
    const changed = await variant((document) => document.setIn(path, 600), file());
    await mustRun(['up', '--yes', '-f', changed]);
    expect(await valuesInAgents(KEY)).toEqual(['600']);
    expect((await mustRun(['plan', '-f', changed])).stdout).toContain('nothing to change');
  });
}

/** The distinct values that the agents' processes report, whatever the ConfigMap says. */
async function valuesInAgents(key: string): Promise<readonly string[]> {
  const pods = (await kubectl(['get', 'pods', '-n', 'kube-system', '-l', 'k8s-app=cilium', '-o', 'name'])).trim();
  const values = new Set<string>();
  for (const pod of pods.split('\n')) {
    const ask = ['exec', '-n', 'kube-system', pod, '-c', 'cilium-agent', '--', 'cilium-dbg', 'config', 'get', key];
    values.add((await kubectl(ask)).trim());
  }
  return [...values];
}

/** A pod that connects to others, and that others connect to. */
function client(name: string, node: string): object {
  const container = {
    name,
    image: AGNHOST,
    imagePullPolicy: 'Never',
    args: ['netexec', `--http-port=${PORT}`],
    ports: name === 'server' ? [{ containerPort: PORT, hostPort: HOST_PORT }] : [],
  };
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name, labels: { role: name } },
    spec: { nodeName: node, containers: [container], terminationGracePeriodSeconds: 0 },
  };
}

async function addressOf(pod: string): Promise<string> {
  return (await get<{ status: { podIP: string } }>('pod', pod)).status.podIP;
}

/** `connected`, or why not: TIMEOUT, REFUSED. */
async function connect(from: string, address: string): Promise<string> {
  try {
    await kubectl(['exec', from, '--', '/agnhost', 'connect', `--timeout=${REQUEST_TIMEOUT}`, `${address}:${PORT}`]);
    return 'connected';
  } catch (error) {
    const reason = /^(TIMEOUT|REFUSED)$/m.exec(String(error))?.[1];
    if (reason === undefined) throw error;
    return reason;
  }
}

/** A policy takes effect on a node once its agent has compiled it. */
async function untilBlocked(from: string, address: string): Promise<void> {
  await until(`${from} is blocked`, async () => ((await connect(from, address)) === 'TIMEOUT' ? true : undefined));
}

async function nodeNames(): Promise<readonly (keyof typeof ADDRESSES)[]> {
  const { items } = await get<List<{ metadata: { name: keyof typeof ADDRESSES } }>>('nodes');
  return items.map(({ metadata }) => metadata.name);
}

async function areAgentsNew(): Promise<boolean> {
  const { metadata, status } = await get<{
    readonly metadata: { readonly generation: number };
    readonly status: Readonly<Record<string, number>>;
  }>('daemonset', 'cilium', '-n', 'kube-system');
  const { desiredNumberScheduled: wanted, updatedNumberScheduled, numberAvailable, observedGeneration } = status;
  return observedGeneration === metadata.generation && updatedNumberScheduled === wanted && numberAvailable === wanted;
}

function policy(name: string, role: string, rules: object): object {
  return {
    apiVersion: 'networking.k8s.io/v1',
    kind: 'NetworkPolicy',
    metadata: { name },
    spec: { podSelector: { matchLabels: { role } }, ...rules },
  };
}

const peers = (role: string) => [{ podSelector: { matchLabels: { role } } }];
