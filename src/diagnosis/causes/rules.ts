// Every rule that makes one finding the cause of others. Each rule sees what the rules before it have left.

import type { Situation } from '../../cluster/findings/finding.ts';
import { isSituation } from '../../cluster/findings/views.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import { type Cause, fold } from '../fold.ts';
import type { Gathered } from '../gathered.ts';
import { complaintCauses } from '../reports/complaints.ts';
import { disagreements } from '../reports/disagreements.ts';
import { sharedFailures } from '../reports/history.ts';
import { limitCauses } from '../reports/limits.ts';
import { fullDatabaseCauses } from '../reports/stored-kinds.ts';
import { blockedWrites, deletedObjects, editedObjects } from './api-objects.ts';
import { hardwareCauses } from './hardware.ts';
import { expiredCauses, lowestLayers } from './layers.ts';

type CauseRule = (situations: readonly Situation[], spec: ClusterSpec, gathered: Gathered) => readonly Cause[];

/** These run before logs are read, so that no log is read for a consequence. */
export const RULES_BEFORE_LOGS: readonly CauseRule[] = [
  lowestLayers,
  (all, spec) => hardwareCauses(spec, all),
  (all, _spec, { observed }) => blockedWrites(observed, all),
  (all, spec, { observed }) => deletedObjects(spec, observed, all),
  (all, spec, { observed }) => editedObjects(spec, observed, all),
];

/** These explain the symptoms for which logs and host settings have shown no cause. */
export const RULES_AFTER_LOGS: readonly CauseRule[] = [
  expiredCauses,
  (all, spec, { observed }) => disagreements(spec, observed, all),
  (all, _spec, { reports }) => fullDatabaseCauses(reports?.stored, all),
  (all, spec, { observed, reports }) => (reports ? limitCauses(spec, observed, reports, all) : []),
  (all, _spec, { observed, reports }) => (reports ? complaintCauses(observed, reports, all) : []),
  (_all, _spec, { reports }) => (reports?.claims ?? []).filter(isSituation).map((finding) => ({ finding })),
  (all, spec, { observed, reports }) => sharedFailures(spec, observed, reports, all),
];

export function applyRules(
  rules: readonly CauseRule[],
  spec: ClusterSpec,
  gathered: Gathered,
  situations: readonly Situation[],
): readonly Situation[] {
  return rules.reduce((all, causesIn) => fold(all, causesIn(all, spec, gathered)), situations);
}
