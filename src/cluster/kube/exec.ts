// Runs a program in a container through the API, as `kubectl exec` does.
import { PassThrough, type Readable, Writable } from 'node:stream';
import type { V1Status } from '@kubernetes/client-node';
import type { Context } from '../../core/context.ts';
import { scaledTimeout } from '../../core/scaled-timeout.ts';
import { scaled } from '../../core/time-factor.ts';
import type { KubeClient } from './client.ts';

export interface ContainerName {
  readonly namespace: string;
  readonly pod: string;
  readonly container: string;
}

export interface ExecStreams {
  readonly onOutput: (chunk: Buffer) => void;
  readonly stdin?: Readable;
  /** The program has been started. */
  readonly onStart?: () => void;
  /** Timeout for the whole run, in milliseconds. Absent: no timeout. */
  readonly responseTimeoutMs?: number;
}

export interface ExecExit {
  readonly exitCode: number;
  readonly stderr: string;
}

/** The part of the library's socket that is used here. */
interface Socket {
  readonly readyState: number;
  on(event: 'close' | 'pong' | 'message', listener: () => void): unknown;
  ping(): void;
  terminate(): void;
}

/** The kubelet does not kill a program when the client disconnects. This wrapper kills it when stdin closes. */
export const KILL_ON_DISCONNECT = `exec 3<&0
"$@" </dev/null & program=$!
{ read -r _ <&3; kill $program; } >/dev/null 2>&1 & reader=$!
wait $program; code=$?
kill $reader 2>/dev/null
exit $code`;

const CLOSED = 3;
const PING_MS = 5_000;
/** A machine that has lost its power closes no connection. */
const MISSED_PONGS = 5;

/**
 * Returns when the program has ended. Throws API_UNREACHABLE when the connection breaks, KUBE_FAILED when the API
 * server does not reach the container, ABORTED.
 */
export function execInPod(
  ctx: Context,
  kube: KubeClient,
  { namespace, pod, container }: ContainerName,
  argv: readonly string[],
  { onOutput, stdin, onStart, responseTimeoutMs }: ExecStreams,
): Promise<ExecExit> {
  return kube.request(`run ${argv[0]} in pod ${namespace}/${pod}`, async () => {
    const errors: Buffer[] = [];
    const command = stdin === undefined ? ['sh', '-c', KILL_ON_DISCONNECT, 'quorate', ...argv] : [...argv];
    const limit = responseTimeoutMs === undefined ? undefined : scaledTimeout(responseTimeoutMs);
    const signal = limit === undefined ? ctx.signal : AbortSignal.any([ctx.signal, limit.signal]);
    try {
      const status = await new Promise<V1Status>((resolve, reject) => {
        signal.addEventListener('abort', () => reject(tooLate(responseTimeoutMs)), { once: true });
        new kube.library.Exec(kube.config)
          .exec(
            namespace,
            pod,
            container,
            command,
            sink(onOutput),
            sink((chunk) => errors.push(chunk)),
            stdin ?? new PassThrough(),
            false,
            resolve,
          )
          .then(
            (socket) => {
              guard(socket as unknown as Socket, signal, reject);
              onStart?.();
            },
            (event: unknown) => reject(connectionError(event)),
          );
      });
      return { exitCode: exitCodeOf(status), stderr: Buffer.concat(errors).toString().trim() };
    } finally {
      limit?.end();
    }
  });
}

function sink(onChunk: (chunk: Buffer) => void): Writable {
  return new Writable({
    write: (chunk: Buffer, _encoding, done) => {
      onChunk(chunk);
      done();
    },
  });
}

/** Closes the connection on abort, and detects a dead connection with pings. */
function guard(socket: Socket, signal: AbortSignal, onBroken: (error: Error) => void): void {
  const end = () => socket.terminate();
  let missed = 0;
  const alive = () => {
    missed = 0;
  };
  const timer = setInterval(() => {
    missed += 1;
    if (missed > MISSED_PONGS) end();
    else if (socket.readyState < 2) socket.ping();
  }, PING_MS);
  const onClose = () => {
    clearInterval(timer);
    signal.removeEventListener('abort', end);
    // Has no effect if the exit status has already arrived.
    onBroken(new Error('the connection broke'));
  };
  socket.on('pong', alive);
  socket.on('message', alive);
  socket.on('close', onClose);
  signal.addEventListener('abort', end, { once: true });
  if (signal.aborted) end();
  if (socket.readyState === CLOSED) onClose();
}

/** Has an HTTP status so that the client is not marked as broken: the API server did respond. */
function tooLate(responseTimeoutMs = 0): Error {
  const message = `no answer within ${scaled(responseTimeoutMs) / 1000} s`;
  return Object.assign(new Error(message), { code: 504, body: { message } });
}

/** The library rejects with an event of its socket. */
function connectionError(event: unknown): Error {
  const { message = 'the connection was refused' } = (event ?? {}) as { readonly message?: string };
  const code = Number(/server response: (\d+)/.exec(message)?.[1]);
  if (Number.isNaN(code)) return new Error(message);
  // A 5xx status means that the API server could not reach the kubelet. The library drops the response body.
  const said = code < 500 ? `HTTP ${code}` : `the API server cannot reach the node (HTTP ${code})`;
  return Object.assign(new Error(said), { code, body: { message: said } });
}

/** Throws when the program did not run at all. */
function exitCodeOf({ status, message, code, details }: V1Status): number {
  if (status === 'Success') return 0;
  const cause = details?.causes?.find(({ reason }) => reason === 'ExitCode');
  if (cause !== undefined) return Number(cause.message);
  throw Object.assign(new Error(message), { code: code ?? 500, body: { message } });
}
