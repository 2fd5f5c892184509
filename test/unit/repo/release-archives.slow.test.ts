// `make release` against a mirror on loopback, whose programs are only headers.
import { createHash } from 'node:crypto';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { execa } from 'execa';
import { afterEach, expect, it, vi } from 'vitest';
import { writeRelease } from '../../../scripts/release/archives.ts';
import { NODE_VERSION, PLATFORMS, type Platform } from '../../../scripts/release/node.ts';
import { silentContext } from '../../../src/core/context.ts';
import { packFiles } from '../../../src/core/formats/tar.ts';
import { startServer } from '../../helpers/artifacts/downloads.ts';
import { useFileDirectory } from '../../helpers/system/directory.ts';

const ALL = Object.keys(PLATFORMS) as Platform[];
const home = useFileDirectory();
const sha256 = (data: Uint8Array) => createHash('sha256').update(data).digest('hex');
afterEach(() => vi.unstubAllEnvs());

function programFor(platform: Platform): Buffer {
  const [offset, hex] = PLATFORMS[platform].header;
  return Buffer.concat([Buffer.alloc(offset), Buffer.from(hex, 'hex'), Buffer.from(platform)]);
}

async function tarGz(top: string, files: Readonly<Record<string, string | Uint8Array>>): Promise<Buffer> {
  const entries = Object.entries(files).map(([name, content]) => ({ name: `${top}/${name}`, content, mode: 0o755 }));
  return gzipSync(await packFiles(entries));
}

async function release(served = programFor, sumOf = sha256): Promise<string> {
  const directory = mkdtempSync(join(home, 'run-'));
  vi.stubEnv('QUORATE_CACHE_DIR', join(directory, 'cache'));
  const files = new Map<string, Buffer>();
  for (const platform of ALL) {
    const top = `node-${NODE_VERSION}-${PLATFORMS[platform].node}`;
    files.set(`${top}.tar.gz`, await tarGz(top, { 'bin/node': served(platform), LICENSE: 'MIT' }));
  }
  const sums = [...files].map(([name, data]) => `${sumOf(data)}  ${name}\n`).join('');
  const mirror = await startServer(({ url = '' }, response) =>
    response.end(files.get(url.replace(/.*\//, '')) ?? sums),
  );
  const at = (name: string) => join(directory, name);
  const [npmPackage, output, scratch] = [at('quorate-9.8.7.tgz'), at('output'), at('scratch')];
  const licences = { 'dist/package/THIRD-PARTY-LICENSES.txt': 'yaml 2.9.1 (ISC)\n====\n' };
  writeFileSync(
    npmPackage,
    await tarGz('package', { 'package.json': '{"version":"9.8.7"}', quorate: '', ...licences }),
  );
  for (const path of [output, scratch]) mkdirSync(path);
  try {
    await writeRelease(silentContext(), {
      npmPackage,
      platforms: ALL,
      nodeFrom: `http://127.0.0.1:${mirror.port}`,
      output,
      scratch,
    });
  } finally {
    await mirror.close();
  }
  return output;
}

it('has an archive with its own Node.js for each platform, with checksums and an SBOM', async () => {
  const cwd = await release();
  const checked = (await execa('sha256sum', ['-c', 'SHA256SUMS'], { cwd })).stdout.split('\n');
  expect(checked).toHaveLength(readdirSync(cwd).length - 1);
  expect(checked).toContain('quorate-9.8.7.tgz: OK');
  for (const platform of ALL) {
    const name = `quorate-9.8.7-${platform}`;
    await execa('tar', ['-xzf', `${name}.tar.gz`], { cwd });
    expect(readFileSync(join(cwd, name, 'bin/node'))).toEqual(programFor(platform));
    const { components } = JSON.parse(readFileSync(join(cwd, `${name}.tar.gz.cdx.json`), 'utf8'));
    expect(components).toMatchObject([
      { name: 'quorate', version: '9.8.7', components: [{ purl: 'pkg:npm/yaml@2.9.1' }] },
      { name: 'node', hashes: [{ content: sha256(programFor(platform)) }] },
    ]);
  }
});

it('gives the same archive twice', async () => {
  const archive = async () => readFileSync(join(await release(), 'quorate-9.8.7-linux-arm64.tar.gz'));
  expect(await archive()).toEqual(await archive());
});

it('refuses a Node.js for another processor, and one with a wrong checksum', async () => {
  await expect(release(() => programFor('linux-amd64'))).rejects.toThrow('has no Node.js for linux-arm64');
  await expect(release(programFor, () => '0'.repeat(64))).rejects.toThrow(/sha256/);
});
