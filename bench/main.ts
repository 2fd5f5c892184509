// make bench: quorate and kubeadm on the same machines, in turn.
import { readFileSync, writeFileSync } from 'node:fs';
import { type Context, silentContext } from '../src/core/context.ts';
import { QuorateError, toQuorateError } from '../src/core/errors.ts';
import { count } from '../src/core/terminal/format.ts';
import { describeSetup, requireQuietHost } from './host.ts';
import { type BenchOptions, PARTS_WITH_TABLE, type Part, parseOptions, USAGE } from './options.ts';
import { parseTable, renderTable } from './page.ts';
import { runQuorate, writeClusterFile } from './quorate.ts';
import { aroundGenerated, cellsOf, PAGE, replaceGenerated, say } from './report.ts';
import { allSeries, type Measured, type Series } from './series.ts';
import { benchCluster } from './spec.ts';

/** The rounds so far, by the column's title. */
type Results = ReadonlyMap<string, readonly Measured[]>;

async function runSeries(ctx: Context, options: BenchOptions, series: Series): Promise<void> {
  const { rounds, write } = options;
  const columns = series.columns
    .map((column) => ({ ...column, parts: column.parts.filter((part) => options.parts.includes(part)) }))
    .filter(({ parts, isLeftOut }) => parts.length > 0 && !isLeftOut);
  if (columns.length === 0) return;
  if (write) await requireQuietHost(ctx);
  for (const version of series.versions) {
    say(`getting Kubernetes ${version}`);
    writeClusterFile(benchCluster({ version, cni: series.cni }).yaml);
    await runQuorate(ctx, ['artifacts', 'pull']);
  }
  const results = new Map<string, readonly Measured[]>();
  for (let round = 1; round <= rounds; round++) {
    for (const { title, parts, measure } of columns) {
      say(`${parts.join(', ')}: ${title}, round ${round} of ${rounds}`);
      const measured = await measure(parts);
      results.set(title, [...(results.get(title) ?? []), measured]);
      if (!write) continue;
      await requireQuietHost(ctx);
      // After each column, so that an interrupted run keeps what it has measured.
      for (const part of parts.filter((one) => PARTS_WITH_TABLE.includes(one))) {
        const page = readFileSync(PAGE, 'utf8');
        const text = tableOf(series, results, part, aroundGenerated(page, part)[1]);
        writeFileSync(PAGE, replaceGenerated(page, text, part));
      }
    }
  }
  for (const part of new Set(columns.flatMap(({ parts }) => parts)))
    process.stdout.write(`\n${tableOf(series, results, part)}\n\n`);
}

function tableOf({ columns, versions, cni }: Series, results: Results, part: Part, former = ''): string {
  const titles = columns.filter(({ parts }) => parts.includes(part)).map(({ title }) => title);
  const network = cni === 'cilium' ? ' with Cilium' : '';
  const fresh = titles.flatMap((title) => {
    const rounds = results.get(title)?.map((measured) => measured[part] ?? {});
    if (rounds === undefined) return [];
    const method = `${count(rounds.length, 'round')}. Kubernetes ${versions.join(' to ')}${network}. ${describeSetup()}.`;
    return [[title, { method, cells: cellsOf(rounds) }]];
  });
  return renderTable(`make bench ARGS="--only ${part}"`, titles, Object.fromEntries(fresh), parseTable(former));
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
