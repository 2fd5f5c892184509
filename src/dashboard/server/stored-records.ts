// Runs and drills that are stored on this host.
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { listRuns, showRun } from '../../change/records/runs.ts';
import type { Context } from '../../core/context.ts';
import { isProcessAlive } from '../../core/processes/process.ts';
import { listScenarios, showScenario } from '../../drills/catalogue.ts';
import type { DrillReport } from '../../drills/judging/report-model.ts';
import { renderDrillHtml } from '../../drills/report/html/page.tsx';
import { reportDrills } from '../../drills/reports.ts';
import { findRun, RUN_FILES, runIds } from '../../drills/storage/store.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import type { DrillEntry, DrillRun, RecordStore } from './records.ts';

const LISTED_RUNS = 30;

export function storedRecords(
  ctx: Context,
  current: () => ClusterSpec,
  startDrill?: RecordStore['startDrill'],
): RecordStore {
  const cluster = current().name;
  /** Runs that have ended do not change. */
  const ended = new Map<string, DrillRun>();
  const drillRun = async (id: string): Promise<DrillRun[]> => {
    const known = ended.get(id) ?? (await readDrillRun(id, cluster).catch(() => undefined));
    if (known?.endedAt !== undefined) ended.set(id, known);
    return known === undefined ? [] : [known];
  };
  return {
    runs: () => listRuns({ cluster, limit: LISTED_RUNS }),
    run: (id) => showRun(id, { cluster }),
    drills: async () => {
      const spec = current();
      const scenarios = await listScenarios(ctx, spec);
      const catalogue: DrillEntry[] = scenarios.map((entry) => ({
        ...entry,
        radius: showScenario(spec, entry.name).radius,
      }));
      return { catalogue, runs: (await Promise.all((await runIds(cluster)).map(drillRun))).flat() };
    },
    drillReport: async (id) => {
      const { directory, manifest } = await findRun(id, cluster);
      const written = await readFile(join(directory, RUN_FILES.html), 'utf8').catch(() => undefined);
      return written ?? renderDrillHtml(await reportDrills([manifest.id], { cluster }));
    },
    startDrill,
  };
}

/** Throws DRILL_RUN_NOT_FOUND, DRILL_RUN_DAMAGED. */
async function readDrillRun(id: string, cluster: string): Promise<DrillRun> {
  const { manifest, directory } = await findRun(id, cluster);
  const { startedAt, endedAt, scenarios, operator } = manifest;
  // The run's process was killed.
  const isOrphan = manifest.outcome === 'running' && !(await isProcessAlive(operator));
  const text = await readFile(join(directory, RUN_FILES.json), 'utf8').catch(() => undefined);
  const verdict = text === undefined ? undefined : (JSON.parse(text) as Partial<DrillReport>).verdict;
  return {
    id,
    startedAt,
    outcome: isOrphan ? 'aborted' : manifest.outcome,
    scenarios: scenarios.map(({ definition }) => definition.name),
    hasReport: text !== undefined,
    endedAt,
    verdict,
  };
}
