// What controllers report counts while it holds. The messages are those of Kubernetes v1.37.

import { describe, expect, it, onTestFinished } from 'vitest';
import { severityOf } from '../../../src/cluster/findings/finding.ts';
import type { V1Pod } from '../../../src/cluster/kube/api-types.ts';
import { silentContext } from '../../../src/core/context.ts';
import { eventClaims, schedulingClaims } from '../../../src/diagnosis/gather/claims.ts';
import { verifyClaims } from '../../../src/diagnosis/gather/complaints.ts';
import { judgeCluster } from '../../../src/diagnosis/judge.ts';
import { blameIn } from '../../../src/diagnosis/reports/blame.ts';
import type { Claim } from '../../../src/diagnosis/reports/types.ts';
import { startApi } from '../../helpers/api/kube-server.ts';
import { healthyCluster, type Seen } from '../../helpers/observed.ts';
import { makeSpec } from '../../helpers/spec/spec.ts';
import { withNode } from '../change/up/scenario.ts';

const spec = makeSpec();
const healthy = await healthyCluster(spec);
const ago = (seconds: number): string => new Date(healthy.takenAtMs - seconds * 1000).toISOString();
const ADMISSION = '/apis/admissionregistration.k8s.io/v1';
const DENIED = `endpointslices.discovery.k8s.io "web-x" is forbidden: ValidatingAdmissionPolicy 'protect' with binding 'protect' denied request: only administrators`;
const DOWN =
  'Error creating: Internal error occurred: failed calling webhook "pods.example.com": failed to call webhook: Post "https://engine.policy.svc:443/": no endpoints available for service "engine"';

function event(component: string, kind: string, reason: string, message: string, more: object = {}) {
  const involvedObject = { kind, namespace: 'shop', name: 'web' };
  return {
    metadata: {},
    involvedObject,
    source: { component },
    reason,
    message,
    count: 9,
    firstTimestamp: ago(600),
    lastTimestamp: ago(300),
    ...more,
  };
}

const named = (name: string, seconds: number) => ({ metadata: { name, creationTimestamp: ago(seconds) } });
const pod = (uid: string) => ({ metadata: { uid }, status: { conditions: [{ type: 'Ready', status: 'True' }] } });
const POLICY = {
  [ADMISSION]: {
    resources: [
      { kind: 'ValidatingAdmissionPolicy', name: 'validatingadmissionpolicies' },
      { kind: 'ValidatingAdmissionPolicyBinding', name: 'validatingadmissionpolicybindings' },
    ],
  },
  [`${ADMISSION}/validatingadmissionpolicies/protect`]: named('protect', 900),
  [`${ADMISSION}/validatingadmissionpolicybindings/protect`]: named('protect', 900),
};
const STALE_SERVICE = {
  '/api/v1/namespaces/shop/services/web': {
    metadata: { name: 'web', namespace: 'shop' },
    spec: { selector: { app: 'web' } },
  },
  '/api/v1/namespaces/shop/pods': { items: [pod('new')] },
  '/apis/discovery.k8s.io/v1/namespaces/shop/endpointslices': {
    items: [{ endpoints: [{ targetRef: { uid: 'old' } }] }],
  },
};
const shortReplicaSet = (seconds: number) => ({
  '/apis/apps/v1': { resources: [{ kind: 'ReplicaSet', name: 'replicasets', namespaced: true }] },
  '/apis/apps/v1/namespaces/shop/replicasets/web': {
    metadata: { ...named('web', seconds).metadata, namespace: 'shop' },
    spec: { replicas: 2, template: { spec: {} } },
    status: { replicas: 1 },
  },
});
const CONFIGURATION = {
  ...named('engine', 900),
  webhooks: [{ name: 'pods.example.com', clientConfig: { service: { namespace: 'policy', name: 'engine' } } }],
};
const WEBHOOK = {
  [`${ADMISSION}/validatingwebhookconfigurations`]: { items: [CONFIGURATION] },
  [`${ADMISSION}/validatingwebhookconfigurations/engine`]: CONFIGURATION,
  [`${ADMISSION}/mutatingwebhookconfigurations`]: { items: [] },
};

interface World {
  readonly events?: readonly ReturnType<typeof event>[];
  readonly claims?: readonly Claim[];
  /** By path. */
  readonly objects?: Readonly<Record<string, object | undefined>>;
  /** The response to a new pod. */
  readonly refusal?: string;
  readonly seen?: Seen;
}

