import { lookup } from 'node:dns/promises';
import { messageOf } from '../../core/errors.ts';
import { hostInstall } from '../../core/package-hints.ts';
import { HOST_TOOLS, type HostTool } from '../../machines/local/index.ts';
import { parseOsRelease, systemOfCodename } from '../../machines/packages/debian.ts';
import { CIPHER_FORMATS, cipherNameOf } from '../../spec/settings/backup-ciphers.ts';
import {
  failed,
  type HostCheck,
  type HostCheckInput,
  type HostFinding,
  missingToolsFinding,
  ok,
  unchecked,
  warning,
} from './types.ts';

/** Local machines are made from this host's package sources. */
export const systemCheck: HostCheck = {
  id: 'system',
  title: 'this host runs Debian 12 or 13',
  onlyLocal: true,
  run: async (_ctx, { host }) => {
    const text = await host.read('/etc/os-release');
    if (text === undefined) return unchecked('there is no /etc/os-release');
    const { id, codename, name } = parseOsRelease(text);
    if (id !== 'debian') {
      return failed(
        `it runs ${name || id || 'something else'}`,
        'use a Debian host, or machines over SSH; in a clone, this runs the demo in Docker: make container',
      );
    }
    if (systemOfCodename(codename) !== undefined) return ok(name);
    return warning(`it runs ${name}, which is not tested`, 'write local: { os: debian-13 } for each machine');
  },
};

export const rootCheck: HostCheck = {
  id: 'root',
  title: 'quorate runs as root',
  onlyLocal: true,
  run: async (_ctx, { host }) => (host.isRoot ? ok('user id 0') : failed('not user id 0', 'use sudo: sudo quorate up')),
};

// Bit numbers from linux/capability.h.
const NEEDED = { CAP_NET_ADMIN: 12, CAP_SYS_CHROOT: 18, CAP_SYS_ADMIN: 21, CAP_MKNOD: 27 } as const;
const CAP_SYS_RESOURCE = 24;

export const capabilitiesCheck: HostCheck = {
  id: 'capabilities',
  title: 'root has all capabilities',
  onlyLocal: true,
  run: async (_ctx, { host }) => {
    const status = await host.read('/proc/self/status');
    const hex = /^CapEff:\s*([0-9a-f]+)$/m.exec(status ?? '')?.[1];
    if (hex === undefined) return unchecked('/proc/self/status has no value');
    const has = (bit: number) => ((BigInt(`0x${hex}`) >> BigInt(bit)) & 1n) === 1n;
    const missing = Object.entries(NEEDED).flatMap(([name, bit]) => (has(bit) ? [] : [name]));
    if (missing.length > 0) {
      return failed(
        `missing: ${missing.join(', ')}`,
        'run quorate on the host itself, or in a container with --privileged',
      );
    }
    if (!has(CAP_SYS_RESOURCE)) {
      return ok('all but CAP_SYS_RESOURCE; containerd and kubelets will not lower OOM scores');
    }
    return ok(`CapEff ${hex}`);
  },
};

export const containerCheck: HostCheck = {
  id: 'container',
  title: 'this is a host, or a privileged container',
  onlyLocal: true,
  run: async (ctx, { host }) => {
    const kind = (await host.run(ctx, ['systemd-detect-virt', '--container'])).stdout.trim();
    if (kind === '') return unchecked('systemd-detect-virt does not answer');
    if (kind === 'none') return ok('not in a container');
    const sys = await host.read('/proc/self/mounts');
    const isSysReadOnly = /^\S+ \/sys sysfs ro[,\s]/m.test(sys ?? '');
    if (isSysReadOnly)
      return failed(`in a ${kind} container with a read-only /sys`, 'start the container with --privileged');
    return warning(`in a ${kind} container: machines stop with it`, 'run quorate on the host to keep them running');
  },
};

export const localToolsCheck: HostCheck = {
  id: 'local-tools',
  title: 'the programs for local machines are installed',
  onlyLocal: true,
  run: (_ctx, input) => findTools(input, HOST_TOOLS),
};

export const sshToolsCheck: HostCheck = {
  id: 'ssh-tools',
  title: 'OpenSSH is installed',
  run: async (_ctx, input) => {
    if (!input.spec.machines.some((machine) => machine.driver === 'ssh')) return ok('no machine is reached over SSH');
    return findTools(input, [{ tool: 'ssh', package: 'openssh-client' }]);
  },
};

