// HTTP/1.1 over connections of our own. Node's client needs more CPU time, and does not say whether a
// request was sent before it failed.
import net from 'node:net';
import type { Duplex } from 'node:stream';
import tls from 'node:tls';
import { type Client, failureText, type HttpRequest, notSent, type Reply } from './operation.ts';

/** Makes a connection. Rejects with a short message if there is none in time. */
export type Dial = (deadlineMs: number) => Promise<Duplex>;

export interface TlsTarget {
  readonly host: string;
  readonly port: number;
  /** The name to look for in the certificate, instead of the host. */
  readonly servername?: string;
  /** Made once: parsing certificates costs more than a handshake. */
  readonly secureContext: tls.SecureContext;
  readonly alpn?: readonly string[];
  /** Carries the bytes instead of a new TCP connection. */
  readonly socket?: Duplex;
}

export function dialTcp(host: string, port: number): Dial {
  return (deadlineMs) => established(net.connect({ host, port, noDelay: true }), 'connect', deadlineMs);
}

/**
 * Each connection has a full handshake, as client-go's: a ticket of one API server means nothing to the next one
 * behind the virtual IP, and only full handshakes notice an expired certificate.
 */
export function dialTls(target: TlsTarget): Dial {
  return (deadlineMs) => established(tlsSocket(target), 'secureConnect', deadlineMs);
}

/** Checks the name itself: Node's check parses all certificates, which slows each handshake. */
function tlsSocket({ host, port, servername = host, secureContext, alpn, socket }: TlsTarget): tls.TLSSocket {
  const connection: tls.TLSSocket = tls.connect({
    ...(socket === undefined ? { host, port } : { socket }),
    secureContext,
    ...(net.isIP(servername) ? {} : { servername }),
    ...(alpn === undefined ? {} : { ALPNProtocols: [...alpn] }),
    checkServerIdentity: () => {
      const certificate = connection.getPeerX509Certificate();
      const match = net.isIP(servername) ? certificate?.checkIP(servername) : certificate?.checkHost(servername);
      return match === undefined ? new Error(`the certificate is not valid for ${servername}`) : undefined;
    },
  });
  connection.getPeerCertificate = () => ({}) as tls.DetailedPeerCertificate;
  if (socket === undefined) connection.setNoDelay(true);
  return connection;
}

function established(stream: Duplex, event: 'connect' | 'secureConnect', deadlineMs: number): Promise<Duplex> {
  return new Promise((resolve, reject) => {
    const settle = (error?: string) => {
      clearTimeout(timer);
      stream.off(event, onReady).off('error', onError).off('close', onClose);
      if (error === undefined) return resolve(stream);
      destroyQuietly(stream);
      reject(new Error(error));
    };
    const onReady = () => settle();
    const onError = (error: Error) => settle(failureText(error));
    const onClose = () => settle('the connection was closed');
    const timer = setTimeout(() => settle('no connection in time'), deadlineMs);
    stream.on(event, onReady).on('error', onError).on('close', onClose);
  });
}

export function destroyQuietly(stream: Duplex): void {
  stream.on('error', () => {});
  stream.destroy();
}

/** Opens a new connection for each request. */
export const connectionPerRequestClient = (dial: Dial, host: string): Client => pooled(dial, host, 0);

/** Keeps one connection. If it is busy, a request opens another, and the first to respond is kept. */
export const keepAliveClient = (dial: Dial, host: string): Client => pooled(dial, host, 1);

function pooled(dial: Dial, host: string, keep: number): Client {
  const all = new Set<Duplex>();
  const idle: Duplex[] = [];
  let isClosed = false;
  const forget = (stream: Duplex) => {
    all.delete(stream);
    const index = idle.indexOf(stream);
    if (index >= 0) idle.splice(index, 1);
  };
  const open = async (deadlineMs: number): Promise<Duplex> => {
    const stream = await dial(deadlineMs);
    all.add(stream);
    stream
      .on('error', () => {})
      .on('end', () => forget(stream))
      .on('close', () => forget(stream));
    if (isClosed) destroyQuietly(stream);
    return stream;
  };
  return {
    ask: async (question, deadlineMs) => {
      const start = performance.now();
      let stream: Duplex;
      try {
        stream = idle.pop() ?? (await open(deadlineMs));
      } catch (error) {
        return notSent((error as Error).message);
      }
      const left = Math.max(1, deadlineMs - (performance.now() - start));
      const { reply, isKept } = await exchange(stream, serializeRequest(question, host), left);
      if (isKept && !isClosed && idle.length < keep && all.has(stream)) idle.push(stream);
      else destroyQuietly(stream);
      return reply;
    },
    close: () => {
      isClosed = true;
      for (const stream of all) destroyQuietly(stream);
    },
  };
}