async function diagnose({ events = [], claims = [], objects = {}, refusal, seen = healthy }: World) {
  let requests = 0;
  const { kube, close } = await startApi(silentContext(), ({ method, path, query }) => {
    requests += 1;
    if (path === '/api/v1/events') {
      const matching = events.filter(
        ({ reason }) => !query.get('fieldSelector')?.split(',').includes(`reason!=${reason}`),
      );
      const limit = Number(query.get('limit'));
      return {
        body: { items: matching.slice(0, limit), metadata: matching.length > limit ? { continue: 'more' } : {} },
      };
    }
    if (method === 'POST' && path.endsWith('/pods'))
      return refusal ? { status: 403, body: { kind: 'Status', message: refusal } } : { body: {} };
    return objects[path] && { body: objects[path] };
  });
  onTestFinished(close);
  const complaints = await verifyClaims(kube, spec, seen, [...(await eventClaims(kube)).claims, ...claims]);
  const reports = { complaints, failingApplications: [], machines: [], elections: [], throttled: [], unread: [] };
  return { ...judgeCluster(spec, { observed: seen, reports }), requests };
}

const NOTHING = { situations: [], notes: [] };
const slices = event('endpoint-slice-controller', 'Service', 'FailedToUpdateEndpointSlices', DENIED);

describe('a policy that denies a controller', () => {
  it('is named and quoted, and the command exempts only that controller', async () => {
    const { situations } = await diagnose({ events: [slices], objects: { ...POLICY, ...STALE_SERVICE } });
    expect(situations).toMatchObject([
      {
        title: 'endpoint-slice-controller cannot do its work: validatingadmissionpolicy/protect denies the request',
        found: [`endpoint-slice-controller says: ${DENIED}`, 'affected: Service shop/web'],
        command: expect.stringMatching(
          /patch validatingadmissionpolicy protect .*username != .*kube-system:endpointslice-controller/,
        ),
      },
    ]);
  });

  it.each([
    ['the Service is current', { '/api/v1/namespaces/shop/pods': { items: [pod('old')] } }],
    ['the Service is gone', { '/api/v1/namespaces/shop/services/web': undefined }],
    ['the binding is gone', { [`${ADMISSION}/validatingadmissionpolicybindings/protect`]: undefined }],
    ['the policy has been edited', { [`${ADMISSION}/validatingadmissionpolicies/protect`]: named('protect', 10) }],
  ])('raises no alarm once %s', async (_what, change) => {
    expect(await diagnose({ events: [slices], objects: { ...POLICY, ...STALE_SERVICE, ...change } })).toMatchObject(
      NOTHING,
    );
  });

  it('is found behind a flood of other warnings, with as many requests for any number', async () => {
    const flooded = (length: number) => {
      const flood = Array.from({ length }, (_, at) =>
        event('kubelet', 'Pod', 'FailedMount', 'timed out', {
          involvedObject: { kind: 'Pod', namespace: 'a', name: `p${at}` },
        }),
      );
      return diagnose({ events: [...flood, slices], objects: { ...POLICY, ...STALE_SERVICE } });
    };
    const [some, many] = [await flooded(400), await flooded(20_000)];
    expect(many.situations).toHaveLength(1);
    expect(many.requests).toBe(some.requests);
  });
});

describe('pods that are not created', () => {
  const failed = (message: string) => [event('replicaset-controller', 'ReplicaSet', 'FailedCreate', message)];

  it('name a webhook that is down', async () => {
    const { situations } = await diagnose({
      events: failed(DOWN),
      refusal: DOWN,
      objects: { ...WEBHOOK, ...shortReplicaSet(700) },
    });
    expect(situations).toMatchObject([
      {
        title: expect.stringContaining('validatingwebhookconfiguration/engine'),
        command: expect.stringContaining('Ignore'),
      },
    ]);
  });

  it('raise no alarm while the controller only waits for its next attempt', async () => {
    expect(await diagnose({ events: failed(DOWN), objects: { ...WEBHOOK, ...shortReplicaSet(700) } })).toMatchObject(
      NOTHING,
    );
  });

  it.each([
    [5_000, 1, 0],
    [700, 0, 1],
  ])(
    'of a workload that is %i s old, denied by a rule of 900 s: %i findings, %i notes',
    async (age, findings, notes) => {
      const found = await diagnose({
        events: failed(DENIED),
        refusal: DENIED,
        objects: { ...POLICY, ...shortReplicaSet(age) },
      });
      expect([found.situations.length, found.notes.length]).toEqual([findings, notes]);
    },
  );

  it.each([
    ['exceeded quota: team, requested: pods=1, used: pods=1, limited: pods=1', 'resourcequota/team'],
    ['violates PodSecurity "restricted:latest": privileged', 'Pod Security level restricted:latest'],
    ['error looking up service account shop/web: serviceaccount "web" not found', 'serviceaccount/web is missing'],
  ])('are a note if the namespace is the cause: %s', async (refusal, culprit) => {
    const found = await diagnose({ events: failed(refusal), refusal, objects: shortReplicaSet(700) });
    expect(found).toMatchObject({
      situations: [],
      notes: [{ id: 'workload-blocked', text: expect.stringContaining(culprit) }],
    });
  });
});

