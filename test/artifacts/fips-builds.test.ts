// A program that is built with Go's validated cryptographic module has it, and starts. Compiles etcdctl. Needs Go and
// its module cache, or the network.
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { buildSource, findGo } from '../../src/artifacts/build/index.ts';
import { requiredArtifacts } from '../../src/artifacts/catalog.ts';
import { listArtifacts } from '../../src/artifacts/list.ts';
import { pullArtifacts } from '../../src/artifacts/pull.ts';
import { silentContext } from '../../src/core/context.ts';
import { runCommand } from '../../src/core/processes/command.ts';
import { DEFAULT_KUBERNETES_VERSION } from '../../src/spec/versions/releases.ts';

const ctx = silentContext();
const go = (await findGo(ctx))?.path ?? '';
const LIMIT_MS = 60 * 60_000;

describe.skipIf(go === '')(`a FIPS 140-3 build${go === '' ? ' (skipped: no Go)' : ''}`, () => {
  let scratch = '';
  beforeAll(async () => {
    scratch = await mkdtemp(join(tmpdir(), 'quorate-fips-'));
    vi.stubEnv('QUORATE_CACHE_DIR', scratch);
  });
  afterAll(async () => {
    vi.unstubAllEnvs();
    await rm(scratch, { recursive: true, force: true });
  });

  const etcdctl = (fips: boolean) =>
    requiredArtifacts({ kubernetesVersion: DEFAULT_KUBERNETES_VERSION, fips }).filter(({ name }) => name === 'etcdctl');

  it(
    'links the validated module, switches it on, and is cached apart from ordinary builds',
    async () => {
      const [built] = await pullArtifacts(ctx, etcdctl(true), { sources: [buildSource()] });
      const path = built?.path ?? '';
      const { stdout } = await runCommand(ctx, [go, 'version', '-m', path]);
      expect(stdout).toMatch(/\bGOFIPS140=v1\.0\.0-/);
      expect(stdout).toMatch(/\bDefaultGODEBUG=.*fips140=on/);
      // It checks the module's integrity before main, and panics if that fails.
      expect((await runCommand(ctx, [path, 'version'])).stdout).toContain('etcdctl version');
      expect((await listArtifacts(etcdctl(false))).map(({ state }) => state)).toEqual(['missing']);
    },
    LIMIT_MS,
  );
});
