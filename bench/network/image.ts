// An image with the tools of the measurement, from Debian's packages.
import { mkdir, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { extractPackagePrograms } from '../../src/artifacts/build/debian-programs.ts';
import { layerEntries } from '../../src/artifacts/build/images.ts';
import { withCacheLock } from '../../src/artifacts/cache.ts';
import { imageArchive, tarStream } from '../../src/artifacts/oci.ts';
import { goArch } from '../../src/artifacts/platform.ts';
import type { Context } from '../../src/core/context.ts';
import type { Machine } from '../../src/machines/machine.ts';

export const IMAGE = 'quorate.local/network-bench:1';
const PACKAGES = ['iperf3', 'sockperf'];

/** Writes the image as an archive. Throws ARTIFACT_UNAVAILABLE without a package mirror. */
export async function writeImage(ctx: Context, path: string): Promise<void> {
  await mkdir(dirname(path), { recursive: true });
  await withCacheLock(ctx, async () => {
    const layer = layerEntries(await extractPackagePrograms(ctx, 'network-bench', PACKAGES));
    const config = { reference: IMAGE, architecture: goArch(), entrypoint: [], cmd: ['iperf3', '-s'] };
    await writeFile(path, tarStream((await imageArchive(config, layer)).entries));
  });
}

/** Gives a machine's containerd the image, as no registry has it. */
export async function loadImage(ctx: Context, machine: Machine, path: string): Promise<void> {
  const remote = '/var/tmp/network-bench.tar';
  await machine.upload(ctx, path, remote, 0o600);
  await machine.exec(ctx, ['ctr', '-n', 'k8s.io', 'images', 'import', remote], { timeoutMs: 120_000 });
  await machine.exec(ctx, ['rm', remote]);
}