it("a quota that denies a provisioner's helper pod is shown in the provisioner's namespace", async () => {
  const message =
    'failed to provision volume: pods "helper-pod-create" is forbidden: exceeded quota: team, requested: pods=1';
  const found = await diagnose({
    events: [event('rancher.io/local-path_provisioner-x_1', 'PersistentVolumeClaim', 'ProvisioningFailed', message)],
    objects: {
      '/api/v1': { resources: [{ kind: 'PersistentVolumeClaim', name: 'persistentvolumeclaims', namespaced: true }] },
      '/api/v1/namespaces/shop/persistentvolumeclaims/web': { metadata: {}, status: { phase: 'Pending' } },
      '/api/v1/pods': { items: [{ metadata: { namespace: 'storage' } }] },
    },
  });
  expect(found.situations).toMatchObject([{ command: 'quorate kubectl -n storage describe resourcequota team' }]);
});

const said = (reporter: string, message: string, subject?: Claim['subject']): Claim => ({
  reporter,
  subject,
  message,
  reason: 'error',
  firstMs: healthy.takenAtMs - 60_000,
  lastMs: healthy.takenAtMs,
  count: 1,
});

it.each([
  [false, ['quorate machine restart cp1 --component kube-apiserver']],
  [true, []],
])('a log line about RBAC counts only if a review confirms it: allowed is %s', async (allowed, commands) => {
  const message =
    'pods is forbidden: User "system:kube-scheduler" cannot list resource "pods" in API group "" at the cluster scope';
  const objects = { '/apis/authorization.k8s.io/v1/subjectaccessreviews': { status: { allowed } } };
  const { situations } = await diagnose({ claims: [said('kube-scheduler', message)], objects });
  expect(situations.map(({ command }) => command)).toEqual(commands);
});

it('the review names the object, because a starting scheduler is refused one that its role allows by name', () => {
  const message =
    'configmaps "extension-apiserver-authentication" is forbidden: User "system:kube-scheduler" cannot get resource "configmaps" in API group "" in the namespace "kube-system"';
  expect(blameIn(message)).toMatchObject({ kind: 'rbac', object: 'extension-apiserver-authentication' });
});

describe('a pod that is not scheduled', () => {
  const message = '0/5 nodes are available: 2 node(s) were unschedulable, 3 node(s) had untolerated taint(s).';
  const world = {
    claims: [said('default-scheduler', message, { kind: 'Pod', namespace: 'shop', name: 'web' })],
    objects: { '/api/v1/namespaces/shop/pods/web': { status: { phase: 'Pending' } } },
  };
  const cordoned = (...names: string[]) =>
    names.reduce((seen, name) => withNode(seen, name, { schedulable: false }), healthy);

  it('is the fault of the cluster if no node takes workloads', async () => {
    expect((await diagnose({ ...world, seen: cordoned('w1', 'w2') })).situations).toMatchObject([
      { command: 'quorate node uncordon w1 w2' },
    ]);
  });

  it('is the fault of a cordon if the open node has a replica already', async () => {
    const text = `${message} 1 node(s) didn't match pod anti-affinity rules.`;
    const claims = [said('default-scheduler', text, { kind: 'Pod', namespace: 'shop', name: 'web' })];
    expect((await diagnose({ ...world, claims, seen: cordoned('w1') })).situations).toMatchObject([
      { command: 'quorate node uncordon w1', fails: 'workloads' },
    ]);
  });

  it('is its own fault if a node does', async () => {
    expect(await diagnose({ ...world, seen: cordoned('w1') })).toMatchObject(NOTHING);
  });
});

