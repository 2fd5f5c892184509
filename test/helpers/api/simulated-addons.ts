// The phases of add-ons against a simulated API.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, vi } from 'vitest';
import { applyAddons, prepareAddons } from '../../../src/change/addons/listed-addons.ts';
import type { Toolbox } from '../../../src/change/plan/toolbox.ts';
import { observeChartFiles, observeCharts } from '../../../src/cluster/addons/charts/observe.ts';
import { EMPTY_OBSERVATION } from '../../../src/cluster/observed.ts';
import type { AddonEntry } from '../../../src/spec/settings/charts.ts';
import { recordingContext } from '../context.ts';
import { makeSpec } from '../spec/spec.ts';
import { startObjectApi } from './object-api.ts';

export let ctx: ReturnType<typeof recordingContext>;
export let api: Awaited<ReturnType<typeof startObjectApi>>;
export let directory = '';

export function useSimulatedApi(): void {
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
}

/** Returns the plan. */
export async function up(...addons: AddonEntry[]): Promise<string> {
  const spec = makeSpec({ overrides: { addons, file: join(directory, 'cluster.yaml') } });
  const tools = { fleet: { spec }, kube: async () => api.kube } as unknown as Toolbox;
  const [charts, chartFiles] = [await observeCharts(ctx, api.kube, spec), await observeChartFiles(ctx, spec)];
  const observed = { ...EMPTY_OBSERVATION, kube: { nodes: [] } as never, charts, chartFiles };
  const lines: unknown[] = [];
  for (const step of applyAddons.plan(spec, observed))
    lines.push(step.id, ...((await step.explain?.(ctx, tools)) ?? []));
  const results: unknown[] = [];
  for (const phase of [prepareAddons, applyAddons])
    for (const step of phase.plan(spec, observed, results)) results.push(await step.run(ctx, tools));
  return lines.map((line) => (typeof line === 'string' ? line : JSON.stringify(line))).join('\n');
}

export const inShop = () =>
  [...api.objects.keys()]
    .filter((key) => /^\w+\/shop\/(?!sh\.helm)/.test(key))
    .map((key) => key.split('/')[2])
    .sort();
const object = (kind: string, name: string, rest = '') =>
  `---\napiVersion: v1\nkind: ${kind}\nmetadata: { name: ${name} }\n${rest}\n`;
export const map = (name: string, value = 'a') => object('ConfigMap', name, `data: { key: ${value} }`);
export const secret = (name: string, value: string) => object('Secret', name, `stringData: { password: ${value} }`);
export const CLAIM = object('PersistentVolumeClaim', 'data');
