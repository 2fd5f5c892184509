// The model's verdict on single failures, for `status` and the dashboard. It never delays or fails them.

import { setImmediate as nextTurn } from 'node:timers/promises';
import type { KubeClient } from '../cluster/kube/client.ts';
import { connectKube } from '../cluster/kube/connect.ts';
import { countObjects } from '../cluster/kube/resources.ts';
import { EMPTY_OBSERVATION, type Observation } from '../cluster/observed.ts';
import type { Context } from '../core/context.ts';
import { messageOf } from '../core/errors.ts';
import { isPresent } from '../core/reading.ts';
import { escapeControlCharacters } from '../core/terminal/escape.ts';
import { firstLine } from '../core/text.ts';
import { scaledTimeout } from '../core/time/time-factor.ts';
import { throwIfAborted } from '../core/time/wait.ts';
import type { Fleet } from '../machines/fleet.ts';
import { evidenceOf, recordOwnCluster } from './collect/own-cluster.ts';
import type { Findings, Tally } from './findings.ts';
import { applicationsOf } from './model/applications.ts';
import { buildModel } from './model/build.ts';
import { movedWorkload, restorableSpreads } from './model/crowding.ts';
import { downNow } from './model/failures/down.ts';
import { everyFailure, type Simulated, simulate, tally } from './model/failures/failures.ts';
import { unknownsOf } from './model/limits.ts';
import type { Recording } from './recording.ts';
import { nameOf } from './report/application-words.ts';
import { downNow as downWords, headline, isReached, listOf, stops } from './report/words.ts';

/** About the loss of each node and each zone. Drains, risks and fixes are left to `quorate assess`. */
export interface AssessmentSummary {
  readonly verdict: Findings['verdict'];
  /** One line, safe for a terminal. */
  readonly text: string;
  /** Both are absent if the cluster was not assessed. */
  readonly losses?: Tally;
  readonly recordedAt?: string;
  /** The workloads that `quorate up --rebalance` would spread. Absent if there are none. */
  readonly crowded?: readonly string[];
  /** A workload is down already. */
  readonly isDown?: true;
}

export function notAssessed(why: string): AssessmentSummary {
  return { verdict: 'unknown', text: escapeControlCharacters(`Unknown: ${firstLine(why)}`) };
}

export const API_DOWN: AssessmentSummary = notAssessed('the API is unreachable');
const NAMED = 4;

/** Lets the event loop run between failures. Throws ABORTED. */
export async function summarize(ctx: Pick<Context, 'signal'>, recording: Recording): Promise<AssessmentSummary> {
  const cluster = buildModel(recording);
  const results: Simulated[] = [];
  for (const failure of everyFailure(cluster).filter(({ kind }) => kind === 'node' || kind === 'zone')) {
    await nextTurn();
    throwIfAborted(ctx);
    results.push(simulate(cluster, failure, {}));
  }
  const losses = tally(results);
  const unseen = unknownsOf(cluster).find(({ kind, subject }) => kind ?? subject);
  // `status` has its own lines for machines.
  const down = downWords(downNow(cluster).filter(({ code }) => code === 'already-down'));
  if (losses.outages + down.length === 0 && unseen !== undefined) return notAssessed(unseen.message);
  const isOpen = losses.unknown > 0 || losses.total === 0;
  const verdict = losses.outages + down.length > 0 ? 'at-risk' : isOpen ? 'unknown' : 'survives';
  const stopping = applicationsOf(cluster, results, {}).filter(stops);
  const names = listOf(
    [...stopping.filter(isReached), ...stopping.filter((one) => !isReached(one))].map(nameOf),
    'and',
    NAMED,
  );
  const text =
    down.length > 0
      ? `Down now: ${listOf(down, 'and', 2)}`
      : `${headline({ losses, verdict, scenarios: [] })}${names && `: ${names}`}`;
  const crowded = escapeControlCharacters([...new Set(restorableSpreads(cluster).map(movedWorkload))]);
  const { recordedAt } = recording;
  return {
    verdict,
    text: escapeControlCharacters(text),
    losses,
    recordedAt,
    ...(crowded.length > 0 && { crowded }),
    ...(down.length > 0 && { isDown: true }),
  };
}

export interface Limits {
  /** A cluster with more objects is not assessed. */
  readonly objects: number;
  /** How long the assessment may go on after the observation has ended. */
  readonly extraMs: number;
}

/** Reads the API while `observing` is in progress. Whatever goes wrong, the verdict is unknown: this never throws. */
export async function assessBeside(
  ctx: Context,
  fleet: Fleet,
  observing: Promise<Observation>,
  { objects, extraMs }: Limits,
): Promise<AssessmentSummary> {
  const stop = new AbortController();
  const own = { ...ctx, emit: () => {}, signal: AbortSignal.any([ctx.signal, stop.signal]) };
  // The first reason counts, and nothing waits for the requests to notice it.
  const stopped = new Promise<AssessmentSummary>((resolve) =>
    stop.signal.addEventListener('abort', () => resolve(stop.signal.reason)),
  );
  const onProgress = (count: number): void => {
    if (count > objects) stop.abort(TOO_LARGE);
  };
  const onObserved = ({ kube }: Observation): void => {
    if (!isPresent(kube)) stop.abort(API_DOWN);
    else scaledTimeout(extraMs).signal.addEventListener('abort', () => stop.abort(TOO_SLOW));
  };
  const assess = async (): Promise<AssessmentSummary> => {
    const kube = await connectKube(own, fleet);
    if ((await countNumerous(kube)) > objects) return TOO_LARGE;
    const recording = await recordOwnCluster(own, fleet, EMPTY_OBSERVATION, { kube, onProgress });
    const evidence = { ...recording.evidence, ...evidenceOf(fleet.spec, await observing) };
    return summarize(own, { ...recording, evidence });
  };
  const observed = observing.then(onObserved, () => stop.abort(API_DOWN));
  const summary = await Promise.race([stopped, assess().catch((error) => notAssessed(messageOf(error)))]);
  await observed;
  // Ends the requests that are still in progress.
  stop.abort(summary);
  return stop.signal.reason === API_DOWN ? API_DOWN : summary;
}

/** A lower bound of what an assessment reads. A kind that cannot be counted is left to the recording. */
async function countNumerous(kube: KubeClient): Promise<number> {
  const kinds = ['ReplicaSet', 'Deployment', 'Service'] as const;
  const counts = await Promise.all(kinds.map((kind) => countObjects(kube, kind).catch(() => 0)));
  return counts.reduce((sum, number) => sum + number, 0);
}

export const TOO_LARGE: AssessmentSummary = notAssessed('the cluster is too large for a quick assessment');
const TOO_SLOW = notAssessed('the assessment did not finish in time');
