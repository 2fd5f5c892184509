// What the API server's response to a dry run allows. test/assess/api-repair.test.ts uses a real one.
import { afterEach, expect, it } from 'vitest';
import { compareObject } from '../../../../../src/cluster/addons/edits/compare.ts';
import { restoreObject } from '../../../../../src/cluster/addons/edits/write.ts';
import { silentContext } from '../../../../../src/core/context.ts';
import { type FakeApi, startApi } from '../../../../helpers/api/kube-server.ts';

let api: FakeApi;
afterEach(() => api.close());

const SHIPPED = { apiVersion: 'v1', kind: 'Secret', metadata: { name: 'a' }, data: { key: 'b2xk', gone: 'b2xk' } };
const managedFields = [{ manager: 'kubectl-edit', fieldsV1: { 'f:data': { 'f:key': {} } } }];
const LIVE = { ...SHIPPED, metadata: { name: 'a', managedFields }, data: { key: 'bmV3' } };
const invalid = (message: string) => ({ status: 422, body: { kind: 'Status', message } });
const IMMUTABLE = invalid('data: field is immutable');
const DENIED = invalid("ValidatingAdmissionPolicy 'p' with binding 'b' denied request: immutable");

it('names fields and managers without the values of a Secret, and only in dry runs', async () => {
  api = await startApi(silentContext(), () => ({ body: SHIPPED }));
  expect((await compareObject(api.kube, SHIPPED, LIVE)).changed).toEqual([
    { path: 'data.key', change: 'differs', manager: 'kubectl-edit' },
    { path: 'data.gone', change: 'was removed' },
  ]);
  expect(api.requests.map(({ query }) => query.get('dryRun'))).toEqual(['All', 'All']);
});

it.each([
  ['Namespace', IMMUTABLE],
  ['CustomResourceDefinition', IMMUTABLE],
  ['Secret', DENIED],
])('does not plan to delete a %s after %j', async (kind, response) => {
  api = await startApi(silentContext(), () => response);
  const apiVersion = kind === 'CustomResourceDefinition' ? 'apiextensions.k8s.io/v1' : 'v1';
  await expect(compareObject(api.kube, { ...SHIPPED, apiVersion, kind }, LIVE)).rejects.toThrow('immutable');
});

it('keeps an object whose successor would be denied', async () => {
  api = await startApi(
    silentContext(),
    ({ method }) => ({ GET: { body: LIVE }, PUT: IMMUTABLE, POST: DENIED })[method],
  );
  await expect(restoreObject(api.kube, SHIPPED, 'recreate')).rejects.toThrow('denied');
  expect(api.requests.map(({ method }) => method)).not.toContain('DELETE');
});
