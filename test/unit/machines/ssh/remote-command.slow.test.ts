import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { silentContext } from '../../../../src/core/context.ts';
import { type ExecResult, runCommand } from '../../../../src/core/processes/command.ts';
import { requireSuccess } from '../../../../src/machines/commands.ts';
import { inputBytes, type StdinData, StdinPipe } from '../../../../src/machines/ssh/lifeline.ts';
import {
  classifyExit,
  remoteArgv,
  rootProbeArgv,
  START_MARK,
  terminalArgv,
} from '../../../../src/machines/ssh/remote-command.ts';
import { DEADLINE_MS, eventually } from '../../../helpers/eventually.ts';
import { useFileDirectory } from '../../../helpers/system/directory.ts';

// The supervisor runs on this host: it needs nothing but bash and coreutils, and a lifeline for standard input.
const ctx = silentContext();
const local = (argv: readonly string[], bytes = 0) =>
  remoteArgv(argv, { user: 'root', inputBytes: bytes, timeoutMs: DEADLINE_MS });
const directory = useFileDirectory();

async function run(argv: readonly string[], input: StdinData = ''): Promise<ExecResult> {
  const bytes = inputBytes(input);
  const lifeline = await StdinPipe.open(ctx, directory);
  try {
    const running = runCommand(ctx, local(argv, bytes), {
      stdin: { file: lifeline.path },
      startMark: START_MARK,
      allowFailure: true,
    });
    lifeline.feed(input, bytes);
    return await running;
  } finally {
    lifeline.close();
  }
}

describe('a remote command', () => {
  it('is root, directly or through sudo that never asks', () => {
    const options = { inputBytes: 0, timeoutMs: 1_500, env: { A: 'b c' }, cwd: '/tmp' };
    expect(remoteArgv(['id'], { ...options, user: 'root' })[0]).toBe('bash');
    const argv = remoteArgv(['id'], { ...options, user: 'ops' });
    expect(argv.slice(0, 7)).toEqual(['sudo', '-n', '--', 'bash', '--norc', '-p', '-c']);
    expect(argv.slice(8).join(' ')).toBe(
      'quorate 0 env -i -C /tmp PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin HOME=/root USER=root ' +
        'LANG=C.UTF-8 A=b c timeout --kill-after=5 12 id',
    );
    expect(remoteArgv(['id'], { ...options, user: 'ops', timeoutMs: 0 })).toContain('3650d');
    expect(rootProbeArgv('ops').join(' ')).toBe('sudo -n -- bash -c :');
  });

  it('keeps a terminal to itself when it has one', () => {
    const argv = terminalArgv(['bash', '-l'], { user: 'ops', terminal: 'xterm' }).join(' ');
    expect(argv).toMatch(/^sudo -n -- bash [\s\S]* quorate env -i PATH=.* TERM=xterm bash -l$/);
  });

  it('gets its input to the byte, from text, bytes and files, and then the end of it', async () => {
    const file = join(directory, 'input');
    const content = randomBytes(3_000_000);
    await writeFile(file, content);
    expect((await run(['cat'])).stdout).toBe('');
    expect((await run(['cat'], 'text ü')).stdout).toBe('text ü');
    expect((await run(['wc', '-c'], content)).stdout.trim()).toBe('3000000');
    const { stdout } = await run(['base64', '-w0'], { file });
    expect(Buffer.compare(Buffer.from(stdout, 'base64'), content)).toBe(0);
    expect((await run(['true'], content)).exitCode).toBe(0);
  });

  it('fails before it starts when there is no such file', () => {
    expect(() => inputBytes({ file: join(directory, 'none') })).toThrow('ENOENT');
  });

  it('has a clean environment and ends with its own code, 255 included', async () => {
    expect((await run(['env'])).stdout.split('\n').map((entry) => entry.split('=')[0])).toEqual([
      'PATH',
      'HOME',
      'USER',
      'LANG',
      '',
    ]);
    expect((await run(['sh', '-c', 'exit 3'])).exitCode).toBe(3);
    const own = await run(['sh', '-c', 'echo oh >&2; exit 255']);
    expect(classifyExit(own)).toMatchObject({ isLost: false, result: { exitCode: 255, stderr: 'oh\n' } });
    expect(classifyExit({ ...own, stderr: 'oh\n' }).isLost).toBe(true);
  });

  it.each(['missing', 'env missing'])('is COMMAND_NOT_FOUND if there is no such program: %s', async (command) => {
    const result = await run(command.split(' '));
    expect(() => requireSuccess(ctx, result, true)).toThrow(expect.objectContaining({ code: 'COMMAND_NOT_FOUND' }));
  });

  it('gets its arguments unchanged, and does not ignore SIGINT', async () => {
    expect((await run(['basename', '--', '/-v'])).stdout).toBe('-v\n');
    expect((await run(['sh', '-c', 'trap "echo $*" INT; kill -INT $$', 'sh', '--', '-S'])).stdout).toBe('-- -S\n');
  });

  it.each([
    ['with a deadline', DEADLINE_MS, ''],
    ['without a deadline', 0, ''],
    ['if it ignores SIGTERM', DEADLINE_MS, 'trap "" TERM;'],
  ])('ends with its connection, children and all, and not before: %s', async (_, timeoutMs, trap) => {
    const seconds = `4711.${process.pid}`;
    const argv = ['sh', '-c', `${trap} sleep ${seconds} & sleep ${seconds}; wait`];
    const [program = '', ...args] = remoteArgv(argv, { user: 'root', inputBytes: 0, timeoutMs });
    const child = spawn(program, args, { stdio: ['pipe', 'ignore', 'ignore'] });
    const ended = new Promise((resolve) => child.on('close', resolve));
    const count = async () =>
      Number((await runCommand(ctx, ['pgrep', '-cf', `^sleep ${seconds}$`], { allowFailure: true })).stdout);
    await eventually(async () => expect(await count()).toBe(2));
    child.stdin.end();
    await ended;
    await eventually(async () => expect(await count()).toBe(0));
  });

  it('passes on what is written as soon as it is, and ends when that does', async () => {
    const argv = remoteArgv(['cat'], { user: 'root', inputBytes: 'all', timeoutMs: DEADLINE_MS });
    const [program = '', ...args] = argv;
    const child = spawn(program, args, { stdio: ['pipe', 'pipe', 'ignore'] });
    const ended = new Promise((resolve) => child.on('close', resolve));
    const started = new Promise((resolve) => child.stdout.once('data', (chunk) => resolve(String(chunk))));
    expect(await started).toBe(START_MARK);
    for (const word of ['one', 'two']) {
      const answered = new Promise((resolve) => child.stdout.once('data', (chunk) => resolve(String(chunk))));
      child.stdin.write(word);
      expect(await answered).toBe(word);
    }
    child.stdin.end();
    await ended;
  });
});
