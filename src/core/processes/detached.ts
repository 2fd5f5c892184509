import { spawn } from 'node:child_process';
import { open, unlink } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

export interface DetachedProcess {
  readonly ended: Promise<{ readonly exitCode: number; readonly stdout: string }>;
}

/**
 * Starts a program that survives this process, and Ctrl-C, because its work must not stop half-way. Returns its exit
 * code (-1 if it did not start or was killed) and standard output, if this process still runs then.
 */
export async function startDetached(argv: readonly string[]): Promise<DetachedProcess> {
  const [program = '', ...args] = argv;
  // An unlinked file instead of a pipe, which would break with this process.
  const path = join(tmpdir(), `quorate-${process.pid}-${Date.now()}.out`);
  const file = await open(path, 'wx+', 0o600);
  await unlink(path);
  const child = spawn(program, args, { detached: true, stdio: ['ignore', file.fd, 'ignore'] });
  child.unref();
  const exit = new Promise<number>((resolve) => {
    child.once('error', () => resolve(-1));
    child.once('exit', (code) => resolve(code ?? -1));
  });
  const finish = async () => {
    const exitCode = await exit;
    const { size } = await file.stat();
    const { buffer } = await file.read(Buffer.alloc(size), 0, size, 0);
    await file.close();
    return { exitCode, stdout: buffer.toString() };
  };
  return { ended: finish() };
}
