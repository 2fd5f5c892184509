// Hosts and an API that react to what a reboot or a fence does, and keep a log of it.

import type { Toolbox } from '../../../src/change/plan/toolbox.ts';
import type { V1Node, V1Pod } from '../../../src/cluster/kube/api-types.ts';
import type { Context } from '../../../src/core/context.ts';
import { QuorateError } from '../../../src/core/errors.ts';
import type { Machine } from '../../../src/machines/machine.ts';
import { type ClusterSpec, controlPlanes, isNode } from '../../../src/spec/types.ts';
import { recordingTools } from '../recording-tools.ts';
import { type ApiAnswer, type ApiRequest, startApi } from './kube-server.ts';
import { mergePatch } from './simulated-api.ts';

export interface Host {
  boots: number;
  isUp: boolean;
  /** After a reboot it stays down. */
  isDoomed?: boolean;
  required?: string;
  /** The boot in which a repair has disabled the kubelet. */
  heldAt?: number;
  /** The repair's mark on the machine. */
  isRenewed?: boolean;
  /** It has an archive of images that containerd still has. */
  hasCopies?: boolean;
  /** What apt would upgrade. */
  upgrades: string[];
}

type Json = Record<string, unknown>;

export function podOn(node: string, name: string, kind?: string, more: Partial<V1Pod['spec']> = {}): V1Pod {
  const owner = name.replace(/-\d+$/, '');
  const ownerReferences = kind ? [{ apiVersion: 'apps/v1', kind, name: owner, uid: owner, controller: true }] : [];
  return {
    metadata: { name, namespace: 'shop', uid: name, ownerReferences },
    spec: { nodeName: node, containers: [], ...more },
    status: { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] },
  };
}

export class RebootingCluster {
  readonly log: string[] = [];
  readonly hosts: Record<string, Host>;
  readonly nodes: Record<string, V1Node> = {};
  pods: V1Pod[] = [];
  progress: { data?: Record<string, string> } | undefined;
  vipHolder = 'cp1';
  /** Nodes whose kubelet renews its Lease, and machines whose kernel answers connections. */
  readonly renewing = new Set<string>();
  readonly answering = new Set<string>();
  /** Called after each change. */
  onChange: (line: string) => void = () => {};
  readonly #spec: ClusterSpec;
  #renewals = 0;

  constructor(spec: ClusterSpec) {
    this.#spec = spec;
    this.hosts = Object.fromEntries(spec.machines.map(({ name }) => [name, { boots: 0, isUp: true, upgrades: [] }]));
    for (const { name, address } of spec.machines.filter(isNode)) {
      const status = { conditions: [{ type: 'Ready', status: 'True' }], addresses: [{ type: 'InternalIP', address }] };
      this.nodes[name] = { metadata: { name, labels: {} }, spec: {}, status };
      this.#report(name);
    }
  }

  host(name: string): Host {
    return this.hosts[name] as Host;
  }

  /** Static pods outlast their kubelet, but not a boot without it. */
  get hasApi(): boolean {
    const hosts = controlPlanes(this.#spec).map(({ name }) => this.host(name));
    return hosts.some(({ isUp, heldAt, boots }) => isUp && (heldAt ?? boots) === boots);
  }

  boot(name: string): void {
    const host = this.host(name);
    Object.assign(host, { boots: host.boots + 1, isUp: !host.isDoomed, required: undefined });
    if (host.isUp && host.heldAt === undefined) this.#report(name);
  }

  #report(name: string): void {
    Object.assign(this.nodes[name]?.status ?? {}, { nodeInfo: { bootID: `boot-${this.host(name).boots}` } });
  }

