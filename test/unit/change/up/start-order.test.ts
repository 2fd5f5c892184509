// What a new cluster starts first.

import { describe, expect, it, onTestFinished } from 'vitest';
import { objectSteps } from '../../../../src/change/addons/cluster-objects.ts';
import { dnsWaitOf } from '../../../../src/change/addons/dns-first.ts';
import { makePlan } from '../../../../src/change/engine/plan.ts';
import { writtenCopyPath } from '../../../../src/change/files/written.ts';
import { PHASES } from '../../../../src/change/up/phases.ts';
import { ADDON_KINDS } from '../../../../src/cluster/kube/addons.ts';
import type { KubeClient } from '../../../../src/cluster/kube/client.ts';
import { silentContext } from '../../../../src/core/context.ts';
import { MANIFESTS_DIR } from '../../../../src/node/paths.ts';
import type { ClusterSpec } from '../../../../src/spec/types.ts';
import { startApi } from '../../../helpers/api/kube-server.ts';
import { absentCluster, healthyCluster, type Seen } from '../../../helpers/observed.ts';
import { recordingTools } from '../../../helpers/recording-tools.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';
import { skipPauses } from '../../../helpers/system/pauses.ts';
import { withFacts } from './scenario.ts';

skipPauses(10);

const ctx = silentContext();
const spec = makeSpec();
const healthy = await healthyCluster(spec);
const stepsOf = (observed: Seen) => makePlan(spec, observed, PHASES).flatMap(({ steps }) => steps);

describe('controller manager and scheduler', () => {
  const manifests = ['kube-controller-manager', 'kube-scheduler'].map((name) => `${MANIFESTS_DIR}/${name}.yaml`);
  const neverWritten = [...manifests, ...manifests.map(writtenCopyPath)];

  it('start once an API server is ready', async () => {
    const { tools, log } = recordingTools(spec);
    const kube = async () => {
      log.push('ready');
      return {} as KubeClient;
    };
    const steps = stepsOf(absentCluster(spec)).filter(({ id }) => id.startsWith('cp1/control'));
    for (const step of steps) await step.run(ctx, { ...tools, kube });
    const order = log.flatMap((line) => /^ready|(?<=manifests\/)[a-z-]+/.exec(line)?.[0] ?? []);
    expect(order).toEqual(['etcd', 'kube-apiserver', 'ready', 'kube-controller-manager', 'kube-scheduler']);
  });

  it.each([
    ['start without a roll after an interrupted run', neverWritten, ['cp2/controllers']],
    ['are rolled out if their manifests were deleted', manifests, ['cp2/roll']],
    ['do not hide another change', [...neverWritten, '/var/lib/kubelet/config.yaml'], ['cp2/roll', 'cp2/controllers']],
  ])('%s', (_title, missing, expected) => {
    const observed = withFacts(healthy, 'cp2', ({ files }) => ({
      files: Object.fromEntries(Object.entries(files).filter(([path]) => !missing.includes(path))),
    }));
    expect(stepsOf(observed).map(({ id }) => id)).toEqual(expected);
  });
});

describe('the wait for DNS', () => {
  const fast: ClusterSpec = { ...spec, applicationFailover: 'fast' };
  const fresh = absentCluster(fast);
  const pod = { metadata: {}, status: { conditions: [{ type: 'Ready', status: 'True' }] } };

  /** For discovery. */
  const resources = ADDON_KINDS.map(([, kind]) => ({ kind, name: kind.toLowerCase() }));

  /** The workloads that a step applies, and its lists of pods. Each list has the next count of ready pods. */
  async function requestsWith(id: string, ready: number[], hasFailed = false): Promise<readonly string[]> {
    const order: string[] = [];
    const api = await startApi(ctx, ({ path }) => {
      const workload = /(?:daemonsets|deployments)\/([a-z-]+)/.exec(path)?.[1];
      if (workload !== undefined) order.push(workload);
      if (!path.includes('/pods')) return { status: 200, body: { resources } };
      order.push('pods');
      return { status: 200, body: { items: Array(ready.shift() ?? 0).fill(pod) } };
    });
    onTestFinished(() => api.close());
    const kube = async () => api.kube;
    const tools = { ...recordingTools(fast).tools, kube, startingKube: kube };
    tools.run.hasFailed = hasFailed;
    const { first } = objectSteps(fast, fresh, dnsWaitOf(fast, fresh));
    await first.find((step) => step.id === id)?.run(ctx, tools);
    return order;
  }

  it('comes between the pod network and what can wait', async () => {
    const order = await requestsWith('network-objects', [1, 2]);
    expect(order.slice(0, 2).sort()).toEqual(['kube-flannel-ds', 'kube-proxy']);
    expect(order.slice(2)).toEqual(['pods', 'pods', 'flannel-standby']);
  });

  it("comes between CoreDNS's replicas and the DNS pod of each node", async () => {
    expect(await requestsWith('cluster-objects', [2])).toEqual(['coredns', 'pods', 'coredns-node']);
  });

  it('lets the others start if DNS never becomes ready', async () => {
    expect((await requestsWith('network-objects', [])).slice(-2)).toEqual(['pods', 'flannel-standby']);
  });

  it('ends when another step has failed', async () => {
    await expect(requestsWith('network-objects', [], true)).rejects.toMatchObject({ code: 'ABORTED' });
  });

  it('is only for a new cluster with flannel', () => {
    expect(dnsWaitOf(fast, healthy)).toBeUndefined();
    expect(dnsWaitOf({ ...fast, networking: { ...fast.networking, cni: 'none' } }, fresh)).toBeUndefined();
  });
});
