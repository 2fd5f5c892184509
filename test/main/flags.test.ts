// The table of flags, compared with the real binaries.
import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { componentVersions, supportedKubernetesVersions } from '../../src/artifacts/components.ts';
import { kindNamed } from '../../src/spec/upstream/kinds.ts';
import { findEntry, namesIn, UPSTREAM } from '../../src/spec/upstream/table.ts';
import { parseVersion } from '../../src/spec/versions/versions.ts';
import { cachedBinaries } from '../support/cached-binaries.ts';

const BINARIES = Object.keys(UPSTREAM.flags).flatMap(cachedBinaries);

/** Type in --help, and the kind in the table. Others are text that the program reads in its own way. */
const TYPES: Readonly<Record<string, string>> = {
  duration: 'duration',
  float: 'float',
  float32: 'float',
  int: 'int',
  int32: 'int',
  int32Slice: 'list',
  ip: 'text',
  string: 'text',
  stringArray: 'list',
  stringToString: 'list',
  strings: 'list',
};

/** A Kubernetes minor that runs this version of a program. */
function minorWith(name: string, version: string): number | undefined {
  if (name !== 'etcd') return parseVersion(version)?.minor;
  const release = supportedKubernetesVersions().find((candidate) => componentVersions(candidate).etcd === version);
  return release === undefined ? undefined : parseVersion(release)?.minor;
}

it.each(BINARIES)('$name $version has the flags of the table', ({ name, version, path }) => {
  const minor = minorWith(name, version);
  if (minor === undefined || !UPSTREAM.minors.includes(minor)) return;
  const help = execFileSync(path, ['--help'], { encoding: 'utf8', stdio: ['ignore', 'pipe', 'pipe'] });
  const flags = [...help.matchAll(/^ +(?:-\w, )?--([a-z0-9-]+)(?: '[^']*'| ([a-zA-Z0-9]+) )?/gm)]
    .map(([, flag = '', type = '']) => ({ flag, type }))
    .filter(({ flag }) => !['help', 'version'].includes(flag));
  expect(flags.length).toBeGreaterThan(50);
  for (const { flag, type } of flags) {
    const { kind } = findEntry(UPSTREAM.flags[name], flag, minor);
    if (kind === undefined) {
      // etcd v3.7 still describes --discovery, which it refuses.
      expect(() => execFileSync(path, [`--${flag}=`, '--help'], { stdio: 'ignore' }), `--${flag}`).toThrow();
    }
    if (kind !== undefined && TYPES[type] !== undefined) expect(kind, `--${flag} ${type}`).toBe(TYPES[type]);
  }
  // Deprecated flags are not in --help, but accepted. etcd reads none beside --help.
  const shown = new Set(flags.map(({ flag }) => flag));
  const hidden = namesIn(UPSTREAM.flags[name], minor).filter((flag) => !shown.has(flag));
  if (name === 'etcd') return;
  const argv = hidden.map((flag) => {
    const kind = kindNamed(findEntry(UPSTREAM.flags[name], flag, minor).kind ?? '');
    return `--${flag}=${kind?.example ?? ''}`;
  });
  execFileSync(path, [...argv, '--help'], { stdio: 'ignore' });
});
