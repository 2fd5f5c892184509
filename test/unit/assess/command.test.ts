import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { execa } from 'execa';
import { beforeAll, describe, expect, it } from 'vitest';
import type { Recording } from '../../../src/assess/recording.ts';
import { renderAssessment } from '../../../src/assess/report/terminal.ts';
import { commandOf } from '../../../src/assess/report/words.ts';
import { userClient } from '../../../src/cli/kubeconfig/user-client.ts';
import { chooseContext, readKubeconfigs } from '../../../src/cli/kubeconfig/user-context.ts';
import { PLAIN_THEME } from '../../../src/core/terminal/theme.ts';
import { Builder } from '../../helpers/assess/recordings.ts';
import { HOSTILE, hostileRecording, SECRET, shopAssessment, shopRecording } from '../../helpers/assess/shop.ts';
import { recordingContext } from '../../helpers/context.ts';
import { page } from '../../helpers/pages.ts';
import { type CliResult, type CliSetup, cli } from '../cli/harness.ts';

let directory = '';

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'quorate-assess-'));
  return () => rm(directory, { recursive: true, force: true });
});

function assess(recording: Recording, args: readonly string[] = [], setup: CliSetup = {}): Promise<CliResult> {
  const stdin = JSON.stringify({ apiVersion: 'quorate/v1alpha1', kind: 'Recording', ...recording });
  return cli(['assess', '--from', '-', ...args], { stdin, ...setup });
}

