import { expect, it } from 'vitest';
import type { Situation } from '../../../src/cluster/findings/finding.ts';
import type { KubeClient } from '../../../src/cluster/kube/client.ts';
import { readSandboxFailures } from '../../../src/cluster/pods/sandbox-failures.ts';
import { withAdvice } from '../../../src/diagnosis/advice/node-faults.ts';
import { situationsOf } from '../../../src/diagnosis/situations.ts';
import { healthyCluster, type Seen } from '../../helpers/observed.ts';
import { makeSpec } from '../../helpers/spec/spec.ts';
import { withDead, withNode } from '../change/up/scenario.ts';

const spec = makeSpec();
const built = await healthyCluster(spec);
const healthy: Seen = { ...built, takenAtMs: built.takenAtMs + 600_000 };

/** The machines whose repair is advised. `text`: the last error of each finding. */
function repaired(seen: Seen, text = ''): readonly string[] {
  const situations = situationsOf(spec, seen).map((one): Situation => ({ ...one, lastError: { component: '', text } }));
  expect(situations).not.toEqual([]);
  const advised = withAdvice(spec, seen, { situations }).situations;
  return advised.flatMap(({ command }) => /^quorate machine reboot (\w+) --repair$/.exec(command)?.[1] ?? []);
}

const notReady = (seen: Seen, name: string): Seen => withNode(seen, name, { ready: false, reason: 'unknown' });

function withBrokenProxy(reason: string, nodes: readonly string[]): Seen {
  const kube = healthy.kube ?? expect.fail();
  const workloads = [
    { kind: 'DaemonSet', namespace: 'kube-system', name: 'kube-proxy', desired: 5, ready: 5 - nodes.length } as const,
  ];
  const inspection = { workloads: { 'DaemonSet kube-system/kube-proxy': { reason, nodes } } };
  return { ...healthy, kube: { ...kube, workloads }, inspection };
}

it.each([
  ['panic: nobody has seen this before', ['w1']],
  ['dial unix /run/containerd/containerd.sock: connection refused', ['w1']],
  ['dial tcp 10.88.0.10:6443: i/o timeout', []],
  ['unknown flag: --network-plugin', []],
  ['open /etc/resolv.conf: no such file or directory', []],
  ['open /opt/nobody/knows.conf: input/output error', []],
  ['mkdir /var/lib/kubelet/pods/a: read-only file system', []],
  ['read /var/lib/kubelet/pki/kubelet.key: is a directory', []],
  ['read /var/lib/kubelet/device-plugins/kubelet_internal_checkpoint: is a directory', ['w1']],
  ['open /var/lib/cni/results/a: bad message', ['w1']],
])('a node that says "%s" gets the repair of %j', (error, machines) => {
  expect(repaired(notReady(healthy, 'w1'), error)).toEqual(machines);
});

it.each([
  ['exec format error', ['w2'], ['w2']],
  ['exec format error', ['w2', 'w1'], ['w2']],
  ['exec format error', ['w2', 'w1', 'cp1', 'cp2', 'cp3'], []],
  ['unheard of', ['w2'], ['w2']],
  ['unheard of', ['w2', 'w1'], []],
])('an add-on that says "%s" on %j gets the repair of %j', (reason, nodes, machines) => {
  expect(repaired(withBrokenProxy(reason, nodes))).toEqual(machines);
});

it('no repair is advised if all nodes fail, or if the quorum needs the machine', () => {
  expect(repaired(spec.machines.map(({ name }) => name).reduce(notReady, healthy))).toEqual([]);
  expect(repaired(notReady(healthy, 'cp2'))).toEqual(['cp2']);
  expect(repaired(withDead(notReady(healthy, 'cp2'), 'cp3'))).toEqual([]);
});

it("a damaged image store is found through a user's pod, and a wrong image name is not", async () => {
  const waitingOn = (nodeName: string, message: string) => ({
    spec: { nodeName },
    status: { containerStatuses: [{ state: { waiting: { message } } }] },
  });
  const items = [waitingOn('w1', 'content digest sha256:1a: not found'), waitingOn('w2', 'shop/web:2: not found')];
  const kube = { list: async () => ({ items }) } as unknown as KubeClient;
  const sandboxes = await readSandboxFailures(kube, healthy.takenAtMs);
  expect(repaired({ ...healthy, inspection: { sandboxes } })).toEqual(['w1']);
});
