// Reports of drills: written when a run ends, computed again from stored histories, and exported to files.
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Context } from '../core/context.ts';
import { messageOf } from '../core/errors.ts';
import { requireWritable } from '../core/files/writable.ts';
import { isProcessAlive } from '../core/processes/process.ts';
import { parseJson } from '../core/text.ts';
import { assembleReport, evaluateRepetitions, type JudgedRun } from './judging/assemble-report.ts';
import type { DrillReport, DrillRunReport } from './judging/report-model.ts';
import { type DependencyOptions, type DrillDependencies, drillDependencies } from './parts.ts';
import { renderDrillHtml } from './report/html/page.tsx';
import { renderJUnit } from './report/junit.ts';
import { findRun, pruneRuns, RUN_FILES, type StoredRun, saveManifest, writeDurably } from './storage/store.ts';

/** Writes the last manifest and the reports of a run, and removes the oldest runs of its cluster. */
export async function finishRun(
  ctx: Context,
  run: StoredRun,
  runs: readonly DrillRunReport[],
  parts: DrillDependencies,
): Promise<DrillReport> {
  const { manifest, directory } = run;
  const report = assembleReport([{ manifest, runs }], parts);
  await saveManifest(run);
  await writeDurably(join(directory, RUN_FILES.json), `${JSON.stringify(report, null, 2)}\n`);
  await writeDurably(join(directory, RUN_FILES.html), renderDrillHtml(report));
  await writeDurably(join(directory, RUN_FILES.junit), renderJUnit(report));
  await pruneRuns(manifest.cluster, manifest.id);
  const { verdict, durationMs } = report;
  ctx.emit('drill.finished', { run: manifest.id, verdict, durationMs, path: directory });
  return report;
}

export interface StoredRunOptions extends DependencyOptions {
  /** Only runs of this cluster. */
  readonly cluster?: string;
}

export interface DrillCheck {
  readonly report: DrillReport;
  /** The verdict when the run ended; absent if the run was killed. */
  readonly former?: DrillReport['verdict'];
}

/** Judges a stored run with today's checkers and limits. Throws DRILL_RUN_NOT_FOUND, DRILL_RUN_DAMAGED. */
export async function checkDrill(wanted: string, options: StoredRunOptions = {}): Promise<DrillCheck> {
  const parts = drillDependencies(options);
  const run = await findRun(wanted, options.cluster);
  const report = assembleReport([await judgeAgain(run, parts)], parts);
  const text = await readFile(join(run.directory, RUN_FILES.json), 'utf8').catch(() => undefined);
  // A damaged report counts as missing.
  const { verdict: former } = (parseJson(text) ?? {}) as Partial<DrillReport>;
  return { report, former };
}

/**
 * One report over several runs, by default the newest. All are judged again, so that old figures do not stand beside
 * new limits. Throws DRILL_RUN_NOT_FOUND, DRILL_RUN_DAMAGED.
 */
export async function reportDrills(wanted: readonly string[], options: StoredRunOptions = {}): Promise<DrillReport> {
  const parts = drillDependencies(options);
  const found = new Map<string, StoredRun>();
  for (const word of wanted.length === 0 ? ['latest'] : wanted) {
    const run = await findRun(word, options.cluster);
    found.set(run.manifest.id, run);
  }
  const judged: JudgedRun[] = [];
  for (const run of found.values()) judged.push(await judgeAgain(run, parts));
  return assembleReport(judged, parts);
}

async function judgeAgain(run: StoredRun, parts: DrillDependencies): Promise<JudgedRun> {
  const { manifest } = run;
  const isInProgress = manifest.outcome === 'running' && (await isProcessAlive(manifest.operator));
  return { manifest, runs: await evaluateRepetitions(run, parts, isInProgress), isInProgress };
}

/** Output files for a report. */
export interface ReportFiles {
  readonly html?: string;
  readonly junit?: string;
}

const RENDERERS = { html: renderDrillHtml, junit: renderJUnit } as const;

function wantedFiles(files: ReportFiles) {
  return (['html', 'junit'] as const).flatMap((kind) => {
    const path = files[kind];
    return path === undefined ? [] : [{ option: `--${kind}`, path, render: RENDERERS[kind] }];
  });
}

/** Called before a drill, which may take hours. Throws USAGE for a file that cannot be written. */
export async function checkReportFiles(files: ReportFiles): Promise<void> {
  for (const { option, path } of wantedFiles(files)) await requireWritable(option, path);
}

/** Never throws: the drill is done, so a file that cannot be written is only a warning. */
export async function exportReport(ctx: Pick<Context, 'emit'>, report: DrillReport, files: ReportFiles): Promise<void> {
  for (const { option, path, render } of wantedFiles(files)) {
    try {
      await writeFile(path, render(report));
    } catch (error) {
      const again = `quorate drill report ${report.runs.join(' ')} ${option} FILE`;
      ctx.emit('warning', { text: `report not written: ${messageOf(error)}; try: ${again}` });
    }
  }
}
