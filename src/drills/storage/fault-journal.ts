// The faults that exist now: written before they are injected, removed after they are healed. If quorate is
// killed, `quorate drill heal` finds them here.
import { rm } from 'node:fs/promises';
import { faultJournalPath, type OutstandingFault, readFaultJournal } from '../../cluster/observe/drill-faults.ts';
import { QuorateError } from '../../core/errors.ts';
import { writeDurably } from './store.ts';

/** Changes are durable when a method returns. All methods throw DRILL_JOURNAL_DAMAGED. */
export interface FaultJournal {
  /** Replaces a fault with the same id. Throws DRILL_FAULTS_LEFT if that fault belongs to another run. */
  add(fault: OutstandingFault): Promise<void>;
  remove(id: string): Promise<void>;
  /** The oldest first. */
  list(): Promise<readonly OutstandingFault[]>;
}

export function openFaultJournal(cluster: string): FaultJournal {
  const path = faultJournalPath(cluster);
  let last: Promise<unknown> = Promise.resolve();
  const inTurn = <T>(work: () => Promise<T>): Promise<T> => {
    const next = last.then(work);
    last = next.catch(() => {});
    return next;
  };
  return {
    add: (fault) =>
      inTurn(async () => {
        const faults = await readFaultJournal(path);
        const same = faults.find(({ id }) => id === fault.id);
        if (same !== undefined && same.run !== fault.run) throw outstandingFaultsError([same]);
        await write(path, [...faults.filter(({ id }) => id !== fault.id), fault]);
      }),
    remove: (id) =>
      inTurn(async () => {
        const faults = await readFaultJournal(path);
        const rest = faults.filter((fault) => fault.id !== id);
        if (rest.length < faults.length) await write(path, rest);
      }),
    list: () => inTurn(() => readFaultJournal(path)),
  };
}

/** `kube-apiserver of cp2 gets SIGSTOP (since 2026-11-21T21:36:00Z)` */
export const faultLine = ({ title, since }: Pick<OutstandingFault, 'title' | 'since'>) => `${title} (since ${since})`;

export function outstandingFaultsError(faults: readonly OutstandingFault[]): QuorateError {
  const lines = ['faults of an earlier drill are not healed:', ...faults.map(faultLine)];
  return new QuorateError('DRILL_FAULTS_LEFT', lines.join('\n'), { data: { faults } });
}

/** Removes deleted machines, and faults that have no other target. Throws DRILL_JOURNAL_DAMAGED. */
export async function forgetTargets(cluster: string, machines: readonly string[]): Promise<void> {
  const path = faultJournalPath(cluster);
  const faults = await readFaultJournal(path);
  if (faults.length === 0) return;
  const rest = faults
    .map((fault) => ({ ...fault, targets: fault.targets.filter((target) => !machines.includes(target)) }))
    .filter(({ targets }) => targets.length > 0);
  await write(path, rest);
}

/** For a cluster that no longer exists. Its runs stay. */
export async function forgetFaults(cluster: string): Promise<void> {
  await rm(faultJournalPath(cluster), { force: true });
}

async function write(path: string, faults: readonly OutstandingFault[]): Promise<void> {
  await writeDurably(path, `${JSON.stringify({ version: 1, faults }, null, 2)}\n`);
}
