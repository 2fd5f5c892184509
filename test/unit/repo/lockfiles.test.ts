import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { ROOT } from './sources.ts';

interface Lockfile {
  /** By path. The empty path is the project itself. */
  readonly packages: Readonly<Record<string, { readonly integrity?: string }>>;
}

it.each(['package-lock.json', 'site/package-lock.json'])('%s has a checksum for every package', (file) => {
  const { packages }: Lockfile = JSON.parse(readFileSync(join(ROOT, file), 'utf8'));
  const dependencies = Object.keys(packages).filter((path) => path !== '');
  expect(dependencies).not.toEqual([]);
  expect(dependencies.filter((path) => !packages[path]?.integrity)).toEqual([]);
});
