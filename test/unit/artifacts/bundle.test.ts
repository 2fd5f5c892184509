import { mkdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { execa } from 'execa';
import { beforeEach, describe, expect, it } from 'vitest';
import { bundledSystems } from '../../../src/artifacts/bundle/format.ts';
import { checkBundle, lazyBundle, openBundle, refuseBadBundle } from '../../../src/artifacts/bundle/open.ts';
import { renderSbom, sbomComponent } from '../../../src/artifacts/bundle/sbom.ts';
import { createSigningKey, readSigningKey } from '../../../src/artifacts/bundle/signature.ts';
import { textFile, type WriteOptions, writeBundle } from '../../../src/artifacts/bundle/write.ts';
import { requiredArtifacts } from '../../../src/artifacts/catalog.ts';
import { goArch } from '../../../src/artifacts/platform.ts';
import type { ErrorCode } from '../../../src/core/error-codes.ts';
import { QuorateError } from '../../../src/core/errors.ts';
import { VERSION } from '../../support/versions.ts';
import { recordingContext, useSandbox } from './support/sandbox.ts';

const FILES = [
  textFile('sbom.cdx.json', '{}\n'),
  textFile('runc/v1.5.2/runc', 'runc\n'),
  textFile('packages/debian-12/Packages', ''),
  textFile('quorate/quorate', '#!/bin/sh\n'),
];

/** The first bytes of a program for 64-bit Arm (elf(5)): 183 is its e_machine. */
const ARM_PROGRAM = Buffer.from([0x7f, 0x45, 0x4c, 0x46, 2, 1, 1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 2, 0, 183, 0]);

describe('a bundle', () => {
  const sandbox = useSandbox();
  let dir = '';
  beforeEach(() => {
    dir = join(sandbox.dir, 'bundle');
  });
  const write = (options?: WriteOptions, files = FILES) => writeBundle(recordingContext().ctx, dir, files, options);
  const open = (keyFile?: string) => openBundle(recordingContext().ctx, dir, keyFile);

  it('has a checksum of every file, which sha256sum accepts', async () => {
    await write();
    const { stdout } = await execa('sha256sum', ['-c', 'SHA256SUMS'], { cwd: dir });
    expect(stdout.split('\n').sort()).toEqual(FILES.map(({ path }) => `${path}: OK`).sort());
    const bundle = await open();
    expect([...bundle.sums.keys()].sort()).toEqual(FILES.map(({ path }) => path).sort());
    expect(bundledSystems(bundle.sums)).toEqual(['debian-12']);
  });

  it('keeps the files that are there when it is written again, and replaces changed ones', async () => {
    await write();
    const [kept, damaged] = [join(dir, 'runc/v1.5.2/runc'), join(dir, 'quorate/quorate')];
    const before = (await stat(kept)).ino;
    await writeFile(damaged, '#!/bin/ss\n');
    await write();
    expect((await stat(kept)).ino).toBe(before);
    expect(await readFile(damaged, 'utf8')).toBe('#!/bin/sh\n');
  });

  it('is refused until it is complete, with a hint on how to resume', async () => {
    const { ctx } = recordingContext();
    const broken = { ...textFile('etcd/v3.7.4/etcd', 'etcd\n'), from: join(sandbox.dir, 'gone') };
    await expect(writeBundle(ctx, dir, [...FILES, broken])).rejects.toThrow('ENOENT');
    await expect(open()).rejects.toMatchObject({
      code: 'BUNDLE_UNFIT',
      message: `${dir} is an unfinished bundle: it has no SHA256SUMS`,
      hint: expect.stringContaining(`quorate artifacts bundle ${dir}`),
    });
  });

  it('is not started on a disk that is too small', async () => {
    await expect(write({ freeBytes: async () => 10 })).rejects.toMatchObject({
      code: 'DISK_FULL',
      message: `${dir} needs 18 B more space, and has 10 B`,
    });
    await expect(stat(join(dir, 'runc'))).rejects.toThrow('ENOENT');
    await write({ freeBytes: async () => 18 });
  });

  it('is not written from a file that has changed since it was stored', async () => {
    const source = join(sandbox.dir, 'etcd');
    await writeFile(source, 'etcx\n');
    const changed = { ...textFile('etcd/v3.7.4/etcd', 'etcd\n'), from: source };
    await expect(write({}, [changed])).rejects.toMatchObject({ code: 'ARTIFACT_CORRUPT' });
  });

  it('is refused when a file is missing, with its name', async () => {
    await write();
    await rm(join(dir, 'runc'), { recursive: true });
    await expect(open()).rejects.toMatchObject({
      code: 'ARTIFACT_CORRUPT',
      message: expect.stringContaining(`${join(dir, 'runc/v1.5.2/runc')} is missing`),
    });
  });

  it('names every damaged file when it is checked', async () => {
    await write();
    await checkBundle(recordingContext().ctx, await open());
    for (const path of ['runc/v1.5.2/runc', 'quorate/quorate']) await writeFile(join(dir, path), 'damaged');
    await expect(checkBundle(recordingContext().ctx, await open())).rejects.toMatchObject({
      code: 'ARTIFACT_CORRUPT',
      data: { corrupt: [join(dir, 'quorate/quorate'), join(dir, 'runc/v1.5.2/runc')] },
    });
  });

  it.skipIf(goArch() === 'arm64')("serves only machines of its binaries' architecture", async () => {
    await write();
    await writeFile(join(dir, 'runc/v1.5.2/runc'), ARM_PROGRAM);
    const check = (arch: string) => refuseBadBundle(recordingContext().ctx, () => open(), [arch]);
    await check('arm64');
    await expect(check('amd64')).rejects.toMatchObject({
      code: 'BUNDLE_UNFIT',
      message: `the bundle ${dir} is for arm64, and the cluster has amd64 machines`,
    });
  });
});

it('a bundle is refused before a change if it is bad, and not if it is away and nothing of it is needed', async () => {
  const { ctx } = recordingContext();
  const failing = (code: ErrorCode) => async () => {
    throw new QuorateError(code, 'bad');
  };
  await refuseBadBundle(ctx, undefined);
  await refuseBadBundle(ctx, failing('ARTIFACT_UNAVAILABLE'));
  for (const code of ['BUNDLE_UNTRUSTED', 'BUNDLE_UNFIT', 'ARTIFACT_CORRUPT'] as const)
    await expect(refuseBadBundle(ctx, failing(code))).rejects.toMatchObject({ code });
});

describe('the signature of a bundle', () => {
  const sandbox = useSandbox();
  const fixture = async () => {
    const dir = join(sandbox.dir, 'bundle');
    await mkdir(dir);
    const own = await createSigningKey(join(sandbox.dir, 'bundle.key'));
    const other = await createSigningKey(join(sandbox.dir, 'other.key'));
    const recording = recordingContext();
    await writeBundle(recording.ctx, dir, FILES, { key: await readSigningKey(own.path) });
    return { dir, own, other, ...recording };
  };

  it('is verified with the public key of its maker', async () => {
    const { ctx, dir, own } = await fixture();
    expect(await openBundle(ctx, dir, own.publicPath)).toMatchObject({ signedBy: own.fingerprint });
    const argv = ['pkeyutl', '-verify', '-pubin', '-inkey', own.publicPath, '-rawin', '-in', 'SHA256SUMS'];
    const { stdout } = await execa('openssl', [...argv, '-sigfile', 'SHA256SUMS.sig'], { cwd: dir });
    expect(stdout).toContain('Verified Successfully');
    expect((await stat(own.path)).mode & 0o777).toBe(0o600);
  });

  it('is refused with a changed checksum list, another key, or no key', async () => {
    const { ctx, dir, own, other } = await fixture();
    const refused = { code: 'BUNDLE_UNTRUSTED' };
    await expect(openBundle(ctx, dir, other.publicPath)).rejects.toMatchObject(refused);
    await expect(openBundle(ctx, dir)).rejects.toMatchObject({
      ...refused,
      hint: expect.stringMatching(/--bundle-key/),
    });
    const list = join(dir, 'SHA256SUMS');
    await writeFile(list, (await readFile(list, 'utf8')).replace('runc/v1.5.2/runc', 'runc/v1.5.3/runc'));
    await expect(openBundle(ctx, dir, own.publicPath)).rejects.toMatchObject(refused);
  });

  it('can be missing, with a note, unless a key is given', async () => {
    const { ctx, events, dir, own } = await fixture();
    await rm(join(dir, 'SHA256SUMS.sig'));
    await expect(openBundle(ctx, dir, own.publicPath)).rejects.toMatchObject({ code: 'BUNDLE_UNTRUSTED' });
    events.length = 0;
    const opener = lazyBundle(dir);
    expect(await opener(ctx)).toBe(await opener(ctx));
    expect(events.map((event) => event.code === 'note' && event.data.text)).toEqual([
      expect.stringContaining('is not signed'),
    ]);
  });

  it('needs an Ed25519 key, and never replaces one', async () => {
    const { own } = await fixture();
    await expect(createSigningKey(own.path)).rejects.toMatchObject({ code: 'FILE_EXISTS' });
    await expect(readSigningKey(own.publicPath)).rejects.toMatchObject({ code: 'USAGE' });
    const rsa = join(sandbox.dir, 'rsa.key');
    await execa('openssl', ['genpkey', '-algorithm', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-out', rsa]);
    await expect(readSigningKey(rsa)).rejects.toThrow('is a key for ec, not for Ed25519');
  });
});

describe('the SBOM of a bundle', () => {
  it('has version, licence, source and digest of programs and images', () => {
    const artifacts = requiredArtifacts({ kubernetesVersion: VERSION });
    const pick = (kind: string, name: string) =>
      artifacts.find((artifact) => artifact.kind === kind && artifact.name === name) ?? expect.fail(name);
    const sha256 = 'a'.repeat(64);
    const components = [
      sbomComponent(pick('binary', 'kubelet'), { sha256, source: 'download', path: `kubelet/${VERSION}/kubelet` }),
      sbomComponent(pick('binary', 'runc'), { sha256, source: 'build' }),
      sbomComponent(pick('image', 'coredns'), { sha256, source: 'registry', digest: `sha256:${sha256}` }),
    ];
    const sbom = JSON.parse(renderSbom({ name: 'kubernetes-cluster', version: VERSION }, { version: '1' }, components));
    expect(sbom).toMatchObject({ bomFormat: 'CycloneDX', specVersion: '1.6', version: 1 });
    expect(sbom.components).toMatchObject([
      {
        name: 'kubelet',
        version: VERSION,
        licenses: [{ expression: 'Apache-2.0' }],
        hashes: [{ alg: 'SHA-256', content: sha256 }],
        externalReferences: [{ url: `https://dl.k8s.io/release/${VERSION}/bin/linux/${goArch()}/kubelet` }],
        properties: [
          { name: 'quorate:path', value: `kubelet/${VERSION}/kubelet` },
          { name: 'quorate:source', value: 'download' },
        ],
      },
      {
        externalReferences: [
          { url: expect.stringMatching(/^https:\/\/pkg\.go\.dev\/github\.com\/opencontainers\/runc@v/) },
        ],
      },
      {
        purl: expect.stringMatching(
          /^pkg:oci\/coredns@sha256%3Aa{64}\?arch=.*&repository_url=registry\.k8s\.io%2Fcoredns/,
        ),
      },
    ]);
    const refs = sbom.components.map((component: Record<string, string>) => component['bom-ref']);
    expect(new Set(refs).size).toBe(refs.length);
  });
});
