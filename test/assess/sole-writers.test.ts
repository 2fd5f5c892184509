// The admission policy for sole writers, and the step for running pods, with a real API server and controllers.
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { holdRunningWriters } from '../../src/change/fencing/hold-writers.ts';
import { applyAddonObject } from '../../src/cluster/addons/apply-addon.ts';
import { OUT_OF_SERVICE } from '../../src/cluster/fencing/fence.ts';
import { addonKey, readAddons, stampAddon } from '../../src/cluster/kube/addons.ts';
import type { V1PersistentVolumeClaim, V1Pod } from '../../src/cluster/kube/api-types.ts';
import type { KubeClient } from '../../src/cluster/kube/client.ts';
import { podsOnNode } from '../../src/cluster/pods/pods.ts';
import { SHARED_LABEL, soleWriters } from '../../src/node/addons/eviction/sole-writers.ts';
import { apiServerExtraFlags } from '../../src/node/control-plane/kube-apiserver.ts';
import { layout } from '../helpers/api/evictions.ts';
import { CLAIMS, enduredBy, NOT_READY, UNREACHABLE, WRITER_CASES, writing } from '../helpers/api/sole-writers.ts';
import { recordingContext } from '../helpers/context.ts';
import { until } from '../support/wait.ts';
import { type ControlPlane, clientOf, startControlPlane } from './control-plane.ts';

const PODS = '/api/v1/namespaces/default/pods';
const PVCS = '/api/v1/namespaces/default/persistentvolumeclaims';
/** Seconds of the default toleration. */
const SHORT = '1';

describe('a pod with volumes', () => {
  const extraArgs = {
    'default-unreachable-toleration-seconds': SHORT,
    'default-not-ready-toleration-seconds': SHORT,
  };
  const spec = { ...layout({ workers: 2 }), apiServer: { extraArgs } };
  const objects = soleWriters.objects(spec, { caCertificate: '' });
  const ctx = recordingContext();
  let plane: ControlPlane;
  let kube: KubeClient;

  const create = (name: string, pod: V1Pod, query = '') =>
    plane.request<V1Pod>('POST', PODS + query, { ...pod, metadata: { ...pod.metadata, name } });
  const claim = (name: string, accessModes: readonly string[], query = '') =>
    plane.request<V1PersistentVolumeClaim>('POST', PVCS + query, {
      metadata: { name },
      spec: { accessModes, resources: { requests: { storage: '1Mi' } } },
    });
  const admit = (pod: V1Pod) => create('new', pod, '?dryRun=All');

  beforeAll(async () => {
    const flags = Object.entries(apiServerExtraFlags(spec))
      .filter(([flag]) => /^(feature-gates|runtime-config|default-)/.test(flag))
      .map(([flag, value]) => `--${flag}=${value}`);
    plane = await startControlPlane({ flags: () => flags });
    kube = await clientOf(ctx, plane);
    for (const [name, accessModes] of Object.entries(CLAIMS)) await claim(name, accessModes);
    await plane.request('PATCH', `${PVCS}/labelled`, { metadata: { labels: { [SHARED_LABEL]: 'true' } } });
    for (const [index, { pod }] of WRITER_CASES.entries()) await create(`old-${index}`, pod);
    const formerDefault = [UNREACHABLE, NOT_READY].map((key) => ({
      key,
      operator: 'Exists',
      effect: 'NoExecute',
      tolerationSeconds: 30,
    }));
    await create('former', { spec: { ...writing('once'), tolerations: formerDefault } });
    // As if admission had added them.
    const byKubelet = { manager: 'kubelet', operation: 'Update', apiVersion: 'v1', fieldsType: 'FieldsV1' };
    const managedFields = [{ ...byKubelet, fieldsV1: { 'f:status': { 'f:phase': {} } } }];
    await plane.request('PATCH', `${PODS}/former`, { metadata: { managedFields } });
    for (const object of objects) await applyAddonObject(kube, stampAddon(object));
    await holdRunningWriters(ctx, kube, spec);
    await until('the policies are loaded', async () => {
      const pod = await admit({ spec: writing('many', 'many-too', 'once-or-many', 'readers', 'later') });
      const { metadata } = await claim('new', ['ReadWriteMany'], '?dryRun=All');
      const noted = Object.values(pod.metadata?.annotations ?? {}).flatMap((names) => names.split(','));
      return (noted.length === 4 && enduredBy(pod).length > 0 && metadata?.labels !== undefined) || undefined;
    });
  });
  afterAll(() => plane?.stop());

  it.for(WRITER_CASES.map((one, index) => ({ ...one, index })))('$title', async ({ pod, endures, index }) => {
    const admitted = await admit(pod);
    expect(enduredBy(admitted)).toEqual(endures);
    expect(enduredBy(await plane.request('GET', `${PODS}/old-${index}`))).toEqual(endures);
    // Backup tools create copies of admitted pods.
    const copy = await admit({ metadata: { ...admitted.metadata, uid: undefined }, spec: admitted.spec });
    expect(copy.spec?.tolerations).toEqual(admitted.spec?.tolerations);
  });

  it('labels only shared claims, so that others cost nothing when a pod is created', async () => {
    const { metadata } = await claim('new', ['ReadWriteOnce'], '?dryRun=All');
    expect(metadata?.labels).toBeUndefined();
    const replaced = await plane.request<V1PersistentVolumeClaim>('PATCH', `${PVCS}/many`, {
      metadata: { labels: null },
    });
    expect(replaced.metadata?.labels).toEqual({ [SHARED_LABEL]: 'true' });
  });

  it('holds a running pod that has a former default', async () => {
    expect(enduredBy(await plane.request('GET', `${PODS}/former`))).toEqual([UNREACHABLE, NOT_READY]);
  });

  it('changes no running pod twice', async () => {
    const before = await plane.request<{ items: unknown }>('GET', PODS);
    await holdRunningWriters(ctx, kube, spec);
    expect((await plane.request<{ items: unknown }>('GET', PODS)).items).toEqual(before.items);
  });

  it('finds the objects of the policy', async () => {
    expect(Object.keys(await readAddons(kube)).sort()).toEqual(objects.map(addonKey).sort());
  });

  it('evicts a sole writer only from a node that is out of service', async () => {
    await plane.request('POST', '/api/v1/nodes', { metadata: { name: 'lost' } });
    await create('writer', { spec: { ...writing('once'), nodeName: 'lost' } });
    // The first one needs an index of pods that the second one creates.
    await plane.startControllers('--controllers=taint-eviction-controller,daemonset-controller');
    const isEvicted = async (name: string) => {
      const pod = (await podsOnNode(kube, 'lost')).find(({ metadata }) => metadata?.name === name);
      return pod?.metadata?.deletionTimestamp !== undefined || undefined;
    };
    const taint = (...taints: readonly object[]) => plane.request('PATCH', '/api/v1/nodes/lost', { spec: { taints } });
    for (const [index, key] of [NOT_READY, UNREACHABLE].entries()) {
      await taint({ key, effect: 'NoExecute' });
      await create(`shared-${index}`, { spec: { ...writing('many'), nodeName: 'lost' } });
      await until('the pod with a shared claim is evicted', () => isEvicted(`shared-${index}`));
      expect(await isEvicted('writer')).toBeUndefined();
    }
    await taint({ key: UNREACHABLE, effect: 'NoExecute' }, OUT_OF_SERVICE);
    await until('the writer is evicted', () => isEvicted('writer'));
  });
});
