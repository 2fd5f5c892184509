import { describe, expect, it } from 'vitest';
import { applyAddons } from '../../../src/change/addons/listed-addons.ts';
import { whyUnplanned } from '../../../src/change/plan/step.ts';
import { PHASES, UP_PHASES } from '../../../src/change/up/phases.ts';
import { disownClaims } from '../../../src/charts/keep.ts';
import { resourcesOf } from '../../../src/charts/resources.ts';
import { appliedVersion } from '../../../src/charts/run.ts';
import { listedAddonsRun } from '../../../src/cluster/addons/charts/condition.ts';
import { NO_CHARTS } from '../../../src/cluster/addons/charts/observe.ts';
import type { AddonRecord } from '../../../src/cluster/addons/charts/record.ts';
import type { Revision } from '../../../src/cluster/addons/charts/releases.ts';
import { evaluate, resultOf } from '../../../src/cluster/findings/condition.ts';
import { apiOf } from '../../../src/cluster/kube/client.ts';
import { EMPTY_OBSERVATION } from '../../../src/cluster/observed.ts';
import { silentContext } from '../../../src/core/context.ts';
import { type AddonEntry, withoutValues } from '../../../src/spec/settings/charts.ts';
import { startApi } from '../../helpers/api/kube-server.ts';
import { API_DOWN, type Seen } from '../../helpers/observed.ts';
import { makeSpec } from '../../helpers/spec/spec.ts';

const SHOP: AddonEntry = {
  name: 'shop',
  chart: 'shop',
  repository: 'https://example.com',
  version: '1.0.0',
  values: { a: 1 },
};
const RECORD: AddonRecord = {
  ...{ name: 'shop', kind: 'chart', namespace: 'shop', installedAtMs: 1 },
  applied: { ...appliedVersion(SHOP, 'same'), revision: 1 },
  objects: [{ apiVersion: 'apps/v1', kind: 'Deployment', namespace: 'shop', name: 'web' }],
};
const REVISION: Revision = {
  name: 'shop',
  namespace: 'shop',
  revision: 1,
  status: 'deployed',
  isOurs: true,
  createdMs: 0,
};

/** null: absent. */
interface State {
  readonly record?: Partial<AddonRecord> | null;
  readonly release?: Partial<Revision> | null;
  readonly files?: { readonly digest: string } | { readonly problem: string };
  readonly ready?: number | null;
}

function observed({ record, release, files = { digest: 'same' }, ready = 1 }: State): Seen {
  const charts = {
    records: record === null ? [] : [{ ...RECORD, ...record }],
    revisions: release === null ? [] : [{ ...REVISION, ...release }],
    workloads: Object.fromEntries(ready === null ? [] : [['Deployment shop/web', { ready, desired: 1 }]]),
  };
  return { ...EMPTY_OBSERVATION, charts, chartFiles: new Map([['shop', files]]) };
}

const specWith = (entry: Partial<AddonEntry> | null) =>
  makeSpec({ overrides: { addons: entry ? [{ ...SHOP, ...entry }] : [] } });
const plan = (entry: Partial<AddonEntry> | null, state: State) =>
  applyAddons.plan(specWith(entry), observed(state)).map(({ id }) => id.replace('shop/', ''));
const MISSING = { files: { problem: 'cannot read values.yaml' } };
const FOREIGN = { release: { isOurs: false } };
const COPY = { values: undefined, ...withoutValues(SHOP) };

