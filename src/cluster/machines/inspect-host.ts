// Diagnostic facts that plans do not use: what a host reaches, what uses its ports, how fast its disk is. Collected on
// request, in the same round trip as the other facts.
import { recordsOf } from '../../core/processes/script.ts';
import { renderScript } from '../../node/scripts/script.ts';
import inspectScript from './look.pl';
import timeWrites from './time-writes.sh';
import tryBpf from './try-bpf.sh';

/** What to find out on one machine. */
export interface InspectionRequest {
  /** True: inspect the machine only if it is not part of a cluster yet. */
  readonly onlyNew: boolean;
  /** `6443/tcp` */
  readonly ports: readonly string[];
  /** Where to try a connection: `192.0.2.12:6443`, `proxy.example.com:3128`. */
  readonly targets: readonly string[];
  /** How long to measure the disk, milliseconds; 0: not at all. */
  readonly diskMs: number;
  /** Kernel modules that it must be able to load. */
  readonly modules?: readonly string[];
  /** Whether to test the kernel features that Cilium needs. */
  readonly bpf?: boolean;
}

/** silent: no answer. unreachable: the kernel reported an error. unresolved: the name has no address. */
const CONNECT_FAILURES = ['silent', 'unreachable', 'refused', 'unresolved'] as const;
export type ConnectFailure = (typeof CONNECT_FAILURES)[number];

/** A part that could not be read is absent or empty. */
export interface HostInspection {
  /** DNS servers, by the file that lists them. */
  readonly nameServers: Readonly<Record<string, readonly string[]>>;
  /** Firewalls that are switched on: ufw, firewalld. */
  readonly firewalls: readonly string[];
  /** Chains that drop what no rule accepts. */
  readonly dropping: readonly { readonly hook: 'input' | 'forward'; readonly table: string }[];
  /** The VXLAN devices of flannel and Cilium. `address` is empty if the device is bound to none. */
  readonly tunnels?: readonly { readonly port: number; readonly address: string }[];
  /** What listens, by port: a program and its process id if known. Empty on a machine that quorate has built. */
  readonly listeners: Readonly<Record<string, string>>;
  /** Targets that did not accept a connection. */
  readonly connectFailures: Readonly<Record<string, ConnectFailure>>;
  /** How long synchronous writes take, milliseconds. */
  readonly disk?: { readonly writes: number; readonly p50Ms: number; readonly p99Ms: number };
  /** What the machine lacks and quorate cannot install: systemd, apt-get, kernel modules. */
  readonly missing: readonly string[];
  /** Kernel modules that are not loaded, on a host without a list of its modules. */
  readonly unlistedModules?: readonly string[];
  /** VMware's network adapters. Checksum offload is on unless ethtool says otherwise. */
  readonly vmxnet3?: readonly { readonly device: string; readonly offloads: boolean }[];
  /** What the firmware says of the hardware, such as sys_vendor. */
  readonly dmi?: Readonly<Record<string, string>>;
  /** Interfaces that are hardware, or a hypervisor's. */
  readonly adapters?: readonly string[];
}

/** The environment in which facts.sh runs look.pl. */
export function inspectionEnvironment({
  onlyNew,
  ports,
  targets,
  diskMs,
  bpf,
  modules = [],
}: InspectionRequest): Readonly<Record<string, string>> {
  return {
    LOOK: inspectScript,
    LOOK_ONLY_NEW: onlyNew ? 'yes' : '',
    LOOK_PORTS: ports.join(' '),
    LOOK_TARGETS: targets.join(' '),
    LOOK_DISK_MS: String(diskMs),
    LOOK_MODULES: modules.join(' '),
    LOOK_BPF: bpf ? renderScript(tryBpf) : '',
    LOOK_WRITES: renderScript(timeWrites),
  };
}

/** Parses the records of look.pl; undefined if it did not run to its end. */
export function parseInspection(text: string): HostInspection | undefined {
  const of = recordsOf(text);
  if (of('looked').length === 0) return undefined;
  const [disk] = of('disk');
  const tunnels = of('vxlan').map(([port, address = '']) => ({ port: Number(port), address }));
  const unlistedModules = of('unlisted').flat();
  const vmxnet3 = of('vmxnet3').map(([device = '', offload]) => ({ device, offloads: offload !== 'off' }));
  return {
    ...(unlistedModules.length === 0 ? {} : { unlistedModules }),
    ...(vmxnet3.length === 0 ? {} : { vmxnet3 }),
    ...(of('dmi').length === 0 ? {} : { dmi: Object.fromEntries(of('dmi')), adapters: of('adapter').flat() }),
    ...(tunnels.length === 0 ? {} : { tunnels }),
    nameServers: Object.fromEntries(of('resolver').map(([path = '', ...servers]) => [path, servers])),
    firewalls: [...new Set(of('firewall').map(([name = '']) => name))],
    dropping: of('drop').map(([hook, table = '']) => ({ hook: hook === 'forward' ? 'forward' : 'input', table })),
    listeners: Object.fromEntries(of('port').map(([port = '', owner = '']) => [port, owner])),
    connectFailures: Object.fromEntries(
      of('dial').map(([target = '', how]) => [
        target,
        CONNECT_FAILURES.find((known) => known === how) ?? 'unreachable',
      ]),
    ),
    ...(disk === undefined
      ? {}
      : { disk: { writes: Number(disk[0]), p50Ms: Number(disk[1]), p99Ms: Number(disk[2]) } }),
    missing: of('missing').map(([name = '']) => name),
  };
}
