// Manifests against a simulated API. Charts need Helm: test/addons/helm.test.ts.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { maskOf, readContent } from '../../../src/charts/content.ts';
import { definitionWarnings } from '../../../src/charts/definitions.ts';
import type { AddonEntry } from '../../../src/spec/settings/charts.ts';
import { api, CLAIM, directory, inShop, map, secret, up, useSimulatedApi } from '../../helpers/api/simulated-addons.ts';
import { makeSpec } from '../../helpers/spec/spec.ts';

useSimulatedApi();

describe('manifests', () => {
  const entry = (text: string, name = 'shop'): AddonEntry => {
    writeFileSync(join(directory, `${name}.yaml`), text);
    return { name, namespace: 'shop', manifests: [`${name}.yaml`] };
  };

  it('are applied, pruned, rolled back and removed, and their volume stays', async () => {
    await up(entry(map('a') + map('b') + CLAIM));
    expect(await up(entry(map('a') + map('b') + CLAIM))).toBe('');
    expect(await up(entry(map('a', 'two')))).toContain('- ConfigMap b');
    expect(inShop()).toEqual(['a', 'data']);
    await expect(up(entry(map('a', 'three') + map('c') + map('bad')))).rejects.toThrow('was rolled back');
    expect(api.objects.get('configmaps/shop/a')?.data).toEqual({ key: 'two' });
    expect(inShop()).toEqual(['a', 'data']);
    expect(await up(entry(map('a', 'two')))).toBe('');
    await up();
    expect([...api.objects.keys()]).toEqual(['namespaces//shop', 'persistentvolumeclaims/shop/data']);
  });

  it('keep their objects when the entry is renamed, or when an object moves to a later entry', async () => {
    await up(entry(map('a') + map('b')));
    const uids = () =>
      ['a', 'b'].map((name) => JSON.stringify(api.objects.get(`configmaps/shop/${name}`)).match(/"uid":"(.*?)"/)?.[1]);
    const before = uids();
    expect(await up(entry(map('a') + map('b'), 'webshop'))).toContain('ConfigMap shop/a stays, in add-on webshop');
    await up(entry(map('a'), 'webshop'), entry(map('b'), 'later'));
    expect([uids(), before.includes(undefined)]).toEqual([before, false]);
  });

  it('are not removed if the entry that replaces them is invalid', async () => {
    await up(entry(map('a')));
    await expect(up(entry(map('bad'), 'next'))).rejects.toThrow('so nothing was removed');
    expect(inShop()).toEqual(['a']);
  });

  it('keep a Secret only together with a claim', async () => {
    await up(entry(secret('one', 'a') + map('a')));
    await up(entry(secret('two', 'a') + map('a') + CLAIM));
    expect(await up()).toContain('Secret two is kept');
    expect(inShop()).toEqual(['data', 'two']);
  });

  it('mask a numeric password that the API quotes', async () => {
    await expect(up(entry(secret('bad', '73920184')))).rejects.toThrow(/Invalid value: \{"password":\[redacted\]/);
  });

  it('take over an object only with takeOver, and leave one that another entry lists', async () => {
    api.objects.set('configmaps/shop/a', { metadata: { name: 'a' } });
    await expect(up(entry(map('a')))).rejects.toThrow('quorate did not apply them');
    await up({ ...entry(map('a')), takeOver: true });
    await up(entry(map('a')), entry(map('a'), 'second'));
    await up(entry(map('a')));
    expect(inShop()).toEqual(['a']);
    await up();
    expect(inShop()).toEqual([]);
  });
});

it('masks numbers as Go prints them, and short values of Secrets', async () => {
  const { mask } = await readContent(makeSpec(), {
    name: 'a',
    chart: 'a',
    repository: 'https://a',
    values: { pin: 73920184 },
  });
  expect(mask('got 7.3920184e+07, 73920184')).toBe('got [redacted], [redacted]');
  const pin = { apiVersion: 'v1', kind: 'Secret', metadata: { name: 'a' }, stringData: { pin: 4711 } };
  expect(maskOf([], [pin])('got &value.valueUnstructured{Value:4711}')).not.toContain('4711');
});

it('warns of what a definition loses', async () => {
  const definition = (...versions: [name: string, properties: object][]) => ({
    ...{ apiVersion: 'apiextensions.k8s.io/v1', kind: 'CustomResourceDefinition', metadata: { name: 'orders' } },
    spec: {
      versions: versions.map(([name, properties]) => ({
        name,
        served: true,
        schema: { openAPIV3Schema: { properties } },
      })),
    },
  });
  const live = definition(
    ['v1', { spec: { properties: { a: {}, tls: { properties: { b: {} } } } } }],
    ['v2', { spec: {} }],
  );
  const tools = { request: async () => live } as never;
  expect(await definitionWarnings(tools, [definition(['v1', { spec: { properties: { a: {} } } }])], [])).toEqual([
    expect.stringContaining('orders loses v1 spec.tls, v2:'),
  ]);
  expect(await definitionWarnings(tools, [live], [live])).toEqual([]);
});
