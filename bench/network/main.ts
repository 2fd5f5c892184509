// make bench-network: flannel and Cilium, one after the other, on the same machines.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type Context, silentContext } from '../../src/core/context.ts';
import { runCommand } from '../../src/core/processes/command.ts';
import { parseSpec } from '../../src/spec/load.ts';
import { DEFAULT_KUBERNETES_VERSION } from '../../src/spec/versions/releases.ts';
import { describeSetup, requireQuietHost } from '../host.ts';
import { onMachines } from '../machines.ts';
import { type Built, buildCluster } from '../parts/build.ts';
import { CLUSTER_FILE, PROGRAM, quorate, runQuorate, writeClusterFile } from '../quorate.ts';
import { publish, say, table } from '../report.ts';
import { writeImage } from './image.ts';
import { type Measured, measureNetwork } from './measure.ts';

const NETWORKS = ['flannel', 'cilium'] as const;

interface Run extends Measured {
  readonly up: Built;
}

function clusterFile(cni: string): string {
  return `apiVersion: quorate/v1alpha1
kind: Cluster
metadata: { name: bench-network }
spec:
  kubernetesVersion: ${DEFAULT_KUBERNETES_VERSION}
  controlPlaneEndpoint: 10.95.0.10:6443
  networking: { cni: ${cni} }
  services: { addresses: [] }
  storage: { local: false }
  machines:
    - { name: cp1, role: control-plane, local: {} }
    - { name: w1, role: worker, local: {} }
    - { name: w2, role: worker, local: {} }
`;
}

async function run(ctx: Context, cni: string, image: string): Promise<Run> {
  const yaml = clusterFile(cni);
  say(cni);
  writeClusterFile(yaml);
  await runQuorate(ctx, ['artifacts', 'pull']);
  const inPod = async (pod: string, argv: readonly string[]) => {
    const kubectl = [PROGRAM, '-f', CLUSTER_FILE, 'kubectl', 'exec', pod, '-c', 'iperf3', '--', ...argv];
    return (await runCommand(ctx, kubectl, { timeoutMs: 120_000 })).stdout;
  };
  return onMachines(ctx, { yaml, spec: parseSpec(yaml, CLUSTER_FILE).spec }, async (fleet) => ({
    up: await buildCluster(ctx, fleet, quorate),
    ...(await measureNetwork(ctx, fleet, image, inPod)),
  }));
}

function render(runs: readonly Run[]): string {
  const row = (name: string, of: (run: Run) => number, digits: number) => {
    const [flannel = Number.NaN, cilium = Number.NaN] = runs.map(of);
    return [name, flannel.toFixed(digits), cilium.toFixed(digits)];
  };
  const memory = (run: Run) => Object.values(run.memory).reduce((sum, bytes) => sum + bytes, 0) / 1e6;
  return table(
    ['', 'flannel', 'Cilium'],
    [
      row('throughput of one TCP connection, Gbit/s', ({ bitsPerSecond }) => bitsPerSecond / 1e9, 2),
      row('round trip, µs (median)', ({ medianUs }) => medianUs, 0),
      row('round trip, µs (99th percentile)', ({ slowestPercentUs }) => slowestPercentUs, 0),
      row('memory of the network and kube-proxy on a worker, MB', memory, 0),
      row('from booted machines until all nodes are Ready, s', ({ up }) => up.firstMs.nodes / 1000, 1),
      row('until DNS answers too, s', ({ up }) => up.totalMs / 1000, 1),
    ],
  );
}

/** Measures, prints the results and writes them into the document. */
export async function main(args: readonly string[]): Promise<void> {
  const ctx = silentContext();
  const directory = mkdtempSync(join(tmpdir(), 'quorate-bench-'));
  const write = !args.includes('--no-write');
  try {
    const image = join(directory, 'image.tar');
    await writeImage(ctx, image);
    const runs: Run[] = [];
    for (const cni of NETWORKS) {
      if (write) await requireQuietHost(ctx);
      runs.push(await run(ctx, cni, image));
    }
    const caption = `\`make bench-network\`, 1 round. Kubernetes ${DEFAULT_KUBERNETES_VERSION}. ${describeSetup()}.`;
    publish('network', `${caption}\n\n${render(runs)}`, write);
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}
