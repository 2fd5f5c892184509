// Unary gRPC on a Unix socket, for messages of strings and of other messages.
import { once } from 'node:events';
import { createServer, type Http2ServerRequest, type Http2ServerResponse, type Http2Session } from 'node:http2';
import { messageOf } from '../../../src/core/errors.ts';
import { protobufText } from '../../../src/core/formats/protobuf.ts';

/** A flag for compression, and the length of the message. */
const PREFIX_BYTES = 5;
const STATUS = { ok: 0, unimplemented: 12, internal: 13 } as const;

/** `text` reads a field of the request by its path of numbers. Returns the fields of the response. */
export type Method = (text: (...path: readonly number[]) => string, request: Buffer) => Promise<readonly Buffer[]>;

/** Returns the function that stops the server. */
export async function serveGrpc(socket: string, methods: Readonly<Record<string, Method>>): Promise<() => void> {
  const sessions = new Set<Http2Session>();
  const server = createServer((request, response) => {
    // The client's host can lose power during a call.
    respond(methods[request.url.split('/').at(-1) ?? ''], request, response).catch(() => {});
  });
  server.on('session', (session) => {
    sessions.add(session);
    session.on('close', () => sessions.delete(session));
  });
  await once(server.listen(socket), 'listening');
  return () => {
    server.close();
    for (const session of sessions) session.destroy();
  };
}

async function respond(
  method: Method | undefined,
  request: Http2ServerRequest,
  response: Http2ServerResponse,
): Promise<void> {
  const message = Buffer.concat(await request.toArray()).subarray(PREFIX_BYTES);
  response.setHeader('content-type', 'application/grpc');
  try {
    if (method === undefined) throw new Error(`there is no method ${request.url}`);
    const fields = await method((...path) => protobufText(message, ...path), message);
    const frame = Buffer.concat([Buffer.alloc(PREFIX_BYTES), ...fields]);
    frame.writeUInt32BE(frame.length - PREFIX_BYTES, 1);
    response.addTrailers({ 'grpc-status': STATUS.ok });
    response.end(frame);
  } catch (error) {
    const status = method === undefined ? STATUS.unimplemented : STATUS.internal;
    response.addTrailers({ 'grpc-status': status, 'grpc-message': encodeURIComponent(messageOf(error)) });
    response.end();
  }
}
