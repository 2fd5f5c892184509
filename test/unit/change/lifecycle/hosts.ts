// Simulated hosts for both backends. Programs, etcd and kubeadm are a model; the sequences that drive them are real.

import { createHash } from 'node:crypto';
import { expect } from 'vitest';
import { checkQuorumGate } from '../../../../src/change/engine/gate.ts';
import { STOPPED_MANIFESTS } from '../../../../src/change/lifecycle/stop-api.ts';
import { RunState } from '../../../../src/change/plan/run-state.ts';
import type { Toolbox } from '../../../../src/change/plan/toolbox.ts';
import type { ObservedEtcd } from '../../../../src/cluster/etcd/types.ts';
import { toNode } from '../../../../src/cluster/observe/read-kube.ts';
import type { Context } from '../../../../src/core/context.ts';
import { QuorateError } from '../../../../src/core/errors.ts';
import { throwIfAborted } from '../../../../src/core/time/wait.ts';
import type { Machine } from '../../../../src/machines/machine.ts';
import type { MachineFacts } from '../../../../src/node/facts/facts.ts';
import { EMPTY_LAYOUT } from '../../../../src/node/facts/layout.ts';
import * as paths from '../../../../src/node/paths.ts';
import type { BackendId } from '../../../../src/spec/owners.ts';
import type { ClusterSpec, MachineSpec } from '../../../../src/spec/types.ts';
import { copyJson } from '../../../helpers/copy-json.ts';
import type { Seen } from '../../../helpers/observed.ts';
import { recordingTools } from '../../../helpers/recording-tools.ts';
import { SimulatedApi } from '../../../helpers/simulated-cluster/api.ts';
import { kubeadmControlPlane, kubeadmWorker } from '../../../support/hosts/layouts.ts';

export const [OLD, NEW] = ['v1.36.1', 'v1.36.3'];

/** What a rollback restores. */
interface Software {
  kubelet: string;
  /** Of kubeadm's static pods. */
  pods: string;
  files: Record<string, MachineFacts['files'][string]>;
  binaries: Record<string, MachineFacts['binaries'][string]>;
}

export interface Host extends Software {
  member?: 'learner' | 'voter';
  api: 'running' | 'aside' | 'none';
  hasKeys: boolean;
  isInBalancer: boolean;
  saved?: Software & { readonly state: string };
  /** Files with content: the marks of a kubeadm host. */
  readonly marks: Record<string, string>;
}

const fileOf = (content: string | Uint8Array = '', mode = 0o600) => {
  return { sha256: createHash('sha256').update(content).digest('hex'), mode, mtimeMs: 0 };
};

export class World {
  /** The mocks of the test file act on it. */
  static current: World;
  readonly api = new SimulatedApi();
  readonly hosts: Record<string, Host> = {};
  readonly backend: BackendId;
  spec: ClusterSpec;
  /** No machine becomes healthy with this version. */
  badVersion: string | undefined;
  /** The only control plane behind the endpoint. Default: all. */
  onlyBackend: string | undefined;
  readonly #start: Seen;

  /** `start`: a healthy cluster at the old version. `empty`: machines that have not joined. */
  constructor(backend: BackendId, spec: ClusterSpec, start: Seen, empty: readonly string[] = []) {
    World.current = this;
    this.backend = backend;
    this.spec = spec;
    this.#start = start;
    for (const { name, role } of spec.machines) {
      const { files, binaries } = copyJson(start.machines[name]?.facts) ?? expect.fail(name);
      const [isEmpty, isPlane] = [empty.includes(name), role === 'control-plane'];
      for (const path of Object.keys(files))
        if (isEmpty && path.includes(paths.MANIFESTS_DIR)) Reflect.deleteProperty(files, path);
      this.hosts[name] = {
        ...{ kubelet: OLD, pods: OLD, files, binaries, marks: {}, isInBalancer: true },
        ...{ member: isPlane && !isEmpty ? 'voter' : undefined, api: isPlane && !isEmpty ? 'running' : 'none' },
        hasKeys: !isEmpty || backend === 'own',
      } as Host;
      if (!isEmpty) this.api.addNode(name, OLD);
    }
  }

  host(name: string): Host {
    return this.hosts[name] ?? expect.fail(`no host ${name}`);
  }

