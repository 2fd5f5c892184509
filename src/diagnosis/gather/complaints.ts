// Keeps the claims that still hold. It checks a few of each cause, so its cost does not grow with their number.

import type { KubeClient } from '../../cluster/kube/client.ts';
import type { Observation } from '../../cluster/observed.ts';
import { oneLine } from '../../cluster/pods/pod-trouble.ts';
import { mapLimit } from '../../core/concurrency.ts';
import { escapeControlCharacters } from '../../core/terminal/escape.ts';
import { scaled } from '../../core/time/time-factor.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import type { Blame } from '../reports/blame.ts';
import { blameIn } from '../reports/blame.ts';
import { isOfCluster } from '../reports/reporters.ts';
import type { Claim, Complaint } from '../reports/types.ts';
import { findCulprit } from './culprits/find.ts';
import { stateOfSubject } from './subjects.ts';

const CAUSES = 12;
const SUBJECTS_PER_CAUSE = 3;
/** Controllers recover from a first failure by themselves. */
const SETTLE_MS = 15_000;
/** A message that names no culprit may only say that something takes time. */
const UNBLAMED_SETTLE_MS = 120_000;
/** For an object that does not show whether it is stuck. client-go repeats a frequent event only every 300 s. */
const FRESH_MS = 330_000;

/** Conflicts and stale caches end at the next attempt. */
const PASSING = /object has been modified|cache is out of date|is being terminated|already exists|to sync \w+ cache/;

/** Throws the errors of KubeClient. */
export async function verifyClaims(
  kube: KubeClient,
  spec: ClusterSpec,
  observed: Observation,
  claims: readonly Claim[],
): Promise<readonly Complaint[]> {
  const ofCluster = claims.filter(({ reporter, subject }) => subject === undefined || isOfCluster(reporter));
  const blamed = ofCluster.map((claim) => ({ claim, blame: blameIn(claim.message) }));
  const due = blamed.filter(({ claim, blame }) => isDue(claim, blame, observed.takenAtMs));
  const causes = Map.groupBy(
    due.toSorted((a, b) => rankOf(a.blame) - rankOf(b.blame) || b.claim.lastMs - a.claim.lastMs),
    ({ claim, blame }) => `${claim.reporter} ${causeOf(claim, blame)}`,
  );
  const checked = await mapLimit([...causes.values()].slice(0, CAUSES), 4, async (same) => {
    const bySubject = Map.groupBy(same, ({ claim }) => JSON.stringify(claim.subject));
    const newest = [...bySubject.values()].flatMap(([first]) => first ?? []).slice(0, SUBJECTS_PER_CAUSE);
    return Promise.all(newest.map(({ claim }) => verify(kube, spec, observed, claim)));
  });
  return escapeControlCharacters(checked.flat().filter((one) => one !== undefined));
}

/** The scheduler's messages differ with the nodes that a pod may use. */
function causeOf({ reason, message }: Claim, blame: Blame | undefined): string {
  if (blame === undefined) return reason;
  return blame.kind === 'nodes' ? message : `${blame.kind} ${blame.name}`;
}

/** What concerns the whole cluster is checked first. */
function rankOf(blame: Blame | undefined): number {
  if (blame === undefined) return 1;
  return ['missing', 'quota', 'limit-range', 'pod-security', 'finalizer'].includes(blame.kind) ? 2 : 0;
}

function isDue(
  { subject, message, reporter, firstMs, count }: Claim,
  blame: Blame | undefined,
  nowMs: number,
): boolean {
  const isSlow = blame === undefined || blame.kind === 'finalizer' || blame.kind === 'scheduler';
  if (subject === undefined) return !isSlow && rankOf(blame) === 0;
  if (blame !== undefined) return nowMs - firstMs > scaled(isSlow ? 4 * SETTLE_MS : SETTLE_MS);
  const isApplications =
    reporter === 'default-scheduler' ||
    OWN_FAULT.test(message) ||
    HAS_OWN_CHECK.includes(subject.kind) ||
    reporter === 'metallb-controller';
  return (
    !isApplications &&
    !PASSING.test(message) &&
    (count >= 3 || reporter === 'cidrAllocator') &&
    nowMs - firstMs > scaled(subject.namespace && subject.kind !== 'Service' ? UNBLAMED_SETTLE_MS : SETTLE_MS)
  );
}

/** The line about failing applications has these. */
const OWN_FAULT =
  /(configmap|secret)s? "[^"]+" not found|non-existent (config|secret) key|hostPath type check|missing request for|is invalid: /;
/** Pending claims and pods without a sandbox have checks of their own. */
const HAS_OWN_CHECK = ['PersistentVolumeClaim'];

async function verify(
  kube: KubeClient,
  spec: ClusterSpec,
  observed: Observation,
  said: Claim,
): Promise<Complaint | undefined> {
  const subject = await stateOfSubject(kube, said);
  const isFresh = observed.takenAtMs - said.lastMs < scaled(FRESH_MS);
  if (subject.work === 'done' || (subject.work === 'unknown' && !isFresh)) return undefined;
  const claim = { ...said, message: subject.refusal ?? said.message };
  const blame = blameIn(claim.message);
  const culprit = blame && (await findCulprit({ kube, spec, observed, claim, subject }, blame));
  if (blame !== undefined && culprit === undefined) return undefined;
  const isInfrastructure =
    subject.work === 'open' && ['Node', 'Service', 'Endpoints'].includes(claim.subject?.kind ?? '');
  return {
    reporter: claim.reporter,
    subject: claim.subject,
    reason: claim.reason,
    message: oneLine(claim.message),
    culprit,
    isOfWorkload: culprit ? culprit.isOfWorkload === true : !isInfrastructure,
  };
}
