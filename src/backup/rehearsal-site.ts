// Where a rehearsal runs its etcd and API server: on this host, or on a control plane if this host cannot run them.
import { mkdir, writeFile } from 'node:fs/promises';
import { createServer } from 'node:net';
import { dirname, join } from 'node:path';
import type { Context } from '../core/context.ts';
import { workDir } from '../core/files/paths.ts';
import { createScratchDir } from '../core/files/scratch.ts';
import { type BackgroundProcess, startBackground } from '../core/processes/background.ts';
import { runCommand } from '../core/processes/command.ts';
import type { Machine } from '../machines/machine.ts';

export const LOOPBACK = '127.0.0.1';

export interface RehearsalSite extends Pick<Machine, 'name' | 'exec'> {
  /** Private. Names of files are relative to it. */
  readonly directory: string;
  /** Three free ports on the site's loopback address. */
  readonly ports: readonly number[];
  /** Returns the path at the site. */
  write(name: string, content: string | Uint8Array): Promise<string>;
  /** Makes a large file of this host available. Returns its path at the site. */
  place(name: string, localPath: string): Promise<string>;
  start(name: string, argv: readonly string[], env: Readonly<Record<string, string>>): Promise<BackgroundProcess>;
  /** A port on this host that leads to a port of the site. */
  reach(port: number): Promise<number>;
  remove(): Promise<void>;
}

/** After a crash, the next rehearsal removes the directory. */
export async function siteOnThisHost(ctx: Context): Promise<RehearsalSite> {
  const ports = await freePorts(3);
  const { path: directory, remove } = await createScratchDir(workDir(), 'rehearsal');
  return {
    name: 'this host',
    directory,
    ports,
    remove,
    exec: runCommand,
    write: async (name, content) => {
      const path = join(directory, name);
      await mkdir(dirname(path), { recursive: true, mode: 0o700 });
      await writeFile(path, content, { mode: 0o600 });
      return path;
    },
    place: async (_name, localPath) => localPath,
    start: (name, argv, env) => startBackground(ctx, join(directory, 'run'), name, argv, env),
    reach: async (port) => port,
  };
}

/** All ports are held until the last one is known, so that they differ. */
async function freePorts(count: number): Promise<readonly number[]> {
  const servers = await Promise.all(
    Array.from({ length: count }, async () => {
      const server = createServer();
      await new Promise<void>((resolve, reject) => {
        server.once('error', reject);
        server.listen(0, LOOPBACK, resolve);
      });
      return server;
    }),
  );
  const ports = servers.map((server) => {
    const address = server.address();
    return typeof address === 'object' && address !== null ? address.port : 0;
  });
  await Promise.all(servers.map((server) => new Promise((resolve) => server.close(resolve))));
  return ports;
}
