// Calls a machine's container runtime as its kubelet does: gRPC on the runtime's socket. Hosts need not have crictl.
import { type ClientHttp2Session, connect, type IncomingHttpHeaders } from 'node:http2';
import type { Context } from '../core/context.ts';
import { messageOf, QuorateError } from '../core/errors.ts';
import { scaled } from '../core/time/time-factor.ts';
import { formatDuration, throwIfAborted } from '../core/time/wait.ts';
import type { Machine } from './machine.ts';

/** A flag for compression, and the length of the message. */
const PREFIX_BYTES = 5;
const NOT_FOUND = '5';
/** The kubelet's default runtimeRequestTimeout. */
const REQUEST_MS = 120_000;

/**
 * One method of RuntimeService (k8s.io/cri-api). `waitMs`: how long the request asks the runtime to wait. The response
 * is empty for an object that is gone. Throws COMMAND_FAILED, COMMAND_TIMED_OUT, MACHINE_UNREACHABLE.
 */
export type CallRuntime = (method: string, fields: readonly Buffer[], waitMs?: number) => Promise<Buffer>;

export async function withRuntime<T>(
  ctx: Context,
  machine: Pick<Machine, 'name' | 'open'>,
  socket: string,
  work: (call: CallRuntime) => Promise<T>,
): Promise<T> {
  const line = await machine.open(ctx, ['socat', '-', `UNIX-CONNECT:${socket}`]);
  let broken: unknown;
  const noteFailure = (error: unknown): void => {
    broken ??= error;
  };
  line.on('error', noteFailure);
  const session = connect('http://localhost', { createConnection: () => line }).on('error', noteFailure);
  const call: CallRuntime = async (method, fields, waitMs = 0) => {
    try {
      return await request(session, method, Buffer.concat(fields), waitMs + scaled(REQUEST_MS));
    } catch (error) {
      throwIfAborted(ctx);
      const cause = broken ?? error;
      const code = cause instanceof QuorateError ? cause.code : 'COMMAND_FAILED';
      throw new QuorateError(code, `the container runtime of ${machine.name} fails ${method}: ${messageOf(cause)}`);
    }
  };
  try {
    return await work(call);
  } finally {
    session.destroy();
    line.destroy();
  }
}

function request(session: ClientHttp2Session, method: string, message: Buffer, timeoutMs: number): Promise<Buffer> {
  const stream = session.request({
    ':method': 'POST',
    ':path': `/runtime.v1.RuntimeService/${method}`,
    'content-type': 'application/grpc',
    te: 'trailers',
  });
  const frame = Buffer.concat([Buffer.alloc(PREFIX_BYTES), message]);
  frame.writeUInt32BE(message.length, 1);
  stream.end(frame);
  return new Promise((resolve, reject) => {
    const chunks: Buffer[] = [];
    // An error can come in the headers, without trailers.
    const fields: IncomingHttpHeaders = {};
    for (const event of ['response', 'trailers']) stream.on(event, (more) => Object.assign(fields, more));
    stream.setTimeout(timeoutMs, () =>
      stream.destroy(new QuorateError('COMMAND_TIMED_OUT', `no response within ${formatDuration(timeoutMs)}`)),
    );
    stream.on('data', (chunk: Buffer) => chunks.push(chunk)).on('error', reject);
    stream.on('close', () => {
      const status = fields['grpc-status'];
      if (status === '0' || status === NOT_FOUND) resolve(Buffer.concat(chunks).subarray(PREFIX_BYTES));
      else reject(new Error(String(fields['grpc-message'] ?? 'the connection closed')));
    });
  });
}
