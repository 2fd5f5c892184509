// Requests that share one HTTP/2 connection. After any failure, later requests get a new connection.
import { once } from 'node:events';
import http2 from 'node:http2';
import tls from 'node:tls';

/** The connection or the stream was closed before a response. */
export class ConnectionReset extends Error {
  /** No server has seen the request. */
  readonly isUnsent: boolean;

  constructor(message: string, isUnsent: boolean) {
    super(message);
    this.isUnsent = isUnsent;
  }
}

export function connectionError(error: NodeJS.ErrnoException, isUnsent: boolean): Error {
  if (error.code === 'ECONNRESET' || error.code === 'EPIPE') return new ConnectionReset(error.message, isUnsent);
  // A name with several addresses has an error for each, and no message.
  return error instanceof AggregateError ? error.errors[0] : error;
}

export const CUT_SHORT = 'the connection closed before the response was complete';

export interface RawResponse {
  readonly status: number;
  readonly headers: http2.IncomingHttpHeaders;
  readonly body: Buffer;
}

/** With the default of 64 KiB, a large list would cost a round trip for each such part. */
const WINDOW_BYTES = 16 * 1024 ** 2;

interface Line {
  readonly socket: tls.TLSSocket;
  /** Undefined if the server has chosen HTTP/1.1. */
  readonly session: Promise<http2.ClientHttp2Session | undefined>;
  users: number;
}

export class Http2Connection {
  readonly #options: tls.ConnectionOptions;
  readonly #idleMs: number;
  readonly #onConnect: (socket: tls.TLSSocket) => void;
  #line: Line | undefined;
  #idle: NodeJS.Timeout | undefined;
  #isUnsupported = false;

  /** Connects on first use, and closes after `idleMs` without a request. */
  constructor(options: tls.ConnectionOptions, idleMs: number, onConnect: (socket: tls.TLSSocket) => void) {
    this.#options = options;
    this.#idleMs = idleMs;
    this.#onConnect = onConnect;
  }

  /** Undefined if the server lacks HTTP/2: nothing was sent. Throws the connection's error, or the signal's reason. */
  async send(
    headers: http2.OutgoingHttpHeaders,
    payload: string | undefined,
    signal: AbortSignal,
  ): Promise<RawResponse | undefined> {
    signal.throwIfAborted();
    if (this.#isUnsupported) return undefined;
    const line = this.#line ?? this.#connect();
    clearTimeout(this.#idle);
    line.users++;
    line.socket.ref();
    try {
      const aborted = once(signal, 'abort').then(() => Promise.reject(signal.reason));
      const responding = line.session.then((session) => session && exchange(session, headers, payload, signal));
      return await Promise.race([aborted, responding]);
    } catch (error) {
      this.#retire(line);
      throw error;
    } finally {
      this.#release(line);
    }
  }

  #connect(): Line {
    const socket = tls.connect({ ...this.#options, ALPNProtocols: ['h2', 'http/1.1'] });
    const line: Line = { socket, session: this.#start(socket, () => this.#retire(line)), users: 0 };
    this.#line = line;
    return line;
  }

  async #start(socket: tls.TLSSocket, retire: () => void): Line['session'] {
    await once(socket, 'secureConnect').catch((error) => Promise.reject(connectionError(error, true)));
    if (socket.alpnProtocol !== 'h2') {
      this.#isUnsupported = true;
      socket.on('error', retire);
      retire();
      return undefined;
    }
    this.#onConnect(socket);
    const settings = { initialWindowSize: WINDOW_BYTES };
    // Each request names its own authority.
    const session = http2.connect('https://localhost', { createConnection: () => socket, settings });
    session.on('goaway', retire).on('error', retire).on('close', retire).setLocalWindowSize(WINDOW_BYTES);
    return session;
  }

  /** Its requests in progress go on. */
  #retire(line: Line): void {
    if (this.#line === line) this.#line = undefined;
    if (line.users > 0) return;
    // Its requests have got the error of a failed handshake.
    if (line.socket.alpnProtocol === 'h2') line.session.then((session) => session?.destroy()).catch(() => {});
    else line.socket.destroy();
  }

  #release(line: Line): void {
    if (--line.users > 0) return;
    line.socket.unref();
    if (this.#line === line) this.#idle = setTimeout(() => this.#retire(line), this.#idleMs).unref();
    else this.#retire(line);
  }
}

function exchange(
  session: http2.ClientHttp2Session,
  sent: http2.OutgoingHttpHeaders,
  payload: string | undefined,
  signal: AbortSignal,
): Promise<RawResponse> {
  signal.throwIfAborted();
  if (session.closed || session.destroyed) throw new ConnectionReset('the server has closed the connection', true);
  return new Promise((resolve, reject) => {
    const stream = session.request(sent, { endStream: payload === undefined, signal });
    const chunks: Buffer[] = [];
    let headers: http2.IncomingHttpHeaders | undefined;
    let failure: Error | undefined;
    stream.on('response', (received) => {
      headers = received;
    });
    stream.on('error', (error) => {
      failure = error;
    });
    stream.on('data', (chunk: Buffer) => chunks.push(chunk));
    // A stream of a lost connection ends without an error, so only its code shows that it is complete.
    stream.on('close', () => {
      const isRefused = stream.rstCode === http2.constants.NGHTTP2_REFUSED_STREAM;
      if (signal.aborted) reject(signal.reason);
      else if (headers === undefined) reject(new ConnectionReset(failure?.message ?? 'socket hang up', isRefused));
      else if (failure !== undefined || stream.rstCode) reject(new Error(CUT_SHORT));
      else resolve({ status: Number(headers[':status']), headers, body: Buffer.concat(chunks) });
    });
    if (payload !== undefined) stream.end(payload);
  });
}
