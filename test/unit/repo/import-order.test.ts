import { dirname } from 'node:path';
import { describe, expect, it } from 'vitest';
import { LAYERS, layerOf } from './layers.ts';
import { type Import, importsOf, resolveImport, type SourceFile, sourcesBelow } from './sources.ts';

const SOURCES = sourcesBelow('src');

function describeViolation(file: SourceFile, target: string, { line }: Import): string {
  const allowed = LAYERS.slice(0, layerOf(file.path) + 1).join(', ');
  return `${file.path}:${line} imports ${target}; it may import from: ${allowed}`;
}

type Graph = ReadonlyMap<string, readonly string[]>;

/** At least one circle for each group that imports itself: `a.ts -> b.ts -> a.ts`. */
function circlesIn(targets: Graph): readonly string[] {
  const circles: string[] = [];
  const done = new Set<string>();
  const visit = (path: string, trail: readonly string[]): void => {
    if (trail.includes(path)) circles.push([...trail.slice(trail.indexOf(path)), path].join(' -> '));
    if (trail.includes(path) || done.has(path)) return;
    for (const target of new Set(targets.get(path))) visit(target, [...trail, path]);
    done.add(path);
  };
  for (const path of targets.keys()) visit(path, []);
  return circles;
}

function targetsOf(file: SourceFile, imports: readonly Import[] = importsOf(file)): readonly string[] {
  return imports.flatMap(({ specifier }) => resolveImport(file, specifier) ?? []);
}

/** Types count too. */
function circlesAmong(files: readonly SourceFile[]): readonly string[] {
  return circlesIn(new Map(files.map((file) => [file.path, targetsOf(file)])));
}

/** Every subject reads the observation, whose type has a field for what each subject observes. */
const COLLECT_TYPES = ['src/cluster/observed.ts', 'src/cluster/observed-kube.ts'];

/** Circles between the entries of a folder: each subfolder is one, and so is each file beside them. */
function circlesBetweenEntries(folder: string, files: readonly SourceFile[]): readonly string[] {
  const entryOf = (path: string): string | undefined =>
    path.startsWith(`${folder}/`) ? path.slice(folder.length + 1).split('/')[0] : undefined;
  const targets = new Map<string, readonly string[]>();
  for (const file of files) {
    const entry = entryOf(file.path);
    if (entry === undefined) continue;
    const imports = importsOf(file).filter(({ isTypeOnly }) => !(isTypeOnly && COLLECT_TYPES.includes(file.path)));
    // A script imports nothing, so it closes no circle.
    const modules = targetsOf(file, imports).filter((target) => target.endsWith('.ts'));
    const others = modules.flatMap((target) => entryOf(target) ?? []).filter((other) => other !== entry);
    targets.set(entry, [...(targets.get(entry) ?? []), ...others]);
  }
  return circlesIn(targets);
}

describe('circles of imports', () => {
  it.each(['src/adopt', 'src/artifacts', 'src/change'])('%s has none', (folder) => {
    expect(circlesAmong(SOURCES.filter(({ path }) => path.startsWith(`${folder}/`)))).toEqual([]);
  });

  it.each(['src/node', 'src/cluster', 'src/change'])('the subjects of %s form none', (folder) => {
    expect(circlesBetweenEntries(folder, SOURCES)).toEqual([]);
  });

  it('are found between subjects whose files form none', () => {
    const files = [
      { path: 'src/a/one.ts', text: "import { b } from '../b/deep/one.ts';\nimport { a } from './two.ts';" },
      { path: 'src/b/two.ts', text: "import type { A } from '../a/two.ts';" },
    ];
    expect([circlesAmong(files), circlesBetweenEntries('src', files)]).toEqual([[], ['a -> b -> a']]);
  });

  it('are found through types and subfolders, and a shared import is none', () => {
    const files = [
      { path: 'src/a.ts', text: "import { b } from './sub/b.ts';\nimport { d } from './d.ts';" },
      { path: 'src/sub/b.ts', text: "export { c } from '../c.ts';\nimport { d } from '../d.ts';" },
      { path: 'src/c.ts', text: "import type { A } from './a.ts';" },
      { path: 'src/d.ts', text: '' },
    ];
    expect(circlesAmong(files)).toEqual(['src/a.ts -> src/sub/b.ts -> src/c.ts -> src/a.ts']);
  });
});

