// Stand-ins for upstream's test images, for hosts that cannot pull them.
import { stat, writeFile } from 'node:fs/promises';
import { buffer } from 'node:stream/consumers';
import { execa } from 'execa';
import { extractPackagePrograms } from '../../../src/artifacts/build/debian-programs.ts';
import { layerEntries } from '../../../src/artifacts/build/images.ts';
import { binaryKey, cachePath, withCacheLock } from '../../../src/artifacts/cache.ts';
import { AGNHOST_VERSION } from '../../../src/artifacts/catalog.ts';
import {
  fileEntry,
  type ImageConfig,
  imageArchive,
  isLocallyBuilt,
  linkEntry,
  type TarEntry,
  tarStream,
  textEntry,
} from '../../../src/artifacts/oci.ts';
import { goArch } from '../../../src/artifacts/platform.ts';
import { silentContext } from '../../../src/core/context.ts';
import { AGNHOST } from '../applications/image.ts';
import { artifactPath } from '../artifacts.ts';

export interface StandIn extends Omit<ImageConfig, 'architecture'> {
  /** Debian packages. With any, the image also has a shell and BusyBox's commands. */
  readonly packages?: readonly string[];
  readonly files?: readonly TarEntry[];
  /** Paths of the packages that the image does not need. */
  readonly without?: RegExp;
}

export const copyOf = async (source: string, path: string, mode = 0o755): Promise<TarEntry> =>
  fileEntry(path, source, (await stat(source)).size, mode);

/** False on a host that has pulled upstream's agnhost. */
export const needsStandIns = async (): Promise<boolean> =>
  (await isLocallyBuilt(await artifactPath('agnhost'))) === true;

/** Writes the archive to `path`, and returns that. */
export async function packImage({ packages, files = [], without, ...config }: StandIn, path: string): Promise<string> {
  const ctx = silentContext();
  await withCacheLock(ctx, async () => {
    const all = packages && (await extractPackagePrograms(ctx, 'test', ['bash', 'busybox-static', ...packages]));
    const programs = all?.filter((entry) => !without?.test(entry.path));
    const layer = layerEntries([...(programs ? [...(await commands(programs, path)), ...programs] : []), ...files]);
    await writeFile(path, tarStream((await imageArchive({ ...config, architecture: goArch() }, layer)).entries));
  });
  return path;
}

async function commands(programs: readonly TarEntry[], scratch: string): Promise<readonly TarEntry[]> {
  const busybox = programs.find(({ path }) => path === 'usr/bin/busybox');
  if (busybox?.type !== 'file') throw new Error('the package busybox-static has no /usr/bin/busybox');
  await writeFile(scratch, await buffer(busybox.content() as AsyncIterable<Uint8Array>), { mode: 0o700 });
  const { stdout } = await execa(scratch, ['--list'], { argv0: 'busybox' });
  return [
    ...stdout.split('\n').map((name) => linkEntry(`usr/bin/${name}`, 'busybox')),
    // Debian's BusyBox drops variables with a dash in their names. Tests of those run `sh`, and others /bin/sh.
    linkEntry('usr/local/bin/sh', '/usr/bin/bash'),
  ];
}

/** agnhost with the tools and the user of upstream's image. */
export async function agnhostStandIn(): Promise<StandIn> {
  await artifactPath('agnhost');
  return {
    reference: AGNHOST,
    entrypoint: ['/agnhost'],
    cmd: ['pause'],
    packages: ['bind9-dnsutils', 'curl', 'iproute2', 'libc-bin', 'netcat-openbsd', 'socat'],
    files: [
      await copyOf(cachePath(binaryKey({ name: 'agnhost', version: AGNHOST_VERSION })), 'agnhost'),
      linkEntry('agnhost-2', 'agnhost'),
      linkEntry('usr/bin/nc', 'nc.openbsd'),
      // Debian's BusyBox shell would run its own nc, which lacks -v.
      linkEntry('usr/bin/sh', 'bash'),
      { type: 'directory', path: 'uploads', mode: 0o755 },
      textEntry('etc/passwd', 'root:x:0:0::/root:/bin/sh\nuser-defined-in-image:x:1000:1000::/:/bin/sh\n'),
      textEntry(
        'etc/group',
        'root:x:0:\nuser-defined-in-image:x:1000:\ngroup-defined-in-image:x:50000:user-defined-in-image\n',
      ),
    ],
  };
}

/** Returns the path of an archive: upstream's own, or `path`. */
export async function agnhostWithTools(path: string): Promise<string> {
  return (await needsStandIns()) ? packImage(await agnhostStandIn(), path) : artifactPath('agnhost');
}
