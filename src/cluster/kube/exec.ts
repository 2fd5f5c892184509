// Runs a program in a container through the API, as `kubectl exec` does.
import type { Readable } from 'node:stream';
import type { WebSocket } from 'ws';
import type { Context } from '../../core/context.ts';
import { parseJson } from '../../core/text.ts';
import { probeSignals } from '../../core/time/probe-limit.ts';
import { scaled, scaledTimeout } from '../../core/time/time-factor.ts';
import { scriptArgv } from '../../node/scripts/script.ts';
import type { V1Status } from './api-types.ts';
import type { KubeClient } from './client.ts';
import { Refusal } from './client.ts';
import killOnDisconnectScript from './kill-on-disconnect.sh';
import { RESOURCES } from './kinds.ts';
import { objectPath } from './resources.ts';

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

/** The first byte of a message names its channel. Only v5, from Kubernetes 1.30, can close one. */
const PROTOCOLS = ['v5.channel.k8s.io', 'v4.channel.k8s.io'];
const [STDIN, STDOUT, STDERR, STATUS, CLOSE] = [0, 1, 2, 3, 255];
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
  streams: ExecStreams,
): Promise<ExecExit> {
  const { stdin, responseTimeoutMs } = streams;
  const query = new URLSearchParams({ container, stdin: 'true', stdout: 'true', stderr: 'true' });
  for (const word of stdin ? argv : scriptArgv(killOnDisconnectScript, argv)) query.append('command', word);
  const path = `${objectPath(RESOURCES.Pod, { namespace, name: pod, subresource: 'exec' })}?${query}`;
  return kube.use(`run ${argv[0]} in pod ${namespace}/${pod}`, async (transport) => {
    const { WebSocket } = await import('ws');
    const [url, options] = await transport.upgrade(path);
    // A request that accepts only JSON is refused with HTTP 406.
    const socket = new WebSocket(url, PROTOCOLS, { ...options, headers: { ...options.headers, accept: '*/*' } });
    const limit = responseTimeoutMs === undefined ? undefined : scaledTimeout(responseTimeoutMs);
    const others = [...(limit === undefined ? [] : [limit.signal]), ...probeSignals()];
    const signal = others.length === 0 ? ctx.signal : AbortSignal.any([ctx.signal, ...others]);
    const end = (): void => socket.terminate();
    signal.addEventListener('abort', end);
    try {
      if (signal.aborted) end();
      return await untilExit(socket, streams);
    } catch (error) {
      throw signal.aborted ? tooLate(responseTimeoutMs) : error;
    } finally {
      signal.removeEventListener('abort', end);
      limit?.end();
      end();
    }
  });
}

async function untilExit(socket: WebSocket, { onOutput, stdin, onStart }: ExecStreams): Promise<ExecExit> {
  const errors: Buffer[] = [];
  const status = await new Promise<V1Status>((resolve, reject) => {
    socket.on('error', reject).on('close', () => reject(new Error('the connection broke')));
    socket.on('unexpected-response', (_request, { statusCode = 0 }) => reject(notUpgraded(statusCode)));
    socket.on('message', (message: Buffer) => {
      const [channel, data] = [message[0], message.subarray(1)];
      // The server opens a channel with an empty message.
      if (data.length === 0) return;
      if (channel === STDOUT) onOutput(data);
      if (channel === STDERR) errors.push(data);
      if (channel === STATUS) resolve((parseJson(data.toString()) ?? {}) as V1Status);
    });
    socket.on('open', () => {
      endWhenDead(socket);
      stdin?.on('data', (chunk: Buffer | string) => socket.send(Buffer.concat([Buffer.of(STDIN), Buffer.from(chunk)])));
      stdin?.on('end', () =>
        socket.protocol === PROTOCOLS[0] ? socket.send(Buffer.of(CLOSE, STDIN)) : socket.close(),
      );
      onStart?.();
    });
  });
  return { exitCode: exitCodeOf(status), stderr: Buffer.concat(errors).toString().trim() };
}

function endWhenDead(socket: WebSocket): void {
  let missed = 0;
  const alive = (): void => {
    missed = 0;
  };
  const timer = setInterval(() => {
    missed += 1;
    if (missed > MISSED_PONGS) socket.terminate();
    else socket.ping();
  }, PING_MS);
  socket.on('pong', alive).on('message', alive);
  socket.on('close', () => clearInterval(timer));
}

/** Has an HTTP status so that the client is not marked as broken: the API server did respond. */
function tooLate(responseTimeoutMs = 0): Refusal {
  return new Refusal(504, { message: `no answer within ${scaled(responseTimeoutMs) / 1000} s` });
}

function notUpgraded(status: number): Refusal {
  return new Refusal(status, status < 500 ? {} : { message: `the API server cannot reach the node (HTTP ${status})` });
}

/** Throws when the program did not run at all. */
function exitCodeOf({ status, message, code, details }: V1Status): number {
  if (status === 'Success') return 0;
  const cause = details?.causes?.find(({ reason }) => reason === 'ExitCode');
  if (cause !== undefined) return Number(cause.message);
  throw new Refusal(code ?? 500, { message });
}
