// What a pod network delivers between pods on two nodes, and what it costs there.

import { connectKube } from '../../src/cluster/kube/connect.ts';
import { applyObject } from '../../src/cluster/kube/objects.ts';
import type { Context } from '../../src/core/context.ts';
import { waitFor } from '../../src/core/time/wait.ts';
import type { Fleet } from '../../src/machines/fleet.ts';
import type { KubeObject } from '../../src/node/object.ts';
import { machinesOf } from '../../src/spec/types.ts';
import { IMAGE, loadImage } from './image.ts';

/** How long each tool measures, seconds. */
const SECONDS = 10;
const PODS_DEADLINE_MS = 120_000;

export interface Measured {
  /** One TCP connection, bits per second. */
  readonly bitsPerSecond: number;
  /** There and back over one TCP connection, microseconds. */
  readonly medianUs: number;
  readonly slowestPercentUs: number;
  /** Proportional set size of the network's programs on a worker, by name, bytes. */
  readonly memory: Readonly<Record<string, number>>;
}

/** Runs a command in a pod; returns what it prints. */
export type InPod = (pod: string, argv: readonly string[]) => Promise<string>;

export async function measureNetwork(ctx: Context, fleet: Fleet, image: string, inPod: InPod): Promise<Measured> {
  const workers = machinesOf(fleet.spec, 'worker').map(({ name }) => name);
  const kube = await connectKube(ctx, fleet);
  for (const name of workers) {
    await loadImage(ctx, fleet.machine(name), image);
    await applyObject(kube, podOn(name));
  }
  const addresses: Record<string, string> = {};
  await waitFor(ctx, { condition: 'the pods run', deadlineMs: PODS_DEADLINE_MS, intervalMs: 500 }, async () => {
    const { items } = await kube.list('Pod', { namespace: 'default' });
    for (const { metadata, status } of items)
      if (status?.phase === 'Running') addresses[metadata?.name ?? ''] = status.podIP ?? '';
    const missing = workers.filter((name) => !addresses[name]);
    return missing.length === 0 || `not yet on ${missing.join(', ')}`;
  });
  const [server = '', client = ''] = workers;
  const ip = addresses[server] ?? '';
  const throughput = await inPod(client, ['iperf3', '-J', '-t', String(SECONDS), '-c', ip]);
  const latency = await inPod(client, [
    ...['sockperf', 'ping-pong', '--tcp', '--full-rtt', '-i', ip, '-p', '11111', '-t', String(SECONDS)],
  ]);
  return {
    bitsPerSecond: (JSON.parse(throughput) as IperfReport).end.sum_received.bits_per_second,
    medianUs: percentile(latency, '50.000'),
    slowestPercentUs: percentile(latency, '99.000'),
    memory: await memoryOf(ctx, fleet, client),
  };
}

interface IperfReport {
  readonly end: { readonly sum_received: { readonly bits_per_second: number } };
}

/** `---> percentile 99.000 =   52.250` */
export function percentile(output: string, which: string): number {
  const [, value] = new RegExp(`percentile ${which} = +([\\d.]+)`).exec(output) ?? [];
  if (value === undefined) throw new Error(`sockperf did not measure:\n${output}`);
  return Number(value);
}

function podOn(node: string): KubeObject {
  const container = (name: string, command: readonly string[]) => ({
    name,
    image: IMAGE,
    imagePullPolicy: 'Never',
    command,
  });
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: node, namespace: 'default' },
    spec: {
      nodeName: node,
      containers: [
        container('iperf3', ['iperf3', '-s']),
        container('sockperf', ['sockperf', 'server', '--tcp', '-p', '11111']),
      ],
    },
  };
}

/** The kernel cuts names at 15 characters. */
const MEMORY_SCRIPT = `for p in /proc/[0-9]*; do
  read -r name < $p/comm 2>/dev/null || continue
  case $name in cilium-*|flanneld|kube-proxy) awk -v n="$name" '/^Pss:/ { print n, $2 }' $p/smaps_rollup ;; esac
done`;

async function memoryOf(ctx: Context, fleet: Fleet, machine: string): Promise<Record<string, number>> {
  const { stdout } = await fleet.machine(machine).exec(ctx, ['sh', '-c', MEMORY_SCRIPT]);
  const memory: Record<string, number> = {};
  for (const line of stdout.trim().split('\n')) {
    const [name = '', kib = '0'] = line.split(' ');
    memory[name] = (memory[name] ?? 0) + Number(kib) * 1024;
  }
  return memory;
}
