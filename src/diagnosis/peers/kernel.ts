// Traits of the kernel: its settings, modules and file systems.

import { REACHED } from '../../node/thresholds.ts';
import { type Host, naming, OTHER_NIC, type Trait, type TraitSource, wordsOf } from './trait.ts';

/** What containers and their network depend on. The rest has many counters, and follows from hardware. */
const RELEVANT = new RegExp(
  [
    '^(net|user)\\.|^fs\\.(inotify|epoll|file-max|nr_open|aio-max-nr|mount-max|may_detach|protected_)',
    '^kernel\\.(pid_max|threads-max|keys|modules_disabled|panic(_on_oops)?$|pty\\.max|unprivileged|apparmor)',
    '^vm\\.(overcommit_|max_map_count|panic_on_oom)',
  ].join('|'),
);
/** Secrets, counters, and what network managers set for each link. */
const VOLATILE =
  /^net\..*(_(key|secret|count|mask|bitmap|entries)$|_available_|_allowed_|\.neigh\.(?!default)|\.nf_log\.)|^net\.ipv6\.conf\.[^.]+\.(?!disable_ipv6|forwarding)/;
const SIZED = new RegExp(
  [
    '^fs\\.(file-max|nr_open|epoll|inotify\\.max_user_watches)',
    '^kernel\\.(pid_max|threads-max)|^user\\.|conntrack_(max|buckets|expect_max)$',
    '^net\\.(ipv4|sctp)\\.(\\w+_[rw]?mem|tcp_max_(orphans|syn_backlog|tw_buckets))$|route\\.(max_size|gc_thresh)',
  ].join('|'),
);
const CRITICAL = /forward|bridge-nf|rp_filter|conntrack_max|inotify|port_range|disable_ipv6|_max$|-max$|^user\./;
/** Load balancers set these. */
const OF_ROLE = /nonlocal_bind|promote_secondaries|arp_(ignore|filter|announce)/;

export const sysctls: TraitSource = {
  area: 'kernel settings',
  sections: ['links', 'sysctls'],
  place: 'kernel',
  read: (host) => {
    const all = new Map(host.lines('sysctls').map((line) => [wordsOf(line)[0] ?? '', wordsOf(line).slice(2)]));
    const exhausted = (text: string, used: string, limit: string): Trait[] =>
      Number(all.get(used)?.[0]) >= REACHED * Number(all.get(limit)?.[0])
        ? [
            {
              key: used,
              text: `${text} (${limit} is ${all.get(limit)})`,
              weight: 9,
              only: 'extra',
              hazardIf: 'extra',
              breaks: 'anything',
              undo: () => ['sysctl', '-w', `${limit}=${2 * Number(all.get(limit)?.[0])}`],
            },
          ]
        : [];
    return [
      ...[...all].flatMap(([name, words]) => sysctlTrait(host, name, words.join(' '))),
      ...exhausted('a full conntrack table', 'net.netfilter.nf_conntrack_count', 'net.netfilter.nf_conntrack_max'),
      ...exhausted('no free file handles', 'fs.file-nr', 'fs.file-max'),
    ];
  },
};

function sysctlTrait(host: Host, name: string, value: string): readonly Trait[] {
  const [, head, own = 'all', tail] = /^(net\.\w+\.conf\.)([^.]+)(\..*)$/.exec(name) ?? [];
  const device = own === 'all' || own === 'default' ? own : host.device(own.replaceAll('/', '.'));
  if (!RELEVANT.test(name) || VOLATILE.test(name) || device === undefined || device === OTHER_NIC) return [];
  // Cilium's devices have no address, so the loose mode drops their packets too.
  const needsZero = name === 'net.ipv4.conf.all.rp_filter' && host.spec.networking.cni === 'cilium';
  return [
    {
      key: head === undefined ? name : `${head}${device}${tail}`,
      text: name,
      // Only the strict mode drops packets, and a reboot can turn 0 into 2.
      value: tail === '.rp_filter' && value !== '1' && !needsZero ? '2 or 0' : value,
      // One write changes the setting of every device, and the general one says it best.
      weight: (CRITICAL.test(name) ? 7 : 4) - (head === undefined ? 0 : own === 'all' ? 1 : 2),
      partOf: head === undefined ? undefined : `${head}*${tail}`,
      follows: SIZED.test(name) ? 'size' : OF_ROLE.test(name) ? 'role' : undefined,
      hazardIf: needsZero && value !== '0' ? 'changed' : sysctlHazard(name, value),
      breaks: name.startsWith('net.') ? 'network' : 'nothing',
      signs: SIGNS.find(([setting]) => setting.test(name))?.[1] ?? naming(name.replaceAll('.', '/')),
      undo: (wanted) => ['sysctl', '-w', `${name}=${needsZero ? 0 : wanted.replace(/ or .*/, '')}`],
    },
  ];
}

