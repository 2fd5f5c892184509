// The phases of add-ons against a simulated API. Charts need the real Helm, which QUORATE_HELM names.
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { applyAddons, prepareAddons } from '../../../src/change/phases/listed-addons.ts';
import type { Toolbox } from '../../../src/change/toolbox.ts';
import { observeChartFiles, observeCharts } from '../../../src/cluster/charts/observe.ts';
import { listRevisions } from '../../../src/cluster/charts/releases.ts';
import { apiOf } from '../../../src/cluster/kube/client.ts';
import { EMPTY_OBSERVATION } from '../../../src/cluster/observe/observed.ts';
import { runCommand } from '../../../src/core/command.ts';
import type { AddonEntry } from '../../../src/spec/charts.ts';
import { Collection } from '../../../src/support/collection.ts';
import { learnFromApi } from '../../../src/support/from-api.ts';
import { recordingContext } from '../../helpers/context.ts';
import { startObjectApi } from '../../helpers/object-api.ts';
import { makeSpec } from '../../helpers/spec.ts';
import { until } from '../../support/wait.ts';

const PASSWORD = 'plain-words';
let ctx: ReturnType<typeof recordingContext>;
let api: Awaited<ReturnType<typeof startObjectApi>>;
let directory = '';

beforeEach(async () => {
  ctx = recordingContext();
  api = await startObjectApi(ctx);
  directory = mkdtempSync(join(tmpdir(), 'quorate-apply-'));
  vi.stubEnv('QUORATE_STATE_DIR', join(directory, 'state'));
});

afterEach(() => {
  api.close();
  vi.unstubAllEnvs();
  rmSync(directory, { recursive: true });
});

/** Returns the plan. */
async function up(...addons: AddonEntry[]): Promise<string> {
  const spec = makeSpec({ overrides: { addons, file: join(directory, 'cluster.yaml') } });
  const tools = { fleet: { spec }, kube: async () => api.kube } as unknown as Toolbox;
  const [charts, chartFiles] = [await observeCharts(ctx, api.kube, spec), await observeChartFiles(ctx, spec)];
  const observed = { ...EMPTY_OBSERVATION, charts, chartFiles };
  const lines: unknown[] = [];
  for (const step of applyAddons.plan(spec, observed))
    lines.push(step.id, ...((await step.explain?.(ctx, tools)) ?? []));
  const results: unknown[] = [];
  for (const phase of [prepareAddons, applyAddons])
    for (const step of phase.plan(spec, observed, results)) results.push(await step.run(ctx, tools));
  return lines.map((line) => (typeof line === 'string' ? line : JSON.stringify(line))).join('\n');
}

const inShop = () =>
  [...api.objects.keys()]
    .filter((key) => /^\w+\/shop\/(?!sh\.helm)/.test(key))
    .map((key) => key.split('/')[2])
    .sort();
const object = (kind: string, name: string, rest = '') =>
  `---\napiVersion: v1\nkind: ${kind}\nmetadata: { name: ${name} }\n${rest}\n`;
const map = (name: string, value = 'a') => object('ConfigMap', name, `data: { key: ${value} }`);
const CLAIM = object('PersistentVolumeClaim', 'data');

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

describe.skipIf(!process.env.QUORATE_HELM)('a chart', () => {
  const entry = (maps: string[], more: object = {}): AddonEntry => {
    mkdirSync(join(directory, 'chart/templates'), { recursive: true });
    writeFileSync(join(directory, 'chart/Chart.yaml'), 'apiVersion: v2\nname: shop\nversion: 1.0.0\n');
    const template = `{{ range .Values.maps }}\n${map('{{ . }}', '{{ $.Values.password }}')}{{ end }}\n{{ if .Values.data }}\n${CLAIM}{{ end }}`;
    writeFileSync(join(directory, 'chart/templates/all.yaml'), template);
    return { name: 'shop', chart: 'chart', values: { maps, password: PASSWORD, data: true, ...more } };
  };
  const history = async () =>
    (
      await listRevisions(
        apiOf(ctx, () => api.kube),
        ['shop'],
      )
    )
      .map(({ status }) => status)
      .reverse();

  it('is installed, upgraded, rolled back and removed, and its volume stays', async () => {
    const plans = [await up(entry(['a'])), await up(entry(['a'])), await up(entry(['b'], { data: false }))];
    expect(plans).toEqual([expect.stringContaining('+ ConfigMap a'), '', expect.stringContaining('- ConfigMap a')]);
    expect(inShop()).toEqual(['b', 'data']);
    await expect(up(entry(['c', 'bad']))).rejects.toThrow(/rolled back to revision 2.*\[redacted\]/s);
    expect(inShop()).toEqual(['b', 'data']);
    expect(await history()).toEqual(['superseded', 'superseded', 'failed', 'deployed']);
    expect(await up(entry(['b'], { data: false }))).toBe('');
    expect(JSON.stringify([plans, ctx.events])).not.toContain(PASSWORD);
    await up(entry(['b']));
    await up();
    expect([inShop(), await history()]).toEqual([['data'], []]);
  });

  it.each([
    ['an install', false],
    ['an upgrade', true],
  ])('is repaired after Helm was killed during %s', async (_what, isUpgrade) => {
    if (isUpgrade) await up(entry(['a']));
    const killed = up(entry(['c', 'stuck'])).catch((error: unknown) => api.stuck.push(String(error)));
    expect(await until('Helm waits', async () => api.stuck[0])).toBe('configmaps/shop/stuck');
    // As if quorate had died with Helm: what it writes after the kill is undone.
    const atKill = new Map(api.objects);
    const { stdout: child } = await runCommand(ctx, ['pgrep', '-P', String(process.pid), '-f', directory]);
    process.kill(Number.parseInt(child, 10), 'SIGKILL');
    api.objects.clear();
    await killed;
    api.objects.clear();
    for (const [key, one] of atKill) api.objects.set(key, one);
    expect((await history()).at(-1)).toMatch(/^pending-/);
    await up(entry(['a']));
    expect(inShop()).toEqual(['a', 'data']);
    expect((await history()).at(-1)).toBe('deployed');
  });

  it('stays after a hand-over, and a support bundle knows its password', async () => {
    await up({ ...entry(['a']), handOver: true });
    expect([await up({ ...entry(['b']), handOver: true }), await up()]).toEqual(['', 'shop/forget']);
    expect([inShop(), await history()]).toEqual([['a', 'data'], ['deployed']]);
    const collection = new Collection(ctx);
    await learnFromApi(
      collection,
      apiOf(ctx, () => api.kube),
    );
    expect(collection.secrets.find(PASSWORD)).not.toEqual([]);
  });
});
