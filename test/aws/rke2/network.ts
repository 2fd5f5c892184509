// The VPC of the RKE2 example, in the emulator's network namespace: a bridge, and an HAProxy that is the load balancer.
// That HAProxy also passes requests to moto, and serves the install script and the credentials of the machines' role.
import { cp, mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { connect } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { execa } from 'execa';
import { silentContext } from '../../../src/core/context.ts';
import { findImagePart } from '../../../src/machines/local/images/kept-images.ts';
import { ensureBaseImage } from '../../../src/machines/local/images/rootfs.ts';
import { until } from '../../support/wait.ts';
import { type Emulator, MOTO_PORT } from '../emulator.ts';

export const BRIDGE = 'vpc';
export const BALANCER = '10.0.255.254';

export interface Network {
  readonly aws: Emulator;
  /** The root of local machines. */
  readonly image: string;
  /** In memory: machines sync their file systems. */
  readonly directory: string;
  /** Is /test on every machine. */
  readonly shared: string;
  /** Takes all servers of a port out of the load balancer, or puts them back. */
  readonly forward: (port: 6443 | 9345, isOn: boolean) => Promise<void>;
  /** False: every request to AWS fails. */
  readonly reachAws: (isOn: boolean) => Promise<void>;
  readonly remove: () => Promise<void>;
}

const DEFAULTS =
  'global\n  nbthread 1\n  maxconn 200\ndefaults\n  timeout connect 1m\n  timeout client 5m\n  timeout server 5m\n';

/** What the double of a server listens on. */
const PORTS = `${DEFAULTS}  mode http
frontend supervisor
  bind :9345 ssl crt /test/tls.pem
  http-request return status 200 content-type text/plain string pong if { path /ping }
frontend api
  bind :6443 ssl crt /test/tls.pem
  http-request return status 401
`;

const CREDENTIALS = { AccessKeyId: 'role', SecretAccessKey: 'role', Token: 'role', Expiration: '2099-01-01T00:00:00Z' };

function balancerConfig(servers: readonly string[]): string {
  const listener = (port: number) => [
    `listen p${port}\n  bind ${BALANCER}:${port}`,
    ...servers.map((address) => `  server ${address} ${address}:${port} check inter 500 rise 1 fall 1`),
  ];
  const reply = 'http-request return status 200 content-type text/plain';
  return `global
  stats socket /test/admin level admin
${DEFAULTS}${[6443, 9345].flatMap(listener).join('\n')}
listen aws
  mode http
  bind ${BALANCER}:80
  server moto 127.0.0.1:${MOTO_PORT}
frontend metadata
  mode http
  bind ${BALANCER}:81
  ${reply} file /test/credentials.json if { path_end /role }
  ${reply} string role
frontend installer
  mode http
  bind ${BALANCER}:443 ssl crt /test/tls.pem
  ${reply} file /test/install.sh
`;
}

/** Arguments: the image, the network's directory. */
const RUN_HAPROXY = `mkdir -p "$2/balancer" "$2/empty/test"
mount -t overlay balancer -o "lowerdir=$2/empty:$1" "$2/balancer"
mount --bind "$2/shared" "$2/balancer/test"
mount --rbind /dev "$2/balancer/dev"
exec chroot "$2/balancer" /usr/sbin/haproxy -db -f /test/balancer.cfg`;

async function writeSharedFiles(shared: string, servers: readonly string[]): Promise<void> {
  await mkdir(shared);
  for (const name of ['rke2.sh', 'install.sh', 'kubectl.sh'])
    await cp(join(import.meta.dirname, name), join(shared, name));
  await writeFile(join(shared, 'balancer.cfg'), balancerConfig(servers));
  await writeFile(join(shared, 'ports.cfg'), PORTS);
  await writeFile(join(shared, 'credentials.json'), JSON.stringify(CREDENTIALS));
  const request = ['req', '-x509', '-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes'];
  const files = ['-keyout', 'tls.pem.key', '-out', 'tls.pem'];
  await execa('openssl', [...request, '-subj', '/CN=get.rke2.io', ...files], { cwd: shared });
}

/** `servers`: the addresses behind the load balancer. */
export async function openNetwork(aws: Emulator, servers: readonly string[]): Promise<Network> {
  const original = (await findImagePart('rootfs', await ensureBaseImage(silentContext(), 'bookworm'))) ?? '';
  const directory = await mkdtemp('/dev/shm/quorate-rke2-');
  // quorate moves the original when a cluster on this host is created or removed.
  const image = join(directory, 'image');
  await execa('cp', ['--archive', original, image]);
  const shared = join(directory, 'shared');
  await writeSharedFiles(shared, servers);
  await aws.must(['ip', 'route', 'delete', 'local', '10.0.0.0/16', 'dev', 'lo']);
  await aws.must(['ip', 'link', 'add', BRIDGE, 'address', '02:00:00:00:00:01', 'up', 'type', 'bridge']);
  await aws.must(['ip', 'address', 'add', `${BALANCER}/16`, 'dev', BRIDGE]);
  const argv = [
    `--target=${aws.pid}`,
    '--net',
    'unshare',
    '--mount',
    'sh',
    '-euc',
    RUN_HAPROXY,
    'sh',
    image,
    directory,
  ];
  const haproxy = execa('nsenter', argv, { reject: false, stdin: 'ignore' });
  const admin = (command: string) => text(connect(join(shared, 'admin')).end(`${command}\n`));
  await until('HAProxy listens', async () => (haproxy.nodeChildProcess.exitCode === null ? admin('show info') : ''));
  if (haproxy.nodeChildProcess.exitCode !== null) throw new Error(`HAProxy has exited: ${(await haproxy).stderr}`);
  const set = async (backend: string, names: readonly string[], isOn: boolean) => {
    for (const name of names) {
      const complaint = (await admin(`set server ${backend}/${name} state ${isOn ? 'ready' : 'maint'}`)).trim();
      if (complaint !== '') throw new Error(complaint);
    }
  };
  return {
    ...{ aws, image, directory, shared },
    forward: (port, isOn) => set(`p${port}`, servers, isOn),
    reachAws: (isOn) => set('aws', ['moto'], isOn),
    remove: async () => {
      haproxy.kill();
      await haproxy;
      await rm(directory, { recursive: true, force: true });
    },
  };
}