describe('the screen', () => {
  it.each(['README.md', 'docs/guides/assess.md'])('starts with the answer, as %s shows it', async (path) => {
    const { stdout, exitCode } = await assess(shopRecording());
    const shown = /```text\n([\s\S]*?)```/.exec(page(path).text)?.[1]?.split('\n') ?? [];
    expect(stdout.split('\n').slice(0, 4)).toEqual(shown.slice(0, 4));
    for (const line of shown.filter((each) => !each.includes('…'))) expect(stdout.split('\n')).toContain(line);
    expect(exitCode).toBe(7);
  });

  it('shows three fixes and says that there are more, or all of them', async () => {
    expect((await assess(shopRecording())).stdout).toMatch(
      /\n {2}3\. .*\n(.*\n)? {2}and \d+ more; --all shows everything/,
    );
    expect((await assess(shopRecording(), ['--all'])).stdout).toMatch(/\n {2}4\. (?![\s\S]*--all)/);
  });

  it.each([50, 80])('fits %i columns, except for commands to copy', (width) => {
    const lines = renderAssessment(shopAssessment(), { ...PLAIN_THEME, width }, true).split('\n');
    expect(lines.filter((line) => line.length > width && !line.includes('kubectl --context prod'))).toEqual([]);
  });

  it('keeps control characters in names as text, also in errors', async () => {
    const env = { LANG: 'C.UTF-8', FORCE_COLOR: '1' };
    const { stdout } = await assess(hostileRecording(), ['--all'], { env, isTTY: true });
    const { stderr } = await assess({ ...shopRecording() }, ['-n', 'a\u001b[2J'], { env });
    expect(stripVTControlCharacters(stdout)).toContain('\\u{1b}[2J\\u{9b}0m');
    expect(stderr).toContain('a\\u{1b}[2J');
    // biome-ignore lint/suspicious/noControlCharactersInRegex: removes only colours
    expect((stdout + stderr).replace(/\u001b\[\d+m|\n/g, '')).not.toMatch(/[\p{Cc}\p{Bidi_Control}]/u);
  });

  it('quotes names in a fix for the shell', async () => {
    const patch = { target: { kind: 'Deployment', name: HOSTILE }, type: 'merge', body: { a: HOSTILE } } as const;
    const line = commandOf({ id: '', title: '', failures: 1, patch }, ['printf', '%s\\0']) ?? '';
    const words = (await execa('sh', ['-c', line])).stdout.split('\0');
    expect([words[2], JSON.parse(words[6] ?? '')]).toEqual([HOSTILE, patch.body]);
  });
});

describe('the exit code', () => {
  const managed = () => {
    const labels = { 'eks.amazonaws.com/nodegroup': 'a' };
    return new Builder().node('w1', 'a', { labels }).node('w2', 'b', { labels }).app('web', ['w1', 'w2']);
  };

  it('is 0 only if everything was seen', async () => {
    const passed = await assess(managed().recording);
    expect([passed.exitCode, passed.stdout.split('\n')[0]]).toEqual([
      0,
      '✓ None of 4 single failures takes anything down.',
    ]);
    const { exitCode, stdout } = await assess(managed().forbid('cronJobs').recording);
    expect(exitCode).toBe(12);
    expect(stdout).toMatch(/^\? [\s\S]*needs: list cronJobs[\s\S]*--print-role/);
  });

  it('does not count an accepted outage', async () => {
    expect((await assess(managed().app('one', ['w1']).recording)).exitCode).toBe(7);
    const { exitCode, stdout } = await assess(managed().app('one', ['w1'], { accepted: 'a preview' }).recording);
    expect([exitCode, stdout]).toEqual([0, expect.stringContaining('(accepted: a preview)')]);
  });
});

describe('options', () => {
  it('--lose takes nodes and zones in one or several words', async () => {
    const { stdout } = await assess(shopRecording(), ['--lose', 'node=cp1,w3', '--lose', 'zone=eu-1b', '-o', 'json']);
    const [scenario] = JSON.parse(stdout).scenarios;
    expect([scenario.names.sort(), scenario.api]).toEqual([['cp1', 'cp2', 'w2', 'w3'], 'stays-down']);
  });

  it.each([
    [['--lose', 'w1'], 'node=NAME or zone=ZONE'],
    [['--lose', 'node=w9'], 'w9'],
    [['-n', 'shpo'], 'shpo'],
    [['-f', 'cluster.yaml'], '--from cannot be used with -f'],
    [['--html', '/nonexistent/a.html'], 'the directory does not exist'],
  ])('%j is a usage error', async (args, message) => {
    expect(await assess(shopRecording(), args)).toMatchObject({
      exitCode: 2,
      stderr: expect.stringContaining(message),
    });
  });

  it.each(['--save', '--html'])('%s replaces its own file, and no other', async (option) => {
    const path = join(directory, option);
    for (const _ of [1, 2]) expect((await assess(shopRecording(), [option, path])).exitCode).toBe(7);
    await writeFile(path, 'mine');
    expect((await assess(shopRecording(), [option, path])).stderr).toContain('FILE_EXISTS');
    expect(await readFile(path, 'utf8')).toBe('mine');
  });
});

describe('a kubeconfig', () => {
  async function write(user: object, more: object = {}): Promise<string> {
    const clusters = [{ name: 'c', cluster: { server: 'https://localhost:6443' } }];
    const contexts = [{ name: 'prod', context: { cluster: 'c', user: 'u' } }];
    const path = join(directory, 'config');
    await writeFile(
      path,
      JSON.stringify({ clusters, contexts, users: [{ name: 'u', user }], 'current-context': 'prod', ...more }),
    );
    return path;
  }

  /** Sends no request. */
  async function open(path: string) {
    return userClient(recordingContext(), chooseContext(await readKubeconfigs([path]), undefined), { env: {} });
  }

  it.each<[string, object, object?]>([
    ['no current context', {}, { 'current-context': '' }],
    ['no context "gone"', {}, { 'current-context': 'gone' }],
    ['needs user "u"', {}, { users: null }],
    ['is not a kubeconfig', {}, { kind: 'Cluster' }],
    ['users.0.user.token is missing or has the wrong type', { token: [SECRET] }],
    ['cannot read a file', { tokenFile: 'gone' }],
    ['not a matching pair', { 'client-certificate-data': SECRET }],
    ['as-groups', { as: 'a', 'as-groups': ['b'] }],
    ['is not installed', { exec: { command: './gone', args: null, env: null } }],
    ['failed: session expired', { exec: { command: 'sh', args: ['-c', 'echo session expired >&2; exit 1', SECRET] } }],
    ['printed no ExecCredential', { exec: { command: 'echo', args: [SECRET] } }],
  ])('is refused before any request: %s', async (message, user, more) => {
    const error = await open(await write(user, more)).catch(String);
    expect(error).toContain(message);
    expect(error).not.toContain(SECRET);
  });

  it('that does not exist is named, and no default address is tried', async () => {
    const { exitCode, stderr } = await cli(['assess'], { env: { KUBECONFIG: join(directory, 'none') } });
    expect([exitCode, stderr]).toEqual([2, expect.stringContaining(`no kubeconfig at ${directory}/none`)]);
  });

  it('runs its plugin again when the credentials have expired', async () => {
    const script = `printf '{"status":{"token":"token-%s","expirationTimestamp":"2020-01-01T00:00:00Z"}}' $$`;
    const client = await open(await write({ exec: { command: 'sh', args: ['-c', script] } }));
    const token = async () => (await client.connect()).target.token;
    expect(await token()).not.toBe(await token());
  });

  it('gives its contexts to the Tab key', async () => {
    const { stdout } = await cli(['__complete', '--', 'assess', '--kubeconfig', await write({}), '--context', 'p']);
    expect(stdout).toBe('prod\n');
  });
});
