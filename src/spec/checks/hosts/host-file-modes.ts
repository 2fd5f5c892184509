// Host files that the program for which they are meant could not use.
import type { Refusal } from './host-limits.ts';

interface Reader {
  /** Of the whole path. */
  readonly pattern: string;
  /** A service's own user. Absent: any user. */
  readonly user?: string;
  /** The file may hold a secret, so only the user's group gets it. */
  readonly isSecret?: true;
}

const READABLE = 'set mode: "0644", or "0600" if it holds a secret';
const SYSTEMD = '/(etc|usr/lib|usr/local/lib)/systemd';

/** The first match counts. */
const READERS: readonly Reader[] = [
  { pattern: '/(etc/apt|usr/share|usr/local/share)/keyrings/.+|/etc/apt/trusted\\.gpg(\\.d/.+)?', user: '_apt' },
  { pattern: `${SYSTEMD}/network/.+\\.netdev(\\.d/.+)?`, user: 'systemd-network', isSecret: true },
  { pattern: `${SYSTEMD}/(network/.+\\.network|networkd\\.conf)(\\.d/.+)?`, user: 'systemd-network' },
  { pattern: `${SYSTEMD}/resolved\\.conf(\\.d/.+)?`, user: 'systemd-resolve' },
  { pattern: `${SYSTEMD}/timesyncd\\.conf(\\.d/.+)?`, user: 'systemd-timesync' },
  { pattern: '/etc/chrony/sources\\.d/.+', user: '_chrony' },
  { pattern: '/etc/polkit-1/rules\\.d/.+', user: 'polkitd' },
  { pattern: '/etc/dbus-1/system\\.d/.+', user: 'messagebus' },
  { pattern: '/etc/(hosts|resolv\\.conf|nsswitch\\.conf|gai\\.conf|services|localtime|timezone|krb5\\.conf)' },
  { pattern: '/etc/(issue|motd|profile|profile\\.d/.+|bash\\.bashrc|ssh/ssh_(config(\\.d/.+)?|known_hosts))' },
  { pattern: '/etc/ssl/(certs/.+|openssl\\.cnf)|/usr/(local/)?share/ca-certificates/.+' },
];

const PROGRAMS =
  /^(\/usr(\/local)?\/s?bin|\/etc\/(cron\.(hourly|daily|weekly|monthly)|update-motd\.d|networkd-dispatcher\/\w+\.d))\/[^/]+$/;

/** Debian and Ubuntu have these files, so an entry replaces them and gets their mode. */
const INSTALLED =
  /^\/etc\/(hosts|(resolv|nsswitch|gai)\.conf|services|localtime|issue|profile|bash\.bashrc|ssh\/ssh_config|ssl\/openssl\.cnf|systemd\/(networkd|resolved|timesyncd)\.conf)$/;

interface Permissions {
  readonly path: string;
  readonly mode?: string | null;
  readonly owner?: string | null;
}

/**
 * An explicit mode counts as the owner's decision, unless it is known to lock out a service. `seen`: what a machine
 * gives the file without one.
 */
export function modeRisk({ path, mode, owner }: Permissions, seen?: string): Refusal | undefined {
  if (!mode && seen === undefined && INSTALLED.test(path)) return undefined;
  const bits = Number.parseInt(mode ?? seen ?? '0600', 8);
  const shown = (mode ?? seen) ? `mode ${mode ?? seen}` : 'the mode 0600 of a new file';
  if (!mode && PROGRAMS.test(path) && (bits & 0o100) === 0)
    return { why: `with ${shown}, it cannot be executed`, fix: 'set mode: "0755"' };
  const reader = READERS.find(({ pattern }) => new RegExp(`^(${pattern})$`).test(path));
  if (reader === undefined || Number.isNaN(bits) || (bits & 0o004) !== 0) return undefined;
  const { user, isSecret } = reader;
  if (user === undefined) return mode ? undefined : { why: `with ${shown}, other users cannot read it`, fix: READABLE };
  // An ID or another account may be the service's.
  const [ofUser, ofGroup] = (owner ?? 'root:root').split(':').map((name) => !['root', '0'].includes(name));
  if (ofUser || (ofGroup && (bits & 0o040) !== 0)) return undefined;
  return {
    why: `with ${shown}, the service's user ${user} cannot read it`,
    fix: isSecret ? `set mode: "0640" and owner: root:${user}` : 'set mode: "0644"',
  };
}
