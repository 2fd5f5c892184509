// Nodes that people have changed: a deleted one is registered again, and taints that were removed end no pod past its
// budget.

import { afterEach, beforeAll, describe, expect, it } from 'vitest';
import { labelAndTaintSteps } from '../../../../src/change/lifecycle/settle-node.ts';
import type { Step } from '../../../../src/change/plan/step.ts';
import type { Toolbox } from '../../../../src/change/plan/toolbox.ts';
import { type ApiRequest, type FakeApi, startApi } from '../../../helpers/api/kube-server.ts';
import { mergePatch } from '../../../helpers/api/merge-patch.ts';
import { recordingContext } from '../../../helpers/context.ts';
import { healthyCluster, type Seen } from '../../../helpers/observed.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';
import { makeToolbox } from '../../../helpers/toolbox.ts';
import { outline, planned, withNode } from '../up/scenario.ts';

const spec = makeSpec();
let healthy: Seen;
let api: FakeApi | undefined;
beforeAll(async () => {
  healthy = await healthyCluster(spec);
});
afterEach(async () => {
  await api?.close();
  api = undefined;
});

const machineOf = (name: string) => spec.machines.find((machine) => machine.name === name) ?? expect.fail(name);
const stepOf = (steps: readonly Step[], id: string) => steps.find((step) => step.id === id) ?? expect.fail(id);

const web = {
  metadata: {
    name: 'web-1',
    namespace: 'default',
    uid: 'u',
    ownerReferences: [{ kind: 'ReplicaSet', controller: true }],
  },
  spec: { nodeName: 'cp2' },
};
const agent = {
  metadata: { ...web.metadata, name: 'agent-1', uid: 'a', ownerReferences: [{ kind: 'DaemonSet', controller: true }] },
  spec: { nodeName: 'cp2' },
};
const dns = {
  metadata: { ...web.metadata, name: 'dns-1', uid: 'd' },
  spec: { nodeName: 'cp2', tolerations: [{ operator: 'Exists' }] },
};

/** Tools for cp2, whose node has no taints and whose pods go when they are evicted. */
async function tools(ctx = recordingContext()) {
  let pods = [web, dns, agent];
  const node = { metadata: { name: 'cp2' }, spec: {}, status: { conditions: [{ type: 'Ready', status: 'True' }] } };
  api = await startApi(ctx, ({ method, path, body }: ApiRequest) => {
    const evicted = /pods\/([^/]+)\/eviction$/.exec(path)?.[1];
    if (evicted !== undefined) pods = pods.filter(({ metadata }) => metadata.name !== evicted);
    if (path === '/api/v1/pods') return { body: { kind: 'PodList', items: pods } };
    if (!path.startsWith('/api/v1/nodes')) return evicted === undefined ? undefined : { body: {} };
    if (method === 'PATCH') mergePatch(node, body as Record<string, unknown>);
    return { body: path === '/api/v1/nodes' ? { kind: 'NodeList', items: [node] } : node };
  });
  const { kube } = api;
  const box: Toolbox = { ...makeToolbox(spec, () => healthy), kube: async () => kube, startingKube: async () => kube };
  return { ctx, box };
}

describe('a control plane whose taints were removed', () => {
  const steps = () => labelAndTaintSteps(withNode(healthy, 'cp2', { taints: [] }), machineOf('cp2'));

  it('says which pods have to go', async () => {
    const { ctx, box } = await tools();
    expect(await stepOf(steps(), 'cp2/labels').explain?.(ctx, box)).toEqual([
      'evicts 1 pod, respecting PodDisruptionBudgets: default/web-1',
      'evicts 1 pod of DaemonSets that do not tolerate the taint: default/agent-1',
    ]);
  });

  it('is emptied through evictions before it is tainted, and takes pods that bear the taint again', async () => {
    const { ctx, box } = await tools();
    await stepOf(steps(), 'cp2/labels').run(ctx, box);
    const changes = (api?.requests ?? []).flatMap(({ method, path, body }) => {
      if (method === 'POST') return [path.split('/').slice(-2).join('/')];
      if (path.includes('configmaps')) return [];
      const { spec: patch } = (body ?? {}) as { spec?: { unschedulable?: boolean | null; taints?: unknown[] } };
      if (patch?.taints) return [`${patch.taints.length} taints`];
      return method === 'PATCH' ? [`unschedulable: ${patch?.unschedulable}`] : [];
    });
    expect(changes).toEqual(['unschedulable: true', 'web-1/eviction', '2 taints', 'unschedulable: null']);
  });
});

