// The file of `plan --out`. It has names and keyed digests, and nothing of the content of files or objects.
import { hash } from 'node:crypto';
import { stat } from 'node:fs/promises';
import * as z from 'zod';
import { messageOf, QuorateError } from '../../../core/errors.ts';
import { replaceUserFile } from '../../../core/files/atomic-file.ts';
import { FILE_LIMITS } from '../../../core/files/limits.ts';
import { readUserText } from '../../../core/files/user-file.ts';
import { parseJson } from '../../../core/text.ts';
import { isMap } from '../../../spec/yaml/values.ts';

const KIND = 'SavedPlan';
/** Raise it when the fields or their digests get another meaning. */
const FORMAT = 1;

const target = z.object({ name: z.string(), state: z.string(), byHand: z.string().optional() });

const step = z.object({
  id: z.string(),
  phase: z.string(),
  machine: z.string().optional(),
  title: z.string(),
  targets: z.array(target).optional(),
  /** What it puts at risk. */
  effects: z.array(z.string()),
});

const content = z.object({
  cluster: z.string(),
  quorate: z.string(),
  /** The options of `up` that add steps. */
  options: z.array(z.string()),
  salt: z.string(),
  /** Identifies the key of the digests. Absent if the cluster did not exist. */
  keyId: z.string().optional(),
  /** A file that could not be read has no digest. */
  inputs: z.array(z.object({ name: z.string(), digest: z.string().optional() })),
  /** The machines that were not part of the cluster. */
  joining: z.array(z.string()),
  unreachable: z.array(z.string()),
  steps: z.array(step),
});

export type SavedPlan = z.infer<typeof content>;
export type SavedStep = z.infer<typeof step>;

/** The schema orders the keys, so the checksum survives a formatter. */
const checksumOf = (plan: SavedPlan): string => hash('sha256', JSON.stringify(content.parse(plan)));

export function savedPlanText(plan: SavedPlan): string {
  const document = { apiVersion: 'quorate/v1alpha1', kind: KIND, format: FORMAT, ...plan, checksum: checksumOf(plan) };
  return `${JSON.stringify(document, null, 2)}\n`;
}

/** Throws USAGE if the path has a file of another kind, such as cluster.yaml. */
export async function refuseOtherFile(path: string): Promise<void> {
  const info = await stat(path).catch(() => undefined);
  if (info === undefined) return;
  // Reading a pipe or a terminal would block.
  const text = info.isFile() ? await readUserText(path, FILE_LIMITS.record).catch(messageOf) : 'not a file';
  if (text.trim() === '' || text.includes(`"${KIND}"`)) return;
  throw new QuorateError('USAGE', `${path} exists and is not a saved plan`, {
    hint: 'name another file, such as: --out plan.json',
  });
}

/** Throws USAGE. */
export async function writeSavedPlan(path: string, plan: SavedPlan): Promise<void> {
  await replaceUserFile(path, savedPlanText(plan)).catch((cause: NodeJS.ErrnoException) => {
    const why = cause.code === 'ENOENT' ? 'its directory does not exist' : messageOf(cause);
    throw new QuorateError('USAGE', `cannot write ${path}: ${why}`, { cause, hint: 'give --out another file' });
  });
}

/** `hint`: how to get a new plan. Throws PLAN_UNUSABLE. */
export async function readSavedPlan(path: string, hint: string): Promise<SavedPlan> {
  const unusable = (why: string) => new QuorateError('PLAN_UNUSABLE', `cannot use ${path}: ${why}`, { hint });
  const text = await readUserText(path, FILE_LIMITS.record).catch((error: NodeJS.ErrnoException) => {
    throw unusable(error.code === 'ENOENT' ? 'there is no such file' : messageOf(error));
  });
  const json = parseJson(text);
  if (text.trim() === '') throw unusable('it is empty');
  if (json === undefined && text.includes(`"${KIND}"`)) throw unusable('it is damaged or cut short: it is not JSON');
  if (!isMap(json) || json.kind !== KIND) throw unusable('it is not a file that --out has written');
  if (typeof json.format === 'number' && json.format !== FORMAT)
    throw unusable(`it has format ${json.format}, and this quorate reads format ${FORMAT}`);
  const { data } = content.safeParse(json);
  if (data === undefined || json.format !== FORMAT || json.checksum !== checksumOf(data))
    throw unusable('it is damaged or was edited: its checksum does not match');
  return data;
}
