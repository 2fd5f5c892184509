// Time and memory of the commands that read a backup: node scripts/run-ts.mjs scripts/bench-backup.ts CLUSTER.yaml
// It fills the namespace bench-backup of that running cluster, and deletes it afterwards.
import { execa } from 'execa';

const [file = 'cluster.yaml'] = process.argv.slice(2);
const SIZES = [1_000, 10_000];
const NAMESPACE = 'bench-backup';
/** Of quorate alone, without etcd and the API server. */
const REPORT = "process.on('exit', () => console.error('maxRSS', process.resourceUsage().maxRSS))";
const COMMANDS = ['rehearse', 'kubectl latest -- get nodes', 'diff', 'restore latest -n default --dry-run'];

const quorate = (line: string, options: object = {}) => execa('./quorate', ['-f', file, ...line.split(' ')], options);

async function fill(from: number, to: number): Promise<void> {
  const items = Array.from({ length: to - from }, (_, index) => ({
    ...{ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: `item-${from + index}` } },
    data: { text: 'x'.repeat(4096) },
  }));
  await quorate(`kubectl -n ${NAMESPACE} create -f -`, {
    input: JSON.stringify({ apiVersion: 'v1', kind: 'List', items }),
  });
}

await quorate(`kubectl create namespace ${NAMESPACE}`);
for (const [index, size] of SIZES.entries()) {
  await fill(SIZES[index - 1] ?? 0, size);
  await quorate('backup save');
  for (const line of COMMANDS) {
    const env = { NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(REPORT)}` };
    const { stderr, durationMs } = await quorate(`backup ${line}`, { env });
    const megabytes = Math.round(Number(/maxRSS (\d+)/.exec(String(stderr))?.[1]) / 1024);
    process.stdout.write(`${size} objects  ${(durationMs / 1000).toFixed(1)} s  ${megabytes} MiB  backup ${line}\n`);
  }
}
await quorate(`kubectl delete namespace ${NAMESPACE} --wait=false`);
