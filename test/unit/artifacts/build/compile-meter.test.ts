import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { CompileMeter, readPackages, type SourcePackage } from '../../../../src/artifacts/build/compile-meter.ts';
import { useSandbox } from '../support/sandbox.ts';

const item = (path: string, weight: number, ...imports: string[]): SourcePackage => ({
  path,
  directory: `/src/${path}`,
  imports,
  weight,
});
const PACKAGES = [
  item('fmt', 100),
  item('vendor/x/net', 100),
  item('lib', 200, 'fmt', 'x/net'),
  item('main', 100, 'lib'),
];

describe('the meter of compilation', () => {
  it('counts a package with everything that it imports, once', () => {
    const meter = new CompileMeter(0);
    const build = meter.add(PACKAGES, ['main']);
    expect(meter.fraction).toBe(0);
    build.started('fmt');
    expect(meter.fraction).toBeCloseTo(100 / 505);
    // Neither fmt again, nor the vendored package that came from Go's cache and was never named, is forgotten.
    build.started('lib');
    expect(meter.fraction).toBeCloseTo(400 / 505);
    build.finished();
    expect(meter.fraction).toBeCloseTo(1);
  });

  it('counts what two builds have in common once', () => {
    const meter = new CompileMeter(0);
    const [one, two] = [meter.add(PACKAGES, []), meter.add([...PACKAGES.slice(0, 3), item('other', 500, 'lib')], [])];
    one.started('main');
    expect(meter.fraction).toBeCloseTo(500 / 1_000);
    two.started('other');
    expect(meter.fraction).toBeCloseTo(1);
  });

  it('reports no fraction until every build is known', () => {
    const meter = new CompileMeter(2);
    meter.add(PACKAGES, []).started('lib');
    meter.announced();
    expect(meter.fraction).toBeUndefined();
    meter.announced();
    expect(meter.fraction).toBeCloseTo(400 / 500);
  });

  it('ignores names that it does not know', () => {
    const meter = new CompileMeter(0);
    meter.add(PACKAGES, []).started('# some output');
    expect(meter.fraction).toBe(0);
  });
});

describe('the list of packages', () => {
  const sandbox = useSandbox();

  it('has the size of their files', async () => {
    mkdirSync(join(sandbox.dir, 'lib'));
    writeFileSync(join(sandbox.dir, 'lib/a.go'), 'x'.repeat(300));
    writeFileSync(join(sandbox.dir, 'lib/b.go'), 'x'.repeat(500));
    const line = (files: string) => `example.org/lib\t${sandbox.dir}/lib\tfmt,io\t${files}\n`;
    const [one, two] = await readPackages(line('a.go') + line('a.go,b.go'));
    expect(two).toMatchObject({ path: 'example.org/lib', imports: ['fmt', 'io'] });
    expect((two?.weight ?? 0) - (one?.weight ?? 0)).toBe(500);
  });
});
