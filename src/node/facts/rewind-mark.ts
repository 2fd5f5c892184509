// The mark of an unfinished restore or recovery, on each control plane and etcd machine (ADR 0035).
import * as z from 'zod';
import { parseJson } from '../../core/text.ts';

/**
 * begun: the API must stay down. pods-stopped: only the revision is left to raise. api-started: the API may have
 * taken writes, which a second run must keep. checks: the cluster is safe, and other commands may change it.
 */
export const REWIND_STAGES = ['begun', 'pods-stopped', 'api-started', 'checks'] as const;
export type RewindStage = (typeof REWIND_STAGES)[number];

const names = z.array(z.string()).readonly();

const markedBackup = z.object({
  /** As `restore` takes it: a name of `backup list`, or else a path on the first operator's host. */
  name: z.string(),
  takenAt: z.string(),
  contentHash: z.string(),
  /** The user asked for `latest`, so the same command continues with this backup. */
  wasLatest: z.boolean(),
});

const rewindMark = z.object({
  format: z.literal(1),
  cluster: z.string(),
  verb: z.enum(['restore', 'recover quorum', 'recover split']),
  /** Rises with each write, so that the newest mark counts. */
  serial: z.number(),
  stage: z.enum(REWIND_STAGES),
  /** The machines whose etcd members continue. A quorum recovery's survivor is the first. */
  members: names,
  /** --lost or --discard. */
  leaving: names,
  backup: markedBackup.optional(),
  /** The revision of a split's discarded side. */
  seenRevision: z.number().optional(),
  /** From `api-started`: where the cluster continues. */
  raisedRevision: z.number().optional(),
  /** What has changed since the backup. The restore overwrites the record that shows it. */
  moved: z.object({ movedMachines: names, hasNewEndpoint: z.boolean() }).optional(),
});

export type RewindMark = Readonly<z.infer<typeof rewindMark>>;
export type MarkedBackup = Readonly<z.infer<typeof markedBackup>>;

/** A mark that cannot be read still means that something is unfinished. */
export function parseRewindMark(text: string): RewindMark {
  const unknown = { format: 1, cluster: '', verb: 'restore', serial: 0, stage: 'begun' } as const;
  return rewindMark.safeParse(parseJson(text)).data ?? { ...unknown, members: [], leaving: [] };
}

export function hasReached(mark: Pick<RewindMark, 'stage'> | undefined, stage: RewindStage): boolean {
  return mark !== undefined && REWIND_STAGES.indexOf(mark.stage) >= REWIND_STAGES.indexOf(stage);
}