  /** A killed operator changes nothing more. */
  change(ctx: Context, name: string, what: string, change: (host: Host) => unknown): void {
    throwIfAborted(ctx);
    change(this.host(name));
    this.api.did(`${name}: ${what}`);
  }

  startKubelet(name: string): void {
    const { kubelet, api } = this.host(name);
    if (api !== 'none' || name.startsWith('w')) this.api.addNode(name);
    Object.assign(this.api.nodes[name]?.status?.nodeInfo ?? {}, { kubeletVersion: kubelet });
  }

  /** Stands in for waitUntilHealthy. */
  requireHealthy(ctx: Context, name: string, kubelet: string | undefined): void {
    throwIfAborted(ctx);
    const runs = this.api.nodes[name]?.status?.nodeInfo?.kubeletVersion;
    if (runs === this.badVersion && runs !== undefined)
      throw new QuorateError('NODE_NOT_GOOD', `${runs} keeps crashing`);
    if (kubelet && runs !== kubelet) throw new QuorateError('WAIT_TIMED_OUT', `${name} runs ${runs}, not ${kubelet}`);
  }

  etcd(): ObservedEtcd {
    const members = this.spec.machines.filter(({ name }) => this.host(name).member !== undefined);
    const leaderId = members.find(({ name }) => this.host(name).member === 'voter')?.name ?? '';
    const status = this.#start.etcd?.members[0]?.status ?? expect.fail('a member');
    return {
      alarms: [],
      members: members.map(({ name, address }) => ({
        ...{ id: name, name, peerURLs: [`https://${address}:2380`], clientURLs: [] },
        ...{ isLearner: this.host(name).member === 'learner', status: { ...status, leaderId } },
      })),
    };
  }

  observe(): Seen {
    const kube = this.#start.kube ?? expect.fail('an API');
    const serving = Object.keys(this.hosts).filter((name) => this.host(name).api === 'running');
    const awaited = this.api.maps['quorate-awaited']?.data;
    const machines = this.spec.machines.map((one) => [
      one.name,
      { name: one.name, state: 'running', facts: this.#facts(one) },
    ]);
    return {
      ...this.#start,
      machines: Object.fromEntries(machines),
      etcd: this.etcd(),
      apiServers: ['cp1', 'cp2', 'cp3'].map((machine) => ({ machine, ready: serving.includes(machine) })),
      endpoint: { ready: serving.includes(this.onlyBackend ?? serving[0] ?? '') },
      kube: {
        ...kube,
        nodes: Object.values(this.api.nodes).map(toNode),
        hasSpreadRecord: 'quorate-spread' in this.api.maps,
        awaited: awaited ? Object.keys(awaited) : undefined,
        clusterConfiguration: `kubernetesVersion: ${this.spec.kubernetesVersion}`,
      },
    };
  }

  #facts({ name, address, role }: MachineSpec): MachineFacts {
    const { api, member, saved, marks, hasKeys, pods, ...host } = this.host(name);
    const start = this.#start.machines[name]?.facts ?? expect.fail(name);
    const present = [
      ...Object.keys(marks),
      ...(api === 'aside' ? STOPPED_MANIFESTS : []),
      ...(saved && this.backend === 'own' ? [paths.LAST_GOOD_MARK] : []),
    ];
    const files = hasKeys ? { ...host.files } : {};
    if (api === 'aside') for (const path of Object.keys(files)) if (/manifests\/kube-/.test(path)) delete files[path];
    for (const path of present) files[path] = fileOf();
    const server = this.spec.endpoint.url;
    const layout = () =>
      role === 'worker'
        ? kubeadmWorker({ name, server, version: host.kubelet })
        : kubeadmControlPlane({ name, server, address, version: pods });
    const out = Object.keys(this.hosts).filter((other) => !this.host(other).isInBalancer);
    return {
      ...start,
      files,
      binaries: host.binaries,
      layout: this.backend === 'kubeadm' && hasKeys ? layout() : EMPTY_LAYOUT,
      backends: Object.fromEntries(out.map((other) => [other, 'DRAIN'])),
      hasEtcdData: member !== undefined,
      running: [...(member ? ['etcd'] : []), ...(api === 'running' ? ['kube-apiserver'] : [])],
    };
  }