/** After a disaster it may be too late to install these programs. */
export const backupToolsCheck: HostCheck = {
  id: 'backup-tools',
  title: 'the programs that decrypt backups are installed',
  run: async (_ctx, input) => {
    const bucket = input.spec.etcd.snapshots.s3 === undefined ? [] : [{ tool: 'rclone', package: 'rclone' }];
    const { program } = CIPHER_FORMATS[cipherNameOf(input.spec)];
    const { evidence, packages } = await findTools(input, [{ tool: program, package: program }, ...bucket]);
    if (packages === undefined) return ok(evidence);
    return missingToolsFinding('warning', `${evidence}; this host could not fetch and decrypt a backup`, packages);
  },
};

async function findTools({ host }: HostCheckInput, tools: readonly HostTool[]): Promise<HostFinding> {
  const found = await Promise.all(tools.map(async (entry) => ({ ...entry, path: await host.which(entry.tool) })));
  const missing = found.filter(({ path }) => path === undefined);
  if (missing.length === 0) return ok(found.map(({ tool }) => tool).join(', '));
  const names = missing.map(({ tool }) => tool).join(', ');
  return missingToolsFinding('failed', `not installed: ${names}`, [...new Set(missing.map((entry) => entry.package))]);
}

/** An earlier time means that the clock was never set. */
const CODE_EXISTS_SINCE = Date.UTC(2026, 0, 1);

/**
 * Certificate validity starts at this host's current time. `machine-clock` compares the machines' clocks with this
 * host's.
 */
export const clockCheck: HostCheck = {
  id: 'clock',
  title: "this host's clock is synchronised",
  run: async (ctx, { host }) => {
    const now = Date.now();
    if (now < CODE_EXISTS_SINCE) {
      return failed(`the clock says ${new Date(now).toISOString()}`, 'set it: date -u -s "YYYY-MM-DD hh:mm:ss"');
    }
    const timedatectl = await host.run(ctx, ['timedatectl', 'show', '--property=NTPSynchronized', '--value'], 3000);
    if (timedatectl.stdout.trim() === 'yes') return ok('according to timedatectl');
    const chrony = await host.run(ctx, ['chronyc', '-n', 'tracking'], 3000);
    const leap = /^Leap status\s*:\s*(.*)$/m.exec(chrony.stdout)?.[1];
    if (leap !== undefined && leap !== 'Not synchronised') return ok(`according to chrony (${leap})`);
    const fix = hostInstall(['chrony'], { flags: ['-y'] });
    if (timedatectl.stdout.trim() === 'no' || leap !== undefined) return warning('the clock is not synchronised', fix);
    return unchecked(`neither timedatectl nor chrony can tell (${new Date(now).toISOString()})`);
  },
};

/** Local machines copy this host's DNS servers. With a loopback address, CoreDNS would forward to itself. */
export const resolverCheck: HostCheck = {
  id: 'resolver',
  title: 'this host has DNS servers for its machines',
  onlyLocal: true,
  run: async (_ctx, { host }) => {
    const conf = (await host.read('/etc/resolv.conf')) ?? '';
    const servers = [...conf.matchAll(/^nameserver\s+(\S+)/gm)].map(([, address]) => address ?? '');
    if (servers.length === 0) {
      return warning(
        '/etc/resolv.conf has no nameserver: pods will resolve only cluster names',
        'echo "nameserver ADDRESS" >> /etc/resolv.conf',
      );
    }
    if (servers.every((address) => address.startsWith('127.') || address === '::1')) {
      const upstream = (await host.read('/run/systemd/resolve/resolv.conf')) ?? '';
      if (/^nameserver\s+(?!127\.)/m.test(upstream))
        return ok(`${servers.join(', ')}, and the servers of systemd-resolved`);
      return warning(
        `only loopback servers (${servers.join(', ')}), which pods cannot reach`,
        'add a DNS server that machines can reach to /etc/resolv.conf',
      );
    }
    return ok(servers.join(', '));
  },
};

/** sudo resolves the hostname on every call. */
export const hostnameCheck: HostCheck = {
  id: 'hostname',
  title: "this host's own name resolves",
  onlyLinux: true,
  run: async (_ctx, { host }) => {
    const name = ((await host.read('/proc/sys/kernel/hostname')) ?? '').trim();
    if (name === '') return unchecked('/proc/sys/kernel/hostname has no value');
    try {
      const { address } = await lookup(name);
      return ok(`${name} is ${address}`);
    } catch (error) {
      return warning(`${name}: ${messageOf(error)}`, `echo "127.0.1.1 ${name}" >> /etc/hosts`);
    }
  },
};
