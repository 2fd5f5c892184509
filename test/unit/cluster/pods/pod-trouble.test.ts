// Why a workload is not whole, from what the API holds of its pods.
import { afterEach, describe, expect, it } from 'vitest';
import { workloadProblems } from '../../../../src/cluster/pods/pod-trouble.ts';
import { silentContext } from '../../../../src/core/context.ts';
import { type FakeApi, startApi } from '../../../helpers/api/kube-server.ts';

let api: FakeApi;
afterEach(() => api.close());

interface Scene {
  readonly pods?: readonly object[];
  readonly events?: readonly { readonly involvedObject: { readonly kind: string } }[];
  readonly conditions?: readonly object[];
  readonly log?: string;
}

const WORKLOAD = { kind: 'Deployment', namespace: 'kube-system', name: 'coredns', desired: 2, ready: 0 } as const;

async function trouble({ pods = [], events = [], conditions = [], log }: Scene, workload = WORKLOAD) {
  api = await startApi(silentContext(), ({ path, query }) => {
    if (path.endsWith('/log')) return log === undefined ? undefined : { body: log };
    if (path.endsWith('/pods')) return { body: { kind: 'PodList', items: pods } };
    if (path.endsWith('/events')) {
      const kind = /involvedObject\.kind=(\w+)/.exec(query.get('fieldSelector') ?? '')?.[1];
      const items = events.filter(({ involvedObject }) => (kind ?? involvedObject.kind) === involvedObject.kind);
      return { body: { kind: 'EventList', items } };
    }
    if (path === '/apis/apps/v1') {
      const kinds = ['Deployment', 'DaemonSet'].map((kind) => ({
        kind,
        name: `${kind.toLowerCase()}s`,
        namespaced: true,
      }));
      return { body: { kind: 'APIResourceList', groupVersion: 'apps/v1', resources: kinds } };
    }
    const spec = { selector: { matchLabels: { 'k8s-app': 'kube-dns' } } };
    return {
      body: {
        apiVersion: 'apps/v1',
        kind: workload.kind,
        metadata: { name: workload.name },
        spec,
        status: { conditions },
      },
    };
  });
  const found = await workloadProblems(api.kube, [workload, { ...WORKLOAD, name: 'whole', ready: 2 }]);
  expect(Object.keys(found)).toEqual([`${workload.kind} kube-system/coredns`]);
  return Object.values(found)[0];
}

const pod = (container: object, conditions: readonly object[] = []) => ({
  metadata: { name: 'coredns-1', namespace: 'kube-system' },
  status: { conditions, containerStatuses: [{ name: 'coredns', ready: false, restartCount: 4, ...container }] },
});
const crashing = {
  state: { waiting: { reason: 'CrashLoopBackOff', message: 'back-off 40s' } },
  lastState: { terminated: { exitCode: 137, reason: 'OOMKilled' } },
};

describe('a workload that lacks ready pods', () => {
  it('has its own last words', async () => {
    const log = "starting\n/etc/coredns/Corefile:4 - Error during parsing: Unknown directive 'forwrad'\n";
    expect((await trouble({ pods: [pod(crashing)], log }))?.reason).toBe(
      "CrashLoopBackOff: /etc/coredns/Corefile:4 - Error during parsing: Unknown directive 'forwrad'",
    );
  });

  it('ended with an exit code when its kubelet cannot be asked for more', async () => {
    expect((await trouble({ pods: [pod(crashing)] }))?.reason).toBe('CrashLoopBackOff, exit code 137, OOMKilled');
  });

  it("never started: the runtime's message counts", async () => {
    const cause = 'exec: "/coredns": stat /coredns: no such file or directory: unknown';
    const terminated = {
      reason: 'StartError',
      message: `runc create failed: unable to start container process: ${cause}`,
    };
    const pods = [pod({ ...crashing, lastState: { terminated } })];
    expect((await trouble({ pods }))?.reason).toBe(
      'CrashLoopBackOff: its program cannot start: no such file or directory',
    );
  });

  it('runs and is not ready: the line that tells counts, not the last one', async () => {
    const log = '[ERROR] plugin/kubernetes: services is forbidden\n[INFO] still waiting\n';
    const running = { state: { running: { startedAt: '2026-11-20T12:00:00Z' } } };
    expect((await trouble({ pods: [pod(running)], log }))?.reason).toBe(
      'not ready: [ERROR] plugin/kubernetes: services is forbidden',
    );
  });

  it('cannot be scheduled, pulled or mounted', async () => {
    const message = '0/5 nodes are available: 2 node(s) were unschedulable.';
    const unscheduled = pod({ state: {} }, [{ type: 'PodScheduled', status: 'False', message }]);
    expect((await trouble({ pods: [unscheduled] }))?.reason).toBe(`unschedulable: ${message}`);
    await api.close();
    const pulling = pod({ state: { waiting: { reason: 'ImagePullBackOff', message: 'not found' } } });
    expect((await trouble({ pods: [pulling] }))?.reason).toBe('ImagePullBackOff: not found');
    await api.close();
    const mounting = pod({ state: { waiting: { reason: 'ContainerCreating' } } });
    const event = (message: string, lastTimestamp: string, kind = 'Pod') => ({
      message,
      lastTimestamp,
      metadata: {},
      involvedObject: { kind },
    });
    const events = [
      event('configmap "coredns" not found', '2026-11-20T12:05:00Z'),
      event('about a claim of the same name', '2026-11-20T12:10:00Z', 'PersistentVolumeClaim'),
      event('older', '2026-11-20T12:00:00Z'),
    ];
    expect((await trouble({ pods: [mounting], events }))?.reason).toBe('configmap "coredns" not found');
  });

  it('has no pods, because they were refused', async () => {
    const message = 'pods "coredns-1" is forbidden: exceeded quota: q';
    const conditions = [{ type: 'ReplicaFailure', status: 'True', message }];
    expect((await trouble({ conditions }))?.reason).toBe(message);
    await api.close();
    const events = [{ message: 'Error creating: refused', metadata: {}, involvedObject: { kind: 'DaemonSet' } }];
    const daemonSet = { ...WORKLOAD, kind: 'DaemonSet' } as unknown as typeof WORKLOAD;
    expect((await trouble({ events }, daemonSet))?.reason).toBe('Error creating: refused');
  });
});
