// The load client on ConfigMaps of its own, until a test ends it.
import { readFile } from 'node:fs/promises';
import { expect } from 'vitest';
import { apply, get, kubeconfigPath, kubectl, type List } from '../kubectl.ts';
import { until } from '../wait.ts';
import { type Load, lostWrites, startLoad, targetsOf } from './load-client.ts';

export interface Writer extends Load {
  /** Ends it, if it still runs; fails when an acknowledged write is gone. */
  expectNothingLost(): Promise<void>;
}

/** Creates the empty ConfigMaps that a load of this name writes to. */
export async function createTargets(name: string): Promise<readonly string[]> {
  const targets = targetsOf(name);
  // A machine may have been killed a moment ago.
  await until('the API takes writes', async () => {
    await kubectl(['delete', 'configmap', ...targets, '--ignore-not-found']);
    await apply(...targets.map((target) => ({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: target } })));
    return true;
  });
  return targets;
}

/** Starts to read and write through the virtual IP. */
export async function startWriting(name: string): Promise<Writer> {
  const targets = await createTargets(name);
  const load = startLoad(await readFile(await kubeconfigPath(), 'utf8'), name);
  return {
    ...load,
    expectNothingLost: async () => {
      const report = await load.stop();
      const { items } = await get<List<{ data?: Record<string, string> }>>('configmap', ...targets);
      expect(lostWrites(report, Object.assign({}, ...items.map(({ data }) => data)))).toEqual([]);
      expect(report.acknowledged.length).toBeGreaterThan(0);
      await kubectl(['delete', 'configmap', ...targets]);
    },
  };
}