describe('the folders of src/', () => {
  it('are all in the layer table', () => {
    expect(SOURCES.filter(({ path }) => layerOf(path) < 0).map(({ path }) => path)).toEqual([]);
  });

  it('import only from those before them', () => {
    const violations = SOURCES.flatMap((file) =>
      importsOf(file).flatMap((found) => {
        const target = resolveImport(file, found.specifier);
        if (target === undefined || !target.startsWith('src/')) return [];
        return layerOf(target) <= layerOf(file.path) ? [] : [describeViolation(file, target, found)];
      }),
    );
    expect(violations.join('\n')).toBe('');
  });

  it('enter these folders by one file', () => {
    const entrances = ['src/artifacts/build/index.ts', 'src/machines/local/index.ts', 'src/machines/ssh/driver.ts'];
    const others = SOURCES.flatMap((file) =>
      importsOf(file).flatMap(({ specifier, line }) => {
        const target = resolveImport(file, specifier) ?? '';
        const entrance = entrances.find((path) => target.startsWith(`${dirname(path)}/`));
        if (entrance === undefined || target === entrance || file.path.startsWith(`${dirname(entrance)}/`)) return [];
        return [`${file.path}:${line} imports ${target}; import ${entrance}`];
      }),
    );
    expect(others).toEqual([]);
  });

  it('give the page of the dashboard nothing but types, unless they import nothing themselves', () => {
    const standsAlone = (path: string) => SOURCES.some((file) => file.path === path && importsOf(file).length === 0);
    const isOfPage = (path: string) => path.startsWith('src/dashboard/ui/');
    const taken = SOURCES.filter(({ path }) => isOfPage(path)).flatMap((file) =>
      importsOf(file).flatMap((found) => {
        const target = resolveImport(file, found.specifier);
        if (target === undefined || found.isTypeOnly || isOfPage(target) || standsAlone(target)) return [];
        return [`${file.path}:${found.line} takes more than types from ${target}`];
      }),
    );
    expect(taken).toEqual([]);
  });

  it("of a machine's lifecycle know no backend", () => {
    const ofLifecycle = /^src\/change\/(lifecycle\/|applications\/|volumes\/|power\/reboot\/(reboot|repair\.|finish))/;
    const shared = SOURCES.filter(({ path }) => ofLifecycle.test(path));
    const ofBackend = /\/(own|kubeadm)\/|\/(owners|backends)\.ts$/;
    const found = shared.flatMap((file) =>
      importsOf(file).flatMap(({ specifier, line }) => (ofBackend.test(specifier) ? `${file.path}:${line}` : [])),
    );
    expect([shared.length > 10, found]).toEqual([true, []]);
  });

  it('have no command that imports another command', () => {
    const commands = SOURCES.filter(
      ({ path, text }) => path.startsWith('src/cli/') && /^export const command\b/m.test(text),
    );
    const paths = new Set(commands.map(({ path }) => path));
    const imported = commands.flatMap((file) =>
      importsOf(file)
        .filter(({ specifier }) => paths.has(resolveImport(file, specifier) ?? ''))
        .map(
          ({ specifier, line }) =>
            `${file.path}:${line} imports ${specifier}; share it in cli/operations/ or cli/screens/`,
        ),
    );
    expect(paths).toContain('src/cli/commands/up.ts');
    expect(imported).toEqual([]);
  });

  it('import nothing outside src but the package manifest', () => {
    const outside = SOURCES.flatMap((file) =>
      importsOf(file)
        .map(({ specifier }) => resolveImport(file, specifier))
        .filter((target) => target !== undefined && !target.startsWith('src/') && target !== 'package.json')
        .map((target) => `${file.path} imports ${target}`),
    );
    expect(outside).toEqual([]);
  });

  it('name every file that they import with its suffix', () => {
    const without = SOURCES.flatMap((file) =>
      importsOf(file)
        .filter(({ specifier }) => specifier.startsWith('.') && !/\.(tsx?|json|sh|awk|jq|pl|lua|css)$/.test(specifier))
        .map(({ specifier, line }) => `${file.path}:${line} ${specifier}`),
    );
    expect(without).toEqual([]);
  });
});

describe('the reader of imports', () => {
  it('sees every form', () => {
    const text = [
      "import { a } from './a.ts';",
      "import type { B } from './b.ts';",
      'import {\n  c,\n  type D,\n} from "./not.ts";'.replaceAll('"', "'"),
      "export { e } from './e.ts';",
      "import './f.ts';",
      "const g = await import('./g.ts');",
      "type H = typeof import('./h.ts');",
    ].join('\n');
    const found = importsOf({ path: 'src/core/x.ts', text });
    expect(found.map(({ specifier, isTypeOnly }) => [specifier, isTypeOnly])).toEqual([
      ['./a.ts', false],
      ['./b.ts', true],
      ['./not.ts', false],
      ['./e.ts', false],
      ['./f.ts', false],
      ['./g.ts', false],
      ['./h.ts', true],
    ]);
  });
});
