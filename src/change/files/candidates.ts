// Validates a configuration file with the program that will read it, before it replaces a working file.
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import type { Machine } from '../../machines/machine.ts';
import type { RenderedFile } from '../../node/file.ts';
import { runScript } from '../../node/scripts/script.ts';
import checkCandidate from './check-candidate.sh';

/** Candidates are tested below this directory. It is empty after a reboot. */
const CANDIDATES_DIR = '/run/quorate/candidates';
/** A check takes under a second, but may query a slow DNS server. */
const CHECK_TIMEOUT_MS = 30_000;
const MAX_LINES = 12;

/** Writes only candidates. Throws CONFIG_REJECTED with the program's own message. */
export async function validateCandidates(
  ctx: Context,
  machine: Machine,
  files: readonly RenderedFile[],
): Promise<void> {
  const tested = files.filter(({ check }) => check !== undefined);
  if (tested.length === 0) return;
  await machine.writeFiles(
    ctx,
    tested.map(({ path, content, mode }) => ({ path: candidateOf(path), content, mode })),
  );
  for (const file of tested) await testOne(ctx, machine, file);
}

async function testOne(ctx: Context, machine: Machine, { path, check = [] }: RenderedFile): Promise<void> {
  const candidate = candidateOf(path);
  const argv = check.map((word) => (word === '{}' ? candidate : word));
  const options = { allowFailure: true, timeoutMs: CHECK_TIMEOUT_MS };
  const { exitCode, stdout, stderr } = await runScript(ctx, machine, checkCandidate, [candidate, ...argv], options);
  if (exitCode === 0) return;
  const lines = `${stderr}\n${stdout}`.replaceAll(candidate, path).split('\n').filter(Boolean);
  const words = lines.slice(-MAX_LINES).join('\n') || `no output, exit code ${exitCode}`;
  throw new QuorateError('CONFIG_REJECTED', `${argv[0]} on ${machine.name} rejects the new ${path}:\n${words}`, {
    data: { machine: machine.name, path, exitCode },
  });
}

function candidateOf(path: string): string {
  return `${CANDIDATES_DIR}${path}`;
}
