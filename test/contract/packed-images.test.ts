// Images that are packed from Debian packages: their programs run with nothing else around them.
import { execFileSync } from 'node:child_process';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it, vi } from 'vitest';
import { fetchSourceCode, imageRecipe, prepareImage, projects } from '../../src/artifacts/build/index.ts';
import { componentVersions, imageReference } from '../../src/artifacts/catalog.ts';
import { archiveDigest, blobPath } from '../../src/artifacts/oci.ts';
import type { ImageArtifact } from '../../src/artifacts/types.ts';
import { silentContext } from '../../src/core/context.ts';
import { debianCodename, writeAptSources } from '../../src/machines/debian.ts';
import { DEFAULT_KUBERNETES_VERSION } from '../../src/spec/releases.ts';
import { LOCAL_SYSTEMS, type LocalSystem } from '../../src/spec/types.ts';

const { cilium: version } = componentVersions(DEFAULT_KUBERNETES_VERSION);
const IMAGE: ImageArtifact = {
  kind: 'image',
  name: 'cilium',
  version,
  reference: imageReference('cilium', DEFAULT_KUBERNETES_VERSION),
};
/** As the agent does it: pkg/datapath/loader/compile.go. */
const COMPILE =
  'cd /var/lib/cilium/bpf && clang -I. -Iinclude -g -O2 --target=bpf -std=gnu99 -nostdinc -mcpu=v3 -c bpf_lxc.c -o -';
const PATH = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';

describe('the image of Cilium', () => {
  const ctx = silentContext();
  const scratch: string[] = [];

  /** Packs everything but the compiled programs, with the packages of a release. Returns the unpacked layer. */
  async function pack(system: LocalSystem): Promise<{ readonly root: string; readonly digest: string }> {
    const directory = await mkdtemp(join(tmpdir(), 'quorate-packed-'));
    scratch.push(directory);
    const [sources, root] = [join(directory, 'sources'), join(directory, 'root')];
    await Promise.all([sources, root].map((path) => mkdir(path)));
    await writeAptSources(await debianCodename(system), sources);
    const settings = join(directory, 'apt.conf');
    await writeFile(settings, `Dir::Etc::SourceList "/dev/null";\nDir::Etc::SourceParts "${sources}";\n`);
    vi.stubEnv('APT_CONFIG', settings);
    vi.stubEnv('QUORATE_CACHE_DIR', directory);
    const recipe = { ...imageRecipe('cilium'), name: 'cilium', files: [], entrypoint: [] };
    const finish = await prepareImage(ctx, IMAGE, recipe, () => fetchSourceCode(ctx, projects.cilium(version)));
    const { path } = await finish(new Map());
    const digest = (await archiveDigest(path)) ?? '';
    const read = (blob: string) => JSON.parse(execFileSync('tar', ['-xOf', path, blob]).toString());
    const [layer] = read(blobPath({ digest })).layers;
    execFileSync('sh', ['-c', 'tar -xOf "$1" "$2" | tar -x -C "$3"', 'sh', path, blobPath(layer), root]);
    return { root, digest };
  }

  afterAll(async () => {
    vi.unstubAllEnvs();
    for (const path of scratch) await rm(path, { recursive: true, force: true });
  });

  it.each(LOCAL_SYSTEMS)('has everything that the agent runs, from packages of %s', async (system) => {
    const { root, digest } = await pack(system);
    const run = (script: string) =>
      execFileSync('chroot', [root, '/bin/sh', '-c', script], { env: { PATH }, stdio: 'pipe' });
    expect(run(COMPILE).subarray(1, 4).toString()).toBe('ELF');
    for (const program of ['iptables', 'ip6tables-restore'])
      expect(run(`${program} --version`).toString()).toContain('nf_tables');
    for (const program of ['ipset --version', 'ip -V', 'nsenter --version', 'mount --version', 'modprobe --version'])
      expect(run(program).toString()).not.toBe('');
    expect((await pack(system)).digest).toBe(digest);
  });
});
