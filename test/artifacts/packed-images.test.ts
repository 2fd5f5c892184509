// Images that are packed from Debian packages: their programs run with nothing else around them.

import { execFileSync, spawnSync } from 'node:child_process';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it, vi } from 'vitest';
import { CILIUM_PROJECT } from '../../src/artifacts/addons/cilium.ts';
import { fetchSourceCode, imageRecipe, prepareImage } from '../../src/artifacts/build/index.ts';
import { componentVersions, imageReference } from '../../src/artifacts/catalog.ts';
import { archiveDigest, blobPath } from '../../src/artifacts/oci.ts';
import type { ImageArtifact } from '../../src/artifacts/types.ts';
import { silentContext } from '../../src/core/context.ts';
import { debianCodename, writeAptSources } from '../../src/machines/packages/debian.ts';
import { LOCAL_SYSTEMS, type LocalSystem } from '../../src/spec/types.ts';
import { DEFAULT_KUBERNETES_VERSION } from '../../src/spec/versions/releases.ts';

const VERSIONS = componentVersions(DEFAULT_KUBERNETES_VERSION);
/** As the agent does it: pkg/datapath/loader/compile.go. */
const COMPILE =
  'cd /var/lib/cilium/bpf && clang -I. -Iinclude -g -O2 --target=bpf -std=gnu99 -nostdinc -mcpu=v3 -c bpf_lxc.c -o -';
/** A page of httpd that never responds. */
const HANGING_CGI = String.raw`mkdir /etc/cgi-bin; printf '#!/bin/sh\nsleep 999' > /etc/cgi-bin/hang; chmod +x /etc/cgi-bin/hang`;
const PATH = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';

const ctx = silentContext();
const scratch: string[] = [];

/** Packs everything but the compiled programs, with the packages of a release. `root` is the unpacked layer. */
async function pack(name: 'cilium' | 'busybox', system: LocalSystem) {
  const directory = await mkdtemp(join(tmpdir(), 'quorate-packed-'));
  scratch.push(directory);
  const [sources, root] = [join(directory, 'sources'), join(directory, 'root')];
  await Promise.all([sources, root].map((path) => mkdir(path)));
  await writeAptSources(await debianCodename(system), sources);
  const settings = join(directory, 'apt.conf');
  await writeFile(settings, `Dir::Etc::SourceList "/dev/null";\nDir::Etc::SourceParts "${sources}";\n`);
  vi.stubEnv('APT_CONFIG', settings);
  vi.stubEnv('QUORATE_CACHE_DIR', directory);
  const reference = imageReference(name, DEFAULT_KUBERNETES_VERSION);
  const image: ImageArtifact = { kind: 'image', name, version: VERSIONS[name], reference };
  const recipe = { ...(imageRecipe(name) ?? expect.fail(name)), files: [] };
  const finish = await prepareImage(ctx, image, recipe, () => fetchSourceCode(ctx, CILIUM_PROJECT));
  const { path } = await finish(new Map());
  const digest = (await archiveDigest(path)) ?? '';
  const read = (blob: string) => JSON.parse(execFileSync('tar', ['-xOf', path, blob]).toString());
  const { layers, config } = read(blobPath({ digest }));
  execFileSync('sh', ['-c', 'tar -xOf "$1" "$2" | tar -x -C "$3"', 'sh', path, blobPath(layers[0]), root]);
  return { root, digest, config: read(blobPath(config)).config };
}

afterAll(async () => {
  vi.unstubAllEnvs();
  for (const path of scratch) await rm(path, { recursive: true, force: true });
});

describe('the image of Cilium', () => {
  it.each(LOCAL_SYSTEMS)('has everything that the agent runs, from packages of %s', async (system) => {
    const { root, digest } = await pack('cilium', system);
    const run = (script: string) =>
      execFileSync('chroot', [root, '/bin/sh', '-c', script], { env: { PATH }, stdio: 'pipe' });
    expect(run(COMPILE).subarray(1, 4).toString()).toBe('ELF');
    for (const program of ['iptables', 'ip6tables-restore'])
      expect(run(`${program} --version`).toString()).toContain('nf_tables');
    for (const program of ['ipset --version', 'ip -V', 'nsenter --version', 'mount --version', 'modprobe --version'])
      expect(run(program).toString()).not.toBe('');
    expect((await pack('cilium', system)).digest).toBe(digest);
  });
});

describe('the image of busybox', () => {
  it.each(LOCAL_SYSTEMS)("runs commands as upstream's does, from packages of %s", async (system) => {
    const { root, config } = await pack('busybox', system);
    // Servers end with the PID namespace. The network namespace has only loopback.
    const isolated = ['--net', '--pid', '--fork', '--mount', `--root=${root}`];
    const run = (...argv: string[]) =>
      spawnSync('unshare', [...isolated, ...argv], { env: { PATH }, encoding: 'utf8' });
    execFileSync('sh', ['-c', 'mkdir "$1/dev" && : > "$1/dev/null"', 'sh', root]);

    // Without an entry point, the arguments of `kubectl run -- sleep 9` are the command.
    expect([config.Entrypoint ?? [], config.Cmd]).toEqual([[], ['sh']]);
    expect(run('sleep', '0')).toMatchObject({ status: 0 });
    const unlinked = 'for name in $(busybox --list); do [ -x "/bin/$name" ] || echo "$name"; done';
    expect(run('/bin/sh', '-c', unlinked)).toMatchObject({ status: 0, stdout: '', stderr: '' });

    const serving = 'ip link set lo up; echo 127.0.0.1 web > /etc/hosts; httpd -p 80 -h /etc';
    const page = run('sh', '-c', `${serving}; wget -q -T 60 -O - http://web/hosts`);
    expect(page).toMatchObject({ status: 0, stdout: '127.0.0.1 web\n' });
    const hanging = run('sh', '-c', `${serving}; ${HANGING_CGI}; wget -T 1 -O - http://web/cgi-bin/hang`);
    expect(hanging.stderr).toMatch(/timed out/);
    expect(hanging.stderr).not.toContain('Retrying');
  });
});
