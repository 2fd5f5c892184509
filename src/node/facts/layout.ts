// Where a machine's Kubernetes and etcd are, in any cluster. scripts/lib/layout.sh discovers it.
import { posix } from 'node:path';
import { type Records, type Rows, recordsOf } from '../../core/processes/script.ts';
import { certificatePath } from '../../pki/names.ts';
import { API_SERVER_PORT } from '../../spec/network/ports.ts';
import { MANIFESTS_DIR } from '../paths.ts';

export type LayoutComponentName = 'kubelet' | 'kube-apiserver' | 'kube-controller-manager' | 'kube-scheduler' | 'etcd';

export interface ComponentLayout {
  /** Absent while it is down. The flags then come from its manifest or unit. */
  readonly pid?: number;
  /**
   * Values by name without dashes, in their order. etcd's include its variables and configuration file. Paths are the
   * container's. A Map, so that JSON output never has them: they can hold secrets.
   */
  readonly flags: ReadonlyMap<string, readonly string[]>;
  readonly manifest?: string;
  /** The manifest's image. */
  readonly image?: string;
  readonly unit?: string;
  /** Other files that define the same static pod. The kubelet runs only one of them. */
  readonly copies?: readonly string[];
  /** Names of the flags in which the process differs from its manifest. */
  readonly differingFlags?: readonly string[];
}

/** A kubelet. One without a kubeconfig is standalone: it runs static pods and has no Node. */
export interface NodeLayout {
  readonly name: string;
  /** The value of --node-ip. */
  readonly address?: string;
  readonly kubeconfig?: string;
  /** The URL in its kubeconfig. */
  readonly server?: string;
  readonly configFile?: string;
  readonly rootDir: string;
}

export interface MemberLayout {
  readonly name: string;
  /** Absent if no flag names it. */
  readonly dataDir?: string;
  readonly walDir?: string;
  /** The URL for clients on the machine itself. */
  readonly localUrl: string;
  /** As advertised. */
  readonly clientUrls: readonly string[];
  readonly peerUrls: readonly string[];
  readonly metricsUrls: readonly string[];
  /** Absent without TLS. */
  readonly caFile?: string;
  /** A client certificate that the member accepts. */
  readonly client?: { readonly certificate: string; readonly key: string };
}

export interface ApiServerLayout {
  readonly port: number;
  /** Absent if it listens on all addresses. */
  readonly bindAddress?: string;
  readonly advertiseAddress?: string;
  readonly etcdServers: readonly string[];
  readonly certificateFile?: string;
  readonly keyFile?: string;
  readonly encryptionFile?: string;
}

export interface NamedFile {
  readonly path: string;
  readonly kind: 'file' | 'directory' | 'missing';
  /** The first that names it: `kube-apiserver --audit-policy-file`, `kubelet unit`, or another file's path. */
  readonly namedBy: string;
}

export interface InstalledProgram {
  readonly path: string;
  /** Absent for a plain file. */
  readonly package?: {
    readonly manager: 'dpkg' | 'rpm';
    readonly name: string;
    readonly version: string;
    readonly isHeld: boolean;
  };
}

/** Paths are the machine's, also where a container mounts them elsewhere. An absent part is not on the machine. */
export interface Layout {
  readonly node?: NodeLayout;
  /** `name` is containerd, cri-o, cri-dockerd or unknown. */
  readonly runtime?: { readonly name: string; readonly socket: string };
  readonly components: Readonly<Partial<Record<LayoutComponentName, ComponentLayout>>>;
  readonly member?: MemberLayout;
  readonly apiServer?: ApiServerLayout;
  readonly manifestsDir: string;
  /** The certificate of the cluster's CA, and its directory. */
  readonly caFile: string;
  readonly pkiDir: string;
  /** Those that exist, super-admin.conf first. */
  readonly adminKubeconfigs: readonly string[];
  /** What units and flags name, and what those files name. No data directories, logs or sockets. */
  readonly files: readonly NamedFile[];
  /** The manifest of each static pod by its name, the owner's too. */
  readonly staticPods: Readonly<Record<string, string>>;
  /** Other files that the kubelet reads as manifests, such as kube-apiserver.yaml.bak. */
  readonly strayManifests: readonly string[];
  readonly programs: Readonly<Partial<Record<'kubeadm' | 'kubelet' | 'kubectl', InstalledProgram>>>;
}

/** The content of ADOPTED_PATH: the cluster that adopted a host. */
export interface AdoptedMark {
  readonly name: string;
  readonly id: string;
  readonly ca: string;
}

export function adoptedMarkText({ name, id, ca }: AdoptedMark): string {
  return `name=${name}\nid=${id}\nca=${ca}\n`;
}

export function parseAdoptedMark(text: string): AdoptedMark {
  const field = (key: string) => new RegExp(`^${key}=(.*)$`, 'm').exec(text)?.[1] ?? '';
  return { name: field('name'), id: field('id'), ca: field('ca') };
}

/** The last value of a flag, which is the one that counts. */
export function flagOf(component: ComponentLayout | undefined, name: string): string | undefined {
  return component?.flags.get(name)?.at(-1);
}