  #did(line: string): void {
    this.log.push(line);
    this.onChange(line);
  }

  /** Close the result. */
  async connect(ctx: Context): Promise<{ readonly tools: Toolbox; close(): Promise<void> }> {
    const api = await startApi(ctx, (request) => this.#answer(request));
    const { tools } = recordingTools(this.#spec);
    const machine = (name: string): Machine => ({
      ...tools.fleet.machine(name),
      exec: async (own, argv) => {
        if (own.signal.aborted) throw new QuorateError('ABORTED', 'killed');
        if (!this.host(name).isUp) throw new QuorateError('MACHINE_UNREACHABLE', `${name} is unreachable`);
        return { ...(await tools.fleet.machine(name).exec(own, argv)), ...this.#run(name, argv) };
      },
    });
    const fleet = {
      ...tools.fleet,
      machine,
      controlPlanes: controlPlanes(this.#spec).map(({ name }) => machine(name)),
    };
    const checkQuorumGate: Toolbox['checkQuorumGate'] = async (_ctx, _what, { machine: name }) =>
      this.#did(`${name}: gate`);
    const probe = async () => ({ ready: this.hasApi });
    const artifacts = async () => [];
    return {
      tools: { ...tools, fleet, artifacts, kube: async () => api.kube, probe, checkQuorumGate },
      close: api.close,
    };
  }

  #run(name: string, argv: readonly string[]): { stdout?: string; stderr?: string; exitCode?: number } {
    const host = this.host(name);
    const [label, first] = argv[0] === 'sh' ? argv.slice(3) : argv;
    if (label === 'read-boot') return { stdout: `boot-${host.boots}\n${host.required ?? ''}\n` };
    if (label === 'facts') return { stdout: 'fact\tarch\tx86_64\nfact\tcomplete\tyes\n' };
    if (label === 'carry-images') return this.#carry(name, first);
    if (label === 'repair-node' && first === 'stage')
      return { stdout: host.isRenewed ? 'renewed' : host.heldAt === undefined ? '' : 'held' };
    if (label === 'repair-node') return { exitCode: this.#repair(name, first) ? 0 : 1 };
    if (label === 'ip') return { stdout: this.vipHolder === name ? 'inet' : '' };
    if (label === 'running-api-server') return { stdout: '7 0s\n' };
    if (label === 'upgrade-packages' && first === 'download') return { stdout: host.upgrades.join('\n') };
    if (label === 'timeout') {
      const target = this.#spec.machines.find(({ address }) => argv.includes(address));
      return {
        exitCode: 1,
        stderr: this.answering.has(target?.name ?? '') ? 'Connection refused' : 'No route to host',
      };
    }
    if (argv.includes('status'))
      return { stdout: '[{"Status":{"header":{"member_id":1},"leader":2,"version":"3.6.0"}}]' };
    this.#change(name, label, argv);
    return {};
  }

  #carry(name: string, stage: string | undefined): { stdout?: string } {
    if (stage === 'inspect') return { stdout: '@disk\n/dev/sda1 100000000 0 100000000 0% /\n@complete\n' };
    if (stage === 'restore') return {};
    this.host(name).hasCopies = stage === 'save';
    this.#did(`${name}: ${stage}`);
    return {};
  }

  #repair(name: string, stage: string | undefined): boolean {
    const host = this.host(name);
    const isIdle = host.heldAt !== undefined && host.heldAt < host.boots;
    if (stage === 'is_idle') return isIdle;
    if (stage === 'discard' && !isIdle) throw new Error(`pods run on ${name}`);
    if (stage === 'discard') host.hasCopies = false;
    if (stage === 'mark_renewed' || stage === 'unmark') host.isRenewed = stage === 'mark_renewed';
    if (stage === 'hold') host.heldAt = host.boots;
    if (stage === 'release') {
      host.heldAt = undefined;
      this.#report(name);
    }
    this.#did(`${name}: ${stage}`);
    return true;
  }

  #change(name: string, label: string | undefined, argv: readonly string[]): void {
    const host = this.host(name);
    if (label === 'reboot' && argv[4] === `boot-${host.boots}`) {
      this.boot(name);
      this.#did(`${name}: reboot`);
    } else if (label === 'upgrade-packages') {
      if (host.upgrades.includes('linux-image')) host.required = 'a new kernel';
      host.upgrades = [];
      this.#did(`${name}: install`);
    } else if (argv.includes('restart')) {
      this.vipHolder = name === 'cp1' ? 'cp2' : 'cp1';
      this.#did(`${name}: give up the virtual IP`);
    } else if (label === 'kill') this.#did(`${name}: stop the API server`);
    else if (label === 'rotation' && name === 'cp3')
      this.#did(`${argv[4]}: ${argv[5]?.includes('drain') ? 'leave' : 'join'} HAProxy`);
  }

  #answer({ method, path, query, body }: ApiRequest): ApiAnswer {
    if (!this.hasApi) throw new Error(`${method} ${path} while no API server runs`);
    const [, kind, name = ''] = /\/(nodes|pods|configmaps|leases)(?:\/([^/]+))?(?:\/eviction)?$/.exec(path) ?? [];
    if (kind === 'configmaps' && /^quorate-(awaited|spread)$/.test(name)) return undefined;
    if (kind === 'configmaps') return this.#answerProgress(method, body as Json);
    if (kind === 'leases') {
      const renewTime = new Date(this.renewing.has(name) ? ++this.#renewals : 0).toISOString();
      return { body: { spec: { renewTime, leaseDurationSeconds: 1 } } };
    }
    if (kind === 'nodes') {
      if (method === 'PATCH') this.#patchNode(name, body as Json);
      const wanted = query.get('fieldSelector')?.split('=')[1];
      const items = Object.values(this.nodes).filter(({ metadata }) => !wanted || metadata?.name === wanted);
      return { body: name === '' ? { items } : this.nodes[name] };
    }
    if (kind !== 'pods') return undefined;
    if (method === 'GET') {
      const node = query.get('fieldSelector')?.split('=')[1];
      return { body: { items: this.pods.filter(({ spec }) => node === undefined || spec?.nodeName === node) } };
    }
    this.pods = this.pods.filter(({ metadata }) => metadata?.name !== name);
    this.#did(method === 'DELETE' ? `delete ${name} ${JSON.stringify(body)}` : `evict ${name}`);
    return { body: {} };
  }

  #patchNode(name: string, patch: Json): void {
    const node = this.nodes[name] as V1Node;
    const marks = () => [
      ...(node.spec?.unschedulable ? ['cordon'] : []),
      ...(Object.keys(node.metadata?.labels ?? {}).some((key) => key.includes('exclude')) ? ['exclusion'] : []),
      ...(node.spec?.taints?.some(({ key }) => key.endsWith('out-of-service')) ? ['taint'] : []),
    ];
    const before = marks();
    mergePatch(node as Json, patch);
    for (const mark of marks()) if (!before.includes(mark)) this.#did(`${name}: set ${mark}`);
    for (const mark of before) if (!marks().includes(mark)) this.#did(`${name}: remove ${mark}`);
  }

  #answerProgress(method: string, body: Json): ApiAnswer {
    if (method === 'POST') this.progress = body;
    const { progress } = this;
    if (progress === undefined) return undefined;
    if (method === 'PATCH') mergePatch(progress, body);
    if (method === 'DELETE') this.progress = undefined;
    if (method === 'PATCH' || method === 'POST') this.onChange('progress');
    return { body: progress };
  }
}
