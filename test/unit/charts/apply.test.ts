// Manifests against a simulated API. Charts need Helm: test/contract/helm.test.ts.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import type { AddonEntry } from '../../../src/spec/charts.ts';
import { api, CLAIM, directory, inShop, map, up, useSimulatedApi } from '../../helpers/simulated-addons.ts';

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

  it('take over an object only with takeOver, and leave one that another entry lists', async () => {
    api.objects.set('configmaps/shop/a', { metadata: { name: 'a' } });
    await expect(up(entry(map('a')))).rejects.toThrow('quorate did not apply them');
    await up({ ...entry(map('a')), takeOver: true }, entry(map('a'), 'second'));
    await up(entry(map('a')));
    expect(inShop()).toEqual(['a']);
    await up();
    expect(inShop()).toEqual([]);
  });
});
