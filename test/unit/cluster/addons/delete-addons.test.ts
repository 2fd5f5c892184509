import { afterEach, describe, expect, it } from 'vitest';
import { deleteAddons } from '../../../../src/cluster/addons/delete-addons.ts';
import { MANAGED_BY } from '../../../../src/cluster/kube/addons.ts';
import { type ApiRequest, type FakeApi, startApi } from '../../../helpers/api/kube-server.ts';
import { recordingContext } from '../../../helpers/context.ts';

/** Paths of the API by kind, as far as these tests need them. */
const KINDS: Readonly<Record<string, readonly { name: string; kind: string; namespaced: boolean }[]>> = {
  '/api/v1': [
    ...['Namespace'].map((kind) => ({ name: 'namespaces', kind, namespaced: false })),
    ...['ServiceAccount', 'ConfigMap', 'Secret', 'Service', 'Pod', 'PersistentVolumeClaim'].map((kind) => ({
      name: `${kind.toLowerCase()}s`,
      kind,
      namespaced: true,
    })),
  ],
  '/apis/apps/v1': ['Deployment', 'StatefulSet', 'DaemonSet'].map((kind) => ({
    name: `${kind.toLowerCase()}s`,
    kind,
    namespaced: true,
  })),
};

let api: FakeApi | undefined;
afterEach(() => api?.close());

interface Shown {
  readonly metadata: { readonly name: string; readonly labels?: object };
}

/** Objects by path; a delete removes them, a label selector finds those of quorate. */
function answerFrom(objects: Map<string, Shown>) {
  return ({ method, path, query }: ApiRequest) => {
    if (KINDS[path]) return { body: { kind: 'APIResourceList', groupVersion: 'v1', resources: KINDS[path] } };
    // Groups that these objects are not of.
    if (/^\/apis\/[^/]+\/v\d$/.test(path)) return undefined;
    if (method === 'DELETE') return objects.delete(path) ? { body: { kind: 'Status', status: 'Success' } } : undefined;
    if (method === 'PATCH') return { body: objects.get(path) ?? {} };
    const isWanted = ({ metadata }: Shown) => !query.has('labelSelector') || metadata.labels !== undefined;
    const items = [...objects].flatMap(([key, object]) => {
      const kind = path.split('/').at(-1) ?? '';
      const isBelow = path.includes('/namespaces/') ? key.startsWith(`${path}/`) : key.includes(`/${kind}/`);
      const isOne = key.split('/').at(-2) === kind;
      return isBelow && isOne && isWanted(object) ? [object] : [];
    });
    return { body: { kind: 'List', items } };
  };
}

const KEYS = ['Service/quorate-monitoring/prometheus', 'Deployment/quorate-monitoring/prometheus'];
const ours = (name: string) => ({ metadata: { name, labels: MANAGED_BY } });

describe('objects that are no longer wanted', () => {
  it('are deleted, and nothing else is; one that is gone already is no failure', async () => {
    const objects = new Map<string, Shown>([
      ['/apis/apps/v1/namespaces/quorate-monitoring/deployments/prometheus', ours('prometheus')],
      ['/apis/apps/v1/namespaces/quorate-monitoring/deployments/copy', ours('copy')],
    ]);
    const ctx = recordingContext();
    api = await startApi(ctx, answerFrom(objects));
    await deleteAddons(ctx, api.kube, KEYS);
    expect([...objects.keys()]).toEqual(['/apis/apps/v1/namespaces/quorate-monitoring/deployments/copy']);
  });
});