describe('a pod that only one node can take', () => {
  const message =
    "0/5 nodes are available: 1 node(s) didn't match PersistentVolume's node affinity, 3 node(s) had untolerated taint(s).";
  const onW1 = { matchFields: [{ key: 'metadata.name', operator: 'In', values: ['w1'] }] };
  const waiting = (seen: Seen, podSpec: object, text = message) =>
    diagnose({
      seen,
      claims: [said('default-scheduler', text, { kind: 'Pod', namespace: 'shop', name: 'web' })],
      objects: {
        '/api/v1/namespaces/shop/pods/web': {
          metadata: { namespace: 'shop' },
          spec: podSpec,
          status: { phase: 'Pending' },
        },
        '/api/v1/namespaces/shop/persistentvolumeclaims/data': { spec: { volumeName: 'pv' } },
        '/api/v1/persistentvolumes/pv': { spec: { nodeAffinity: { required: { nodeSelectorTerms: [onW1] } } } },
      },
    });
  const withVolume = { volumes: [{ name: 'v', persistentVolumeClaim: { claimName: 'data' } }] };
  const tainted = (key: string, effect: string) =>
    withNode(healthy, 'w1', { taints: [{ key, value: 'nodeshutdown', effect }] });

  it.each([
    [withNode(healthy, 'w1', { schedulable: false }), 'quorate node uncordon w1'],
    [tainted('node.kubernetes.io/out-of-service', 'NoExecute'), 'quorate node unfence w1'],
    [tainted('repair', 'NoSchedule'), 'quorate kubectl taint node w1 repair:NoSchedule-'],
  ])('is a fault that fails a condition if that node is closed (%#)', async (seen, command) => {
    const { verdict, findings, conditions } = await waiting(seen, withVolume);
    expect([verdict, findings[0]?.command]).toEqual(['fault', command]);
    expect(conditions).toContainEqual(expect.objectContaining({ id: 'workloads', state: 'failed' }));
  });

  it('is its own fault if it selects a node whose taint it does not tolerate', async () => {
    const affinity = {
      nodeAffinity: { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms: [onW1] } },
    };
    expect(await waiting(tainted('gpu', 'NoSchedule'), { affinity })).toMatchObject({
      situations: [],
      notes: [{ severity: 'blocked' }],
    });
  });

  it.each([
    ['1 Too many pods', 'fault'],
    ['1 Insufficient memory', 'blocked'],
  ])('gets no all-clear if that node has %s', async (why, severity) => {
    const { findings } = await waiting(healthy, withVolume, `0/5 nodes are available: ${why}.`);
    expect(findings.map(severityOf)).toEqual([severity]);
  });

  it('is a fault if the scheduler has not tried it', async () => {
    const pod = {
      metadata: { ...named('web', 300).metadata, namespace: 'shop' },
      spec: { containers: [], schedulerName: 'default-scheduler' },
      status: { phase: 'Pending' },
    };
    const claims = schedulingClaims([pod as unknown as V1Pod], healthy.takenAtMs);
    expect((await diagnose({ claims, objects: { '/api/v1/namespaces/shop/pods/web': pod } })).situations).toMatchObject(
      [{ command: expect.stringContaining('--component kube-scheduler') }],
    );
  });
});

it.each([
  ['has no sandbox', 'False', 1],
  ['has got its volumes', 'True', 0],
])('a mount that last failed 50 minutes ago, of a Pending pod that %s', async (_what, status, notes) => {
  const times = { firstTimestamp: ago(3_500), lastTimestamp: ago(3_000) };
  const events = [event('kubelet', 'Pod', 'FailedMount', 'MountVolume.SetUp failed: exit status 32', times)];
  const pod = { status: { phase: 'Pending', conditions: [{ type: 'PodReadyToStartContainers', status }] } };
  const found = await diagnose({ events, objects: { '/api/v1/namespaces/shop/pods/web': pod } });
  expect(found.notes).toHaveLength(notes);
});

it.each([
  ['kubelet', 'Pod', 'FailedMount', 'MountVolume.SetUp failed for volume "v" : configmap "gone" not found'],
  ['job-controller', 'Job', 'BackoffLimitExceeded', 'Job has reached the specified backoff limit'],
  [
    'endpoint-controller',
    'Endpoints',
    'FailedToUpdateEndpoint',
    'the object has been modified; please apply your changes',
  ],
  ['postgres-operator', 'Cluster', 'Failed', 'cannot reach the primary'],
])('%s about a %s raises no alarm: %s', async (reporter, kind, reason, message) => {
  const objects = { ...STALE_SERVICE, '/api/v1/namespaces/shop/pods/web': { status: { phase: 'Pending' } } };
  expect(
    await diagnose({ events: [event(reporter, kind, reason, message, { lastTimestamp: ago(5) })], objects }),
  ).toMatchObject(NOTHING);
});
