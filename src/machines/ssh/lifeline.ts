// Standard input of a remote command: first its input, then a pipe that stays open. If this process dies, the kernel
// closes the pipe, and the remote end notices (remote-command.ts).
import { randomBytes } from 'node:crypto';
import { constants, createReadStream, openSync, rmSync, statSync } from 'node:fs';
import { Socket } from 'node:net';
import type { Context } from '../../core/context.ts';
import { runCommand } from '../../core/processes/command.ts';

export type StdinData = string | Uint8Array | { readonly file: string };

export function inputBytes(input: StdinData = ''): number {
  if (typeof input === 'string') return Buffer.byteLength(input);
  return input instanceof Uint8Array ? input.length : statSync(input.file).size;
}

/** The pipe of one command. It must always be closed. */
export class StdinPipe {
  /** A FIFO to open for reading before `feed`. */
  readonly path: string;
  readonly #socket: Socket;
  #failure: unknown;

  private constructor(path: string) {
    this.path = path;
    // Read and write: without a reader, a FIFO cannot be opened for writing alone.
    const fd = openSync(path, constants.O_RDWR | constants.O_NONBLOCK);
    this.#socket = new Socket({ fd, readable: false, writable: true });
    this.#socket.on('error', (error) => this.#fail(error));
  }

  /** `directory` must belong to this user alone. */
  static async open(ctx: Context, directory: string): Promise<StdinPipe> {
    const path = `${directory}/${randomBytes(6).toString('hex')}.in`;
    await runCommand({ ...ctx, emit: () => {} }, ['mkfifo', '-m', '600', path]);
    return new StdinPipe(path);
  }

  /** Writes the first `bytes` of the input, and keeps the pipe open. The reader has already opened the path. */
  feed(input: StdinData, bytes: number): void {
    rmSync(this.path, { force: true });
    if (bytes === 0) return;
    if (typeof input === 'string' || input instanceof Uint8Array) {
      this.#socket.write(input);
      return;
    }
    const file = createReadStream(input.file, { end: bytes - 1, highWaterMark: 1024 * 1024 });
    file.on('error', (error) => this.#fail(error));
    file.on('end', () => {
      if (file.bytesRead < bytes) this.#fail(new Error(`${input.file} became shorter while it was read`));
    });
    this.#socket.on('close', () => file.destroy());
    file.pipe(this.#socket, { end: false });
  }

  /** Ends the command if it still runs. Throws errors of the input. */
  close(): void {
    rmSync(this.path, { force: true });
    this.#socket.destroy();
    if (this.#failure !== undefined) throw this.#failure;
  }

  #fail(error: unknown): void {
    this.#failure ??= error;
    this.#socket.destroy();
  }
}
