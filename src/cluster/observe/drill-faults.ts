// Reads the faults that drills on this host have not healed. drills/storage/fault-journal.ts writes them.
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { messageOf, QuorateError } from '../../core/errors.ts';
import { clusterDrillsDir } from '../../core/files/paths.ts';
import { isProcessAlive, type ProcessIdentity } from '../../core/processes/process.ts';

/** A fault that is active, or was about to be injected. */
export interface OutstandingFault {
  /** Unique on this host: `20261121t213600z-demo-etcd-leader-pause-1-1`. */
  readonly id: string;
  /** The fault's name in faults/index.ts. */
  readonly fault: string;
  readonly targets: readonly string[];
  readonly options: Readonly<Record<string, string | number>>;
  /** `kube-apiserver of cp2 gets SIGSTOP` */
  readonly title: string;
  readonly run: string;
  /** ISO 8601. */
  readonly since: string;
  readonly operator: ProcessIdentity;
}

export type LeftFault = Pick<OutstandingFault, 'title' | 'targets'>;

export const faultJournalPath = (cluster: string): string => join(clusterDrillsDir(cluster), 'faults.json');

/** The faults of drills whose process has ended. A journal that cannot be read counts as one. */
export async function readLeftFaults(cluster: string): Promise<readonly LeftFault[]> {
  try {
    const faults = await readFaultJournal(faultJournalPath(cluster));
    const isAlive = await Promise.all(faults.map(({ operator }) => isProcessAlive(operator)));
    return faults.filter((_fault, index) => !isAlive[index]).map(({ title, targets }) => ({ title, targets }));
  } catch (error) {
    return [{ title: messageOf(error), targets: [] }];
  }
}

/** Throws DRILL_JOURNAL_DAMAGED. */
export async function readFaultJournal(path: string): Promise<readonly OutstandingFault[]> {
  let text: string;
  try {
    text = await readFile(path, 'utf8');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return [];
    throw error;
  }
  try {
    const { faults } = JSON.parse(text) as { faults?: unknown };
    if (Array.isArray(faults) && faults.every(isFault)) return faults;
    throw new Error('the list of faults is missing');
  } catch (error) {
    throw new QuorateError('DRILL_JOURNAL_DAMAGED', `${path}: ${messageOf(error)}`, { data: { path } });
  }
}

function isFault(value: unknown): value is OutstandingFault {
  const { id, fault, targets, run } = (value ?? {}) as Partial<OutstandingFault>;
  return typeof id === 'string' && typeof fault === 'string' && Array.isArray(targets) && typeof run === 'string';
}
