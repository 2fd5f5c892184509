// Objects that become the user's, and objects that were never quorate's.
import { afterEach, beforeEach, expect, it } from 'vitest';
import { applyAddonObject, isForeign, releaseIfEdited } from '../../../../src/cluster/addons/apply-addon.ts';
import { readAddons, stampAddon } from '../../../../src/cluster/kube/addons.ts';
import { seed } from '../../../../src/node/addons/addon.ts';
import { type ApiAnswer, type ApiRequest, type FakeApi, startApi } from '../../../helpers/api/kube-server.ts';
import { recordingContext } from '../../../helpers/context.ts';

interface Stored {
  metadata: { name: string; labels?: Record<string, unknown>; annotations?: Record<string, unknown> };
  reclaimPolicy?: string;
}

const GROUP = '/apis/storage.k8s.io/v1';
const DEFAULT = 'storageclass.kubernetes.io/is-default-class';
const MANAGER = 'app.kubernetes.io/managed-by';
const TYPE = { apiVersion: 'storage.k8s.io/v1', kind: 'StorageClass' };
const CLASS = { ...TYPE, metadata: { name: 'local', annotations: { [DEFAULT]: 'true' } }, provisioner: 'p' };
const OURS = stampAddon(seed(CLASS));

let classes: Map<string, Stored>;
let api: FakeApi;

function answer({ method, path, query, body }: ApiRequest): ApiAnswer {
  if (path === GROUP) return { body: { resources: [{ name: 'storageclasses', kind: TYPE.kind, namespaced: false }] } };
  if (path.includes('/customresourcedefinitions/')) return { body };
  if (!path.startsWith(GROUP)) return undefined;
  const sent = body as Stored;
  if (method === 'POST') {
    const created = { ...sent, reclaimPolicy: 'Delete' };
    if (!query.has('dryRun')) classes.set(sent.metadata.name, created);
    return { body: created };
  }
  if (path.endsWith('/storageclasses')) return { body: { items: [...classes.values()] } };
  const found = classes.get(path.split('/').at(-1) ?? '');
  if (found && method === 'PATCH') {
    for (const field of ['labels', 'annotations'] as const) {
      const merged = Object.entries({ ...found.metadata[field], ...sent.metadata[field] });
      found.metadata[field] = Object.fromEntries(merged.filter(([, value]) => value !== null));
    }
  }
  return found && { body: { ...TYPE, ...found } };
}

beforeEach(async () => {
  classes = new Map();
  api = await startApi(recordingContext(), answer);
});
afterEach(() => api.close());

const stored = () => classes.get('local') as Required<Stored>;

it("a seed that has only the API's defaults may be deleted", async () => {
  await applyAddonObject(api.kube, OURS);
  expect(stored().metadata.annotations).toMatchObject({ [DEFAULT]: 'true' });
  expect(await releaseIfEdited(api.kube, CLASS)).toBe(false);
});

it('a seed that an earlier release created counts as unedited', async () => {
  const annotations = { 'quorate/created-as': '54bad13a3f202c54aacca36a8089e4540757e83a8b1b0041c956a559e57dc174' };
  const fields = { provisioner: 'p', reclaimPolicy: 'Delete', allowVolumeExpansion: true };
  classes.set('local', { metadata: { name: 'local', annotations }, ...fields });
  expect(await releaseIfEdited(api.kube, CLASS)).toBe(false);
});

it.each([
  ['a removed annotation', (object: Stored) => delete object.metadata.annotations?.[DEFAULT]],
  ['a changed field', (object: Stored) => Object.assign(object, { reclaimPolicy: 'Retain' })],
])('%s survives switching off and on', async (_what, edit) => {
  await applyAddonObject(api.kube, OURS);
  edit(stored());
  const edited = structuredClone(stored());
  expect(await releaseIfEdited(api.kube, CLASS)).toBe(true);
  expect(stored().metadata.labels).toEqual({});
  await applyAddonObject(api.kube, OURS);
  expect(stored()).toEqual(edited);
});

it("a new class does not replace the cluster's default", async () => {
  classes.set('ceph', { metadata: { name: 'ceph', annotations: { [DEFAULT]: 'true' } } });
  await applyAddonObject(api.kube, OURS);
  expect(stored().metadata.annotations).toMatchObject({ [DEFAULT]: 'false' });
});

it.each([
  [undefined, true, false],
  ['Helm', true, true],
  ['quorate', false, false],
])('an object managed by %s is foreign: %s; as a seed: %s', async (manager, plain, asSeed) => {
  expect(await isForeign(api.kube, CLASS)).toBe(false);
  classes.set('local', { metadata: { name: 'local', labels: { [MANAGER]: manager } } });
  expect([await isForeign(api.kube, CLASS), await isForeign(api.kube, OURS)]).toEqual([plain, asSeed]);
});

it("a copy under another name is not one of quorate's objects", async () => {
  for (const name of ['local', 'copy'])
    classes.set(name, { metadata: { name, annotations: { 'quorate/name': 'local' } } });
  expect(Object.keys(await readAddons(api.kube))).toEqual(['StorageClass//local']);
});

it('a definition reaches the API with its defaults and rules', async () => {
  const openAPIV3Schema = { default: 1, enum: [1], 'x-kubernetes-validations': [{ rule: 'true' }] };
  const definition = {
    ...{
      apiVersion: 'apiextensions.k8s.io/v1',
      kind: 'CustomResourceDefinition',
      metadata: { name: 'as.example.com' },
    },
    spec: { versions: [{ name: 'v1', schema: { openAPIV3Schema } }] },
  };
  await applyAddonObject(api.kube, definition);
  expect(api.requests).toMatchObject([
    { body: definition, headers: { 'content-type': 'application/apply-patch+yaml' } },
  ]);
});
