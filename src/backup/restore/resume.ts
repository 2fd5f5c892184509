// An interrupted restore is finished with the same backup. Once its API has started, a second run keeps the data.

import type { ArchiveMeta } from '../../backup-archive/format.ts';
import { type Phase, type RepairPhase, SERIAL_LANE, type Step } from '../../change/plan/step.ts';
import { writeMarks } from '../../change/records/rewind-marks.ts';
import { type Learned, learnedFrom } from '../../change/recovery/rewind/learned.ts';
import type { Observation } from '../../cluster/observed.ts';
import { holdsMember, unfinishedError, unfinishedRewind } from '../../cluster/view/unfinished-rewind.ts';
import { hasReached, type RewindMark } from '../../node/facts/rewind-mark.ts';
import type { FoundBackup } from '../open-backup.ts';
import { shareBackup } from './share-backup.ts';

export interface ChosenBackup {
  readonly found: FoundBackup;
  readonly meta: ArchiveMeta;
  readonly wasLatest: boolean;
}

function unfinishedRestore(observed: Observation): RewindMark | undefined {
  const mark = unfinishedRewind(observed);
  return mark?.verb === 'restore' ? mark : undefined;
}

/** `latest` stays the backup that it meant when the restore began, although a timer may have made a newer one. */
export function pinnedLatest(observed: Observation): string {
  const backup = unfinishedRestore(observed)?.backup;
  return backup?.wasLatest ? backup.name : 'latest';
}

const isOf = ({ backup }: RewindMark, meta: ArchiveMeta): boolean =>
  backup?.takenAt === meta.takenAt && backup.contentHash === meta.contentHash;

/** The mark of this backup's restore, if its API has started, and a majority of its members may still have data. */
function continued(observed: Observation, meta: ArchiveMeta): RewindMark | undefined {
  const mark = unfinishedRestore(observed);
  if (mark === undefined || !isOf(mark, meta) || !hasReached(mark, 'api-started')) return undefined;
  const left = mark.members.filter((name) => {
    const { state = 'absent', facts } = observed.machines[name] ?? {};
    return facts === undefined ? state !== 'absent' : holdsMember(facts);
  });
  return 2 * left.length > mark.members.length ? mark : undefined;
}

/** For the phases that replace etcd's data: a second time, they would discard what the restored API has accepted. */
export function unlessContinued(meta: ArchiveMeta, phases: readonly Phase[]): readonly Phase[] {
  return phases.map((phase) => {
    const { plan } = phase as RepairPhase;
    const skipping: RepairPhase['plan'] = (spec, seen, results) =>
      continued(seen, meta) ? [] : plan(spec, seen, results);
    return { ...phase, plan: skipping };
  });
}

export const CONTINUE_STEP = 'continue';

/** Before the first change, and again for machines that have started since. Its plan throws RESTORE_UNFINISHED. */
export function beginRestore({ found, meta, wasLatest }: ChosenBackup, members: readonly string[]): Phase {
  return {
    id: 'record-restore',
    title: 'Record the restore',
    plan: (_spec, observed, results = []): readonly Step<Learned>[] => {
      const earlier = unfinishedRestore(observed);
      if (wasLatest && earlier !== undefined && !isOf(earlier, meta))
        throw unfinishedError(earlier, `; or choose the latest backup by its name: quorate restore ${found.name}`);
      const marked = Object.values(observed.machines).flatMap(({ name, facts }) => (facts ? name : []));
      if (learnedFrom(results).marked?.join() === marked.join()) return [];
      const mark = continued(observed, meta);
      const run: Step<Learned>['run'] = async (ctx, { fleet }) => {
        const name = await shareBackup(ctx, fleet, observed, found);
        const backup = { name, takenAt: meta.takenAt, contentHash: meta.contentHash, wasLatest };
        await writeMarks(
          ctx,
          fleet,
          observed,
          mark ?? { verb: 'restore', stage: 'begun', members, leaving: [], backup },
        );
        return { marked, raisedRevision: mark?.raisedRevision };
      };
      const what = mark
        ? {
            id: CONTINUE_STEP,
            title: `continue the restore of ${found.name}, and keep the writes since its API started`,
          }
        : { id: 'begin', title: `record on the control planes that ${found.name} is being restored` };
      return [{ ...what, lane: SERIAL_LANE, why: 'any operator must be able to finish it with the same backup', run }];
    },
  };
}
