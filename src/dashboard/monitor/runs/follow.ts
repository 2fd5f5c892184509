// Follows the journals of runs on this host that change a cluster.

import { join } from 'node:path';
import { JOURNAL_SUFFIX, runsDir } from '../../../change/records/journal.ts';
import { listRuns, runIds } from '../../../change/records/runs.ts';
import { isStillRunning } from '../../../core/processes/process.ts';
import type { Activity, Update } from '../picture.ts';
import { tailJournal } from './tail.ts';
import { activityFormatter } from './words.ts';

/** How often the journals are polled, milliseconds. */
const POLL_MS = 1_000;
/** Activities kept for clients that connect later. */
const KEPT_ACTIVITIES = 200;
/** Most runs in the list: what fits on a page. */
const LISTED_RUNS = 30;

/** Follows the runs of one cluster. */
export interface RunFollower {
  /** Recent activity, oldest first. */
  recent(): readonly Activity[];
  close(): void;
}

/** Emits the newest run's activity, and the run list when a run starts or ends. Skips finished runs. */
export function followRuns(cluster: string, tell: (update: Update) => void, dir = runsDir()): RunFollower {
  let recent: readonly Activity[] = [];
  let current: string | undefined;
  let read: () => Promise<void> = async () => {};
  let isClosed = false;
  const tellRuns = async () => tell({ type: 'runs', data: await listRuns({ cluster, dir, limit: LISTED_RUNS }) });
  const follow = (id: string) => {
    const next = tailJournal(join(dir, `${id}${JOURNAL_SUFFIX}`));
    const wordsOf = activityFormatter(id);
    let isOther = false;
    let pid: { readonly id: number; readonly atMs: number } | undefined;
    return async () => {
      for (const event of await next()) {
        // The file name can also match another cluster whose name ends with this cluster's name.
        if (event.code === 'run.started') isOther = event.data.cluster !== cluster;
        if (isOther) continue;
        if (event.code === 'run.started' && event.data.pid !== undefined) pid = { id: event.data.pid, atMs: event.t };
        if (event.code === 'run.finished') pid = undefined;
        const activity = wordsOf(event);
        if (activity !== undefined) {
          recent = [...recent, activity].slice(-KEPT_ACTIVITIES);
          tell({ type: 'activity', data: activity });
        }
        if (event.code === 'run.started' || event.code === 'run.finished') await tellRuns();
      }
      // A killed run writes no last event.
      if (pid !== undefined && !(await isStillRunning(pid.id, pid.atMs))) {
        pid = undefined;
        await tellRuns();
      }
    };
  };
  const poll = async () => {
    const [newest] = await runIds({ cluster, dir });
    if (newest !== undefined && newest !== current) {
      // Read the last events of the previous run.
      await read();
      const isFirst = current === undefined;
      current = newest;
      const [run] = isFirst ? await listRuns({ cluster, dir, limit: 1 }) : [];
      read = run?.id === newest && run.outcome !== 'running' ? async () => {} : follow(newest);
    }
    await read();
  };
  const go = async () => {
    // A journal that cannot be read now is read the next time.
    await poll().catch(() => {});
    if (!isClosed) timer = setTimeout(go, POLL_MS);
  };
  let timer = setTimeout(go, 0);
  return {
    recent: () => recent,
    close: () => {
      isClosed = true;
      clearTimeout(timer);
    },
  };
}
