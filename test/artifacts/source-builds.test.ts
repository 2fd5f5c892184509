// Whether what the catalog compiles together loads together. Nothing is compiled. Needs Go, and the modules from the
// module cache or the network.
import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { loadPackages } from '../../src/artifacts/build/compile.ts';
import { findGo } from '../../src/artifacts/build/index.ts';
import { downloadModules, readGoMod } from '../../src/artifacts/build/modules.ts';
import { modulesOf, planBuilds } from '../../src/artifacts/build/projects.ts';
import { goEnv } from '../../src/artifacts/build/tools.ts';
import { buildDir } from '../../src/artifacts/cache.ts';
import { requiredArtifacts, supportedKubernetesVersions } from '../../src/artifacts/catalog.ts';
import { binariesFor } from '../../src/artifacts/recipes/recipes.ts';
import { silentContext } from '../../src/core/context.ts';
import { runCommand } from '../../src/core/processes/command.ts';

const go = (await findGo(silentContext()))?.path ?? '';
const DOWNLOAD_LIMIT_MS = 20 * 60_000;
const MODULES = '{{with .Module}}{{.Path}} {{.Version}}{{end}}';

/** The builds of a release that compile programs of more than one project. */
function jointBuilds(kubernetesVersion: string) {
  const recipes = requiredArtifacts({
    kubernetesVersion,
    services: { addresses: ['192.0.2.1'] },
    storage: { local: true },
  }).flatMap(binariesFor);
  return planBuilds(recipes).filter(({ projects }) => projects.some(({ builtWith }) => builtWith !== undefined));
}

describe.skipIf(go === '')(`builds of several projects${go === '' ? ' (skipped: no Go)' : ''}`, () => {
  const ctx = silentContext();
  const before = process.env.QUORATE_CACHE_DIR;
  let scratch = '';

  beforeAll(async () => {
    scratch = await mkdtemp(join(tmpdir(), 'quorate-builds-'));
    process.env.QUORATE_CACHE_DIR = scratch;
  });
  afterAll(async () => {
    if (before === undefined) delete process.env.QUORATE_CACHE_DIR;
    else process.env.QUORATE_CACHE_DIR = before;
    await rm(scratch, { recursive: true, force: true });
  });

  it.each(supportedKubernetesVersions())(
    'of %s load, with the libraries of Kubernetes',
    async (kubernetesVersion) => {
      for (const build of jointBuilds(kubernetesVersion)) {
        const directory = buildDir(build.lead.id);
        await mkdir(directory, { recursive: true });
        const modules = await downloadModules(ctx, go, directory, modulesOf(build));
        const packages = await loadPackages(ctx, go, build, modules);
        expect(packages.map(({ path }) => path)).toEqual(
          expect.arrayContaining(build.recipes.map(({ source }) => source)),
        );
        const { Require } = await readGoMod(ctx, go, modules[0]?.goMod ?? '');
        const expected = new Map(Require?.map(({ Path, Version }) => [Path, Version]));
        const list = [go, 'list', '-deps', '-f', MODULES, ...build.recipes.map(({ source }) => source)];
        const { stdout } = await runCommand(ctx, list, { cwd: directory, env: goEnv(false) });
        const used = [...new Set(stdout.trim().split('\n'))].map((line) => line.split(' '));
        const shared = used.filter(([path = '']) => expected.has(path));
        expect(shared.length).toBeGreaterThan(50);
        expect(shared).toEqual(shared.map(([path = '']) => [path, expected.get(path)]));
      }
    },
    DOWNLOAD_LIMIT_MS,
  );
});
