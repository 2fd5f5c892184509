// CPU time and memory of the model and of the command: node scripts/run-ts.mjs scripts/bench-assess.ts [NODES...]
// Each size runs in a process of its own. The exit code is 1 if a target is missed.
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { assess } from '../src/assess/model/index.ts';
import { largeCluster, PODS_PER_NODE } from '../test/helpers/assess/large-cluster.ts';
import { cpuTimeOf } from '../test/helpers/system/cpu-time.ts';
import { writeKubectlOutput } from './bench-assess-file.ts';

const TARGET = { nodes: 500, seconds: 10, megabytes: 500, factorForTenfold: 15 };
const LOADS = [0.5, 0.85];

interface Measurement {
  readonly seconds: number;
  readonly megabytes: number;
  readonly failures: number;
}

function measure(nodes: number, load: number): Measurement {
  // As a recording is read from a file: no two pods share an object.
  const recording = JSON.parse(JSON.stringify(largeCluster(nodes, load)));
  let failures = 0;
  const ms = cpuTimeOf(() => {
    const { losses, drains } = assess(recording);
    failures = losses.total + drains.total;
  });
  return { seconds: ms / 1000, megabytes: process.resourceUsage().maxRSS / 1024, failures };
}

function compare(sizes: readonly number[], load: number): void {
  let base: Measurement | undefined;
  for (const nodes of sizes) {
    const argv = ['scripts/run-ts.mjs', 'scripts/bench-assess.ts', '--measure', `${nodes}`, `${load}`];
    const result = JSON.parse(execFileSync(process.execPath, argv, { encoding: 'utf8' })) as Measurement;
    const { seconds, megabytes, failures } = result;
    if (nodes === TARGET.nodes) base = result;
    const factor = base && nodes === 10 * TARGET.nodes ? seconds / base.seconds : undefined;
    const isMissed =
      nodes === TARGET.nodes
        ? seconds > TARGET.seconds || megabytes > TARGET.megabytes
        : (factor ?? 0) > TARGET.factorForTenfold;
    const size = `${nodes} nodes, ${nodes * PODS_PER_NODE} pods, ${load * 100} % of CPU requested, ${failures} failures`;
    const growth = factor === undefined ? '' : `, ${factor.toFixed(1)} times as long`;
    console.log(
      `${size}: ${seconds.toFixed(1)} CPU seconds, ${megabytes.toFixed(0)} MB${growth}${isMissed ? ': MISSED' : ''}`,
    );
    if (isMissed) process.exitCode = 1;
  }
}

/** `quorate assess --from` on what kubectl would print. */
function wholeCommand(): void {
  const directory = mkdtempSync(join(tmpdir(), 'quorate-bench-'));
  const path = join(directory, 'cluster.json');
  writeKubectlOutput(largeCluster(TARGET.nodes), path);
  const atExit = "data:text/javascript,process.on('exit',()=>console.error(JSON.stringify(process.resourceUsage())))";
  const env = { ...process.env, NODE_OPTIONS: `--import=${atExit}` };
  // The first run may compile the sources.
  spawnSync('./quorate', ['assess', '--help']);
  const { stderr, status } = spawnSync('./quorate', ['assess', '--from', path], { env, encoding: 'utf8' });
  const { userCPUTime, systemCPUTime, maxRSS }: NodeJS.ResourceUsage = JSON.parse(
    stderr.trim().split('\n').at(-1) ?? '',
  );
  const [seconds, megabytes] = [(userCPUTime + systemCPUTime) / 1e6, maxRSS / 1024];
  const isMissed = seconds > TARGET.seconds || megabytes > TARGET.megabytes || status !== 7;
  const size = `the command on ${(statSync(path).size / 2 ** 20).toFixed(0)} MB of JSON for ${TARGET.nodes} nodes`;
  console.log(`${size}: ${seconds.toFixed(1)} CPU seconds, ${megabytes.toFixed(0)} MB${isMissed ? ': MISSED' : ''}`);
  if (isMissed) process.exitCode = 1;
  rmSync(directory, { recursive: true });
}

const args = process.argv.slice(2);
if (args[0] === '--measure') console.log(JSON.stringify(measure(Number(args[1]), Number(args[2]))));
else if (args.some((arg) => !(Number(arg) >= 10))) {
  console.error('usage: bench-assess.ts [NODES...], each 10 or more');
  process.exitCode = 2;
} else {
  for (const load of LOADS) compare(args.length > 0 ? args.map(Number) : [TARGET.nodes, 10 * TARGET.nodes], load);
  wholeCommand();
}
