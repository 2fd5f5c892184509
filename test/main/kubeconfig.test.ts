import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { mergeKubeconfig } from '../../src/cli/kubeconfig/merge.ts';
import { writeYaml } from '../../src/core/formats/yaml.ts';
import { useDirectory } from '../helpers/system/directory.ts';
import { cachedBinaries } from '../support/cached-binaries.ts';

/** YAML 1.1, which kubectl reads, does not take these for text. */
const TRAPS = ['on', '1.30', '0x1f', '1_000', '12:30:45', '2026-12-20'];
const file = join(useDirectory(), 'config');

const kubeconfig = (user: string, contexts: readonly string[]): string =>
  writeYaml({
    apiVersion: 'v1',
    kind: 'Config',
    clusters: [{ name: user, cluster: { server: 'https://prod:6443' } }],
    users: [{ name: user, user: { token: 't' } }],
    contexts: contexts.map((name) => ({ name, context: { cluster: user, user } })),
    'current-context': user,
  });

it.each(cachedBinaries('kubectl'))('kubectl $version reads every entry of a merged kubeconfig', async ({ path }) => {
  writeFileSync(file, kubeconfig('on', TRAPS));
  await mergeKubeconfig(file, kubeconfig('quorate-demo', ['quorate-demo']));
  const argv = ['--kubeconfig', file, 'config', 'get-contexts', '--output', 'name'];
  const names = execFileSync(path, argv, { encoding: 'utf8' }).trim().split('\n');
  expect(names.sort()).toEqual([...TRAPS, 'quorate-demo'].sort());
});
