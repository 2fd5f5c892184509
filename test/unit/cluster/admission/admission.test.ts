// Whether pods are let into kube-system: what an API server says when it refuses them, and what is made of it.
import { afterEach, describe, expect, it } from 'vitest';
import { admissionWorkaround, podRefusal } from '../../../../src/cluster/admission/admission.ts';
import { silentContext } from '../../../../src/core/context.ts';
import { type ApiAnswer, type FakeApi, startApi } from '../../../helpers/api/kube-server.ts';

let api: FakeApi;
afterEach(() => api.close());

const MIRROR = {
  metadata: {
    name: 'etcd-cp1',
    namespace: 'kube-system',
    uid: 'u',
    annotations: { 'kubernetes.io/config.mirror': 'd' },
    ownerReferences: [{ kind: 'Node', name: 'cp1', uid: 'n', apiVersion: 'v1', controller: true }],
  },
  spec: { nodeName: 'cp1', containers: [{ name: 'etcd', image: 'etcd' }] },
  status: { phase: 'Running' },
};

const LIMIT_RANGES = [
  { metadata: { name: 'ceiling' }, spec: { limits: [{ type: 'Container', max: { memory: '256Mi' } }] } },
  { metadata: { name: 'floor' }, spec: { limits: [{ type: 'Container', min: { memory: '256Mi' } }] } },
];

/** What an API that answers creations so is found to do. */
async function tried(created: ApiAnswer | ApiAnswer[], pods: readonly object[] = [MIRROR]) {
  api = await startApi(silentContext(), ({ method, path }) => {
    if (method === 'POST') return Array.isArray(created) ? created.shift() : created;
    if (path.endsWith('/pods')) return { body: { kind: 'PodList', items: pods } };
    if (path.endsWith('/limitranges')) return { body: { kind: 'LimitRangeList', items: LIMIT_RANGES } };
    const own = [{ metadata: { name: 'engine' }, webhooks: [{ name: 'pods.example.com' }] }];
    return { body: { kind: 'List', items: path.includes('validating') ? own : [] } };
  });
  return podRefusal(api.kube);
}
const refusing = (status: number, message: string) => ({ status, body: { kind: 'Status', message } });

describe('a dry-run pod', () => {
  it('is a static pod as its kubelet creates it, and is not kept', async () => {
    expect(await tried(refusing(409, 'pods "etcd-cp1" already exists'))).toBeUndefined();
    const post = api.requests.find(({ method }) => method === 'POST');
    expect(post?.query.get('dryRun')).toBe('All');
    expect(post?.body).toMatchObject({ metadata: { name: 'etcd-cp1', ownerReferences: [{ name: 'cp1' }] } });
    expect(post?.body).not.toHaveProperty('metadata.uid');
    expect(post?.headers).toMatchObject({
      'impersonate-user': 'system:node:cp1',
      'impersonate-group': 'system:nodes',
    });
  });

  it('is a plain one where no static pod is shown any more', async () => {
    expect(await tried({ status: 201, body: {} }, [])).toBeUndefined();
    const post = api.requests.find(({ method }) => method === 'POST');
    expect(post?.body).toMatchObject({ metadata: { name: 'quorate-on-trial' } });
    expect(post?.headers).not.toHaveProperty('impersonate-user');
  });

  it.each([
    [404, 'node "cp1" not found'],
    [403, 'pods "etcd-cp1" is forbidden: node cp1 UID mismatch: expected n got m'],
  ])('is of another node if the first has lost its Node: %i %s', async (status, said) => {
    const other = { metadata: { ...MIRROR.metadata, name: 'etcd-cp2' }, spec: { ...MIRROR.spec, nodeName: 'cp2' } };
    const users = () =>
      api.requests.flatMap(({ method, headers }) => (method === 'POST' ? [headers['impersonate-user']] : []));
    expect(await tried([refusing(status, said), refusing(403, 'no')], [MIRROR, other])).toEqual({ reason: 'no' });
    expect(users()).toEqual(['system:node:cp1', 'system:node:cp2']);
    await api.close();
    expect(await tried([refusing(status, said), { status: 201, body: {} }])).toBeUndefined();
    expect(users()).toEqual(['system:node:cp1', undefined]);
  });

  it('is refused by a webhook that is gone', async () => {
    const said =
      'Internal error occurred: failed calling webhook "pods.example.com": failed to call webhook: Post "https://engine.policy.svc:443/?timeout=5s": service "engine" not found';
    const refusal = await tried(refusing(500, said));
    expect(refusal).toEqual({
      reason: 'webhook pods.example.com does not answer: service "engine" not found',
      by: { resource: 'validatingwebhookconfiguration', name: 'engine', webhook: 'pods.example.com', failure: 'gone' },
    });
    expect(refusal && admissionWorkaround(refusal).command).toBe(
      'quorate kubectl delete validatingwebhookconfiguration engine',
    );
  });

  it.each([
    ['admission webhook "pods.example.com" denied the request: no', 'validatingwebhookconfiguration', 'engine'],
    [
      `pods "x" is forbidden: ValidatingAdmissionPolicy 'p' with binding 'b' denied request: no`,
      'validatingadmissionpolicybinding',
      'b',
    ],
    [
      'pods "x" is forbidden: exceeded quota: q, requested: pods=1, used: pods=9, limited: pods=1',
      'resourcequota',
      'q',
    ],
    ['pods "x" is forbidden: failed quota: q: must specify limits.cpu for: etcd', 'resourcequota', 'q'],
    ['pods "x" is forbidden: minimum memory usage per Container is 256Mi, but request is 100Mi', 'limitrange', 'floor'],
    [
      'pods "x" is forbidden: maximum memory usage per Container is 256Mi.  No limit is specified',
      'limitrange',
      'ceiling',
    ],
  ])('is refused: %s', async (said, resource, name) => {
    expect(await tried(refusing(403, said))).toMatchObject({ reason: said, by: { resource, name } });
  });

  it.each([
    // The pod that is replaced makes room for the new one.
    'exceeded quota: q, requested: limits.cpu=200m,pods=1, used: limits.cpu=1,pods=9, limited: limits.cpu=1000m,pods=9',
    'admission webhook "x.example.com" does not support dry run',
  ])('is no proof of a refusal: %s', async (said) => {
    expect(await tried(refusing(400, said))).toBeUndefined();
  });

  it('says what the API said where nobody is known to refuse it', async () => {
    const refusal = await tried(refusing(403, 'violates PodSecurity "restricted:latest"'));
    expect(refusal).toEqual({ reason: 'violates PodSecurity "restricted:latest"' });
    expect(refusal && admissionWorkaround(refusal).command).toContain('get events');
  });
});
