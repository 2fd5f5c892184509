// The exec endpoint of an API server: WebSockets with a channel for each stream (v5.channel.k8s.io).
import type { Server } from 'node:http';
import { createRequire } from 'node:module';
import type * as ws from 'ws';

/** A program that a test runs in a container. */
export type Program = (run: ProgramRun) => void | Promise<void>;

export interface ProgramRun {
  readonly pod: string;
  readonly argv: readonly string[];
  /** Whole standard input; settles when it ends. */
  readonly input: Promise<string>;
  print(text: string): void;
  /** Ends the program. */
  exit(code: number, stderr?: string): void;
  /** Cuts the connection. */
  cut(): void;
  /** The API server cannot reach the container. */
  refuse(message: string): void;
  /** True once the client has gone. */
  isClosed(): boolean;
}

/** Loaded on use: the bundled benchmarks have no node_modules. */
function createSocketServer(options: ws.ServerOptions): ws.WebSocketServer {
  const { WebSocketServer } = createRequire(import.meta.url)('ws') as typeof ws;
  return new WebSocketServer(options);
}

const [STDIN, STDOUT, STDERR, STATUS, CLOSE] = [0, 1, 2, 3, 255];

export function serveExec(server: Server, program: Program): void {
  const sockets = createSocketServer({ noServer: true, handleProtocols: () => 'v5.channel.k8s.io' });
  server.on('upgrade', (request, stream, head) => {
    const { pathname, searchParams } = new URL(request.url ?? '/', 'http://localhost');
    const [, pod = ''] = /\/pods\/([^/]+)\/exec$/.exec(pathname) ?? [];
    // As Kubernetes v1.37 does.
    if (request.headers.accept === 'application/json') return void stream.end('HTTP/1.1 406 Not Acceptable\r\n\r\n');
    sockets.handleUpgrade(request, stream, head, (socket) => {
      const send = (channel: number, text: string) =>
        socket.send(Buffer.concat([Buffer.of(channel), Buffer.from(text)]));
      const end = (status: object) => {
        send(STATUS, JSON.stringify(status));
        socket.close();
      };
      void program({
        pod,
        argv: withoutShell(searchParams.getAll('command')),
        input: readInput(socket),
        print: (text) => send(STDOUT, text),
        exit: (code, stderr = '') => {
          if (stderr !== '') send(STDERR, stderr);
          const causes = [{ reason: 'ExitCode', message: String(code) }];
          end(
            code === 0 ? { status: 'Success' } : { status: 'Failure', reason: 'NonZeroExitCode', details: { causes } },
          );
        },
        cut: () => socket.terminate(),
        refuse: (message) => end({ status: 'Failure', code: 500, message }),
        isClosed: () => socket.readyState > 1,
      });
    });
  });
}

/** What the shell runs that ends programs with their connection. */
function withoutShell(argv: readonly string[]): readonly string[] {
  return argv[0] === 'sh' ? argv.slice(4) : argv;
}

function readInput(socket: ws.WebSocket): Promise<string> {
  const chunks: Buffer[] = [];
  return new Promise((resolve) => {
    socket.on('message', (data: Buffer) => {
      if (data[0] === STDIN) chunks.push(data.subarray(1));
      if (data[0] === CLOSE && data[1] === STDIN) resolve(Buffer.concat(chunks).toString());
    });
  });
}
