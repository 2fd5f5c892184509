import { silentContext } from '../../src/core/context.ts';
import { count } from '../../src/core/terminal/format.ts';
import { describeSetup, requireQuietHost } from '../host.ts';
import { publish } from '../report.ts';
import { parseOptions } from './options.ts';
import { renderFactors, renderGrowth, violations } from './report.ts';
import { measureSize, type Sized } from './run.ts';

/** Measures what the arguments ask for, prints it and writes it into the document; the exit code. */
export async function main(args: readonly string[]): Promise<number> {
  const options = parseOptions(args);
  if (options.write) await requireQuietHost(silentContext());
  const sizes: Sized[] = [];
  for (const size of options.sizes) {
    process.stderr.write(`${size} machines\n`);
    sizes.push(await measureSize(size, options));
  }
  const caption = `\`make bench-growth\`, ${count(options.runs, 'round')}. ${describeSetup()}.`;
  publish('growth', `${caption}\n\n${renderGrowth(sizes)}`, options.write);
  process.stdout.write(`${renderFactors(sizes)}\n\n`);
  const problems = violations(sizes);
  for (const problem of problems) process.stderr.write(`too much: ${problem}\n`);
  return problems.length === 0 ? 0 : 1;
}
