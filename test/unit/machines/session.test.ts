// The session's real script, with this host as the machine.
import { spawn } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { expect, it, onTestFinished, vi } from 'vitest';
import { type Context, silentContext } from '../../../src/core/context.ts';
import { QuorateError } from '../../../src/core/errors.ts';
import { runCommand } from '../../../src/core/processes/command.ts';
import { isStillRunning } from '../../../src/core/processes/process.ts';
import { sharing } from '../../../src/core/sharing.ts';
import { type Exec, machineFromExec } from '../../../src/machines/remote-files.ts';
import sessionScript from '../../../src/machines/session.pl';

let machines = 0;

/** `started`: the program of each command that reached the driver. */
function host(change: Exec = runCommand) {
  const started: string[] = [];
  const exec: Exec = (ctx, argv, options) => {
    started.push(argv[0] ?? '');
    return change(ctx, argv, options);
  };
  return { started, machine: machineFromExec(exec, { name: `host${machines++}`, address: '127.0.0.1' }) };
}

const look = <T>(work: (ctx: Context) => Promise<T>) => sharing(silentContext(), work);

/** A command that hangs, and a wait until it runs, which returns a wait until it has ended. */
function hanging() {
  const directory = mkdtempSync(join(tmpdir(), 'session-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const path = join(directory, 'pid');
  const eventually = <T>(check: () => T) => vi.waitFor(check, { timeout: 300_000 });
  const runs = async () => {
    const pid = await eventually(() => Number(readFileSync(path, 'utf8').match(/(\d+)\n/)?.[1] ?? expect.fail()));
    return () => eventually(async () => expect(await isStillRunning(pid, Date.now())).toBe(false));
  };
  return { argv: ['sh', '-c', 'sleep 3000 & echo $! > "$0"; wait', path], runs };
}

it('runs many commands in one, and gives each its own input, output and exit code', async () => {
  const { machine, started } = host();
  const script = 'printf "%s|%s|" "$0" "$WORD"; cat; head -c "$1" /dev/zero | tr "\\0" x; echo "é$1" >&2; exit "$2"';
  const cases = [0, 1, 65_536, 300_000].map((size, code) => ({
    size,
    code,
    word: ['', 'a b\n', "'$(x)", '1 exit 0\n'][code] ?? '',
  }));
  const results = await look((ctx) =>
    Promise.all(
      cases.map(({ size, code, word }) =>
        machine.exec(ctx, ['sh', '-c', script, word, `${size}`, `${code}`], {
          stdin: `ü${word}`,
          env: { WORD: word },
          allowFailure: true,
        }),
      ),
    ),
  );
  expect(results).toMatchObject(
    cases.map(({ size, code, word }) => ({
      exitCode: code,
      stdout: `${word}|${word}|ü${word}${'x'.repeat(size)}`,
      stderr: `é${size}\n`,
    })),
  );
  expect(started).toEqual(['perl']);
});

it.each([
  ['COMMAND_FAILED', ['false']],
  ['COMMAND_FAILED', ['sh', '-c', 'kill -KILL $$']],
  ['COMMAND_NOT_FOUND', ['no-such-program']],
])('throws %s for %j', async (code, argv) => {
  await expect(look((ctx) => host().machine.exec(ctx, argv))).rejects.toMatchObject({ code });
});

it('goes on after a timeout', () =>
  look(async (ctx) => {
    const { machine, started } = host();
    await expect(machine.exec(ctx, ['sleep', '3000'], { timeoutMs: 50 })).rejects.toMatchObject({
      code: 'COMMAND_TIMED_OUT',
    });
    expect([(await machine.exec(ctx, ['echo', 'next'])).stdout, started]).toEqual(['next\n', ['perl']]);
  }));

it('ends an aborted command with its children', () =>
  look(async (ctx) => {
    const [{ argv, runs }, stop] = [hanging(), new AbortController()];
    const running = host().machine.exec({ ...ctx, signal: stop.signal }, argv, { timeoutMs: 600_000 });
    const hasEnded = await runs();
    stop.abort();
    await expect(running).rejects.toMatchObject({ code: 'ABORTED' });
    await hasEnded();
  }));

it('leaves nothing running after the look, and runs later commands by themselves', async () => {
  const [{ argv, runs }, { machine, started }] = [hanging(), host()];
  const hasEnded = await look((ctx) => {
    machine.exec(ctx, argv, { timeoutMs: 600_000 }).catch(() => {});
    return runs();
  });
  await hasEnded();
  await machine.exec(silentContext(), ['true']);
  expect(started).toEqual(['perl', 'true']);
});

it('works on a machine without perl', async () => {
  const { machine, started } = host((ctx, argv, options) =>
    runCommand(ctx, argv[0] === 'perl' ? ['false'] : argv, options),
  );
  const outputs = await look(async (ctx) => [
    await machine.exec(ctx, ['echo', 'a']),
    await machine.exec(ctx, ['echo', 'b']),
  ]);
  expect([outputs.map(({ stdout }) => stdout), started]).toEqual([
    ['a\n', 'b\n'],
    ['perl', 'echo', 'echo'],
  ]);
});

it('reports an unreachable machine after one attempt', async () => {
  const { machine, started } = host(() => Promise.reject(new QuorateError('MACHINE_UNREACHABLE', 'no answer')));
  await expect(look((ctx) => machine.exec(ctx, ['true']))).rejects.toMatchObject({ message: 'no answer' });
  expect(started).toEqual(['perl']);
});

it('leaves the other commands running when a command is ended as it starts', async () => {
  const request = (id: number, ...argv: readonly string[]) => {
    const words = argv.map((word) => `${word}\0`).join('');
    return `${id} ${words.length} 0\n${words}`;
  };
  const session = spawn('perl', ['-e', sessionScript], { stdio: ['pipe', 'pipe', 'inherit'] });
  onTestFinished(() => void session.stdin.end());
  const ids = Array.from({ length: 30 }, (_, index) => index + 2);
  const startAndEnd = ids.map((id) => request(id, 'sleep', '3000') + request(id));
  session.stdin.write(request(1, 'sleep', '3000') + startAndEnd.join(''));

  const ended: number[] = [];
  for await (const line of createInterface(session.stdout)) {
    const [id, kind] = line.split(' ');
    if (kind === 'exit') ended.push(Number(id));
    if (ids.every((one) => ended.includes(one))) break;
  }
  expect(ended).not.toContain(1);
});