export function apiPortOf(layout: Layout | undefined): number {
  return layout?.apiServer?.port ?? API_SERVER_PORT;
}

type Values = Readonly<Record<string, string | undefined>>;

/** `records`: the fields of each `layout` record after that word. */
export function parseLayout(records: Rows): Layout {
  const of = recordsOf(records);
  const values: Values = Object.fromEntries(of('value'));
  const components = parseComponents(of);
  const caFile = values.ca ?? certificatePath('ca');
  const socket = values['runtime.socket'];
  return {
    node: parseNode(values),
    runtime: socket === undefined ? undefined : { name: runtimeName(socket), socket },
    components,
    member: parseMember(values, components.etcd),
    apiServer: parseApiServer(values, components['kube-apiserver']),
    manifestsDir: values.manifests ?? MANIFESTS_DIR,
    caFile,
    pkiDir: posix.dirname(caFile),
    adminKubeconfigs: of('admin').map(([path = '']) => path),
    files: of('file').map(([path = '', kind, namedBy = '']) => ({ path, kind: kind as NamedFile['kind'], namedBy })),
    staticPods: Object.fromEntries(of('pod')),
    strayManifests: of('stray').map(([path = '']) => path),
    programs: Object.fromEntries(of('program').map(([name, ...fields]) => [name, parseProgram(fields)])),
  };
}

/** Parses the output of print_layout. Other lines are ignored. */
export function parseLayoutText(text: string): Layout {
  return parseLayout(recordsOf(text)('layout'));
}

/** The layout of a machine without Kubernetes and etcd. */
export const EMPTY_LAYOUT: Layout = parseLayout([]);

function parseComponents(of: Records): Layout['components'] {
  const entries = of('component').map(([component, pid, manifest, unit, image]) => {
    const flags = new Map<string, readonly string[]>();
    for (const [owner, name = '', value = ''] of of('flag')) {
      if (owner === component) flags.set(name, [...(flags.get(name) ?? []), value]);
    }
    const found = { manifest: manifest || undefined, unit: unit || undefined, image: image || undefined };
    const copies = of('stray').flatMap(([path = '', pod]) => (pod === component ? path : []));
    const differingFlags = of('differs')
      .flatMap(([owner, name = '']) => (owner === component ? name : []))
      .sort();
    const faults = { ...(copies.length > 0 && { copies }), ...(differingFlags.length > 0 && { differingFlags }) };
    return [component, { pid: pid ? Number(pid) : undefined, flags, ...found, ...faults }];
  });
  return Object.fromEntries(entries);
}

function parseNode(values: Values): NodeLayout | undefined {
  const rootDir = values['node.root'];
  if (rootDir === undefined) return undefined;
  return {
    name: values['node.name'] ?? '',
    address: values['node.address'],
    kubeconfig: values['node.kubeconfig'],
    server: values['node.server'],
    configFile: values['node.config'],
    rootDir,
  };
}

function runtimeName(socket: string): string {
  if (socket.includes('crio')) return 'cri-o';
  return ['cri-dockerd', 'containerd'].find((name) => socket.includes(name)) ?? 'unknown';
}

/** URLs without passwords, since these reach messages. */
function urlsOf(component: ComponentLayout, name: string): readonly string[] {
  const urls = flagOf(component, name)?.split(',') ?? [];
  return urls.filter((url) => url !== '').map((url) => url.trim().replace(/\/\/[^/]*@/, '//'));
}

function parseMember(values: Values, etcd: ComponentLayout | undefined): MemberLayout | undefined {
  if (etcd === undefined) return undefined;
  const [certificate, key] = [values['member.certificate'], values['member.key']];
  return {
    name: values['member.name'] ?? '',
    dataDir: values['member.data'],
    walDir: values['member.wal'],
    localUrl: values['member.url'] ?? '',
    clientUrls: urlsOf(etcd, 'advertise-client-urls'),
    peerUrls: urlsOf(etcd, 'initial-advertise-peer-urls'),
    metricsUrls: urlsOf(etcd, 'listen-metrics-urls'),
    caFile: values['member.ca'],
    client: certificate === undefined || key === undefined ? undefined : { certificate, key },
  };
}

function parseApiServer(values: Values, server: ComponentLayout | undefined): ApiServerLayout | undefined {
  if (server === undefined) return undefined;
  const bound = flagOf(server, 'bind-address');
  return {
    port: Number(values['api.port']) || API_SERVER_PORT,
    bindAddress: bound === '0.0.0.0' || bound === '::' ? undefined : bound,
    advertiseAddress: flagOf(server, 'advertise-address'),
    etcdServers: urlsOf(server, 'etcd-servers'),
    certificateFile: values['api.certificate'],
    keyFile: values['api.key'],
    encryptionFile: values['api.encryption'],
  };
}

function parseProgram([path = '', manager, name = '', version = '', hold]: readonly string[]): InstalledProgram {
  if (manager !== 'dpkg' && manager !== 'rpm') return { path };
  return { path, package: { manager, name, version, isHeld: hold === 'hold' } };
}
