import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { type ExecOptions, runCommand } from '../../../../src/core/processes/command.ts';
import { recordingContext } from '../../../helpers/context.ts';

const sh = (script: string, options: ExecOptions = {}, ctx = recordingContext()) =>
  runCommand(ctx, ['sh', '-c', script], options);

describe('a command', () => {
  it('gives its output and exit code, and is reported once', async () => {
    const ctx = recordingContext();
    const result = await sh('printf out; printf err >&2', {}, ctx);
    expect(result).toMatchObject({ machine: null, exitCode: 0, signal: null, stdout: 'out', stderr: 'err' });
    expect(ctx.events.map(({ code }) => code)).toEqual(['command.finished']);
  });

  it('throws on failure, unless failures are allowed', async () => {
    await expect(sh('echo why >&2; exit 3')).rejects.toMatchObject({
      code: 'COMMAND_FAILED',
      message: expect.stringMatching(/exited with code 3:\nwhy$/),
    });
    expect(await sh('exit 3', { allowFailure: true })).toMatchObject({ exitCode: 3 });
  });

  it('is started by the launcher of its context, which nobody sees', async () => {
    const ctx = { ...recordingContext(), launcher: ['env', 'LAUNCHED=yes'] };
    const result = await sh('printf "$LAUNCHED"', {}, ctx);
    expect(result).toMatchObject({ stdout: 'yes', argv: ['sh', '-c', 'printf "$LAUNCHED"'] });
  });

  it('has no exit code when a signal kills it', async () => {
    await expect(sh('kill -9 $$')).rejects.toMatchObject({
      code: 'COMMAND_FAILED',
      message: expect.stringContaining('was terminated by SIGKILL'),
    });
    expect(await sh('kill -9 $$', { allowFailure: true })).toMatchObject({ exitCode: -1, signal: 'SIGKILL' });
  });

  it('is killed on timeout, even if failures are allowed', async () => {
    const late = sh('exec sleep 60', { timeoutMs: 100, allowFailure: true });
    await expect(late).rejects.toMatchObject({ code: 'COMMAND_TIMED_OUT' });
  });

  it('throws if it is missing or not executable, even if failures are allowed', async () => {
    const run = (program: string) => runCommand(recordingContext(), [program], { allowFailure: true });
    await expect(run('/no/such/program')).rejects.toMatchObject({ code: 'COMMAND_NOT_FOUND' });
    await expect(run('/etc')).rejects.toMatchObject({ code: 'COMMAND_FAILED' });
  });

  it('ends with the run that it belongs to', async () => {
    const ctx = recordingContext();
    const running = sh('exec sleep 60', {}, ctx);
    ctx.abort.abort();
    await expect(running).rejects.toMatchObject({ code: 'ABORTED' });
  });

  it.each([
    ['its deadline', 'COMMAND_TIMED_OUT', 'exec sleep 600'],
    ['its deadline, after its own exit', 'COMMAND_TIMED_OUT', 'exit 0'],
    ['an abort', 'ABORTED', 'exec sleep 600'],
  ])('ends at %s, although another process keeps its output open', async (_, code, rest) => {
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    onTestFinished(() => void vi.useRealTimers());
    const ctx = recordingContext();
    let running: Promise<unknown> | undefined;
    const holder = await new Promise<string>((onOutput) => {
      const timeoutMs = code === 'ABORTED' ? 0 : 100;
      running = sh(`sleep 600 & echo $!; ${rest}`, { timeoutMs, onOutput }, ctx).catch((error: unknown) => error);
    });
    onTestFinished(() => void process.kill(Number(holder)));
    if (code === 'ABORTED') ctx.abort.abort();
    await vi.runAllTimersAsync();
    expect(await running).toMatchObject({ code });
  });

  it('streams its output while it runs', async () => {
    const pieces: string[] = [];
    const { stdout } = await sh('printf a; printf b >&2', { onOutput: (text) => pieces.push(text) });
    expect(pieces.sort()).toEqual(['a', 'b']);
    expect(stdout).toBe('a');
  });
});

describe('a command that runs until it is stopped', () => {
  it('is reported and not collected: a week of it needs no memory', async () => {
    let bytes = 0;
    const onOutput = (text: string) => {
      bytes += text.length;
    };
    const result = await sh('head -c 70000000 /dev/zero; echo done', { isEndless: true, onOutput });
    expect(bytes).toBe(70_000_005);
    expect(result).toMatchObject({ exitCode: 0, stdout: '' });
  });

  describe('with a start mark', () => {
    const startMark = '<begin>';
    const greeted = "printf 'Welcome\\n<beg'; sleep 0.05; printf 'in>out'; printf 'noise<begin>err' >&2";

    it('has no output before it, in the result and while it runs', async () => {
      const pieces: string[] = [];
      const result = await sh(greeted, { startMark, onOutput: (text) => pieces.push(text) });
      expect(result).toMatchObject({ stdout: 'out', stderr: 'err' });
      expect(pieces.sort()).toEqual(['err', 'out']);
    });

    it('has none of it in a file of this host', async () => {
      const directory = await mkdtemp(join(tmpdir(), 'quorate-mark-'));
      const stdoutFile = join(directory, 'out');
      await sh(`${greeted}; head -c 3000000 /dev/zero`, { startMark, stdoutFile });
      const content = await readFile(stdoutFile);
      expect([content.length, content.subarray(0, 4).toString()]).toEqual([3_000_003, 'out\0']);
      await rm(directory, { recursive: true });
    });

    it('keeps everything when the mark never comes: it says why', async () => {
      const result = await sh('echo refused; echo why >&2; exit 1', { startMark, allowFailure: true });
      expect(result).toMatchObject({ stdout: 'refused\n', stderr: 'why\n' });
    });

    it('gives a reader that starts late all of its output', async () => {
      let length = 0;
      const ended = new Promise<void>((resolve) => {
        void sh(`${greeted}; head -c 500000 /dev/zero`, {
          startMark,
          connect: ({ stdout }) => {
            stdout.pause();
            setTimeout(() => stdout.resume(), 100);
            stdout.on('data', (chunk: Buffer) => {
              length += chunk.length;
            });
          },
        }).then(() => resolve());
      });
      await ended;
      expect(length).toBe(500_003);
    });
  });
});
