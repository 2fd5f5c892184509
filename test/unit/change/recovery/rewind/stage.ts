// Workers whose kubelet directory and mount table are files for the real listing script, and whose runtime speaks gRPC.
import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { dirname, join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { type Phase, type Step, withObserved } from '../../../../../src/change/plan/step.ts';
import type { Toolbox } from '../../../../../src/change/plan/toolbox.ts';
import type { OlderApi } from '../../../../../src/change/recovery/rewind/older-api.ts';
import { rewindReportOf, stopNewerPodsPhase } from '../../../../../src/change/recovery/rewind/phases.ts';
import type { Observation } from '../../../../../src/cluster/observed.ts';
import { protobufField as field, protobufFields, protobufNumber } from '../../../../../src/core/formats/protobuf.ts';
import type { Machine } from '../../../../../src/machines/machine.ts';
import { recordingContext } from '../../../../helpers/context.ts';
import { healthyCluster } from '../../../../helpers/observed.ts';
import { recordingTools } from '../../../../helpers/recording-tools.ts';
import { makeSpec } from '../../../../helpers/spec/spec.ts';
import { kubeadmWorker } from '../../../../support/hosts/layouts.ts';
import { type Method, serveGrpc } from '../../../../support/san/grpc.ts';
import { withFacts } from '../../up/scenario.ts';

export const spec = makeSpec();
/** Each host has joined. */
export const healthy = spec.machines.reduce(
  (observed, { name }) => withFacts(observed, name, () => ({ layout: kubeadmWorker({ name }) })),
  await healthyCluster(spec),
);
export const uid = (digit: number): string => '00000000-0000-0000-0000-000000000000'.replaceAll('0', `${digit}`);

export interface Pod {
  readonly name: string;
  readonly uid: string;
  readonly node: string;
  readonly namespace?: string;
  readonly labels?: Readonly<Record<string, string>>;
  /** Of its only container. */
  readonly annotations?: Readonly<Record<string, string>>;
  readonly isStatic?: boolean;
  readonly survivesKill?: boolean;
}

const idOf = (pod: Pod): string => pod.uid.replaceAll('-', '').repeat(2);
const mapOf = (number: number, map: Readonly<Record<string, string>> = {}): readonly Buffer[] =>
  Object.entries(map).map(([key, value]) => message(number, field(1, key), field(2, value)));
const message = (number: number, ...fields: readonly Buffer[]): Buffer => field(number, Buffer.concat(fields));

export class Stage {
  readonly ctx = recordingContext();
  /** What was done, in order. */
  readonly log: string[] = [];
  readonly etcdWrites: { readonly argv: readonly string[]; readonly stdin?: Uint8Array | string }[] = [];
  readonly tools: Toolbox;
  pods: readonly Pod[] = [];
  observed: Observation = healthy;
  older: OlderApi = {
    pods: new Map(),
    attachments: new Map(),
    volumes: new Set(),
    nodes: new Map(spec.machines.map(({ name }) => [name, { name, uid: name, bootId: name, systemUuid: name }])),
    hasWriters: true,
    databases: new Map(),
  };
  /** Thrown by the script that unmounts. */
  releaseError: Error | undefined;
  hookExitCode = 0;
  readonly #directory: string;

  constructor(directory: string) {
    this.#directory = realpathSync(directory);
    const base = recordingTools(spec).tools;
    this.tools = { ...base, fleet: { ...base.fleet, machine: (name) => this.#machine(name) } };
  }

  kubeletOf(node: string): string {
    return join(this.#directory, node, 'var/lib/kubelet');
  }

  /** `paths`: below the kubelet's root, the oldest first. */
  mount(node: string, paths: readonly string[], device = '8:16'): void {
    mkdirSync(join(this.kubeletOf(node), 'pods'), { recursive: true });
    const lines = paths.map((path) => `1 1 ${device} / ${this.kubeletOf(node)}/${path} rw - ext4 /dev/sdb rw\n`);
    this.#write(node, 'proc/1/mountinfo', lines.join(''), 'a');
  }

  record(node: string, place: string, record: object): void {
    this.#write(node, `var/lib/kubelet/${place}/vol_data.json`, JSON.stringify(record));
  }

  /** As a kubelet that has released everything. */
  cleanUp(node: string): void {
    rmSync(this.kubeletOf(node), { recursive: true });
  }

  run(...pods: readonly Pod[]): void {
    this.pods = [...this.pods, ...pods];
    for (const pod of pods) {
      this.mount(pod.node, []);
      this.#write(pod.node, `proc/${pod.uid[0]}0/cgroup`, `0::/kubepods/${idOf(pod)}\n`);
    }
  }

  /** The pod registers a CSI plugin. */
  makePlugin(pod: Pod): void {
    this.#write(pod.node, `proc/${pod.uid[0]}0/mountinfo`, '1 1 8:1 /var/lib/kubelet/plugins_registry /registration\n');
  }

  stepOf(
    phase: Phase = stopNewerPodsPhase({ source: 'the backup', members: ['cp1'], read: async () => this.older }),
  ): Step {
    return withObserved(phase, this.observed)?.plan(spec)[0] ?? expect.fail('no step');
  }

  async rewind(): Promise<ReturnType<typeof rewindReportOf>> {
    return rewindReportOf([await this.stepOf().run(this.ctx, this.tools)]);
  }

  said(): string {
    return JSON.stringify(this.ctx.events);
  }

  #write(node: string, path: string, content: string | Uint8Array, flag = 'w'): void {
    mkdirSync(dirname(join(this.#directory, node, path)), { recursive: true });
    writeFileSync(join(this.#directory, node, path), content, { flag });
  }

  #machine(name: string): Machine {
    const recording = recordingTools(spec, (argv) => this.#answer(name, argv)).tools.fleet.machine(name);
    return {
      ...recording,
      exec: (ctx, argv, options) => {
        if (argv.includes('etcdctl')) this.etcdWrites.push({ argv, stdin: options?.stdin as Uint8Array });
        return recording.exec(ctx, argv, options);
      },
      writeFiles: async (_ctx, files) => {
        for (const { path, content } of files) this.#write(name, path, content);
      },
      open: async (_ctx, [, , target = '']) => {
        const port = /^TCP:127\.0\.0\.1:(\d+)/.exec(target)?.[1];
        if (port !== undefined) return connect(Number(port), '127.0.0.1');
        const socket = join(this.#directory, `${crypto.randomUUID().slice(0, 8)}.sock`);
        onTestFinished(await serveGrpc(socket, this.#runtime(name)));
        return connect(socket);
      },
    };
  }

  #answer(node: string, argv: readonly string[]): string {
    const root = join(this.#directory, node);
    if (argv.includes('etcdctl')) return '';
    if (argv[2]?.includes('systemctl restart kubelet')) this.log.push(`${node}: restart kubelet`);
    else if (argv[3] === 'release-mounts') this.#release(node, argv.slice(4));
    else {
      const [program = '', ...args] = argv.map((word) => word.replace(/\/(var\/lib|proc)\//g, `${root}$&`));
      this.#write(node, 'proc/1/mountinfo', '', 'a');
      return execFileSync(program, args, { encoding: 'utf8' });
    }
    return '';
  }

  #release(node: string, targets: readonly string[]): void {
    if (targets.length === 0) return;
    if (this.releaseError) throw this.releaseError;
    this.log.push(...targets.map((target) => `${node}: unmount ${target.replace(`${this.kubeletOf(node)}/`, '')}`));
    const table = readFileSync(join(this.#directory, node, 'proc/1/mountinfo'), 'utf8').split('\n');
    this.#write(
      node,
      'proc/1/mountinfo',
      table.filter((line) => !targets.includes(line.split(' ')[4] ?? '')).join('\n'),
    );
  }

  #runtime(node: string): Readonly<Record<string, Method>> {
    const own = () => this.pods.filter((pod) => pod.node === node);
    const named = (id: string) => own().find((pod) => idOf(pod) === id) ?? expect.fail(`no container ${id}`);
    const container = (pod: Pod) =>
      message(1, field(1, idOf(pod)), field(2, pod.uid), field(6, 1), ...mapOf(9, pod.annotations));
    const sandbox = ({ name, uid: id, namespace = 'shop', labels, isStatic }: Pod) => {
      const source = mapOf(6, { 'kubernetes.io/config.source': isStatic ? 'file' : 'api' });
      const metadata = message(2, field(1, name), field(2, id), field(3, namespace));
      return message(1, field(1, id), metadata, ...mapOf(5, labels), ...source);
    };
    return {
      ListContainers: async () => own().map(container),
      ListPodSandbox: async () => own().map(sandbox),
      PodSandboxStatus: async () => [message(1, message(5, field(1, '127.0.0.1')))],
      ExecSync: async (text, request) => {
        this.log.push(`${node}: exec ${protobufFields(request, 2).join(' ')} in ${named(text(1)).name}`);
        return [field(3, this.hookExitCode)];
      },
      StopContainer: async (text, request) => {
        const pod = named(text(1));
        this.log.push(`${node}: stop ${pod.name} within ${protobufNumber(request, 2)} s`);
        if (!pod.survivesKill) this.pods = this.pods.filter((other) => other !== pod);
        return [];
      },
    };
  }
}
