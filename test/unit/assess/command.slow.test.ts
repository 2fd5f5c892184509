import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { execa } from 'execa';
import { beforeAll, describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import type { Recording } from '../../../src/assess/recording.ts';
import { commandOf } from '../../../src/assess/report/fix-words.ts';
import { renderAssessment } from '../../../src/assess/report/terminal.ts';
import { userClient } from '../../../src/cli/kubeconfig/user-client.ts';
import { readKubeconfigs } from '../../../src/cli/kubeconfig/user-context.ts';
import { chooseContext } from '../../../src/cluster/kube/kubeconfig/parse.ts';
import { PLAIN_THEME } from '../../../src/core/terminal/theme.ts';
import { twoHundredWorkloads } from '../../helpers/assess/large-cluster.ts';
import { Builder, threeZones } from '../../helpers/assess/recordings.ts';
import { HOSTILE, hostileRecording, SECRET, shopAssessment, shopRecording } from '../../helpers/assess/shop.ts';
import { recordingContext } from '../../helpers/context.ts';
import { page } from '../../helpers/manual/pages.ts';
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
  it('starts with the answer, as the guide shows it', async () => {
    const { stdout, exitCode } = await assess(shopRecording());
    const shown = /```text\n([\s\S]*?)```/.exec(page('docs/guides/assess.md').text)?.[1]?.split('\n') ?? [];
    expect(stdout.split('\n').slice(0, 4)).toEqual(shown.slice(0, 4));
    for (const line of shown.filter((each) => !each.includes('…'))) expect(stdout.split('\n')).toContain(line);
    expect(exitCode).toBe(7);
  });

  it.each([80, 120])('fits 40 lines of %i columns with 200 workloads, and leads with host names', (width) => {
    const lines = renderAssessment(shopAssessment(twoHundredWorkloads()), { ...PLAIN_THEME, width }).split('\n');
    expect(lines.length).toBeLessThanOrEqual(40);
    expect(lines.join('\n')).toMatch(
      /^✗ \d+ of 15 host names[\s\S]*What users reach\n.*\.example\.com[\s\S]*controllers would pause[\s\S]*Fix first[\s\S]*Likewise for/,
    );
  });

  it('shows every failure and fix with --all', async () => {
    expect((await assess(shopRecording())).stdout).not.toContain('If w1');
    expect((await assess(shopRecording(), ['--all'])).stdout).toMatch(/\n {2}4\. (?![\s\S]*--all)[\s\S]*If w1/);
  });

  it.each([50, 80])('fits %i columns, except for commands to copy', (width) => {
    const lines = renderAssessment(shopAssessment(), { ...PLAIN_THEME, width }, true).split('\n');
    expect(
      lines.filter((line) => line.length > width && !/kubectl --context prod|^ {7,}(- )?\w+: /.test(line)),
    ).toEqual([]);
  });

  it('keeps control characters in names as text', async () => {
    const env = { LANG: 'C.UTF-8', FORCE_COLOR: '1' };
    const { stdout } = await assess(hostileRecording(), ['--all'], { env, isTTY: true });
    expect(stripVTControlCharacters(stdout)).toContain('\\u{1b}[2J\\u{9b}0m');
    // biome-ignore lint/suspicious/noControlCharactersInRegex: removes only colours
    expect(stdout.replace(/\u001b\[\d+m|\n/g, '')).not.toMatch(/[\p{Cc}\p{Bidi_Control}]/u);
  });

  it('quotes names in a fix for the shell', async () => {
    const patch = { target: { kind: 'Deployment', name: HOSTILE }, type: 'merge', body: { a: HOSTILE } } as const;
    const line = commandOf({ patch }, ['printf', '%s\\0']) ?? '';
    const words = (await execa('sh', ['-c', line])).stdout.split('\0');
    expect([words[2], parse(words[6] ?? '')]).toEqual([HOSTILE, patch.body]);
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

describe('--baseline', () => {
  const cluster = (...nodes: string[]) => threeZones().app('old', nodes.slice(0, 1)).app('web', nodes.slice(1));
  const known = cluster('w1', 'w2', 'w3').recording;

  it.each([['-o', 'json'], ['--save']])('from %s fails only on what is new or down', async (...args) => {
    const path = join(directory, `baseline${args[0]}`);
    const { stdout } = await assess(known, args.length === 1 ? [...args, path] : args);
    if (args.length === 2) await writeFile(path, stdout);
    const against = (now: Builder) => assess(now.recording, ['--baseline', path]);
    expect(await against(cluster('w3', 'w1', 'w2'))).toMatchObject({
      exitCode: 0,
      stdout: expect.stringMatching(/^✓ No outage is new/),
    });
    expect(await against(cluster('w1', 'w2', 'w2'))).toMatchObject({
      exitCode: 7,
      stdout: expect.stringContaining('shop/web stops if a node fails'),
    });
    expect((await against(cluster('w1', 'w2', 'w3').forbid('budgets'))).exitCode).toBe(12);
    const down = cluster('w1', 'w2', 'w3').app('new', ['w1'], { ready: false });
    await writeFile(path, (await assess(down.recording, ['-o', 'json'])).stdout);
    expect((await against(down)).exitCode).toBe(7);
  });

  it('names the command that writes a missing file', async () => {
    const { exitCode, stderr } = await assess(known, ['--baseline', join(directory, 'none')]);
    expect([exitCode, stderr]).toEqual([2, expect.stringContaining('quorate assess -o json >')]);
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
