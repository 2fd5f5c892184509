// make bench-network: flannel and Cilium, one after the other, on the same machines.

import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { openFleet } from '../../src/change/open-cluster.ts';
import { runCommand } from '../../src/core/command.ts';
import { type Context, silentContext } from '../../src/core/context.ts';
import { parseSpec } from '../../src/spec/load.ts';
import { DEFAULT_KUBERNETES_VERSION } from '../../src/spec/releases.ts';
import { SECURITY_DEFAULTS_YAML } from '../../src/spec/security-defaults.ts';
import { busyCores, describeHost } from '../host.ts';
import { destroyMachines } from '../machines.ts';
import { type CliSetup, runUp, type UpRun } from '../quorate.ts';
import { replaceGenerated, table } from '../report.ts';
import { writeImage } from './image.ts';
import { type Measured, measureNetwork } from './measure.ts';

const DOCUMENT = 'docs/reference/measurements.md';
const NETWORKS = ['flannel', 'cilium'] as const;

interface Run extends Measured {
  readonly up: UpRun;
  readonly busyBefore: number;
}

function clusterFile(cni: string): string {
  return `apiVersion: quorate/v1alpha1
kind: Cluster
metadata: { name: bench-network }
spec:
  kubernetesVersion: ${DEFAULT_KUBERNETES_VERSION}
  controlPlaneEndpoint: 10.95.0.10:6443
  networking: { cni: ${cni} }
${SECURITY_DEFAULTS_YAML}  machines:
    - { name: cp1, role: control-plane, local: {} }
    - { name: w1, role: worker, local: {} }
    - { name: w2, role: worker, local: {} }
`;
}

async function run(ctx: Context, cli: CliSetup, cni: string, image: string): Promise<Run> {
  const text = clusterFile(cni);
  writeFileSync(cli.file, text);
  const { spec } = parseSpec(text, cli.file);
  await destroyMachines(silentContext(), spec);
  try {
    const busyBefore = await busyCores(ctx);
    process.stderr.write(`${cni}: quorate up\n`);
    const up = await runUp(ctx, cli, spec);
    process.stderr.write(`${cni}: measuring\n`);
    const inPod = async (pod: string, argv: readonly string[]) => {
      const kubectl = [cli.program, '-f', cli.file, 'kubectl', 'exec', pod, '-c', 'iperf3', '--', ...argv];
      return (await runCommand(ctx, kubectl, { timeoutMs: 120_000 })).stdout;
    };
    return { up, busyBefore, ...(await measureNetwork(ctx, openFleet(ctx, spec), image, inPod)) };
  } finally {
    await destroyMachines(silentContext(), spec);
  }
}

function render(runs: readonly Run[]): string {
  const row = (name: string, of: (run: Run) => number, digits: number) => {
    const [flannel = Number.NaN, cilium = Number.NaN] = runs.map(of);
    return [name, flannel.toFixed(digits), cilium.toFixed(digits), `${(cilium / flannel).toFixed(2)}×`];
  };
  const memory = (run: Run) => Object.values(run.memory).reduce((sum, bytes) => sum + bytes, 0) / 1e6;
  return table(
    ['', 'flannel', 'Cilium', 'ratio'],
    [
      row('throughput of one TCP connection, Gbit/s', ({ bitsPerSecond }) => bitsPerSecond / 1e9, 2),
      row('round trip, µs (median)', ({ medianUs }) => medianUs, 0),
      row('round trip, µs (99th percentile)', ({ slowestPercentUs }) => slowestPercentUs, 0),
      row('memory of the network and kube-proxy on a worker, MB', memory, 0),
      row('from no machines until all nodes are Ready, s', ({ up }) => up.finish.firstMs.nodes / 1000, 1),
      row('until DNS answers too, s', ({ up }) => up.finish.totalMs / 1000, 1),
    ],
  );
}

/** Measures, prints the results and writes them into the document. */
export async function main(args: readonly string[]): Promise<void> {
  const ctx = silentContext();
  const directory = mkdtempSync(join(tmpdir(), 'quorate-bench-'));
  mkdirSync('dist/bench', { recursive: true });
  const cli: CliSetup = {
    program: join(process.cwd(), 'quorate'),
    file: join(directory, 'cluster.yaml'),
    log: join(process.cwd(), 'dist/bench/up.log'),
  };
  try {
    // Everything that is downloaded or built, outside of what is timed.
    const image = join(directory, 'image.tar');
    await writeImage(ctx, image);
    for (const cni of NETWORKS) {
      writeFileSync(cli.file, clusterFile(cni));
      await runCommand(ctx, [cli.program, 'artifacts', 'pull', '-f', cli.file], { timeoutMs: 3 * 3_600_000 });
    }
    const runs: Run[] = [];
    for (const cni of NETWORKS) runs.push(await run(ctx, cli, cni, image));
    const host = (await describeHost(ctx)).slice(0, 3).map(([name, value]) => `${name} ${value}`);
    const busy = runs.map(({ busyBefore }) => busyBefore.toFixed(1)).join(' and ');
    const text = [
      'One run of `make bench-network`, Kubernetes',
      `${DEFAULT_KUBERNETES_VERSION}; ${host.join('; ')}; ${busy} cores busy otherwise when the runs began.\n\n${render(runs)}`,
    ].join(' ');
    process.stdout.write(`${text}\n`);
    if (args.includes('--no-write')) return;
    writeFileSync(DOCUMENT, replaceGenerated(readFileSync(DOCUMENT, 'utf8'), text, 'network'));
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}
