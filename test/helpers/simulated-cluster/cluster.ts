// A cluster in memory for whole commands. Its API and its etcd are gone whenever what serves them is stopped.
import { readFile } from 'node:fs/promises';
import type { ApiTarget, Transport } from '../../../src/cluster/kube/transport.ts';
import type { Context } from '../../../src/core/context.ts';
import type { Machine, MachineDriver } from '../../../src/machines/machine.ts';
import { RUNS_NAME } from '../../../src/node/cluster-record.ts';
import type { MachineFacts } from '../../../src/node/facts/facts.ts';
import { HAPROXY_CONFIG_PATH } from '../../../src/node/paths.ts';
import { certificatesIn, isIssuedBy } from '../../../src/pki/inspect.ts';
import { certificatePath } from '../../../src/pki/names.ts';
import type { ClusterSpec } from '../../../src/spec/types.ts';
import { type ApiAnswer, type ApiRequest, directTransport } from '../api/kube-server.ts';
import { createFakeDriver, type FakeDriver } from '../fake-machines/driver.ts';
import { reach } from '../fake-machines/exec.ts';
import type { FakeFile } from '../fake-machines/fake-machine.ts';
import { SimulatedApi } from './api.ts';
import { runControllers } from './controllers.ts';
import { Etcd, type EtcdState } from './etcd.ts';
import { factsOf } from './facts.ts';
import { Host, type HostState } from './host.ts';
import type { Json, Objects } from './objects.ts';
import { run } from './programs.ts';

export interface ClusterState {
  /** What cluster.yaml said at the start. */
  readonly spec: ClusterSpec;
  /** The facts that no command changes. */
  readonly hardware: Readonly<Record<string, MachineFacts | undefined>>;
  readonly hosts: Readonly<
    Record<string, { readonly files: ReadonlyMap<string, FakeFile>; readonly state: HostState }>
  >;
  readonly etcd: EtcdState;
  readonly objects: Json[];
}

const verified = new Map<string, boolean>();

function trusts(bundle = '', certificate = ''): boolean {
  const key = bundle + certificate;
  if (!verified.has(key))
    verified.set(
      key,
      certificatesIn(bundle).some((ca) => isIssuedBy(certificate, ca)),
    );
  return verified.get(key) === true;
}

export class SimulatedCluster {
  /** The mocks of the test file act on it. */
  static current: SimulatedCluster;
  readonly spec: ClusterSpec;
  readonly hardware: ClusterState['hardware'];
  readonly hosts: readonly Host[];
  readonly etcd: Etcd;
  readonly api = new SimulatedApi();
  readonly objects: Objects = this.api.objects;
  /** Writes to the API, except for the history of runs. */
  readonly writes: string[] = [];
  /** Called after each command on a host, and each write to the API. */
  onProgress: () => void = () => {};
  /** True: as on a real host. By default the API ends with its kubelet, so that no step can count on that. */
  podsOutliveKubelet = false;
  /** When the controllers ran last. They run again after a change, or a second later. */
  #controlledMs = 0;
  readonly #start: ClusterState['hosts'];
  readonly #fake: FakeDriver;
  readonly #tick: () => void;

