// Paths and sysctl values that cluster.yaml may not set. host/host-kernel.ts refuses the sysctls that quorate sets.

export interface Refusal {
  readonly why: string;
  readonly fix: string;
}

const ELSEWHERE = 'choose another path';
const OURS = 'quorate writes it';

/** A pattern also covers all below it. The first match counts. A test compares this table with the catalogue. */
const PATHS: readonly (readonly [pattern: string, why: string, fix: string])[] = [
  ['/(proc|sys|dev|run|tmp|var/run)', 'it does not outlast a reboot', ELSEWHERE],
  ['.*/sysctl\\.d|/etc/sysctl\\.conf', 'its values would be neither checked nor applied', 'use spec.hostSysctls'],
  ['.*/modules-load\\.d|/etc/modules', 'its modules would not be loaded', 'use spec.hostModules'],
  ['/etc/containerd/config\\.toml', OURS, 'write a drop-in: /etc/containerd/conf.d/NAME.toml'],
  ['/var/lib/kubelet/config\\.json', OURS, 'use spec.registries'],
  ['/etc/containerd(/conf\\.d|/certs\\.d)?$|/(etc|opt)/cni(/bin)?$', 'the cluster needs a directory there', ELSEWHERE],
  ['/etc/default/kubelet', "it overrides the kubelet's settings", 'use spec.kubelet'],
  ['/etc/kubernetes', 'quorate owns /etc/kubernetes', ELSEWHERE],
  ['/etc/cni/net\\.d', 'a file there can displace the pod network', 'let the chart of the CNI plugin write it'],
  ['/var/lib/(etcd|containerd|cni|kubelet(?!/seccomp/))', "it holds the cluster's data", ELSEWHERE],
  ['/var/log/(pods|containers|kubernetes)', "it holds the cluster's logs", ELSEWHERE],
  ['/(etc|opt|usr|var)/.*quorate.*', "names with quorate are reserved for quorate's files", ELSEWHERE],
  ['/etc/(crictl\\.yaml|haproxy/haproxy\\.cfg|nginx/nginx\\.conf|keepalived/keepalived\\.conf)', OURS, ELSEWHERE],
  ['/etc/systemd/system/(containerd|etcd|kubelet|flannel-cni)\\.(service|path)', OURS, 'write a drop-in for the unit'],
  ['/etc/systemd/system/kubelet\\.service\\.d/10-kubeadm\\.conf', OURS, 'give the drop-in another name'],
  ['/etc/systemd/logind\\.conf\\.d/99-kubelet\\.conf', 'the kubelet writes it', 'use spec.kubelet'],
  ['/usr/local/s?bin/(kube(let|ctl|adm)|etcd(ctl|utl)?|node_exporter)', OURS, ELSEWHERE],
  ['/usr/local/s?bin/(containerd(-shim-runc-v2)?|ctr|runc)', OURS, 'choose its version in spec.versions'],
  ['/opt/cni/bin', 'quorate installs the CNI plugins', 'let the chart of the CNI plugin install it'],
  ['/etc/(hostname|machine-id|ssh/ssh_host_\\w+_key)', 'it identifies the machine', 'set it when you install the host'],
  ['/etc/(passwd|group|g?shadow)', "it has the accounts of etcd and of quorate's login", 'use /etc/sysusers.d'],
  ['/etc/sudoers', 'a mistake would lock quorate out', 'use /etc/sudoers.d'],
];

interface NamedRegistries {
  readonly mirrors?: object | null;
  readonly caFiles?: object | null;
}

/** The plan refuses the files that follow from registries.default. */
export function refusalOfPath(path: string, registries?: NamedRegistries | null): Refusal | undefined {
  const [, registry = '', file] = /^\/etc\/containerd\/certs\.d\/([^/]+)\/(hosts\.toml|ca\.crt)$/.exec(path) ?? [];
  const field = file === 'ca.crt' ? 'caFiles' : 'mirrors';
  if (Object.hasOwn(registries?.[field] ?? {}, registry))
    return { why: OURS, fix: `remove this entry, or ${registry} from spec.registries.${field}` };
  const found = PATHS.find(([pattern]) => new RegExp(`^(${pattern})(/|$)`).test(path));
  return found && { why: found[1], fix: found[2] };
}

/** From the first port of etcd to the last of the kubelet, kube-proxy and the control plane. */
const LISTENING_PORTS = '2379-2381,6443,10248-10259';
const LAST_LISTENING_PORT = 10_259;

const HARMFUL: readonly (readonly [key: RegExp, value: RegExp, why: string])[] = [
  [/^net\.ipv4\.(ip_forward|conf\.[^.]+\.forwarding)$/, /^0$/, 'nodes route the packets of their pods'],
  [/^user\.max_(net|pid|mnt|ipc|uts|cgroup)_namespaces$/, /^0$/, 'no container could start'],
  [/^kernel\.modules_disabled$/, /^1$/, 'the firewall and the pod network load modules when they need them'],
  [/^kernel\.hostname$/, /^/, 'the host name identifies the node'],
  [/^net\.ipv4\.conf\.(all|default)\.arp_ignore$/, /^8$/, 'the machine would answer no ARP request'],
];

const HARMFUL_IN_DUAL_STACK: typeof HARMFUL = [
  [/^net\.ipv6\.conf\.(all|default|lo)\.disable_ipv6$/, /^1$/, 'the cluster is dual-stack'],
  [/^net\.ipv6\.conf\.[^.]+\.forwarding$/, /^0$/, 'nodes route the packets of their pods'],
];

export function whyHarmful(key: string, value: string, isDualStack: boolean): string | undefined {
  const rules = [...HARMFUL, ...(isDualStack ? HARMFUL_IN_DUAL_STACK : [])];
  return rules.find(([keys, values]) => keys.test(key) && values.test(value))?.[2];
}

/** An outgoing connection can take a port while its component restarts. `keys`: all that cluster.yaml sets. */
export function portRisk(key: string, value: string, keys: readonly string[]): Refusal | undefined {
  const reserved = 'net.ipv4.ip_local_reserved_ports';
  if (key !== 'net.ipv4.ip_local_port_range' || keys.includes(reserved)) return undefined;
  if (Number.parseInt(value, 10) > LAST_LISTENING_PORT) return undefined;
  return {
    why: "outgoing connections could take the ports of the cluster's components",
    fix: `start the range above ${LAST_LISTENING_PORT}, or add: ${reserved}: "${LISTENING_PORTS}"`,
  };
}
