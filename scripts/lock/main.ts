// `make lock`: writes the lock file from upstream's servers. Usage: main.ts [KUBERNETES_VERSION | CLUSTER_FILE]…

import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { supportedKubernetesVersions } from '../../src/artifacts/catalog.ts';
import { readLock } from '../../src/artifacts/lock.ts';
import { discoverRelease } from '../../src/artifacts/releases/learn.ts';
import { silentContext } from '../../src/core/context.ts';
import { writeAtomic } from '../../src/core/files/atomic-file.ts';
import { DEFAULTS } from '../../src/spec/defaults.ts';
import { loadSpec } from '../../src/spec/load.ts';
import { updateLock } from './update.ts';

const listed = supportedKubernetesVersions();
const names = process.argv.length > 2 ? process.argv.slice(2) : listed;
if (names.some((name) => !listed.includes(name) && !/\.ya?ml$/.test(name))) {
  console.error(`lock: only cluster files and these releases can be locked: ${listed.join(' ')}`);
  process.exit(2);
}
const path = process.env.QUORATE_LOCK_FILE || 'src/artifacts/lock.json';
await writeFile(path, '', { flag: 'a' });
const cache = await mkdtemp(join(tmpdir(), 'quorate-lock-'));
process.env.QUORATE_CACHE_DIR = cache;
try {
  const files = await Promise.all(names.filter((name) => !listed.includes(name)).map((name) => loadSpec(name)));
  // A release runs with its own components in older clusters, and with the pins of `init` in new ones.
  const releases = names
    .filter((name) => listed.includes(name))
    .flatMap((kubernetesVersion) => [{}, { runc: DEFAULTS.runc }].map((versions) => ({ kubernetesVersion, versions })));
  const clusters = [...releases, ...files.map(({ spec }) => spec)];
  for (const { kubernetesVersion } of clusters) await discoverRelease(silentContext(), kubernetesVersion);
  const { lock, problems } = await updateLock(silentContext(), readLock(path), clusters, (name) => console.log(name));
  await writeAtomic(path, `${JSON.stringify(lock, null, 2)}\n`, 0o644);
  for (const problem of problems) console.error(`not verified: ${problem}`);
  console.log(`${path} pins ${Object.keys(lock.files).length} files and ${Object.keys(lock.images).length} images`);
  process.exitCode = problems.length === 0 ? 0 : 1;
} finally {
  await rm(cache, { recursive: true, force: true });
}