  /** `tick` moves the clock, so that no two changes have the same time. */
  constructor({ spec, hardware, hosts, etcd, objects }: ClusterState, tick: () => void, built?: ClusterState) {
    SimulatedCluster.current = this;
    this.spec = spec;
    this.hardware = hardware;
    this.#tick = tick;
    this.#start = built?.hosts ?? hosts;
    this.#fake = createFakeDriver({
      power: 'running',
      rules: [{ when: [], answer: (command, { spec: { name } }) => run(this, this.host(name), command) }],
    });
    this.hosts = Object.entries(hosts).map(([name, { files, state }]) => {
      const inside = this.#fake.inside(spec, name);
      for (const [path, file] of files) inside.files.set(path, file);
      return new Host(inside, structuredClone(state));
    });
    this.etcd = new Etcd(this.hosts, structuredClone(etcd));
    this.objects.all = structuredClone(objects);
  }

  get name(): string {
    return this.spec.name;
  }

  /** A copy, from which other clusters can start. */
  save(): ClusterState {
    const hosts = this.hosts.map(({ spec, files, state }) => [
      spec.name,
      { files: new Map(files), state: structuredClone(state) },
    ]);
    const { etcd, objects } = structuredClone({ etcd: this.etcd.state, objects: this.objects.all });
    return { spec: this.spec, hardware: this.hardware, hosts: Object.fromEntries(hosts), etcd, objects };
  }

  host(name: string): Host {
    const host = this.hosts.find(({ spec }) => spec.name === name);
    if (host === undefined) throw new RangeError(`no host ${name}`);
    return host;
  }

  servesApi(host: Host): boolean {
    const hasEtcd = this.spec.etcd.topology === 'external' ? this.etcd.hasQuorum : this.etcd.servesOn(host);
    return (this.podsOutliveKubelet || host.isActive('kubelet')) && host.serves('kube-apiserver') && hasEtcd;
  }

  get hasApi(): boolean {
    return this.hosts.some((host) => this.servesApi(host));
  }

  filesAtStart({ spec }: Host): ReadonlyMap<string, FakeFile> {
    return this.#start[spec.name]?.files ?? new Map();
  }

  /** The addresses that the host's HAProxy binds. */
  servedBy(host: Host): string[] {
    const binds = host.read(HAPROXY_CONFIG_PATH)?.match(/(?<=bind )[\d.]+:6443/g) ?? [];
    return host.isActive('haproxy') ? [...new Set(binds)] : [];
  }

  /** keepalived does not preempt, so the one that has run longest has them. */
  virtualIpsOn(host: Host): string[] {
    const sinceMs = (one: Host) => one.unit('keepalived').sinceMs ?? 0;
    const candidates = this.hosts.filter((one) => one.isActive('keepalived') && one.isActive('haproxy'));
    const [holder] = candidates.sort((a, b) => sinceMs(a) - sinceMs(b));
    return host === holder ? this.servedBy(host).map((bind) => bind.split(':')[0] ?? '') : [];
  }

  /** The control plane that answers at an address. */
  serverAt(address: string): Host | undefined {
    const isBalanced =
      address.startsWith('127.') ||
      (this.spec.loadBalancer.type === 'external' && this.hosts.every(({ spec }) => spec.address !== address)) ||
      this.hosts.some((host) => this.virtualIpsOn(host).includes(address));
    return this.hosts.find((host) => (isBalanced || host.spec.address === address) && this.servesApi(host));
  }

  /** Lets everything happen that needs no command. */
  reconcile(): void {
    this.#tick();
    const { hasApi } = this;
    for (const host of this.hosts) {
      this.#fake.inside(this.spec, host.spec.name).power = host.isUp ? 'running' : 'stopped';
      host.reconcile(hasApi);
    }
    this.etcd.reconcile();
  }

  #control(): void {
    if (Date.now() - this.#controlledMs < 1_000 || !this.hasApi) return;
    this.#controlledMs = Date.now();
    runControllers(this.objects, this.hosts);
  }

  #progressed(): void {
    this.#controlledMs = 0;
    this.onProgress();
  }

  /** Hosts that quorate cannot create or switch on, as over SSH. */
  get driver(): MachineDriver {
    return { kind: 'ssh', machine: (_spec, { name }) => this.#machine(this.host(name)) };
  }

  async facts(ctx: Context, name: string): Promise<MachineFacts> {
    await this.#reach(ctx, this.host(name));
    this.#control();
    return factsOf(this, this.host(name));
  }

  #reach(ctx: Context, { spec }: Host): Promise<void> {
    this.reconcile();
    return reach(ctx, this.#fake.inside(this.spec, spec.name), 'exec');
  }

  async #on<T>(ctx: Context, host: Host, work: () => T | Promise<T>): Promise<T> {
    await this.#reach(ctx, host);
    try {
      return await work();
    } finally {
      this.reconcile();
      this.#progressed();
    }
  }

  #machine(host: Host): Machine {
    const fake = this.#fake.machine(this.spec, host.spec);
    return {
      ...fake,
      exec: (ctx, argv, options) => this.#on(ctx, host, () => fake.exec(ctx, argv, options)),
      readFile: (ctx, path) => this.#reach(ctx, host).then(() => fake.readFile(ctx, path)),
      writeFiles: (ctx, files) =>
        this.#on(ctx, host, () => {
          for (const { path, content, mode } of files) host.write(path, content, mode);
        }),
      upload: (ctx, from, to, mode) => this.#on(ctx, host, async () => host.write(to, await readFile(from), mode)),
    };
  }

  /** Both sides check certificates, so a client from before a rotation of the CAs fails. */
  transport({ server, ca, cert }: ApiTarget): Transport {
    return directTransport((request) => {
      this.reconcile();
      const { hostname, host: authority } = new URL(server);
      const host = this.serverAt(hostname);
      if (host === undefined)
        throw Object.assign(new Error(`connect ECONNREFUSED ${authority}`), { code: 'ECONNREFUSED' });
      if (!trusts(ca, host.read(certificatePath('apiserver'))))
        throw new Error('unable to verify the first certificate');
      if (request.path === '/readyz') return { body: 'ok' };
      if (!trusts(host.read(certificatePath('ca')), cert)) return { status: 401, body: { message: 'Unauthorized' } };
      return this.answer(host, request);
    });
  }

  /** A request that has reached the API server on `host`. */
  answer(host: Host, request: ApiRequest): ApiAnswer {
    const { method, path, query, body } = request;
    if (path === '/version') return { body: { gitVersion: `v${host.versionOf('kube-apiserver')}` } };
    this.#control();
    const answer = this.api.answer(request, this.etcd.state.revision);
    const isHistory = path.endsWith(RUNS_NAME) || (body as Json | undefined)?.metadata?.name === RUNS_NAME;
    if (method === 'GET' || query.has('dryRun') || isHistory) return answer;
    this.writes.push(`${method} ${path}`);
    this.#progressed();
    return answer;
  }
}
