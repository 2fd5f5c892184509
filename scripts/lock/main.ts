// `make lock`: writes the lock file from upstream's servers. Usage: main.ts [KUBERNETES_VERSION…]
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { supportedKubernetesVersions } from '../../src/artifacts/catalog.ts';
import { readLock } from '../../src/artifacts/lock.ts';
import { writeAtomic } from '../../src/core/atomic-file.ts';
import { silentContext } from '../../src/core/context.ts';
import { updateLock } from './update.ts';

const listed = supportedKubernetesVersions();
const versions = process.argv.length > 2 ? process.argv.slice(2) : listed;
if (versions.some((version) => !listed.includes(version))) {
  console.error(`lock: only these releases can be locked: ${listed.join(' ')}`);
  process.exit(2);
}
const path = process.env.QUORATE_LOCK_FILE || 'src/artifacts/lock.json';
await writeFile(path, '', { flag: 'a' });
const cache = await mkdtemp(join(tmpdir(), 'quorate-lock-'));
process.env.QUORATE_CACHE_DIR = cache;
try {
  const { lock, problems } = await updateLock(silentContext(), readLock(path), versions, (name) => console.log(name));
  await writeAtomic(path, `${JSON.stringify(lock, null, 2)}\n`, 0o644);
  for (const problem of problems) console.error(`not verified: ${problem}`);
  console.log(`${path} pins ${Object.keys(lock.files).length} files and ${Object.keys(lock.images).length} images`);
  process.exitCode = problems.length === 0 ? 0 : 1;
} finally {
  await rm(cache, { recursive: true, force: true });
}
