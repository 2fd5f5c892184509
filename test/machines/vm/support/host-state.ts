// What a cluster can leave behind in a VM.
import type { Vm } from './vm.ts';

/** Counters, values that each boot chooses, and interfaces' own settings. */
const VOLATILE =
  /^(fs\.(aio-nr|dentry-state|file-(nr|max)|inode-|quota|binfmt|epoll|fanotify)|kernel\.(random|ns_last_pid|pty\.nr|threads-max|perf_event_max|tainted)|user\.|net\.ipv[46]\.((conf|neigh)\.(?!all|default)|\w+_mem|tcp_fastopen_key)|net\.core\.netdev_rss_key|vm\.\w+_kbytes|net\.netfilter\.nf_conntrack_count|net\.(netfilter|nf_conntrack_max|bridge))/;

const LISTS = {
  tables: 'nft list tables; iptables -S FORWARD 2>/dev/null | grep -v "^-P FORWARD ACCEPT"',
  links: 'ls /sys/class/net; ip -o -4 address | cut -d" " -f2,7; ip route',
  mounts: 'findmnt -rn -o TARGET | grep -Ev "^/run/(user|credentials)|binfmt"',
  units:
    'systemctl list-units --no-legend --plain | cut -d" " -f1 | grep -E "kube|quorate|flannel|cri-|haproxy|keepalived"',
  processes: 'ps -e -o comm= | grep -E "kube|etcd|containerd|flannel|haproxy|keepalived|nspawn|coredns"',
  settings: 'sysctl -a',
};

/** Everything but files: a sorted list for each kind. */
export async function hostState(vm: Vm): Promise<Readonly<Record<string, readonly string[]>>> {
  const script = Object.values(LISTS).map((command) => `{ ${command}; } 2>/dev/null | sort; echo @@`);
  const parts = (await vm.must(script.join('\n'), '', { isQuiet: true })).split('@@');
  const linesOf = (text = '') => text.split('\n').filter((line) => line !== '' && !VOLATILE.test(line));
  return Object.fromEntries(Object.keys(LISTS).map((kind, index) => [kind, linesOf(parts[index])]));
}

/** Where Debian keeps its own records. */
const OF_DEBIAN =
  /^\/(tmp|var\/(cache|backups|tmp\/systemd|log\/(journal|apt|dpkg|alternatives)|lib\/(dpkg|apt|systemd|dhcpcd))|etc\/(alternatives|rc.\.d))/;

/** Paths on both disks that belong to no Debian package. */
export async function unpackagedPaths(vm: Vm): Promise<readonly string[]> {
  const packaged = 'cat /var/lib/dpkg/info/*.list | sed -E "p; s#^/(s?bin|lib)#/usr&#" | sort -u';
  const script = `export LC_ALL=C; comm -23 <(find / /var/lib/etcd -xdev ! -lname '/etc/alternatives/*' | sort -u) <(${packaged})`;
  return (await vm.must(script, '', { isQuiet: true })).split('\n').filter((path) => !OF_DEBIAN.test(path));
}
