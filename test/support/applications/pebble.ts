// Debian's pebble, Let's Encrypt's ACME server for tests. It validates each HTTP-01 challenge on port 80.
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { execa } from 'execa';
import { selfSigned } from './self-signed.ts';

const PORT = 14_000;
const MANAGEMENT_PORT = 15_000;
/** Without these, it delays and refuses requests at random. */
const STEADY = { PEBBLE_VA_NOSLEEP: '1', PEBBLE_WFE_NONCEREJECT: '0' };

export interface Pebble {
  readonly url: string;
  /** PEM, of its own HTTPS port. */
  readonly certificate: string;
  /** PEM: the CA of the certificates that it issues. New at each start. */
  readonly root: string;
  log(): Promise<string>;
  stop(): Promise<void>;
}

/** `address`: of this host. `hosts`: its /etc/hosts. */
export async function startPebble(cwd: string, address: string, hosts: string): Promise<Pebble> {
  const { key, certificate } = await selfSigned(address);
  const pebble = {
    listenAddress: `${address}:${PORT}`,
    managementListenAddress: `${address}:${MANAGEMENT_PORT}`,
    certificate: 'pebble.crt',
    privateKey: 'pebble.key',
    httpPort: 80,
  };
  const files = { hosts, 'pebble.crt': certificate, 'pebble.key': key, 'pebble.json': JSON.stringify({ pebble }) };
  for (const [name, text] of Object.entries(files)) await writeFile(join(cwd, name), text, { mode: 0o600 });
  const script = 'exec >pebble.log 2>&1; mount --bind hosts /etc/hosts && exec pebble -config pebble.json';
  const env = { PATH: process.env.PATH, ...STEADY };
  const server = execa('unshare', ['--mount', 'sh', '-c', script], { cwd, env, extendEnv: false, reject: false });
  const log = () => readFile(join(cwd, 'pebble.log'), 'utf8');
  const stop = async () => {
    server.kill();
    await server;
  };
  const options = ['-fsS', '--noproxy', '*', '--retry', '6', '--retry-connrefused', '--cacert', 'pebble.crt'];
  try {
    const { stdout: root } = await execa('curl', [...options, `https://${address}:${MANAGEMENT_PORT}/roots/0`], {
      cwd,
    });
    return { url: `https://${pebble.listenAddress}/dir`, certificate, root, log, stop };
  } catch (cause) {
    await stop();
    throw new Error(`pebble did not start (scripts/setup-host.sh tests installs it):\n${await log()}`, { cause });
  }
}
