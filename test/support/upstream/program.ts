// Runs Kubernetes' end-to-end tests, from the module of the cluster's version.
import { copyFile, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { artifactPath } from '../artifacts.ts';
import { openWorkspace } from './build.ts';

/** An entry of Ginkgo's report (types.SpecReport), as far as it is read here. */
interface SpecReport {
  readonly ContainerHierarchyTexts: readonly string[] | null;
  readonly LeafNodeType: string;
  readonly LeafNodeText: string;
  readonly State: string;
  readonly Failure?: { readonly Message: string };
}

/** `folder`: below test/e2e. Returns the path of the program. */
export async function compileSpecs(folder: string): Promise<string> {
  const { directory, compile } = await openWorkspace(`e2e-${folder.replaceAll('/', '-')}`);
  await copyFile(join(import.meta.dirname, 'specs_test.go'), join(directory, 'specs_test.go'));
  const wanted = `package specs\n\nimport _ "k8s.io/kubernetes/test/e2e/${folder}"\n`;
  await writeFile(join(directory, 'wanted_test.go'), wanted);
  return compile('tests', '.');
}

/** The names of the tests, sorted. `part`: of their names. */
export async function listSpecs(program: string, part = ''): Promise<readonly string[]> {
  const specs = await report(program, ['--ginkgo.dry-run', ...(part ? [`--ginkgo.focus=${literal(part)}`] : [])]);
  return specs
    .filter(({ LeafNodeType }) => LeafNodeType === 'It')
    .map(nameOf)
    .filter((name) => name.includes(part))
    .sort();
}

/** Why a test failed; undefined when it passed. */
export async function runSpec(program: string, name: string, kubeconfig: string): Promise<string | undefined> {
  return (await runSpecs(program, [name], kubeconfig)).get(name);
}

/** Runs the tests one after another, in one process. Returns why each failed one did. */
export async function runSpecs(
  program: string,
  names: readonly string[],
  kubeconfig: string,
): Promise<ReadonlyMap<string, string>> {
  const specs = await report(program, [
    ...names.map((name) => `--ginkgo.focus=${literal(name)}$`),
    // Some tests wait until every node without these taints takes pods.
    '--non-blocking-taints=node-role.kubernetes.io/control-plane,CriticalAddonsOnly',
    '--allowed-not-ready-nodes=3',
    '--num-nodes=2',
    `--kubeconfig=${kubeconfig}`,
    `--kubectl-path=${await artifactPath('kubectl')}`,
    '--provider=skeleton',
  ]);
  const setup = specs.find(({ LeafNodeType, Failure }) => LeafNodeType !== 'It' && Failure?.Message);
  return new Map(
    names.flatMap((name): [string, string][] => {
      const own = specs.find((spec) => nameOf(spec) === name);
      const message = (own?.Failure ?? setup?.Failure)?.Message ?? '';
      return own?.State === 'passed' ? [] : [[name, `${own?.State ?? 'not run'}: ${message}`]];
    }),
  );
}

const literal = (text: string): string => text.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&');

function nameOf({ ContainerHierarchyTexts, LeafNodeText }: SpecReport): string {
  return [...(ContainerHierarchyTexts ?? []), LeafNodeText].filter(Boolean).join(' ');
}

async function report(program: string, args: readonly string[]): Promise<readonly SpecReport[]> {
  const directory = await mkdtemp(join(tmpdir(), 'quorate-specs-'));
  try {
    const path = join(directory, 'report.json');
    const { all } = await execa(program, ['--ginkgo.no-color', `--ginkgo.json-report=${path}`, ...args], {
      all: true,
      reject: false,
      cwd: directory,
    });
    const text = await readFile(path, 'utf8').catch(() => Promise.reject(new Error(`no report:\n${all}`)));
    const [suite] = JSON.parse(text) as readonly { readonly SpecReports: readonly SpecReport[] }[];
    return suite?.SpecReports ?? [];
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}
