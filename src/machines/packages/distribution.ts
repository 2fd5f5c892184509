// What quorate needs of a Linux distribution: the names of packages, and how to install and upgrade them.
import { QuorateError } from '../../core/errors.ts';
import { dnfInstall } from '../../core/package-hints.ts';
import type { MachineFacts } from '../../node/facts/facts.ts';
import { installHint, installPackages, listPackages } from '../apt/install.ts';
import { awaitDpkg, downloadUpgrades, installUpgrades } from '../apt/upgrade.ts';

/** What a machine needs packages for. */
export type Purpose = 'node' | 'haproxy' | 'nginx' | 'virtual-ip' | 'encryption' | 'bucket' | 'volume-move';

export interface PackageManager {
  readonly names: Readonly<Record<Purpose, readonly string[]>>;
  readonly list: typeof listPackages;
  readonly install: typeof installPackages;
  readonly downloadUpgrades: typeof downloadUpgrades;
  readonly installUpgrades: typeof installUpgrades;
  /** Returns when nobody installs a package. */
  readonly awaitIdle: typeof awaitDpkg;
}

export interface Distribution {
  /** Values of ID in os-release(5). */
  readonly ids: readonly string[];
  /** The command that installs packages by hand. */
  readonly installHint: (packages: readonly string[]) => string;
  /** Absent if quorate installs nothing there. Such machines can be adopted, but not built. */
  readonly packages?: PackageManager;
}

const DEBIAN: Distribution = {
  ids: ['debian', 'ubuntu'],
  installHint,
  packages: {
    // The image of local machines has all but rsync, which the first move of a volume installs.
    names: {
      node: [
        ...['ca-certificates', 'conntrack', 'curl', 'dbus', 'ethtool', 'iproute2', 'iptables'],
        ...['jq', 'kmod', 'nftables', 'openssl', 'procps', 'socat', 'util-linux'],
      ],
      haproxy: ['haproxy'],
      nginx: ['libnginx-mod-stream', 'nginx'],
      'virtual-ip': ['keepalived'],
      encryption: ['age'],
      bucket: ['rclone'],
      'volume-move': ['rsync'],
    },
    list: listPackages,
    install: installPackages,
    downloadUpgrades,
    installUpgrades,
    awaitIdle: awaitDpkg,
  },
};

const RHEL: Distribution = {
  ids: ['rhel', 'centos', 'fedora', 'rocky', 'almalinux', 'ol', 'amzn'],
  installHint: dnfInstall,
};

export const DISTRIBUTIONS: readonly Distribution[] = [DEBIAN, RHEL];

type System = MachineFacts['os'];

/** An unknown system may be derived from Debian; `quorate doctor` checks that it has apt. */
export function distributionOf(os: System | undefined): Distribution {
  return DISTRIBUTIONS.find(({ ids }) => ids.includes(os?.id ?? '')) ?? DEBIAN;
}

/** Follows a machine's name. */
export function describeUnsupported(os: System | undefined): string {
  return `runs ${os?.name}, and quorate installs and upgrades packages only on Debian and Ubuntu`;
}

/** Throws MACHINE_UNFIT. */
export function packageManagerOf(machine: string, os: System | undefined): PackageManager {
  const { packages } = distributionOf(os);
  if (packages !== undefined) return packages;
  throw new QuorateError('MACHINE_UNFIT', `${machine} ${describeUnsupported(os)}`, {
    hint: `manage its packages by hand: quorate machine shell ${machine}`,
    data: { machine },
  });
}
