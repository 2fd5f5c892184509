// The faults that exist now: written before they are injected, removed after they are healed. If quorate is
// killed, `quorate drill heal` finds them here.
import { readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { messageOf, QuorateError } from '../../core/errors.ts';
import type { ProcessIdentity } from '../../core/processes/process.ts';
import { clusterDrillsDir, writeDurably } from './store.ts';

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

/** Changes are durable when a method returns. All methods throw DRILL_JOURNAL_DAMAGED. */
export interface FaultJournal {
  /** Replaces a fault with the same id. Throws DRILL_FAULTS_LEFT if that fault belongs to another run. */
  add(fault: OutstandingFault): Promise<void>;
  remove(id: string): Promise<void>;
  /** The oldest first. */
  list(): Promise<readonly OutstandingFault[]>;
}

const fileOf = (cluster: string) => join(clusterDrillsDir(cluster), 'faults.json');

export function openFaultJournal(cluster: string): FaultJournal {
  const path = fileOf(cluster);
  let last: Promise<unknown> = Promise.resolve();
  const inTurn = <T>(work: () => Promise<T>): Promise<T> => {
    const next = last.then(work);
    last = next.catch(() => {});
    return next;
  };
  return {
    add: (fault) =>
      inTurn(async () => {
        const faults = await read(path);
        const same = faults.find(({ id }) => id === fault.id);
        if (same !== undefined && same.run !== fault.run) throw outstandingFaultsError([same]);
        await write(path, [...faults.filter(({ id }) => id !== fault.id), fault]);
      }),
    remove: (id) =>
      inTurn(async () => {
        const faults = await read(path);
        const rest = faults.filter((fault) => fault.id !== id);
        if (rest.length < faults.length) await write(path, rest);
      }),
    list: () => inTurn(() => read(path)),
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
  const path = fileOf(cluster);
  const faults = await read(path);
  if (faults.length === 0) return;
  const rest = faults
    .map((fault) => ({ ...fault, targets: fault.targets.filter((target) => !machines.includes(target)) }))
    .filter(({ targets }) => targets.length > 0);
  await write(path, rest);
}

/** For a cluster that no longer exists. Its runs stay. */
export async function forgetFaults(cluster: string): Promise<void> {
  await rm(fileOf(cluster), { force: true });
}

async function write(path: string, faults: readonly OutstandingFault[]): Promise<void> {
  await writeDurably(path, `${JSON.stringify({ version: 1, faults }, null, 2)}\n`);
}

async function read(path: string): Promise<readonly OutstandingFault[]> {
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
