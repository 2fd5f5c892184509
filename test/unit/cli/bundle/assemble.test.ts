import { chmodSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { openBundle } from '../../../../src/artifacts/bundle/open.ts';
import { createSigningKey, readSigningKey } from '../../../../src/artifacts/bundle/signature.ts';
import { requiredArtifacts, withRehearsalPrograms } from '../../../../src/artifacts/catalog.ts';
import { pullArtifacts } from '../../../../src/artifacts/pull.ts';
import { makeBundle } from '../../../../src/cli/bundle/assemble.ts';
import { VERSION } from '../../../support/versions.ts';
import { fakeSource } from '../../artifacts/support/fake-source.ts';
import { recordingContext, useSandbox } from '../../artifacts/support/sandbox.ts';

describe('quorate artifacts bundle', () => {
  const sandbox = useSandbox();
  beforeEach(() => {
    const programs = join(sandbox.dir, 'bin');
    mkdirSync(programs);
    writeFileSync(join(programs, 'apt-get'), '#!/bin/sh\necho "E: Unable to locate package age" >&2\nexit 100\n');
    chmodSync(join(programs, 'apt-get'), 0o755);
    vi.stubEnv('PATH', `${programs}:${process.env.PATH}`);
  });
  afterEach(() => vi.unstubAllEnvs());

  it('writes what it can get, and says plainly what is missing', async () => {
    const { ctx } = recordingContext();
    const wanted = requiredArtifacts({ kubernetesVersion: VERSION }).filter(({ name }) => name === 'runc');
    const cached = await pullArtifacts(ctx, wanted, { sources: [fakeSource('download', 'everything')] });
    const signing = await createSigningKey(join(sandbox.dir, 'key'));
    const dir = join(sandbox.dir, 'bundle');
    const systems = ['debian-13', 'ubuntu-26.04'];
    const report = await makeBundle(ctx, dir, VERSION, cached, { systems, key: await readSigningKey(signing.path) });
    expect(report).toMatchObject({ systems: [], hasQuorate: false, signedBy: signing.fingerprint });
    expect(report.problems).toEqual([
      expect.stringMatching(/^no packages for debian-13: /),
      expect.stringMatching(/^no packages for ubuntu-26\.04: /),
      expect.stringContaining('does not include quorate'),
    ]);
    const { sums } = await openBundle(ctx, dir, signing.publicPath);
    expect([...sums.keys()].sort()).toEqual(['README.txt', 'runc/v1.5.2/runc', 'sbom.cdx.json']);
    const sbom = JSON.parse(readFileSync(join(dir, 'sbom.cdx.json'), 'utf8'));
    expect(sbom.components).toMatchObject([{ name: 'runc', version: 'v1.5.2' }]);
  });

  it('includes the binaries that read backups', () => {
    const artifacts = requiredArtifacts({ kubernetesVersion: VERSION });
    const added = withRehearsalPrograms(artifacts, VERSION).slice(artifacts.length);
    expect(added).toMatchObject([{ kind: 'binary', name: 'kube-apiserver', version: VERSION }]);
  });
});
