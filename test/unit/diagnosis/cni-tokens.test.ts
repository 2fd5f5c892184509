// From a pod's events to the advice of `diagnose`.

import { expect, it } from 'vitest';
import type { Situation } from '../../../src/cluster/findings/finding.ts';
import type { KubeClient } from '../../../src/cluster/kube/client.ts';
import { readSandboxFailures } from '../../../src/cluster/pods/sandbox-failures.ts';
import { withAdvice } from '../../../src/diagnosis/advice/node-faults.ts';
import { suspectNames } from '../../../src/diagnosis/advice/suspects.ts';
import { situationsOf } from '../../../src/diagnosis/situations.ts';
import { healthyCluster } from '../../helpers/observed.ts';
import { makeSpec } from '../../helpers/spec/spec.ts';

const spec = makeSpec();
const healthy = await healthyCluster(spec);
const TITLE = 'the API server refuses the token of a CNI plugin on w1';

const added = (plugin: string, error: string): string =>
  `failed to setup network for sandbox "${'a'.repeat(64)}": plugin type="${plugin}" failed (add): ${error}`;
const MULTUS = added('multus', 'Multus: [shop/web/510909da]: error waiting for pod: Unauthorized');
const CALICO = added('calico', 'error getting ClusterInformation: connection is unauthorized: Unauthorized');

function failed(error: string, count = 3): object {
  const message = `Failed to create pod sandbox: rpc error: code = Unknown desc = ${error}`;
  return { reason: 'FailedCreatePodSandBox', count, lastTimestamp: 1_000, message };
}

async function diagnose(events: readonly object[], annotations: object = {}): Promise<readonly Situation[]> {
  const pod = {
    metadata: { namespace: 'shop', name: 'web', annotations },
    spec: { nodeName: 'w1' },
    status: { conditions: [{ type: 'PodReadyToStartContainers', status: 'False' }] },
  };
  const kube = { list: async (kind: string) => ({ items: kind === 'Event' ? events : [pod] }) };
  const takenAtMs = healthy.takenAtMs + 600_000;
  const sandboxes = await readSandboxFailures(kube as unknown as KubeClient, takenAtMs);
  const seen = { ...healthy, takenAtMs, inspection: { sandboxes } };
  // The fixture's leases have run out by then.
  const situations = situationsOf(spec, seen).filter(({ id }) => id !== 'no-leader-elected');
  return withAdvice(spec, seen, { situations }).situations;
}

it.each([
  ['kubespray#12002', MULTUS],
  ['calico#9215', CALICO],
  ['multus-cni#852', 'networkPlugin cni failed to set up pod "web" network: Multus: error getting pod: Unauthorized'],
  ['istio#55304', added('istio-cni', 'Unauthorized')],
  ['linkerd2#12573', added('linkerd-cni', 'Unauthorized')],
  ["client-go's other text", added('calico', 'the server has asked for the client to provide credentials')],
])('a refused token gets the page, and no repair of the node: %s', async (_, error) => {
  const situations = await diagnose([failed(error)]);
  expect(situations).toMatchObject([{ title: TITLE, kind: 'inspect', command: 'quorate kubectl get daemonsets -A' }]);
  expect(situations[0]?.found.at(-1)).toContain('differences-from-kubeadm.md#expired-tokens');
  expect(suspectNames(situations, []), 'a suspect would get last resorts').toEqual([]);
});

it.each([
  added('calico', 'connection is unauthorized: pods "web" is forbidden'),
  added('linkerd-cni', 'exit status 127'),
  added('ipam', 'POST /leases: 401 Unauthorized'),
  'failed to get sandbox image "registry.example.com/pause:3.10": Unauthorized',
])('is another fault: %s', async (error) => {
  expect(await diagnose([failed(error)])).toMatchObject([{ title: 'w1 cannot start pods' }]);
});

it('one failure is enough if the kubelet cannot remove that sandbox since, as in calico#8379', async () => {
  const changedAt = (lastTimestamp: number) => ({ reason: 'SandboxChanged', count: 5, lastTimestamp });
  expect(await diagnose([failed(CALICO, 1), changedAt(56_000)])).toMatchObject([{ title: TITLE }]);
  expect(await diagnose([failed(CALICO, 1), changedAt(500)])).toEqual([]);
});

it('a pod with a second network counts for a refused token, but not for its own mistakes', async () => {
  const annotations = { 'k8s.v1.cni.cncf.io/networks': 'storage' };
  expect(await diagnose([failed(MULTUS)], annotations)).toMatchObject([{ title: TITLE }]);
  expect(await diagnose([failed(added('multus', 'cannot find storage'))], annotations)).toEqual([]);
});
