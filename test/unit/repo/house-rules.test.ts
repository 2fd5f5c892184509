import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { ERRORS, FAMILIES } from '../../../src/core/error-codes.ts';
import { ROOT, sourcesBelow } from './sources.ts';

/** As the formatter has it for code. */
const MAX_COLUMNS = 120;
const FILES = ['src', 'test', 'scripts'].flatMap(sourcesBelow);

const offenders = (pattern: RegExp, files = FILES) =>
  files.flatMap(({ path, text }) =>
    text.split('\n').flatMap((line, index) => (pattern.test(line) ? [`${path}:${index + 1}: ${line.trim()}`] : [])),
  );

describe('house rules', () => {
  it(`no comment goes beyond ${MAX_COLUMNS} columns`, () => {
    const long = new RegExp(`^(?=\\s*(?://|\\*|/\\*\\*)\\s).{${MAX_COLUMNS + 1},}$`);
    expect(offenders(long)).toEqual([]);
  });

  it('nothing below cli/ writes to the terminal or ends the process', () => {
    const below = sourcesBelow('src').filter(({ path }) => !path.startsWith('src/cli/'));
    expect(offenders(/(?<![.\w])console\.\w+\(|process\.(stdout|stderr)\.write|process\.exit\(/, below)).toEqual([]);
  });

  it('YAML is written by core/formats/yaml.ts only, so that Kubernetes reads what was meant', () => {
    const others = sourcesBelow('src').filter(({ path }) => path !== 'src/core/formats/yaml.ts');
    expect(offenders(/import .*\bstringify\b.* from 'yaml'/, others)).toEqual([]);
  });

  it("code that reads users' files does so within the limits", () => {
    const readers = /^src\/(spec|cloud|charts\/content|(cluster|doctor)\/named-files|cli\/(kubeconfig|options))/;
    const files = sourcesBelow('src').filter(({ path }) => readers.test(path));
    expect(offenders(/import .*\breadFile(Sync)?\b.* from 'node:fs/, files)).toEqual([]);
  });

  it('the Kubernetes API has one client, and every other user of HTTP has a reason', () => {
    const reasons = {
      'src/artifacts/download/connect.ts': 'downloads',
      'src/artifacts/signatures/update-root.ts': "the method fetch of TUF's client, which calls connect.ts",
      'src/change/recovery/rewind/runtime-pods.ts': "a pod's preStop hook",
      'src/cluster/kube/exec.ts': 'a WebSocket on a connection of the client',
      'src/cluster/kube/transport.ts': 'the client',
      'src/core/network/http2-connection.ts': "the client's HTTP/2",
      'src/drills/probes/http2.ts': 'measures outages, so it must not retry',
      'src/drills/watched/probes.ts': "the user's applications",
      'src/machines/cri.ts': 'gRPC to the container runtime',
    };
    const http = /^(?!import type ).*(from |import\()'((node:)?http[s2]?|node-fetch|undici|ws)'|(?<![.\w])fetch\(/m;
    const users = sourcesBelow('src').filter(
      ({ path, text }) => !/^src\/dashboard\/ui\/|\.d\.ts$/.test(path) && http.test(text),
    );
    expect(users.map(({ path }) => path).sort()).toEqual(Object.keys(reasons));
  });

  it("the Kubernetes library's types, which claim dates and renamed fields, come through api-types.ts", () => {
    const users = [...FILES, ...sourcesBelow('bench')].filter(({ text }) =>
      /(from |import\()'@kubernetes\//.test(text),
    );
    expect(users.map(({ path }) => path).sort()).toEqual(['src/cluster/kube/api-types.ts']);
  });

  it('local machines get special treatment only through the table of differences', () => {
    const shared =
      /^src\/(node|change|backup|certificates|security|drills|doctor\/machines|cluster\/(health|findings|advice))\//;
    const files = sourcesBelow('src').filter(({ path }) => shared.test(path));
    expect(offenders(/driver [!=]== '/, files)).toEqual([]);
  });

  it('planners and guards do not take an unread source for an empty one', () => {
    const planners = ['change', 'backup', 'certificates', 'charts'].flatMap((folder) => sourcesBelow(`src/${folder}`));
    expect(offenders(/\bifPresent\b/, planners)).toEqual([]);
  });

  it('commands that install packages are spelt by core/package-hints.ts only', () => {
    const code = sourcesBelow('src').filter(({ path }) => path.endsWith('.ts'));
    expect(offenders(/(apt-get|apt|dnf|brew) install\b/, code)).toEqual([]);
  });

  it('a host and a port are joined by hostPort, which gives an IPv6 address its brackets', () => {
    const code = sourcesBelow('src').filter(({ path }) => path.endsWith('.ts'));
    expect(offenders(/\$\{[^}]*(address|host|ip)[^}]*\}:\$\{[^}]*port/i, code)).toEqual([]);
  });

  it('errors are thrown by codes of the table', () => {
    const thrown = sourcesBelow('src').flatMap(({ path, text }) =>
      [...text.matchAll(/new QuorateError\(\s*'([A-Z_]+)'/g)].map(([, code = '']) => ({ path, code })),
    );
    expect(thrown.length).toBeGreaterThan(10);
    expect(thrown.filter(({ code }) => !(code in ERRORS))).toEqual([]);
  });

  it('every error has a meaning and a hint in lower case, without a full stop', () => {
    const words = Object.entries(ERRORS).flatMap(([code, { meaning, hint }]) => [
      [code, meaning],
      [code, hint],
    ]);
    expect(words.filter(([, text = '']) => text === '' || text.endsWith('.') || /^[A-Z][a-z]/.test(text))).toEqual([]);
  });

  it('exit codes of families are distinct, and small enough for a shell', () => {
    const codes = Object.values(FAMILIES);
    expect(new Set(codes).size).toBe(codes.length);
    expect(codes.every((code) => code > 0 && code < 256)).toBe(true);
  });

  it('every dependency has its reason in docs/development/dependencies.md', () => {
    const { devDependencies } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')) as {
      devDependencies: Record<string, string>;
    };
    const text = readFileSync(join(ROOT, 'docs/development/dependencies.md'), 'utf8');
    expect(Object.keys(devDependencies).filter((name) => !text.includes(`\`${name}\``))).toEqual([]);
  });
});