/** The errors of a limit that is too low. */
const SIGNS: readonly (readonly [setting: RegExp, error: RegExp])[] = [
  [/^fs\.inotify\.max_user_watches/, /inotify.*no space left/],
  [/^fs\.(inotify\.max_user_instances|file-max|nr_open)/, /too many open files/],
  [/^kernel\.(pid_max|threads-max)/, /resource temporarily unavailable|failed to create new OS thread/],
  [/^kernel\.keys/, /session key.*quota exceeded/],
  [/^user\.max_(net|mnt|pid|ipc|uts)_|^fs\.mount-max/, /(namespace|netns|unshare|mount).*no space left/],
  [/ip_local_port_range/, /cannot assign requested address/],
];

const NEEDED = /\.(ip_forward|bridge-nf-call-iptables|netfilter\.nf_conntrack_max|pid_max|inotify\.max_user_watches)$/;
const FEW_PORTS = 1_000;

function sysctlHazard(name: string, value: string): Trait['hazardIf'] {
  if (name === 'net.ipv4.conf.all.rp_filter') return value === '1' ? 'changed' : undefined;
  if (name === 'net.ipv4.ip_local_port_range') {
    const [first, last] = wordsOf(value);
    return Number(last) - Number(first) < FEW_PORTS ? 'changed' : undefined;
  }
  return NEEDED.test(name) ? 'lower' : undefined;
}

/** Most other modules are drivers, or load on first use. */
const MODULES = /^(overlay|br_netfilter|bridge|veth|vxlan|geneve|ipip|wireguard|nf_(conntrack|nat|tables)|ip_vs)$/;
const BOOT_PARAMETERS = /^(systemd\.|cgroup|ipv6\.|selinux|enforcing|apparmor|security|lsm|lockdown|fips|module)/;

export const kernel: TraitSource = {
  area: 'kernel',
  sections: ['modules', 'cmdline', 'swap'],
  place: 'host',
  read: ({ facts, lines }) => [
    { key: 'release', text: 'the kernel', value: facts.kernel, weight: 3 },
    { key: 'os', text: 'the operating system', value: `${facts.os.id} ${facts.os.versionId}`, weight: 3 },
    { key: 'cgroup', text: 'the cgroup version', value: facts.cgroup, weight: 5 },
    {
      key: 'swap',
      text: 'swap',
      value: lines('swap').length > 1 ? 'on' : 'off',
      weight: 6,
      signs: /swap on/,
      undo: (wanted) => (wanted === 'off' ? ['swapoff', '--all'] : undefined),
    },
    ...lines('modules')
      .filter((name) => MODULES.test(name))
      .map(
        (name): Trait => ({
          key: `module ${name}`,
          text: `module ${name}`,
          weight: 6,
          only: 'missing',
          signs: naming(name),
          restore: ['modprobe', name],
        }),
      ),
    ...lines('cmdline')
      .flatMap(wordsOf)
      .filter((word) => BOOT_PARAMETERS.test(word) && !/^systemd\.(set|machine_id|hostname)/.test(word))
      .map((word): Trait => ({ key: word, text: `boot parameter ${word}`, weight: 5 })),
  ],
};

/** Mounts of pods, sessions and services, and those that appear on first use. */
const TRANSIENT = new RegExp(
  [
    '/(pods|plugins|sandboxes|containers|tmpmounts|io\\.containerd\\.[^/]+)/',
    '^/run/(netns|user|credentials|snapd|docker|ipcns|utsns|systemd|host|calico|rpc_pipefs)(/|$)',
    '^/var/(snap|lib/(docker|lxcfs|snapd|nfs))|^/sys/(kernel|firmware|fs/(fuse|pstore))|^/proc/(sys/)?fs/|^/dev/hugepages',
  ].join('|'),
);
/** Elsewhere, a disk that only this machine has is no concern of the node. */
const SYSTEM = /^\/($|(etc|opt|usr|var|run|sys|proc|dev|tmp)(\/|$))/;
const NEEDS_WRITES = /^\/(run|etc\/(kubernetes|cni.*)|var(\/log(\/pods)?|\/lib(\/(kubelet|containerd|etcd))?)?)?$/;
const NEEDS_EXEC = /^\/(opt(\/cni(\/bin)?)?|usr(\/local)?(\/s?bin)?)?$/;
const OPPOSITES: Readonly<Record<string, string>> = { ro: 'rw', noexec: 'exec', nosuid: 'suid', nodev: 'dev' };
const isNodes = (target: string): boolean => SYSTEM.test(target) && !TRANSIENT.test(target);