describe('a node without the ID of its machine in the cloud', () => {
  it('gets it once', async () => {
    const { ctx, box } = await tools();
    const machine = { ...machineOf('cp2'), providerID: 'aws:///a/i-1' };
    const [step] = labelAndTaintSteps(healthy, machine);
    expect(step?.why).toBe('missing: providerID');
    await step?.run(ctx, box);
    const given = (api?.requests ?? []).map(
      ({ body }) => (body as { spec?: { providerID?: string } } | undefined)?.spec?.providerID,
    );
    expect(given.filter((id) => id !== undefined)).toEqual(['aws:///a/i-1']);
    expect(labelAndTaintSteps(withNode(healthy, 'cp2', { providerID: 'aws:///b/i-2' }), machine)).toEqual([]);
  });
});

describe('a control plane that may run workloads', () => {
  const open = {
    ...spec,
    machines: spec.machines.map((machine) =>
      machine.role === 'worker' ? machine : { ...machine, takesWorkloads: true as const },
    ),
  };
  const labelled = (steps: ReturnType<typeof planned>) =>
    steps.flatMap(({ id }) => (/labels|unmark/.test(id) ? [id] : []));
  const marks = ['node.kubernetes.io/exclude-from-external-load-balancers', 'CriticalAddonsOnly:NoExecute'];

  it('loses its taints and the label for load balancers, and nothing restarts', () => {
    const steps = planned(open, healthy);
    expect(labelled(steps)).toEqual(['cp1/labels', 'cp2/labels', 'cp3/labels']);
    expect(steps.filter(({ disruptive }) => disruptive)).toEqual([]);
    const [machine] = open.machines;
    const [step] = labelAndTaintSteps(healthy, machine ?? expect.fail('cp1'));
    expect(step?.why).toBe(`unwanted: ${marks.join(', ')}, node-role.kubernetes.io/control-plane:NoSchedule`);
  });

  it('gets them again when cluster.yaml says so', async () => {
    expect(labelled(planned(spec, await healthyCluster(open)))).toEqual(['cp1/labels', 'cp2/labels', 'cp3/labels']);
  });

  it('keeps a taint that cluster.yaml gives it', async () => {
    const taint = { key: 'node-role.kubernetes.io/control-plane', effect: 'NoSchedule' } as const;
    const machines = open.machines.map((machine) =>
      machine.name === 'cp2' ? { ...machine, taints: [taint] } : machine,
    );
    const seen = await healthyCluster({ ...open, machines });
    expect(seen.kube?.nodes.find(({ name }) => name === 'cp2')?.taints).toEqual([taint]);
    expect(outline({ ...open, machines }, seen)).toEqual([]);
  });
});

describe('a node that was deleted', () => {
  const without = (name: string): Seen => {
    const kube = healthy.kube ?? expect.fail('answers');
    return { ...healthy, kube: { ...kube, nodes: kube.nodes.filter((node) => node.name !== name) } };
  };

  it.each(['cp2', 'w2'])('is registered again before it is labelled: %s', (name) => {
    expect(outline(spec, without(name))).toEqual([`form-cluster: ${name}/register`, `form-cluster: ${name}/labels`]);
  });

  it('has its pod network restarted, and pods with addresses of the old node replaced', async () => {
    const { ctx, box } = await tools();
    const commands: string[] = [];
    const machine = { exec: async (_ctx: unknown, argv: readonly string[]) => void commands.push(argv.join(' ')) };
    const fleet = { ...box.fleet, machine: () => machine } as unknown as Toolbox['fleet'];
    const step = stepOf(labelAndTaintSteps(without('cp2'), machineOf('cp2')), 'cp2/register');
    const pods = 'default/web-1, default/dns-1, default/agent-1';
    expect(await step.explain?.(ctx, box)).toEqual([`replaces pods that lost their addresses with the node: ${pods}`]);
    await step.run(ctx, { ...box, fleet });
    expect(commands).toEqual([
      expect.stringContaining('systemctl restart kubelet'),
      expect.stringMatching(/signal_program TERM flanneld$/),
    ]);
    const deleted = api?.requests.flatMap(({ method, path }) => (method === 'DELETE' ? [path.split('/').at(-1)] : []));
    expect(deleted).toEqual(['web-1', 'dns-1', 'agent-1']);
  });
});
