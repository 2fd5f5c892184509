import { mkdtemp, rename, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { findSpec } from '../../../../src/cli/options/cluster-file.ts';
import { renderClusterYaml } from '../../../../src/spec/init.ts';

let directory = '';
const before = process.cwd();

/** A checkout in which somebody has written a cluster.yaml, on a host without clusters. */
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'quorate-find-'));
  vi.stubEnv('QUORATE_STATE_DIR', directory);
  process.chdir(directory);
});
afterEach(async () => {
  process.chdir(before);
  vi.unstubAllEnvs();
  await rm(directory, { recursive: true, force: true });
});

it('uses ./cluster.yaml, or the demo if it is named or there is no file', async () => {
  const nameOf = async (options: Parameters<typeof findSpec>[0]) => (await findSpec(options)).spec.name;
  expect(await nameOf({})).toBe('demo');
  await writeFile('cluster.yaml', renderClusterYaml({ name: 'lab' }));
  expect(await nameOf({})).toBe('lab');
  expect(await nameOf({ cluster: 'demo' })).toBe('demo');
  await expect(findSpec({ cluster: 'other' })).rejects.toMatchObject({ code: 'CLUSTER_NOT_FOUND' });
});

it('does not fall back to the demo for a broken link', async () => {
  await symlink('../prod/cluster.yaml', 'cluster.yaml');
  await expect(findSpec({})).rejects.toMatchObject({
    code: 'SPEC_NOT_FOUND',
    message: 'cluster.yaml is a link to ../prod/cluster.yaml, which does not exist',
  });
});

it.each(['cluster.yml', 'cluster.yaml.txt', 'Cluster.YAML'])('says that %s is not used', async (name) => {
  await writeFile('cluster.yml', 'nodes: []\n');
  expect((await findSpec({})).warnings).toEqual([]);
  await writeFile('new', renderClusterYaml({ name: 'lab' }));
  await rename('new', name);
  const { spec, warnings } = await findSpec({});
  expect(spec.name).toBe('demo');
  expect(warnings).toMatchObject([{ kind: 'warning', path: name, fix: `rename it, or pass -f ${name}` }]);
});

it('takes the demo on one machine with --single, unless a file or a running demo says otherwise', async () => {
  const { spec } = await findSpec({ single: true });
  expect(spec).toMatchObject({ name: 'demo', machines: [{ name: 'cp1', takesWorkloads: true }] });
  await writeFile('cluster.yaml', renderClusterYaml({ name: 'lab' }));
  await expect(findSpec({ single: true })).rejects.toMatchObject({
    code: 'USAGE',
    hint: expect.stringContaining('quorate init --single -f single.yaml'),
  });
});
