import { readFile } from 'node:fs/promises';
import { beforeAll, expect, it } from 'vitest';
import { pullArtifacts } from '../../src/artifacts/pull.ts';
import { applyAddonObject, releaseIfEdited } from '../../src/cluster/addons/apply-addon.ts';
import { deleteAddons } from '../../src/cluster/addons/delete-addons.ts';
import { addonKey, readAddons, stampAddon } from '../../src/cluster/kube/addons.ts';
import type { KubeClient } from '../../src/cluster/kube/client.ts';
import { RESOURCES } from '../../src/cluster/kube/kinds.ts';
import { applyObject, discovery } from '../../src/cluster/kube/objects.ts';
import { jsonPatch, strategicPatch } from '../../src/cluster/kube/resources.ts';
import { rewriteSecrets } from '../../src/cluster/kube/rewrite-secrets.ts';
import { evictPod } from '../../src/cluster/pods/pods.ts';
import { silentContext } from '../../src/core/context.ts';
import { taintHold } from '../../src/node/addons/eviction/taint-hold.ts';
import { addonObjects } from '../../src/node/addons/index.ts';
import { isUpstreamPatch, parseManifest, patchUpstream } from '../../src/node/addons/upstream.ts';
import type { KubeObject } from '../../src/node/object.ts';
import type { ClusterSpec } from '../../src/spec/types.ts';
import { DEFAULT_KUBERNETES_VERSION } from '../../src/spec/versions/releases.ts';
import { APPLICATIONS } from '../helpers/api/applications.ts';
import { layout } from '../helpers/api/evictions.ts';
import { ciliumNetworking, makeSpec } from '../helpers/spec/spec.ts';
import { until } from '../support/wait.ts';
import { clientOf, startControlPlane } from './control-plane.ts';

const ctx = silentContext();
const spec: ClusterSpec = {
  ...makeSpec(),
  ...APPLICATIONS,
  kubernetesVersion: DEFAULT_KUBERNETES_VERSION,
  networking: ciliumNetworking(),
  monitoring: { enabled: true },
  cloud: { provider: 'aws' },
};
const place = { namespace: 'default', name: 'a' };
let kube: KubeClient;

beforeAll(async () => {
  const plane = await startControlPlane({
    flags: () => [`--service-cluster-ip-range=${spec.networking.serviceSubnet}`],
  });
  kube = await clientOf(ctx, plane);
  return plane.stop;
});

it('replaces and patches a Lease without losing its microseconds', async () => {
  const renewTime = '2026-01-02T03:04:05.678901Z';
  await applyObject(kube, {
    apiVersion: 'coordination.k8s.io/v1',
    kind: 'Lease',
    metadata: place,
    spec: { renewTime },
  });
  await kube.replace('replace', 'Lease', place, await kube.get('Lease', place));
  await kube.patch('patch', 'Lease', place, strategicPatch({ spec: { leaseTransitions: 1 } }));
  await kube.patch('patch', 'Lease', place, jsonPatch([{ op: 'add', path: '/spec/holderIdentity', value: 'b' }]));
  expect((await kube.get('Lease', place)).spec).toEqual({ renewTime, leaseTransitions: 1, holderIdentity: 'b' });
});

it('deletes with preconditions, by label, and by eviction', async () => {
  const create = (name: string) =>
    kube.create('create', 'Pod', {
      metadata: { ...place, name, labels: { name } },
      spec: { containers: [{ name, image: name }] },
    });
  const [pod] = await Promise.all([create('a'), create('b'), create('c')]);
  await expect(kube.delete('delete', 'Pod', place, { preconditions: { uid: 'other' } })).rejects.toMatchObject({
    data: { status: 409 },
  });
  await kube.deleteAll('delete', 'Pod', { namespace: 'default', labelSelector: 'name in (b)' });
  expect(await evictPod(kube, pod)).toBeUndefined();
  expect((await kube.list('Pod')).items).toMatchObject([{ metadata: { name: 'c' } }]);
});

it('rewrites Secrets from pages that are large enough for gzip', async () => {
  const stringData = { text: 'x'.repeat(10_000) };
  for (let i = 0; i < 60; i++)
    await applyObject(kube, { apiVersion: 'v1', kind: 'Secret', metadata: { name: `s${i}` }, stringData });
  expect(await rewriteSecrets(ctx, async () => kube)).toBe(60);
});

it('applies the objects of the add-ons, finds them again, and agrees with discovery', async () => {
  const objects = addonObjects(spec, { caCertificate: kube.ca });
  const wanted = new Map(objects.filter(isUpstreamPatch).map(({ upstream }) => [upstream.name, upstream]));
  const manifest: KubeObject[] = [];
  for (const { path } of await pullArtifacts(ctx, [...wanted.values()]))
    manifest.push(...parseManifest(await readFile(path, 'utf8')));
  for (const object of objects.map(stampAddon)) {
    await until(`${object.kind} is served`, () => discovery(kube.request)([object.apiVersion, object.kind]));
    await applyAddonObject(kube, isUpstreamPatch(object) ? patchUpstream(manifest, object) : object);
  }
  expect(Object.keys(await readAddons(kube)).sort()).toEqual(objects.map(addonKey).sort());
  for (const object of objects.filter((one) => 'seed' in one)) expect(await releaseIfEdited(kube, object)).toBe(false);
  // Cilium's operator defines its kinds.
  for (const [kind, resource] of Object.entries(RESOURCES).filter(([name]) => !name.startsWith('Cilium')))
    expect(await discovery(kube.request)([resource.apiVersion, kind])).toEqual(resource);
});

it("lets aggregated API servers, and no other pod, list a policy's parameters while it exists", async () => {
  const [apiGroup, role] = ['rbac.authorization.k8s.io', { name: 'system:auth-delegator' }];
  await applyObject(kube, {
    ...{ apiVersion: `${apiGroup}/v1`, kind: 'ClusterRoleBinding', metadata: { name: 'extension' } },
    roleRef: { apiGroup, kind: 'ClusterRole', ...role },
    subjects: [{ kind: 'ServiceAccount', namespace: 'default', name: 'extension' }],
  });
  const mayList = async (account: string) => {
    const resourceAttributes = { verb: 'list', group: 'coordination.k8s.io', resource: 'leases' };
    const subject = { user: `system:serviceaccount:default:${account}`, groups: ['system:serviceaccounts'] };
    const review = { method: 'POST', body: { spec: { ...subject, resourceAttributes } } } as const;
    const path = '/apis/authorization.k8s.io/v1/subjectaccessreviews';
    return (await kube.request<{ status: { allowed: boolean } }>('review', path, review)).status.allowed;
  };
  const usersRule = { apiGroups: [''], resources: ['nodes'], verbs: ['get'] };
  const addRule = jsonPatch([{ op: 'add', path: '/rules/-', value: usersRule }]);
  const { rules: before = [] } = await kube.patch('patch', 'ClusterRole', role, addRule);
  expect(await mayList('extension')).toBe(false);

  const objects = taintHold.objects(layout({ workers: 2 }), { caCertificate: '' }).map(stampAddon);
  for (const object of [...objects, ...objects]) await applyAddonObject(kube, object);
  await until('the aggregated API server may list Leases', () => mayList('extension'));
  expect(await mayList('default')).toBe(false);
  expect((await kube.get('ClusterRole', role)).rules).toHaveLength(before.length + 1);

  await deleteAddons(ctx, kube, objects.toReversed().map(addonKey));
  expect((await kube.get('ClusterRole', role)).rules).toEqual(before);
});
