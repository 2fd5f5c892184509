// The progress of several builds: the compiled share of their source code, from the packages that `go build -v`
// names.
import { stat } from 'node:fs/promises';
import { join } from 'node:path';
import { mapLimit } from '../../core/concurrency.ts';

export interface SourcePackage {
  readonly path: string;
  /** Builds that share a version of a package name the same directory, and compile it once. */
  readonly directory: string;
  readonly imports: readonly string[];
  /** Estimated cost of compiling the package, in bytes of source code. */
  readonly weight: number;
}

/** Fixed cost of every package: starting a compiler and reading its imports. */
const PACKAGE_BYTES = 5_000;
/** Cost of linking a binary, as a share of its source code's size. */
const LINK_SHARE = 0.01;

/** For `go list -deps -f`; readPackages reads the output. */
export const PACKAGE_FORMAT = '{{.ImportPath}}\t{{.Dir}}\t{{join .Imports ","}}\t{{join .GoFiles ","}}';

export async function readPackages(listing: string): Promise<readonly SourcePackage[]> {
  const lines = listing.split('\n').filter((line) => line !== '');
  return await mapLimit(lines, 16, async (line) => {
    const [path = '', directory = '', imports = '', files = ''] = line.split('\t');
    const names = files.split(',').filter((name) => name !== '');
    const sizes = await Promise.all(names.map(async (name) => (await stat(join(directory, name))).size));
    const weight = sizes.reduce((sum, size) => sum + size, PACKAGE_BYTES);
    return { path, directory, imports: imports.split(','), weight };
  });
}

export class CompileMeter {
  #total = 0;
  #done = 0;
  #unknown: number;
  readonly #counted = new Set<string>();
  readonly #compiled = new Set<string>();

  constructor(builds: number) {
    this.#unknown = builds;
  }

  /** 0 to 1; undefined until all builds are known. */
  get fraction(): number | undefined {
    return this.#unknown > 0 || this.#total === 0 ? undefined : this.#done / this.#total;
  }

  /** Called once per build, after the build was added or failed before it could be added. */
  announced(): void {
    this.#unknown--;
  }

  add(packages: readonly SourcePackage[], programs: readonly string[]) {
    const byPath = new Map(packages.map((item) => [item.path, item]));
    for (const { directory, weight } of packages) {
      if (this.#counted.has(directory)) continue;
      this.#counted.add(directory);
      this.#total += weight;
    }
    const links = programs.reduce((sum, program) => sum + LINK_SHARE * weigh(byPath, program, new Set()), 0);
    this.#total += links;
    /** When a package starts to compile, its imports are done, even if they came from Go's cache. */
    const started = (path: string): void => {
      this.#done += weigh(byPath, path, this.#compiled);
    };
    const finished = (): void => {
      for (const program of programs) started(program);
      this.#done += links;
    };
    return { started, finished };
  }
}

/** The weight of a package and its imports, without those in `visited`. */
function weigh(packages: ReadonlyMap<string, SourcePackage>, from: string, visited: Set<string>): number {
  let sum = 0;
  const stack = [from];
  for (let path = stack.pop(); path !== undefined; path = stack.pop()) {
    // The standard library vendors some modules.
    const item = packages.get(path) ?? packages.get(`vendor/${path}`);
    if (item === undefined || visited.has(item.directory)) continue;
    visited.add(item.directory);
    sum += item.weight;
    stack.push(...item.imports);
  }
  return sum;
}
