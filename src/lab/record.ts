// The labs on this host. The record of a lab is in the directory of its cluster, and is removed with it.
import { mkdir } from 'node:fs/promises';
import { QuorateError } from '../core/errors.ts';
import { writeAtomic } from '../core/files/atomic-file.ts';
import { readTextOrUndefined } from '../core/files/file.ts';
import { parseJson } from '../core/text.ts';
import { clusterDir, readClusterRecord } from '../machines/local/index.ts';
import type { Exercise, InitialFacts, LabContext } from './exercise.ts';
import { EXERCISES } from './exercises/index.ts';
import { labRecordPath } from './record-path.ts';
import { labClusterName } from './scene.ts';

/** lab.json */
export interface LabRecord {
  readonly startedMs: number;
  /** false until the task is set up. */
  readonly isReady: boolean;
  readonly notes: InitialFacts;
  /** How many hints were shown. */
  readonly hints: number;
  /** When a check first found all goals reached. */
  readonly solvedMs?: number;
}

export interface Lab extends LabContext {
  readonly exercise: Exercise;
  readonly record: LabRecord;
}

const recordPath = (exercise: Exercise) => labRecordPath(labClusterName(exercise));

/** Throws FOREIGN_MACHINE if the user has a cluster of this name that is not a lab. */
export async function findLab(exercise: Exercise): Promise<Lab | undefined> {
  const cluster = await readClusterRecord(labClusterName(exercise));
  if (cluster === undefined) return undefined;
  const record = parseJson(await readTextOrUndefined(recordPath(exercise))) as LabRecord | undefined;
  if (record !== undefined) return { exercise, spec: cluster.spec, notes: record.notes, record };
  const name = labClusterName(exercise);
  throw new QuorateError('FOREIGN_MACHINE', `cluster ${name} exists but was not created by quorate lab`, {
    hint: `if you do not need it, remove it: quorate down --cluster ${name}`,
    data: { cluster: name },
  });
}

/** All labs with machines on this host, in exercise order. Ignores other clusters. */
export async function labsOnHost(): Promise<readonly Lab[]> {
  const found = await Promise.all(EXERCISES.map((exercise) => findLab(exercise).catch(() => undefined)));
  return found.filter((lab) => lab !== undefined);
}

export async function writeRecord(exercise: Exercise, record: LabRecord): Promise<void> {
  const path = recordPath(exercise);
  await mkdir(clusterDir(labClusterName(exercise)), { recursive: true, mode: 0o700 });
  await writeAtomic(path, `${JSON.stringify(record, null, 2)}\n`, 0o600);
}

/** The only lab, or the one that was named. Throws CLUSTER_NOT_FOUND, and USAGE if there are several. */
export async function chooseLab(exercise: Exercise | undefined): Promise<Lab> {
  const labs = exercise === undefined ? await labsOnHost() : [await findLab(exercise)];
  const [lab, ...others] = labs;
  if (lab === undefined) {
    const what = exercise === undefined ? 'no lab has been started' : `lab ${exercise.name} has not been started`;
    const hint = exercise === undefined ? 'see: quorate lab list' : `run: quorate lab start ${exercise.name}`;
    throw new QuorateError('CLUSTER_NOT_FOUND', what, { hint });
  }
  if (others.length === 0) return lab;
  const names = labs.flatMap((one) => (one === undefined ? [] : [one.exercise.name]));
  throw new QuorateError('USAGE', `several labs exist: ${names.join(', ')}`, {
    hint: 'add the lab name to the command',
    data: { labs: names },
  });
}

/** Like chooseLab, but throws MACHINE_FAILED if the start of the lab was interrupted. */
export async function chooseReadyLab(exercise: Exercise | undefined): Promise<Lab> {
  const lab = await chooseLab(exercise);
  if (lab.record.isReady) return lab;
  const { name } = lab.exercise;
  throw new QuorateError('MACHINE_FAILED', `the start of lab ${name} was interrupted`, {
    hint: `start it again: quorate lab start ${name}`,
  });
}
