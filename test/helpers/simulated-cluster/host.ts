// One host: its files, its systemd units, and the static pods that its kubelet runs from those files.
import { memoizeByObject } from '../../../src/core/per-object.ts';
import { pathsOf } from '../../../src/node/catalogue.ts';
import { etcdService } from '../../../src/node/control-plane/etcd-service.ts';
import * as paths from '../../../src/node/paths.ts';
import type { MachineSpec } from '../../../src/spec/types.ts';
import type { FakeFile, FakeMachine } from '../fake-machines/fake-machine.ts';

export const STATIC_PODS = ['etcd', 'kube-apiserver', 'kube-controller-manager', 'kube-scheduler'];
export const KUBELET_PATH = '/usr/local/bin/kubelet';
export const ETCD_PATH = '/usr/local/bin/etcd';
export const ETCD_WAL = `${paths.ETCD_DATA_DIR}/member/wal/0.wal`;
/** Longer than any pause between two attempts, so a step that does not wait finds nothing. */
const START_MS = 9_000;
const BOOT_MS = 60_000;

interface Process {
  readonly pid: number;
  /** The manifest or the binary that it was started from. */
  readonly source: string;
  readonly startedMs: number;
  /** Of a kubelet. */
  hasSeenApi?: boolean;
}

interface Unit {
  enabled: boolean;
  /** Absent: inactive. */
  sinceMs?: number;
}

/** Plain data, so that a cluster can be copied. */
export interface HostState {
  boots: number;
  bootedMs: number;
  isOff: boolean;
  pids: number;
  units: Record<string, Unit>;
  processes: Record<string, Process>;
  mtimes: Record<string, number>;
  images: string[];
  /** A component whose manifest or unit has this text exits at once. */
  crashes?: string;
  /** It stays off after a reboot. */
  isDoomed?: boolean;
  /** Although it is off for commands, its kernel refuses connections. */
  refusesConnections?: boolean;
  /** The packages that apt would upgrade. Default: always a kernel. */
  upgrades?: string[];
  /** Why it asks for a reboot. */
  rebootRequired?: string;
  /** Of images that containerd still has. */
  hasImageArchive?: boolean;
}

export const manifestPath = (pod: string): string => `${paths.MANIFESTS_DIR}/${pod}.yaml`;
const textOf = memoizeByObject(({ content }: FakeFile) => Buffer.from(content).toString());
const unitName = (name: string): string => (name.includes('.') ? name : `${name}.service`);

export class Host {
  readonly spec: MachineSpec;
  readonly files: FakeMachine['files'];
  readonly state: HostState;

  constructor({ spec, files }: FakeMachine, state: HostState) {
    this.spec = spec;
    this.files = files;
    this.state = state;
  }

  get isUp(): boolean {
    return !this.state.isOff && Date.now() >= this.state.bootedMs;
  }

  get bootId(): string {
    return `${this.spec.name}-boot-${this.state.boots}`;
  }

  read(path: string): string | undefined {
    const file = this.files.get(path);
    return file && textOf(file);
  }

  write(path: string, content: string | Uint8Array, mode = this.files.get(path)?.mode ?? 0o600): void {
    this.files.set(path, { content: Buffer.from(content), mode });
    this.state.mtimes[path] = Date.now();
  }

  /** The files at and below these paths. */
  find(...roots: readonly string[]): string[] {
    return [...this.files.keys()].filter((path) => roots.some((root) => `${path}/`.startsWith(`${root}/`)));
  }

  remove(...roots: readonly string[]): void {
    for (const path of this.find(...roots)) this.files.delete(path);
  }

  move(from: string, to: string): void {
    const file = this.files.get(from);
    if (file !== undefined) this.write(to, file.content, file.mode);
    this.files.delete(from);
  }

  unit(name: string): Unit {
    return this.state.units[unitName(name)] ?? { enabled: false };
  }

  isActive(name: string): boolean {
    return this.isUp && this.unit(name).sinceMs !== undefined;
  }

