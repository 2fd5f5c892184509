import { describe, expect, it } from 'vitest';
import { requireNode } from '../../../src/cli/version.ts';
import { cli } from './harness.ts';

describe('a wrong command line', () => {
  it.each([
    ['an unknown command, with a suggestion', ['stauts']],
    ['an unknown command of a group, with a suggestion', ['machine', 'kil', 'cp1']],
    ['a command without its group', ['kill', 'cp1']],
    ['an unknown option', ['version', '--foo']],
    ['a wrong output format', ['version', '-o', 'yaml']],
    ['a missing argument', ['machine', 'kill']],
    ['too many arguments', ['version', 'now']],
    ['a file without its option', ['up', 'prod.yaml']],
    ['an invalid duration', ['up', '--timeout', '10']],
    ['a file and a cluster at once', ['status', '-f', 'a.yaml', '--cluster', 'b']],
    ['apply without a file', ['apply']],
    ['apply with the name of a cluster', ['apply', '--cluster', 'b']],
    ['apply with a file and a cluster', ['--cluster', 'b', 'apply', '-f', 'a.yaml']],
    ['init with a word for a count', ['init', '--workers', 'two']],
  ])('%s', async (name, argv) => {
    const { exitCode, stdout, stderr } = await cli(argv);
    expect([exitCode, stdout]).toEqual([2, '']);
    await expect(stderr).toMatchFileSnapshot(`../../golden/cli/usage-${name.replace(/\W+/g, '-')}.txt`);
  });

  it.each([
    ['nonsense --help', "unknown command 'nonsense'", 'quorate --help'],
    ['--help nonsense', "unknown command 'nonsense'", 'quorate --help'],
    ['help nonsense', "unknown command 'nonsense'", 'quorate --help'],
    ['stauts -h', "unknown command 'stauts'", 'quorate status'],
    ['etcd nonsense --help', "unknown command 'nonsense'", 'quorate etcd --help'],
    ['help etcd nonsense', "unknown command 'nonsense'", 'quorate etcd --help'],
    ['etcd help nonsense', "unknown command 'nonsense'", 'quorate etcd --help'],
    ['machine --nonsense --help', "unknown option '--nonsense'", 'quorate machine --help'],
    ['up --nonsense --help', "unknown option '--nonsense'", 'quorate up --help'],
  ])('is an error even when help is requested: %s', async (line, message, hint) => {
    const { exitCode, stdout, stderr } = await cli(line.split(' '));
    expect([exitCode, stdout]).toEqual([2, '']);
    expect(stderr).toContain(`error: ${message}\n`);
    expect(stderr).toMatch(new RegExp(`hint: .*${hint}\n`));
  });

  it.each(['machine kill --help', 'machine kill cp1 --help', 'etcd help members', 'up --cluster help --help'])(
    'is not reported for %s',
    async (line) => {
      const { exitCode, stdout, stderr } = await cli(line.split(' '));
      expect([exitCode, stderr]).toEqual([0, '']);
      expect(stdout).toContain('Examples:');
    },
  );

  it.each([
    ['backups', 'quorate backup'],
    ['destroy', 'quorate down'],
    ['ssh', 'quorate machine shell'],
  ])('maps %s, a command of other tools, to %s', async (word, meant) => {
    expect((await cli([word])).stderr).toContain(`did you mean: ${meant}\n`);
  });

  it('is one JSON document on standard output with -o json', async () => {
    const { exitCode, stdout, stderr } = await cli(['stauts', '-o', 'json']);
    expect([exitCode, stderr]).toEqual([2, '']);
    expect(JSON.parse(stdout)).toEqual({
      apiVersion: 'quorate/v1alpha1',
      kind: 'Error',
      error: {
        code: 'USAGE',
        message: "unknown command 'stauts'",
        hint: 'did you mean: quorate status',
        family: 'config',
        exitCode: 2,
        data: {},
      },
    });
  });

  it('shows a stack with --debug only', async () => {
    const quiet = await cli(['version', '--foo']);
    const loud = await cli(['version', '--foo', '--debug']);
    expect(quiet.stderr).not.toContain('    at ');
    expect(loud.stderr).toContain('    at ');
  });
});

describe('global options', () => {
  it('apply before and after the command, and the innermost wins', async () => {
    const before = await cli(['-o', 'json', 'version']);
    const both = await cli(['-o', 'plain', 'version', '-o', 'json']);
    expect(JSON.parse(before.stdout).kind).toBe('Version');
    expect(JSON.parse(both.stdout).kind).toBe('Version');
  });

  it('keep colours away with NO_COLOR and --no-color, and force them with FORCE_COLOR', async () => {
    const env = { LANG: 'C.UTF-8' };
    const coloured = await cli(['version'], { isTTY: true, env });
    const noColour = await cli(['version'], { isTTY: true, env: { ...env, NO_COLOR: '1' } });
    const flag = await cli(['version', '--no-color'], { isTTY: true, env });
    const forced = await cli(['version'], { env: { ...env, FORCE_COLOR: '1' } });
    expect([coloured, noColour, flag, forced].map(({ stdout }) => stdout.includes('\u001b['))).toEqual([
      true,
      false,
      false,
      true,
    ]);
  });
});

describe('an old Node.js', () => {
  it('is refused with the version that is needed', () => {
    for (const version of ['v18.20.8', 'v25.9.0'])
      expect(() => requireNode(version)).toThrow(`quorate needs Node.js 26 or newer; this is ${version}`);
    for (const version of ['v26.0.0', 'v27.1.0', 'v100.0.0']) requireNode(version);
  });
});
