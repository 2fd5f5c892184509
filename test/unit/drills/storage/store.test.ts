import { mkdirSync, readdirSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { clusterDrillsDir } from '../../../../src/core/files/paths.ts';
import { processIdentity } from '../../../../src/core/processes/process.ts';
import {
  createRun,
  findRun,
  KEPT_RUNS,
  type ManifestInput,
  pruneRuns,
  runIds,
  saveManifest,
} from '../../../../src/drills/storage/store.ts';
import { useDirectory } from '../../../helpers/system/directory.ts';

const dir = useDirectory('QUORATE_STATE_DIR');

const input = async (cluster: string, startedAt: string): Promise<ManifestInput> => ({
  cluster,
  profile: 'default',
  kubernetesVersion: 'v1.36.3',
  environment: '2 cores',
  seed: 7,
  repeat: 1,
  scenarios: [],
  startedAt,
  operator: await processIdentity(process.pid),
});
const create = async (cluster: string, startedAt: string) => createRun(await input(cluster, startedAt));
const minute = (n: number) => new Date(Date.parse('2026-11-21T21:00:00Z') + n * 60_000).toISOString();

describe('the store of drills', () => {
  it('makes a directory for each run that only its owner can enter, with a manifest that only they can read', async () => {
    const { directory, manifest } = await create('demo', minute(36));
    expect(manifest.id).toBe('20261121T213600Z-demo');
    expect(directory).toBe(join(dir, 'drills', 'demo', manifest.id));
    expect(statSync(directory).mode & 0o777).toBe(0o700);
    expect(statSync(clusterDrillsDir('demo')).mode & 0o777).toBe(0o700);
    expect(statSync(join(directory, 'run.json')).mode & 0o777).toBe(0o600);
  });

  it('tells two runs of one second apart', async () => {
    const ids = [await create('demo', minute(1)), await create('demo', minute(1))].map(({ manifest }) => manifest.id);
    expect(ids).toEqual(['20261121T210100Z-demo', '20261121T210100Z-demo-2']);
  });

  it('replaces a manifest and leaves no other file behind', async () => {
    const run = await create('demo', minute(1));
    await saveManifest({ ...run, manifest: { ...run.manifest, outcome: 'done', endedAt: minute(2) } });
    expect((await findRun('latest')).manifest).toMatchObject({ outcome: 'done', endedAt: minute(2) });
    expect(readdirSync(run.directory)).toEqual(['run.json']);
  });

  it('finds a run by its id, by a unique prefix, or as the latest', async () => {
    await create('demo', minute(1));
    await create('lab', minute(2));
    const find = async (word: string, cluster?: string) => (await findRun(word, cluster)).manifest.id;
    expect(await find('20261121T210100Z-demo')).toBe('20261121T210100Z-demo');
    expect(await find('20261121T2102')).toBe('20261121T210200Z-lab');
    expect(await find('latest')).toBe('20261121T210200Z-lab');
    expect(await find('latest', 'demo')).toBe('20261121T210100Z-demo');
    expect(await runIds()).toEqual(['20261121T210200Z-lab', '20261121T210100Z-demo']);
  });

  it('prefers an exact id to a prefix of another id', async () => {
    await create('demo', minute(1));
    await create('demo', minute(1));
    expect((await findRun('20261121T210100Z-demo')).manifest.id).toBe('20261121T210100Z-demo');
  });

  it('refuses unknown and ambiguous ids, and paths', async () => {
    await create('demo', minute(1));
    await create('demo', minute(2));
    await expect(findRun('2026')).rejects.toMatchObject({
      code: 'DRILL_RUN_NOT_FOUND',
      message: expect.stringContaining('matches 2 runs'),
      hint: 'give a longer prefix of the run id, or use latest',
    });
    await expect(findRun('../demo')).rejects.toMatchObject({
      code: 'DRILL_RUN_NOT_FOUND',
      hint: expect.stringContaining('20261121T210200Z-demo'),
    });
    await expect(findRun('latest', 'nowhere')).rejects.toMatchObject({ code: 'DRILL_RUN_NOT_FOUND' });
  });

  it.each([
    ['no JSON', '{"version": 1'],
    ['another version', '{"version": 99, "scenarios": []}'],
    ['no scenarios', '{"version": 1}'],
  ])('says that a manifest is damaged: %s', async (_name, text) => {
    const { directory } = await create('demo', minute(1));
    writeFileSync(join(directory, 'run.json'), text);
    await expect(findRun('latest')).rejects.toMatchObject({ code: 'DRILL_RUN_DAMAGED' });
  });

  it('removes the oldest runs of a cluster, never the own one or those of another cluster', async () => {
    const own = await create('demo', minute(0));
    for (let n = 1; n <= KEPT_RUNS + 1; n++) mkdirSync(join(clusterDrillsDir('demo'), `20261121T22${n + 10}00Z-demo`));
    await create('lab', minute(1));
    const removed = await pruneRuns('demo', own.manifest.id);
    expect(removed).toEqual(['20261121T221200Z-demo', '20261121T221100Z-demo']);
    expect(await runIds('demo')).toHaveLength(KEPT_RUNS);
    expect(await runIds('demo')).toContain(own.manifest.id);
    expect(await runIds('lab')).toHaveLength(1);
  });
});
