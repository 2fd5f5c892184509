// make bench: quorate and kubeadm on the same machines, in turn.
import { type Context, silentContext } from '../src/core/context.ts';
import { QuorateError, toQuorateError } from '../src/core/errors.ts';
import { count } from '../src/core/terminal/format.ts';
import { describeSetup, requireQuietHost } from './host.ts';
import { kubeadm } from './kubeadm.ts';
import { onMachines } from './machines.ts';
import { type BenchOptions, type Part, parseOptions, USAGE } from './options.ts';
import { measureApplications } from './parts/applications.ts';
import { measureBuild } from './parts/build.ts';
import { measureDaily } from './parts/daily.ts';
import { measureEvictions } from './parts/evictions.ts';
import { measureHeartbeats } from './parts/heartbeats.ts';
import { measureOutages } from './parts/outages.ts';
import { measureHosts, measureMachines } from './parts/size.ts';
import { measureUpgrade } from './parts/upgrade.ts';
import { quorate, quorateOf, runQuorate, writeClusterFile } from './quorate.ts';
import { type Figures, publish, renderColumns, say } from './report.ts';
import { benchCluster, PREVIOUS_MINOR, VERSION } from './spec.ts';

type Measured = Partial<Record<Part, Figures>>;

/** Parts that share their clusters. Each column is one cluster in each round. */
interface Series {
  readonly parts: readonly Part[];
  readonly versions: readonly string[];
  readonly columns: readonly { readonly name: string; readonly measure: () => Promise<Measured> }[];
}

function allSeries(ctx: Context, options: BenchOptions): readonly Series[] {
  const { peer } = options;
  const tools = peer
    ? [quorateOf('peer', peer), quorate]
    : [kubeadm, quorate].filter(({ name }) => options.tools.includes(name));
  const launchers = tools.filter(({ program }) => program);
  const alone = (part: Part, some: typeof tools, measure: typeof measureDaily): Series => ({
    parts: [part],
    versions: [VERSION],
    columns: some.map((tool) => ({ name: tool.name, measure: async () => ({ [part]: await measure(ctx, tool) }) })),
  });
  const sized = (part: Part, noun: string, sizes: readonly number[], measure: typeof measureHosts): Series => ({
    parts: [part],
    versions: [VERSION],
    columns: sizes.map((n) => ({ name: count(n, noun), measure: async () => ({ [part]: await measure(ctx, n) }) })),
  });
  return [
    {
      parts: ['build', 'outages'],
      versions: [VERSION],
      columns: tools.map((tool) => ({
        name: tool.name,
        measure: () =>
          onMachines(ctx, benchCluster(tool), async (fleet) => ({
            build: await measureBuild(ctx, fleet, tool),
            ...(options.parts.includes('outages') && { outages: await measureOutages(ctx, fleet, tool) }),
          })),
      })),
    },
    alone('applications', tools, async (...on) => ({
      ...(await measureApplications(...on)),
      ...(await measureEvictions(...on)),
    })),
    alone('heartbeats', launchers, measureHeartbeats),
    alone('daily', launchers, measureDaily),
    { ...alone('upgrade', tools, measureUpgrade), versions: [PREVIOUS_MINOR, VERSION] },
    sized('size', 'machine', options.machines, measureMachines),
    sized('ssh', 'host', options.hosts, measureHosts),
  ];
}

async function runSeries(ctx: Context, options: BenchOptions, { versions, columns, ...series }: Series): Promise<void> {
  const { rounds, write } = options;
  const parts = series.parts.filter((part) => options.parts.includes(part));
  if (parts.length === 0) return;
  if (write) await requireQuietHost(ctx);
  for (const version of versions) {
    say(`getting Kubernetes ${version}`);
    writeClusterFile(benchCluster({ version }).yaml);
    await runQuorate(ctx, ['artifacts', 'pull']);
  }
  const results = new Map(columns.map(({ name }): [string, Measured[]] => [name, []]));
  for (let round = 1; round <= rounds; round++) {
    for (const { name, measure } of columns) {
      say(`${parts.join(', ')}: ${name}, round ${round} of ${rounds}`);
      const measured = await measure();
      for (const [row, value] of Object.values(measured).flatMap(Object.entries)) say(`  ${row}: ${value.toFixed(2)}`);
      results.get(name)?.push(measured);
      if (write) await requireQuietHost(ctx);
    }
  }
  for (const part of parts) {
    const figures = [...results].map(([name, all]) => [name, all.map((one) => one[part] ?? {})]);
    const method = `\`make bench ARGS="--only ${part}"\`, ${count(rounds, 'round')}`;
    const caption = `${method}. Kubernetes ${versions.join(' to ')}. ${describeSetup()}.`;
    publish(part, `${caption}\n\n${renderColumns(Object.fromEntries(figures))}`, write);
  }
}

const controller = new AbortController();
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
  process.on(signal, () => controller.abort(new QuorateError('ABORTED', `stopped by ${signal}`)));
}
try {
  const options = parseOptions(process.argv.slice(2));
  const ctx = { ...silentContext(), signal: controller.signal };
  if (options.help) process.stdout.write(USAGE);
  else for (const series of allSeries(ctx, options)) await runSeries(ctx, options, series);
} catch (thrown) {
  const error = toQuorateError(thrown);
  process.stderr.write(`error: ${error.message}\n  hint: ${error.hint}\n`);
  process.exitCode = 1;
}