describe('the plan for an add-on', () => {
  it.each<[string, Partial<AddonEntry> | null, State, string[]]>([
    ['unchanged', {}, {}, []],
    ['new', {}, { record: null, release: null }, ['apply']],
    ['changed', {}, { files: { digest: 'other' } }, ['apply']],
    ['killed, and cluster.yaml reverted', {}, { record: { unfinished: 'other' } }, ['apply']],
    ['upgraded by hand', {}, { release: { revision: 2 } }, ['apply']],
    ['uninstalled by hand', {}, { release: null }, ['apply']],
    ['without its Deployment', {}, { ready: null }, ['apply']],
    [
      'beside a namesake in another namespace',
      {},
      { record: null, release: { namespace: 'b', isOurs: false } },
      ['apply'],
    ],
    ['on a host without its files', {}, MISSING, []],
    ['from the copy in a backup', COPY, MISSING, []],
    ['taken over', { takeOver: true }, { ...FOREIGN, record: null }, ['apply']],
    ['installed to be handed over', { handOver: true }, { record: null, release: null }, ['apply', 'hand-over']],
    ['handed over later', { handOver: true }, { files: { digest: 'other' } }, ['hand-over']],
    ['installed by Flux already', { handOver: true }, { ...FOREIGN, record: null }, ['hand-over']],
    ['handed over, and its release deleted', { handOver: true }, { record: { handedOver: true }, release: null }, []],
    ['removed', null, {}, ['remove']],
    ['removed after a hand-over', null, { record: { handedOver: true } }, ['forget']],
    ['removed after somebody has reinstalled it', null, FOREIGN, ['forget']],
  ])('%s', (_what, entry, state, steps) => {
    expect(plan(entry, state)).toEqual(steps);
  });

  it.each<[Partial<AddonEntry> | null, State, string]>([
    [{}, FOREIGN, 'quorate did not install it'],
    [{}, { record: { handedOver: true } }, 'has been handed over'],
    [{ namespace: 'other' }, {}, 'is installed as a chart in namespace shop'],
    [{ valuesFiles: ['typo.yaml'] }, MISSING, 'cannot read'],
    [{ ...COPY, version: '2.0.0' }, MISSING, 'cannot read'],
    [null, { record: { podNetwork: true } }, 'is the pod network'],
  ])('refuses %j with %j', (entry, state, message) => {
    expect(() => plan(entry, state)).toThrow(message);
  });

  const renamed = (entries: readonly AddonEntry[], ...records: AddonRecord[]) => {
    const revisions = records.map(({ name, release = name }) => ({ ...REVISION, name: release }));
    const charts = { records, revisions, workloads: { 'Deployment shop/web': { ready: 1, desired: 1 } } };
    const chartFiles = new Map(entries.map(({ name }) => [name, { digest: 'same' }]));
    const spec = makeSpec({ overrides: { addons: [...entries] } });
    return applyAddons.plan(spec, { ...EMPTY_OBSERVATION, charts, chartFiles }).map(({ id }) => id);
  };
  const WEBSHOP = { ...SHOP, name: 'webshop' };

  it('keeps the release of a renamed entry, also if the run is killed between the two records', () => {
    expect(renamed([WEBSHOP], RECORD)).toEqual(['webshop/rename']);
    expect(renamed([{ ...WEBSHOP, namespace: 'shop', version: '2.0.0' }], RECORD)).toEqual(['webshop/rename']);
    expect(renamed([WEBSHOP], RECORD, { ...RECORD, name: 'webshop', release: 'shop' })).toEqual(['shop/forget']);
    expect(renamed([{ ...WEBSHOP, namespace: 'other' }], RECORD)).toEqual(['shop/remove', 'webshop/apply']);
    expect(renamed([{ ...WEBSHOP, chart: 'shop-two' }], RECORD)).toEqual(['shop/remove', 'webshop/apply']);
  });

  it('tells two renamed entries of one chart apart by their values, or refuses', () => {
    const other = { ...SHOP, namespace: 'shop', name: 'other', values: { other: true } };
    const record = { ...RECORD, name: 'other', applied: { ...appliedVersion(other, 'same'), revision: 1 } };
    expect(renamed([WEBSHOP, { ...other, name: 'b' }], RECORD, record)).toEqual(['webshop/rename', 'b/rename']);
    expect(() => renamed([{ ...WEBSHOP, values: {} }], RECORD, record)).toThrow('cannot tell which add-on was renamed');
    expect(() => renamed([WEBSHOP, SHOP], { ...RECORD, name: 'webshop', release: 'shop' })).toThrow(
      'belongs to add-on webshop',
    );
  });

  it('does not exist for a file without the field', () => {
    const ids = UP_PHASES.rest.filter((phase) => phase.appliesTo?.(makeSpec())).map(({ id }) => id);
    expect(ids.filter((id) => /^(prepare|apply)-addons$/.test(id))).toEqual([]);
    expect(evaluate([listedAddonsRun], makeSpec(), observed({}))).toEqual([]);
  });

  it('is not taken for empty when the cluster cannot be read', () => {
    const charts = { ...NO_CHARTS, problem: 'forbidden' };
    expect(whyUnplanned(applyAddons, { ...EMPTY_OBSERVATION, charts })).toBe('cannot read the add-ons: forbidden');
    expect(whyUnplanned(applyAddons, { ...EMPTY_OBSERVATION, kube: API_DOWN })).toMatch(/^cannot read the API/);
  });

  it('comes last in up, also on an adopted cluster, and is no part of recoveries', () => {
    const adopted = makeSpec({ overrides: { addons: [SHOP], adopted: { id: 'id', ca: 'ca', level: 'operate' } } });
    expect(UP_PHASES.rest.filter((phase) => phase.appliesTo?.(adopted)).at(-1)?.id).toBe(applyAddons.id);
    expect(PHASES.map(({ id }) => id)).not.toContain(applyAddons.id);
  });
});

describe('the health of an add-on', () => {
  it.each<[State, string]>([
    [{}, 'ok 1 add-on'],
    [{ ready: 0 }, 'failed shop: Deployment shop/web has 0 of 1 pods ready'],
    [{ record: null }, 'failed shop: not installed'],
    [{ record: { handedOver: true }, ready: 0 }, 'ok 0 add-ons; handed over: shop'],
  ])('with %j', (state, text) => {
    const { state: verdict, detail } = resultOf(listedAddonsRun, specWith({}), observed(state));
    expect(`${verdict} ${detail}`).toBe(text);
  });
});

describe('a removal', () => {
  it('takes claims away from the StatefulSet that they would be deleted with', async () => {
    const owner = { kind: 'StatefulSet', name: 'db' };
    const claim = (name: string, ...ownerReferences: object[]) => ({ metadata: { name, ownerReferences } });
    const body = {
      resources: [{ name: 'statefulsets', kind: 'StatefulSet', namespaced: true }],
      items: [claim('data-db-0', owner), claim('other', { ...owner, name: 'other' })],
    };
    const ctx = silentContext();
    const { kube, requests, close } = await startApi(ctx, () => ({ body }));
    await disownClaims(resourcesOf(apiOf(ctx, () => kube)), [
      { ...owner, apiVersion: 'apps/v1', namespace: 'shop' },
    ]).finally(close);
    expect(requests.filter(({ method }) => method === 'PATCH').map(({ path, body: sent }) => [path, sent])).toEqual([
      [
        '/apis/apps/v1/namespaces/shop/statefulsets/db',
        { spec: { persistentVolumeClaimRetentionPolicy: { whenDeleted: 'Retain' } } },
      ],
      ['/api/v1/namespaces/shop/persistentvolumeclaims/data-db-0', { metadata: { ownerReferences: [] } }],
    ]);
  });
});
