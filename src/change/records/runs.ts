// Reads the journals of the runs on this host.
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { QuorateError } from '../../core/errors.ts';
import type { QuorateEvent } from '../../core/events.ts';
import { isStillRunning } from '../../core/processes/process.ts';
import { JOURNAL_SUFFIX, runsDir } from './journal.ts';
import { findRunStart, type RunJournal, type RunReport, type RunSummary, runReport, runSummary } from './run-report.ts';

export interface RunFilter {
  /** Only runs of this cluster. */
  readonly cluster?: string;
  /** Where the journals are; default: runsDir(). */
  readonly dir?: string;
}

/** The ids of all runs, newest first. */
export async function runIds({ cluster, dir = runsDir() }: RunFilter = {}): Promise<string[]> {
  // Only a prefilter: `a-demo` also ends in `demo`, so the journal's first event decides.
  const ending = `${cluster === undefined ? '' : `-${cluster}`}${JOURNAL_SUFFIX}`;
  const names = (await namesIn(dir)).filter((name) => name.endsWith(ending));
  return names.map((name) => name.slice(0, -JOURNAL_SUFFIX.length)).sort((a, b) => (a < b ? 1 : -1));
}

async function namesIn(dir: string): Promise<string[]> {
  try {
    return await readdir(dir);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return [];
    throw error;
  }
}

/** The newest runs. */
export async function listRuns(choice: RunFilter & { readonly limit: number }): Promise<readonly RunSummary[]> {
  const runs: RunSummary[] = [];
  for (const id of await runIds(choice)) {
    if (runs.length >= choice.limit) break;
    const report = await readRun(id, choice);
    if (report) runs.push(runSummary(report));
  }
  return runs;
}

/** The run with this id or id prefix; without one, the newest run. Throws RUN_NOT_FOUND. */
export async function showRun(wanted: string | undefined, choice: RunFilter = {}): Promise<RunReport> {
  const { cluster, dir = runsDir() } = choice;
  const ids = (await runIds(choice)).filter((id) => wanted === undefined || id.startsWith(wanted));
  const exact = ids.filter((id) => id === wanted);
  if (wanted !== undefined && exact.length === 0 && ids.length > 1) {
    throw new QuorateError('RUN_NOT_FOUND', `${ids.length} runs begin with "${wanted}": ${ids.join(', ')}`);
  }
  for (const id of exact.length > 0 ? exact : ids) {
    const report = await readRun(id, choice);
    if (report) return report;
  }
  const what = wanted === undefined ? 'no run' : `no run "${wanted}"`;
  const whose = cluster === undefined ? '' : ` of cluster ${cluster}`;
  throw new QuorateError('RUN_NOT_FOUND', `${what}${whose} is recorded in ${dir}`);
}

/** undefined for a file without a run, of another cluster, or pruned in the meantime. */
async function readRun(id: string, { cluster, dir = runsDir() }: RunFilter): Promise<RunReport | undefined> {
  const path = join(dir, `${id}${JOURNAL_SUFFIX}`);
  const text = await readFile(path, 'utf8').catch(() => '');
  const lines = text.split('\n').filter((line) => line !== '');
  // A process that was killed may leave half a line.
  const events = lines.flatMap((line) => parseEvent(line) ?? []);
  const journal: RunJournal = { id, path, events, damagedLines: lines.length - events.length };
  const start = findRunStart(journal);
  if (start === undefined || (cluster !== undefined && start.data.cluster !== cluster)) return undefined;
  const { pid } = start.data;
  return runReport(journal, pid !== undefined && (await isStillRunning(pid, start.t)));
}

function parseEvent(line: string): QuorateEvent | undefined {
  try {
    const value = JSON.parse(line) as Partial<QuorateEvent> | null;
    return typeof value?.code === 'string' && typeof value.t === 'number' ? (value as QuorateEvent) : undefined;
  } catch {
    return undefined;
  }
}