  tools(ctx: Context): Toolbox {
    const { tools } = recordingTools(this.spec);
    const machine = (name: string): Machine => ({
      ...tools.fleet.machine(name),
      address: this.spec.machines.find((one) => one.name === name)?.address ?? '',
      exec: async (own, argv) => {
        throwIfAborted(own);
        return { ...(await tools.fleet.machine(name).exec(own, argv)), stdout: this.#run(own, name, argv) ?? '' };
      },
      readFile: async (_own, path) =>
        path in this.host(name).marks ? Buffer.from(this.host(name).marks[path] ?? '') : undefined,
      writeFiles: async (own, files) =>
        this.change(own, name, `write ${files[0]?.path}`, (host) => {
          for (const { path, content, mode } of files) {
            if (path === paths.UPGRADING_PATH) host.marks[path] = String(content);
            else host.files[path] = fileOf(content, mode);
            if (path === paths.API_SERVER_MANIFEST) host.api = 'running';
          }
          if (this.api.nodes[name] === undefined) this.startKubelet(name);
        }),
    });
    const kube = this.api.client(ctx);
    const fleet = { ...tools.fleet, machine, controlPlanes: ['cp1', 'cp2', 'cp3'].map(machine) };
    const observe = async () => this.observe();
    return {
      ...{ ...tools, fleet, observe, run: new RunState(), kube: async () => kube },
      checkQuorumGate: (own, what, disruption) => checkQuorumGate(own, { fleet, observe }, what, disruption),
      probe: async (_own, address) => {
        const name = this.spec.machines.find((one) => one.address === address)?.name ?? '';
        return { ready: this.host(name).api === 'running' };
      },
    };
  }

  #run(ctx: Context, name: string, argv: readonly string[]): string | undefined {
    const [label, first = '', second = '', third = ''] = argv[0] === 'sh' ? argv.slice(3) : argv;
    const change = (what: string, work: (host: Host) => unknown) => void this.change(ctx, name, what, work);
    const { api, saved } = this.host(name);
    if (label === 'own_pids') return first === 'kube-apiserver' && api === 'running' ? '7' : '';
    if (label === 'keep-last-good' || label === 'archive-files') {
      if (saved === undefined || label === 'archive-files')
        change('save', (host) => Object.assign(host, { saved: { ...softwareOf(host), state: first } }));
      return this.host(name).saved?.state;
    }
    if (label === 'restore-last-good' || argv.includes('restore-node'))
      return change('roll back', (host) => {
        Object.assign(
          host,
          softwareOf(saved ?? expect.fail('nothing was saved')),
          name.startsWith('cp') && { api: 'running' },
        );
        this.startKubelet(name);
      });
    if (label === 'tell-haproxy' && name === 'cp1')
      return void this.change(ctx, second, third.includes('drain') ? 'leave HAProxy' : 'join HAProxy', (host) => {
        host.isInBalancer = !third.includes('drain');
      });
    if (label === 'move-manifests') {
      const moved = { aside: api === 'none' ? api : 'aside', back: api === 'aside' ? 'running' : api }[first] ?? 'none';
      return change(`manifests ${first}`, (host) => Object.assign(host, { api: moved }));
    }
    if (label === 'wipe-machine') return change('wipe', (host) => this.wipe(name, host));
    const line = argv.join(' ');
    if (line === `rm -f ${paths.API_SERVER_MANIFEST}`)
      return change(
        'stop the API server',
        (host) => delete Object.assign(host, { api: 'none' }).files[paths.API_SERVER_MANIFEST],
      );
    if (label === 'rm' && second in this.host(name).marks)
      return change(`remove ${second}`, ({ marks }) => delete marks[second]);
    if (argv.includes(paths.LAST_GOOD_DIR) || argv.includes(paths.KUBEADM_STATE_DIR))
      return change('discard', (host) => Object.assign(host, { saved: undefined, marks: {} }));
    if (
      (label === 'change-units' && second.includes('kubelet')) ||
      label === 'restart-kubelet' ||
      /restart kubelet\.service$/.test(line)
    )
      return change('restart the kubelet', () => this.startKubelet(name));
    return undefined;
  }

  wipe(name: string, host: Host): void {
    expect({ name, member: host.member, api: host.api }).toEqual({
      name,
      member: undefined,
      api: expect.not.stringMatching('running'),
    });
    Object.assign(host, { hasKeys: false, api: 'none', marks: {} });
  }
}

function softwareOf({ kubelet, pods, files, binaries }: Software): Software {
  return copyJson({ kubelet, pods, files, binaries });
}