  systemctl(verb: string, ...names: readonly string[]): void {
    for (const name of names) {
      const unit = this.unit(name);
      this.state.units[unitName(name)] = unit;
      if (verb === 'enable' || verb === 'disable') unit.enabled = verb === 'enable';
      if (verb === 'stop' || verb === 'restart') {
        unit.sinceMs = undefined;
        if (/^(kubelet|etcd)(\.service)?$/.test(name) && this.#runsAsUnit(name)) this.kill(name.split('.')[0] ?? '');
      }
      if (verb === 'start' || verb === 'restart') unit.sinceMs ??= Date.now();
      if (verb === 'reload') unit.sinceMs = Date.now();
    }
  }

  #runsAsUnit(name: string): boolean {
    return name.startsWith('kubelet') || this.spec.role === 'etcd';
  }

  /** Process names are cut at 15 characters. */
  programNamed(name: string): string | undefined {
    return Object.keys(this.state.processes).find((program) => program.slice(0, 15) === name.slice(0, 15));
  }

  kill(name: string): void {
    Reflect.deleteProperty(this.state.processes, this.programNamed(name) ?? '');
  }

  /** True once the program has finished starting. */
  serves(program: string): boolean {
    return this.isUp && Date.now() >= (this.state.processes[program]?.startedMs ?? Infinity) + START_MS;
  }

  /** Of the running program: from its image, or its binary. */
  versionOf(program: string): string {
    const { source = '' } = this.state.processes[program] ?? {};
    return (/image: \S+:v?(\d+\.\d+\.\d+)/.exec(source) ?? /(\d+\.\d+\.\d+)/.exec(source))?.[1] ?? '';
  }

  /** As if everything that runs had started long ago. */
  backdate(): void {
    for (const process of Object.values(this.state.processes)) Object.assign(process, { startedMs: 1 });
    for (const unit of Object.values(this.state.units)) unit.sinceMs &&= 1;
  }

  powerOff(): void {
    Object.assign(this.state, { isOff: true, processes: {} });
    for (const unit of Object.values(this.state.units)) unit.sinceMs = undefined;
    this.remove('/run');
  }

  /** Only enabled units start. */
  boot(): void {
    this.powerOff();
    const { isDoomed = false, boots } = this.state;
    Object.assign(this.state, { isOff: isDoomed, boots: boots + 1, bootedMs: Date.now() + BOOT_MS });
    Reflect.deleteProperty(this.state, 'rebootRequired');
    for (const unit of Object.values(this.state.units)) if (unit.enabled) unit.sinceMs = this.state.bootedMs;
  }

  /**
   * What systemd and the kubelet do by themselves. A kubelet stops no pod until it has reached the API
   * (k8s.io/kubernetes pkg/kubelet/kubelet.go, deletePod).
   */
  reconcile(hasApi: boolean): void {
    const { processes, crashes } = this.state;
    const isBroken = (path: string) => crashes !== undefined && this.read(path)?.includes(crashes);
    if (this.isActive('etcd') && !processes.etcd && !pathsOf(etcdService).some(isBroken))
      this.#start('etcd', this.read(ETCD_PATH) ?? '');
    if (!this.isActive('kubelet') || !this.isActive('containerd')) return;
    const kubelet = processes.kubelet ?? this.#start('kubelet', this.read(KUBELET_PATH) ?? '');
    kubelet.hasSeenApi ||= hasApi;
    for (const pod of STATIC_PODS) {
      const manifest = this.read(manifestPath(pod));
      if (kubelet.hasSeenApi && manifest !== processes[pod]?.source) this.kill(pod);
      if (manifest !== undefined && !processes[pod] && !isBroken(manifestPath(pod))) this.#start(pod, manifest);
    }
  }

  #start(program: string, source: string): Process {
    const started = { pid: ++this.state.pids, source, startedMs: Date.now() };
    this.state.processes[program] = started;
    return started;
  }
}