export const mounts: TraitSource = {
  area: 'mounts',
  sections: ['mounts'],
  place: 'kernel',
  read: ({ lines }) => lines('mounts').flatMap(mountTraits),
};

const REMOUNTS = 'remounts it until the next boot; if /etc/fstab has the option, remove it there too';

function mountTraits(line: string): readonly Trait[] {
  const [head = '', tail = ''] = line.split(' - ');
  const [, , , root, escaped = '', options = '', ...optional] = wordsOf(head);
  const [type = '', , superOptions = ''] = wordsOf(tail);
  const target = escaped.replaceAll('\\040', ' ');
  if (!isNodes(target)) return [];
  // Other options can hold credentials.
  const all = `${options},${superOptions}`.replace('emergency_ro', 'ro').split(',');
  const flags = Object.keys(OPPOSITES).filter((flag) => all.includes(flag));
  const isRestricted = flags.includes('ro') || flags.includes('noexec');
  const stopsNode =
    (flags.includes('ro') && NEEDS_WRITES.test(target)) || (flags.includes('noexec') && NEEDS_EXEC.test(target));
  const value = flags.join(',') || 'none';
  const remount = (wanted: string) =>
    Object.entries(OPPOSITES).flatMap(([flag, not]) =>
      wanted.includes(flag) === flags.includes(flag) ? [] : wanted.includes(flag) ? flag : not,
    );
  const refuses = flags.includes('ro') ? 'read-only file system' : 'permission denied';
  const signs = isRestricted ? naming(target === '/' ? '' : target, { after: `.*${refuses}` }) : undefined;
  // The node never writes to or runs from most mounts.
  const breaks = stopsNode ? 'node' : 'nothing';
  const mount: Trait = {
    key: `mount ${target}`,
    text: `mount ${target} (${[type, ...flags].join(', ')})`,
    weight: isRestricted ? 8 : type === 'tmpfs' ? 6 : 4,
    hazardIf: stopsNode ? 'extra' : undefined,
    signs,
    breaks,
    undo: isRestricted ? () => ['mount', '-o', 'remount,rw,exec', target] : undefined,
    undoes: REMOUNTS,
    // One more disk does no harm.
    only: !isRestricted && root === '/' && /^(ext4|xfs|btrfs|zfs)$/.test(type) ? 'missing' : undefined,
  };
  const restrictions: Trait = {
    key: `options ${target}`,
    text: `the restriction of mount ${target}`,
    value,
    weight: isRestricted ? 8 : 4,
    hazardIf: stopsNode ? 'changed' : undefined,
    signs,
    breaks,
    undo: (wanted) => ['mount', '-o', ['remount', ...remount(wanted)].join(','), target],
    undoes: REMOUNTS,
  };
  const propagation = optional.some((field) => field.startsWith('shared:')) ? 'shared' : 'private';
  const sharing: Trait = { key: `shared ${target}`, text: `mount ${target}`, value: propagation, weight: 5 };
  return [
    mount,
    restrictions,
    {
      ...sharing,
      partOf: 'mount propagation',
      signs: naming(target, { before: 'mounted on "?', after: '"? but it is not a shared' }),
      undo: (wanted) => ['mount', `--make-r${wanted}`, target],
    },
  ];
}

export const space: TraitSource = {
  area: 'free space',
  sections: ['space'],
  place: 'host',
  read: ({ lines }) =>
    lines('space').flatMap((line) => {
      const [bytes = '', inodes = '', ...path] = wordsOf(line);
      const target = path.join(' ');
      return Object.entries({ space: bytes, inodes })
        .filter(([, used]) => Number.parseInt(used, 10) >= 95 && isNodes(target))
        .map(([what, used]): Trait => {
          const text = `${target} with ${used} of its ${what} used`;
          return {
            key: `${what} ${target}`,
            text,
            weight: 9,
            only: 'extra',
            hazardIf: 'extra',
            breaks: 'nothing',
            signs: /no space left/,
          };
        });
    }),
};
