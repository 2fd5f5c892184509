// The checker of registers against porcupine (github.com/anishathalye/porcupine), which decides the same question by
// searching. Needs Go, and the module from the module cache or the network.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { findGo } from '../../src/artifacts/build/index.ts';
import { goEnv } from '../../src/artifacts/build/tools.ts';
import { silentContext } from '../../src/core/context.ts';
import { runCommand } from '../../src/core/processes/command.ts';
import { checkRegisters } from '../../src/drills/checkers/registers.ts';
import type { History } from '../../src/drills/history/history.ts';
import { denseHistory } from '../helpers/drills/dense.ts';
import { Random } from '../helpers/drills/random.ts';
import { simulate } from '../helpers/drills/simulate.ts';
import { VIOLATIONS } from '../helpers/drills/violations.ts';
import { DEADLINE_MS } from '../support/wait.ts';

const SOURCE = join(import.meta.dirname, 'porcupine');

const DENSE = 4000;
const SIMULATED = 200;

describe('registers and porcupine', () => {
  const ctx = silentContext();
  const scratch = mkdtempSync(join(tmpdir(), 'quorate-porcupine-'));
  const program = join(scratch, 'porcupine');

  beforeAll(async () => {
    // The flags of src/artifacts/build/index.ts: the standard library is in Go's cache with them.
    const flags = ['-mod=readonly', '-trimpath', '-gcflags=all=-dwarf=false'];
    const build = [(await findGo(ctx))?.path ?? 'go', 'build', ...flags, '-o', program, '.'];
    await runCommand(ctx, build, { cwd: SOURCE, env: goEnv(false), timeoutMs: DEADLINE_MS });
  });

  afterAll(() => rmSync(scratch, { recursive: true, force: true }));

  /** What porcupine says of each. */
  async function searched(histories: readonly History[]): Promise<readonly string[]> {
    const lines = histories.map(({ header: { registers }, operations }) => JSON.stringify({ registers, operations }));
    const { stdout } = await runCommand(ctx, [program], { stdin: `${lines.join('\n')}\n`, timeoutMs: DEADLINE_MS });
    return stdout.trim().split('\n');
  }

  /** Compares, and returns how many of each there were. */
  async function compare(histories: readonly History[]): Promise<{ readonly ok: number; readonly illegal: number }> {
    const ours = histories.map((history) => (checkRegisters(history).verdict === 'fail' ? 'illegal' : 'ok'));
    const theirs = await searched(histories);
    const differing = histories.filter((_history, index) => ours[index] !== theirs[index]);
    expect(differing.slice(0, 1)).toEqual([]);
    expect(theirs).toHaveLength(histories.length);
    const ok = ours.filter((verdict) => verdict === 'ok').length;
    return { ok, illegal: ours.length - ok };
  }

  it(`agree on ${DENSE} crowded histories, about half of them not linearizable`, async ({ annotate }) => {
    const random = new Random(20_261_120);
    const counts = await compare(Array.from({ length: DENSE }, () => denseHistory(random)));
    await annotate(`crowded: ${counts.ok} linearizable, ${counts.illegal} not`);
    expect(Math.min(counts.ok, counts.illegal)).toBeGreaterThan(DENSE / 4);
  });

  it(`agree on ${SIMULATED} histories of a store that keeps its promises, and with a violation in each`, async ({
    annotate,
  }) => {
    const clean = Array.from({ length: SIMULATED }, (_, seed) =>
      simulate({ seed, clients: 4, operationsPerClient: 15, crashes: 0.1, latencyMs: 30 }),
    );
    const kinds = VIOLATIONS.filter(({ check }) => check === 'registers');
    const violated = clean.flatMap((history, seed) =>
      kinds.flatMap((violation) => violation.plant(history, new Random(seed)) ?? []),
    );
    const counts = await compare([...clean, ...violated]);
    await annotate(`simulated: ${counts.ok} linearizable, ${counts.illegal} not`);
    expect(counts).toEqual({ ok: clean.length, illegal: violated.length });
  });
});
