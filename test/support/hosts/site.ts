// What the production guide starts with: hosts with a sudo user, and a workstation whose operator is not root.
import { copyFile, readdir, readFile, rm, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { execa } from 'execa';
import { silentContext } from '../../../src/core/context.ts';
import { exists } from '../../../src/core/files/file.ts';
import { signalQuietly } from '../../../src/machines/local/cgroups.ts';
import { loadSpec } from '../../../src/spec/load.ts';
import { CHECKOUT_LAUNCHER, CLUSTER, CLUSTER_FILE, IS_BUILT, LAUNCHER, SITE, siteAddresses, VERSION } from '../cli.ts';
import { DEADLINE_MS } from '../wait.ts';
import { copyArtifacts } from './copy-cache.ts';
import { LoopDisk } from './loop-disk.ts';
import { AS_OPERATOR, giveToOperator, makeOperator } from './operator.ts';
import ownBootUnit from './own-boot-unit.sh';
import { nodeImageOf, Rack } from './rack.ts';
import siteHost from './site-host.sh';

if (SITE === undefined) throw new Error('this test needs a fixture with a site in scripts/test/fixtures.ts');
const DIRECTORY: string = SITE;
const KEY = join(DIRECTORY, 'key');
const SUDO = join(DIRECTORY, 'sudo.deb');
const IS_KEPT = process.env.QUORATE_TEST_KEEP !== undefined;
const ctx = silentContext();

/** With room for hosts that join later. */
export const rack = new Rack({
  name: `${CLUSTER}-rack`,
  prefix: siteAddresses.prefixes[0],
  controlPlanes: 5,
  workers: 3,
  hanging: CLUSTER === 'operations' ? ['cp1', 'w1'] : [],
});

/** The operator's home, with the backup key and the cache. */
const workstation = new LoopDisk(dirname(LAUNCHER), { hasWriteCache: true });

interface Installation {
  /** These hosts have only an operating system. The others also have the artifacts, which are slow to send. */
  readonly bare?: readonly string[];
  readonly withoutPackages?: readonly string[];
}

/** Each host gets a new disk and a new host key, and the operator forgets its old key. */
export async function installHosts(
  names: readonly string[],
  { bare = [], withoutPackages = [] }: Installation = {},
): Promise<void> {
  const key = (await readFile(`${KEY}.pub`, 'utf8')).trim();
  for (const name of names)
    await rack.install(name, undefined, bare.includes(name) ? undefined : await nodeImageOf(CLUSTER_FILE));
  await Promise.all(
    names.map(async (name) => {
      const host = rack.console(name);
      await host.upload(ctx, SUDO, '/root/sudo.deb', 0o644);
      await host.exec(ctx, ['sh', '-c', ownBootUnit]);
      await host.exec(ctx, ['sh', '-c', siteHost, 'site-host', key, ...withoutPackages], { timeoutMs: DEADLINE_MS });
      await rack.sync(name);
    }),
  );
  const places = names.map((name) => [name, siteAddresses.translate(rack.machine(name).address)] as const);
  await rack.bootAt(Object.fromEntries(places.filter(([name, address]) => address !== rack.machine(name).address)));
  await forgetHostKeys(places.map(([, address]) => address));
}

export async function bootIfOff(name: string): Promise<void> {
  if (!(await rack.isOn(name))) await rack.switchOn(name);
}

export async function forgetHostKeys(addresses: readonly string[]): Promise<void> {
  const knownHosts = join(workstation.path, 'known_hosts');
  if (!(await exists(knownHosts))) return;
  for (const address of addresses)
    await execa('setpriv', [...AS_OPERATOR, 'ssh-keygen', '-f', knownHosts, '-R', address]);
}

/** Gives the operator the quorate of a checkout. */
export async function installQuorate(checkout: string = dirname(CHECKOUT_LAUNCHER)): Promise<void> {
  const directory = join(workstation.path, 'quorate');
  await rm(directory, { recursive: true, force: true });
  await execa('node', ['scripts/build.mjs', join(directory, 'dist/package')], { cwd: checkout });
  await copyFile(join(checkout, 'quorate'), join(directory, 'quorate'));
  await giveToOperator(directory);
}

/** Puts the artifacts of cluster.yaml into the operator's cache, which has no route to upstream. */
export async function stockWorkstation(): Promise<void> {
  const cache = join(workstation.path, '.cache');
  await copyArtifacts(join(cache, 'quorate'), (await loadSpec(CLUSTER_FILE)).spec, { withCompressed: true });
  await giveToOperator(cache);
}

/** Installs the hosts of cluster.yaml. With QUORATE_TEST_KEEP, an earlier run's site only gets this quorate. */
export async function openSite(installation: Installation): Promise<void> {
  const { spec } = await loadSpec(CLUSTER_FILE);
  if (!IS_KEPT || !(await exists(LAUNCHER))) {
    await stopWorkstation();
    await workstation.format();
    await rack.prepare();
    await rm(KEY, { force: true });
    await execa('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', KEY]);
    await execa('sh', ['-c', 'apt-get download sudo && mv sudo_*.deb "$0"', SUDO], { cwd: DIRECTORY });
    const names = spec.machines.map(({ name }) => name);
    await installHosts(names, installation);
  }
  const versions = [...new Set([spec.kubernetesVersion, VERSION])];
  await makeOperator(CLUSTER, {
    home: workstation.path,
    key: KEY,
    install: () => installQuorate(),
    // Both ends share this host's cores, which have instructions for AES.
    sshConfig: 'User ops\nCiphers aes128-gcm@openssh.com\n',
    timeFactor: process.env.QUORATE_TIME_FACTOR,
    needs: IS_BUILT ? [] : versions.map((kubernetesVersion) => ({ ...spec, kubernetesVersion })),
  });
  await giveToOperator(dirname(CLUSTER_FILE));
  await execa('sync', ['--file-system', workstation.path]);
}

/** Stops the disk, and kills what the operator has started there: quorate, and its SSH connections. */
async function stopWorkstation(): Promise<void> {
  if (!(await workstation.isMounted())) return;
  const { dev, uid } = await stat(workstation.path);
  await workstation.fail();
  for (const pid of (await readdir('/proc')).filter((name) => /^\d+$/.test(name))) {
    const [owner, cwd] = await Promise.all([stat(`/proc/${pid}`), stat(`/proc/${pid}/cwd`)]).catch(() => []);
    if (owner?.uid === uid && cwd?.dev === dev) signalQuietly(Number(pid), 'SIGKILL');
  }
  await workstation.unmount();
}

export async function powerCycleWorkstation(): Promise<void> {
  await stopWorkstation();
  await workstation.mount();
}

export async function closeSite(): Promise<void> {
  if (IS_KEPT) return;
  await stopWorkstation();
  await workstation.remove();
  await rack.remove();
  await rm(DIRECTORY, { recursive: true });
}
