// A containerd without a kubelet, with a node's configuration and its store on a loop disk.
import { mkdir, writeFile } from 'node:fs/promises';
import { connect } from 'node:http2';
import { createConnection } from 'node:net';
import { join } from 'node:path';
import { execa } from 'execa';
import { artifactPath } from '../../support/artifacts.ts';
import { until } from '../../support/wait.ts';

export interface Containerd {
  /** Pulls through the CRI, as the kubelet does. */
  pull(reference: string): Promise<void>;
  ctr(args: readonly string[], inputFile?: string): Promise<unknown>;
  kill(): Promise<void>;
}

/** `dir` takes the place of /etc, /opt and /run. */
export async function startContainerd(nodeConfig: string, root: string, dir: string): Promise<Containerd> {
  const [socket, config] = [join(dir, 'containerd.sock'), join(dir, 'config.toml')];
  await mkdir(dir, { recursive: true });
  await writeFile(
    config,
    `disabled_plugins = ['io.containerd.nri.v1.nri', 'io.containerd.internal.v1.opt']
imports = []
${nodeConfig.replace(/'\/(etc|opt|run)\//g, `'${dir}/$1/`).replace('/var/lib/containerd', root)}
[grpc]
  address = '${socket}'
[ttrpc]
  address = '${socket}.ttrpc'
`,
  );
  const daemon = execa(await artifactPath('containerd'), ['--config', config], { reject: false });
  const ctr = await artifactPath('ctr');
  const isReady = () => callImageService(socket, 'ListImages', Buffer.alloc(0)).catch(() => undefined);
  const exit = await Promise.race([daemon, until('containerd serves the CRI', isReady)]);
  if (exit !== true) throw new Error(`containerd has exited: ${exit.stderr}`);
  return {
    pull: async (reference) => {
      await callImageService(socket, 'PullImage', firstField(firstField(Buffer.from(reference))));
    },
    ctr: (args, inputFile) => execa(ctr, ['--address', socket, ...args], inputFile ? { inputFile } : {}),
    kill: async () => {
      daemon.kill('SIGKILL');
      await daemon;
    },
  };
}

/** Field 1 of a protobuf message, for less than 128 bytes. */
function firstField(value: Buffer): Buffer {
  return Buffer.concat([Buffer.from([0x0a, value.length]), value]);
}

function callImageService(socket: string, method: string, message: Buffer): Promise<true> {
  const session = connect('http://localhost', { createConnection: () => createConnection(socket) });
  return new Promise<true>((resolve, reject) => {
    const path = `/runtime.v1.ImageService/${method}`;
    const call = session.request({ ':method': 'POST', ':path': path, 'content-type': 'application/grpc' });
    const headers: Record<string, unknown> = {};
    for (const event of ['response', 'trailers']) call.on(event, (more) => Object.assign(headers, more));
    session.on('error', reject);
    call.on('error', reject);
    call.on('close', () => {
      if (headers['grpc-status'] === '0') resolve(true);
      else reject(new Error(`${method}: ${headers['grpc-message']}`));
    });
    call.resume().end(Buffer.concat([Buffer.from([0, 0, 0, 0, message.length]), message]));
  }).finally(() => session.destroy());
}
