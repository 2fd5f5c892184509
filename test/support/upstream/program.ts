// Compiles Kubernetes' end-to-end tests from the module of the cluster's version, and runs one at a time.
import { copyFile, mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { findGo, projects } from '../../../src/artifacts/build/index.ts';
import { downloadModules, writeWrapperModule } from '../../../src/artifacts/build/modules.ts';
import { goEnv } from '../../../src/artifacts/build/tools.ts';
import { buildDir } from '../../../src/artifacts/cache.ts';
import { runCommand } from '../../../src/core/command.ts';
import { silentContext } from '../../../src/core/context.ts';
import { VERSION } from '../cli.ts';
import { DEADLINE_MS } from '../wait.ts';

/** A report of Ginkgo (types.Report), as far as it is read here. */
interface Report {
  readonly SpecReports: readonly {
    readonly ContainerHierarchyTexts: readonly string[] | null;
    readonly LeafNodeText: string;
    readonly State: string;
    readonly Failure?: { readonly Message: string };
  }[];
}

/** `folder`: below test/e2e. Returns the path of the program. A few minutes the first time, then seconds. */
export async function compileSpecs(folder: string): Promise<string> {
  const ctx = silentContext();
  const go = (await findGo(ctx))?.path ?? 'go';
  const lead = projects.kubernetes(VERSION);
  const directory = buildDir(`e2e-${folder.replaceAll('/', '-')}-${VERSION}`);
  await mkdir(directory, { recursive: true });
  const modules = await downloadModules(ctx, go, directory, lead.modules);
  await writeWrapperModule(ctx, go, directory, { lead, projects: [lead], recipes: [] }, modules);
  await copyFile(join(import.meta.dirname, 'specs_test.go'), join(directory, 'specs_test.go'));
  const wanted = `package specs\n\nimport _ "k8s.io/kubernetes/test/e2e/${folder}"\n`;
  await writeFile(join(directory, 'wanted_test.go'), wanted);
  const program = join(directory, 'specs');
  // The flags of src/artifacts/build/compile.ts: most packages are in Go's cache with them.
  const flags = ['-trimpath', '-gcflags=all=-dwarf=false', '-ldflags=-s -w'];
  const options = { cwd: directory, env: goEnv(false), timeoutMs: 3 * DEADLINE_MS };
  await runCommand(ctx, [go, 'test', '-c', ...flags, '-o', program, '.'], options);
  return program;
}

/** The names of all tests, sorted. */
export async function listSpecs(program: string): Promise<readonly string[]> {
  const { SpecReports } = await report(program, ['--ginkgo.dry-run']);
  return SpecReports.map(nameOf).sort();
}

/** Why a test failed; undefined when it passed. */
export async function runSpec(program: string, name: string, kubeconfig: string): Promise<string | undefined> {
  const focus = `--ginkgo.focus=${name.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&')}$`;
  // Some tests wait until every node without these taints takes pods.
  const taints = '--non-blocking-taints=node-role.kubernetes.io/control-plane,CriticalAddonsOnly';
  const { SpecReports } = await report(program, [
    focus,
    taints,
    '--num-nodes=2',
    `--kubeconfig=${kubeconfig}`,
    '--provider=skeleton',
  ]);
  const [own] = SpecReports.filter((spec) => nameOf(spec) === name);
  return own?.State === 'passed' ? undefined : `${own?.State ?? 'not run'}: ${own?.Failure?.Message ?? ''}`;
}

function nameOf({ ContainerHierarchyTexts, LeafNodeText }: Report['SpecReports'][number]): string {
  return [...(ContainerHierarchyTexts ?? []), LeafNodeText].join(' ');
}

async function report(program: string, args: readonly string[]): Promise<Report> {
  const directory = await mkdtemp(join(tmpdir(), 'quorate-specs-'));
  try {
    const path = join(directory, 'report.json');
    const { all } = await execa(program, ['--ginkgo.no-color', `--ginkgo.json-report=${path}`, ...args], {
      all: true,
      reject: false,
      cwd: directory,
    });
    const text = await readFile(path, 'utf8').catch(() => Promise.reject(new Error(`no report:\n${all}`)));
    const [suite] = JSON.parse(text) as readonly Report[];
    return suite ?? { SpecReports: [] };
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}
