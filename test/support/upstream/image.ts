// agnhost with the shell, curl and nc of upstream's image, which Kubernetes' tests of networks run in pods.
import { stat, writeFile } from 'node:fs/promises';
import { extractPackagePrograms } from '../../../src/artifacts/build/debian-programs.ts';
import { layerEntries } from '../../../src/artifacts/build/images.ts';
import { binaryKey, cachePath, withCacheLock } from '../../../src/artifacts/cache.ts';
import { AGNHOST_VERSION } from '../../../src/artifacts/catalog.ts';
import { fileEntry, imageArchive, isLocallyBuilt, linkEntry, tarStream } from '../../../src/artifacts/oci.ts';
import { goArch } from '../../../src/artifacts/platform.ts';
import { silentContext } from '../../../src/core/context.ts';
import { artifactPath } from '../artifacts.ts';
import { AGNHOST } from '../image.ts';

const PACKAGES = ['dash', 'coreutils', 'grep', 'curl', 'netcat-openbsd'];

/** Returns the path of an archive: upstream's own, or `path`. */
export async function agnhostWithTools(path: string): Promise<string> {
  const cached = await artifactPath('agnhost');
  if (!(await isLocallyBuilt(cached))) return cached;
  const ctx = silentContext();
  const binary = cachePath(binaryKey({ name: 'agnhost', version: AGNHOST_VERSION }));
  await withCacheLock(ctx, async () => {
    const layer = layerEntries([
      ...(await extractPackagePrograms(ctx, 'agnhost', PACKAGES)),
      fileEntry('agnhost', binary, (await stat(binary)).size, 0o755),
      linkEntry('usr/bin/nc', 'nc.openbsd'),
    ]);
    const config = { reference: AGNHOST, architecture: goArch(), entrypoint: ['/agnhost'], cmd: ['pause'] };
    await writeFile(path, tarStream((await imageArchive(config, layer)).entries));
  });
  return path;
}