const MAX_ANSWER_BYTES = 4 * 1024 * 1024;
const HEAD_END = Buffer.from('\r\n\r\n');

export function serializeRequest({ method, path, contentType, body }: HttpRequest, host: string): string {
  const length = body === undefined ? '' : `content-length: ${Buffer.byteLength(body)}\r\n`;
  const type = contentType === undefined ? '' : `content-type: ${contentType}\r\n`;
  return `${method} ${path} HTTP/1.1\r\nhost: ${host}\r\naccept: application/json\r\nuser-agent: quorate-drill\r\n${type}${length}\r\n${body ?? ''}`;
}

export interface ParsedResponse {
  readonly status: number;
  readonly body: string;
  /** The connection can be used again. */
  readonly isKept: boolean;
}

/** Parses a response from the bytes so far; undefined if it is incomplete. Throws on invalid HTTP. */
export function parseResponse(bytes: Buffer, hasEnded = false): ParsedResponse | undefined {
  const end = bytes.indexOf(HEAD_END);
  if (end < 0) return undefined;
  const head = bytes.toString('latin1', 0, end);
  const match = /^HTTP\/1\.[01] (\d{3})/.exec(head);
  if (!match) throw new Error('invalid HTTP response');
  const status = Number(match[1]);
  const rest = bytes.subarray(end + HEAD_END.length);
  if (status < 200) return parseResponse(rest, hasEnded);
  const isKept = !/^connection: *close/im.test(head) && head.startsWith('HTTP/1.1');
  const body = bodyOf(head, rest, status, hasEnded);
  return body === undefined ? undefined : { status, body, isKept: isKept && !hasEnded };
}

function bodyOf(head: string, rest: Buffer, status: number, hasEnded: boolean): string | undefined {
  const length = /^content-length: *(\d+)/im.exec(head)?.[1];
  if (length !== undefined) return rest.length < Number(length) ? undefined : rest.toString('utf8', 0, Number(length));
  if (/^transfer-encoding: *chunked/im.test(head)) return unchunk(rest);
  if (status === 204 || status === 304) return '';
  return hasEnded ? rest.toString() : undefined;
}

/** RFC 9112, 7.1 */
function unchunk(bytes: Buffer): string | undefined {
  const chunks: Buffer[] = [];
  for (let at = 0; ;) {
    const lineEnd = bytes.indexOf('\r\n', at);
    if (lineEnd < 0) return undefined;
    const size = Number.parseInt(bytes.toString('latin1', at, lineEnd), 16);
    if (Number.isNaN(size)) throw new Error('invalid HTTP chunk');
    const start = lineEnd + 2;
    if (bytes.length < start + size + 2) return undefined;
    if (size === 0) return Buffer.concat(chunks).toString();
    chunks.push(bytes.subarray(start, start + size));
    at = start + size + 2;
  }
}

/** Sends a request on an open connection. Never throws. */
function exchange(
  stream: Duplex,
  text: string,
  deadlineMs: number,
): Promise<{ readonly reply: Reply; readonly isKept: boolean }> {
  return new Promise((resolve) => {
    let bytes: Buffer = Buffer.alloc(0);
    const settle = (reply: Reply, isKept = false) => {
      clearTimeout(timer);
      stream.off('data', onData).off('end', onEnd).off('error', onError).off('close', onClose);
      if (!isKept) destroyQuietly(stream);
      resolve({ reply, isKept });
    };
    const lose = (error: string) => settle({ kind: 'none', wasSent: true, error });
    const tryParse = (hasEnded: boolean) => {
      try {
        const answer = parseResponse(bytes, hasEnded);
        if (answer !== undefined) settle({ kind: 'answer', status: answer.status, body: answer.body }, answer.isKept);
        else if (hasEnded) lose('the connection closed without a response');
        else if (bytes.length > MAX_ANSWER_BYTES) lose('the response is too large');
      } catch (error) {
        lose((error as Error).message);
      }
    };
    const onData = (chunk: Buffer) => {
      bytes = bytes.length === 0 ? chunk : Buffer.concat([bytes, chunk]);
      tryParse(false);
    };
    const onEnd = () => tryParse(true);
    const onError = (error: Error) => lose(failureText(error));
    const onClose = () => lose('the connection was closed');
    const timer = setTimeout(() => lose('no answer in time'), deadlineMs);
    stream.on('data', onData).on('end', onEnd).on('error', onError).on('close', onClose);
    stream.write(text);
  });
}
