// What a run says about itself in the operator lock.
import * as z from 'zod';
import { parseJson } from '../../core/text.ts';

/** Earlier releases, and the timer that renews certificates, write only the required fields. */
const lockHolder = z.object({
  /** Unique to the run. */
  id: z.string(),
  /** `root@laptop` */
  who: z.string(),
  verb: z.string(),
  process: z.object({
    pid: z.number(),
    startTicks: z.string().default(''),
    bootId: z.string().default(''),
    pidNamespace: z.string().default(''),
  }),
  /** Its command line, without the program and without confirmations. */
  args: z.array(z.string()).readonly().optional(),
  startedAt: z.iso.datetime().optional(),
  /** The boot ID of each machine that it has locked. Absent until it begins to change the cluster. */
  boots: z.record(z.string(), z.string()).optional(),
  /** Counts the changes of the fields below, because a machine can miss one. */
  serial: z.number().optional(),
  /** The title of its phase. */
  phase: z.string().optional(),
  /** The machines that it is changing, or has just changed. */
  machines: z.array(z.string()).readonly().optional(),
  /** Any machine may fail because of it. */
  isWhole: z.boolean().optional(),
  hasPlan: z.boolean().optional(),
});

export type LockHolder = z.infer<typeof lockHolder>;

export interface OperatorLock {
  readonly holder: LockHolder;
  /** Since its last heartbeat, by the machine's clock. */
  readonly ageSeconds: number;
}

export function parseLockHolder(text: string | undefined): LockHolder | undefined {
  return lockHolder.safeParse(parseJson(text)).data;
}

/** The fields of the record that lib/lock-record.sh prints. */
export function parseLock([age, text]: readonly string[] = []): { readonly lock?: OperatorLock } {
  const holder = text === undefined ? undefined : parseLockHolder(text);
  return holder === undefined ? {} : { lock: { holder, ageSeconds: Number(age) } };
}
