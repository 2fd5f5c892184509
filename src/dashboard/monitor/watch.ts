// Keeps a picture of a cluster fresh at little cost: a full inspection each minute and after each change, and cheap
// probes in between (docs/guides/dashboard.md has the costs). Components that are down never throw.

import { API_DOWN } from '../../assess/summary.ts';
import { observeRun } from '../../cluster/observe/run.ts';
import type { Observation } from '../../cluster/observed.ts';
import type { ObservedRun } from '../../cluster/view/run.ts';
import type { Context } from '../../core/context.ts';
import { messageOf } from '../../core/errors.ts';
import { isPresent, isUnread } from '../../core/reading.ts';
import { firstLine } from '../../core/text.ts';
import { scaled } from '../../core/time/time-factor.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { etcdMachines } from '../../spec/types.ts';
import { type AssessmentWatch, watchAssessment } from './assessment.ts';
import { buildClusterState, stateFingerprint } from './compose.ts';
import { type FleetSource, fixedFleet, type Inspection, inspectFully } from './inspection.ts';
import { watchAlerts } from './links/alerts.ts';
import { watchApi } from './links/api.ts';
import { watchMachines } from './links/machines.ts';
import { hasEtcdLeader, type LatestSamples, mergeRuns, mergeSamples } from './merge.ts';
import type { ClusterState, Point, Update } from './picture.ts';
import { followRuns, type RunFollower } from './runs/follow.ts';
import { appendPoints, memberSampleOf, pointsOf, type SampleRound } from './series.ts';
import { type ClusterStateSource, makeListeners } from './source.ts';

/** Heartbeat interval for machines, milliseconds. The other intervals are counted in heartbeats. */
const BEAT_MS = 1_000;
const SAMPLE_BEATS = 2;
const NODES_BEATS = 6;
const ALERTS_BEATS = 5;
/** How often numbers are sent while nothing else changes. */
const REFRESH_BEATS = 5;
/** Responses within this time are batched into one picture. */
const SOON_MS = 100;
/** A full inspection costs each machine about 100 ms of CPU time, and the API 25 requests. Milliseconds. */
const WHOLE_MS = 60_000;
/** The interval between full inspections after a change. */
const WHOLE_AFTER_CHANGE_MS = 10_000;
/** The same while something fails: the cheap probes do not see every recovery. */
const WHOLE_WHILE_FAILING_MS = 20_000;
/** An older inspection is no basis for a verdict. */
const OUTDATED_MS = 3 * WHOLE_MS;

/** Runs until it is closed or its context aborts. */
export interface Watch extends ClusterStateSource {
  /** The same object until the cluster's settings change. */
  fleet(): Fleet;
  close(): void;
}

/** Throws only ABORTED and FOREIGN_MACHINE: components that are down are reported in the picture. */
export async function watchCluster(
  ctx: Context,
  fleet: Fleet,
  source: FleetSource = fixedFleet(fleet),
): Promise<Watch> {
  const controller = new AbortController();
  // Commands that run every second are not worth an event.
  const own: Context = { ...ctx, emit: () => {}, signal: AbortSignal.any([ctx.signal, controller.signal]) };
  const watcher = new Watcher(own, source, await inspectFully(own, fleet));
  own.signal.addEventListener('abort', () => watcher.end(), { once: true });
  watcher.begin();
  return {
    current: () => watcher.picture,
    series: () => watcher.series,
    activity: () => watcher.runs?.recent() ?? [],
    subscribe: watcher.listeners.subscribe,
    fleet: () => watcher.inspection.fleet,
    close: () => controller.abort(),
  };
}

/** The cheap probes of one fleet. */
interface Links {
  readonly machines: ReturnType<typeof watchMachines>;
  readonly api: ReturnType<typeof watchApi>;
  readonly alerts: ReturnType<typeof watchAlerts>;
}

class Watcher {
  readonly listeners = makeListeners();
  picture: ClusterState;
  inspection: Inspection;
  series: readonly Point[] = [];
  runs: RunFollower | undefined;
  #ctx: Context;
  #source: FleetSource;
  #links: Links;
  #assessment: AssessmentWatch;
  /** As the newest samples of the locks show it. */
  #run: ObservedRun | undefined;
  #triedAtMs = Date.now();
  #isObserving = false;
  #leaderSeenMs = Date.now();
  #survivesSinceMs: number | undefined;
  #essence: string;
  #round: SampleRound | undefined;
  #beat = 0;
  #timer: NodeJS.Timeout | undefined;
  #showing: NodeJS.Timeout | undefined;
  /** Something has changed since the last full inspection. */
  #isStale = false;
  /** The next full inspection must not wait. */
  #isDue = false;
  #settingsProblem: string | undefined;
  #inspectionProblem: string | undefined;

  constructor(ctx: Context, source: FleetSource, inspection: Inspection) {
    this.#ctx = ctx;
    this.#source = source;
    this.inspection = inspection;
    this.#run = inspection.observed.run;
    this.#links = this.#connect(inspection.fleet);
    this.#assessment = watchAssessment(ctx, () => this.#showSoon());
    this.picture = this.#compose(inspection.observed);
    this.#essence = stateFingerprint(this.picture);
  }

  begin(): void {
    this.#assessment.ask(this.inspection);
    this.runs = followRuns(this.inspection.fleet.spec.name, (update) => this.#onRunUpdate(update));
    this.#timer = setInterval(() => void this.#onBeat(), BEAT_MS);
  }

  end(): void {
    clearInterval(this.#timer);
    clearTimeout(this.#showing);
    this.#disconnect();
    this.runs?.close();
  }

  #connect(fleet: Fleet): Links {
    const api = watchApi(this.#ctx, fleet);
    void api.renew();
    const machines = watchMachines(this.#ctx, fleet, () => this.#showSoon());
    return { machines, api, alerts: watchAlerts(this.#ctx, fleet) };
  }

  #disconnect(): void {
    for (const link of Object.values(this.#links)) link.close();
  }

  /** Runs without a lock, such as `backup save`, change the picture too. */
  #onRunUpdate(update: Update): void {
    this.#isDue ||= update.type === 'runs';
    this.listeners.tell(update);
  }

  async #onBeat(): Promise<void> {
    const beat = this.#beat++;
    const isDue = (beats: number) => beat % beats === 0;
    const { api, alerts, machines } = this.#links;
    if (isDue(SAMPLE_BEATS) && beat > 0) this.#addPoints();
    if (isDue(SAMPLE_BEATS)) void api.askLease().then(() => this.#showSoon());
    if (isDue(NODES_BEATS)) void api.askNodes();
    if (isDue(ALERTS_BEATS)) alerts.ask();
    this.#assessment.ask(this.inspection);
    await machines.ask(isDue(SAMPLE_BEATS));
    await this.#readLocks();
    this.#show(isDue(REFRESH_BEATS));
    const isEdited = await this.#source.isEdited();
    const isFailing = this.picture.status.warnings.length > 0 || this.picture.outdated !== undefined;
    const pauseMs = this.#isStale ? WHOLE_AFTER_CHANGE_MS : isFailing ? WHOLE_WHILE_FAILING_MS : WHOLE_MS;
    const sinceMs = Date.now() - this.#triedAtMs;
    if (isEdited || this.#isDue || sinceMs > pauseMs) void this.#refresh();
  }

  async #readLocks(): Promise<void> {
    const before = this.#run;
    this.#run = await observeRun(this.inspection.fleet, this.#merged().machines).catch(() => before);
    this.#isDue ||= this.#run?.state !== before?.state;
  }

  #samples(): LatestSamples {
    const nowMs = Date.now();
    const samples = { nowMs, ...this.#links.machines.latest(), api: this.#links.api.latest() };
    if (hasEtcdLeader(samples)) this.#leaderSeenMs = nowMs;
    return { ...samples, leaderSeenMs: this.#leaderSeenMs };
  }

  #merged(): Observation {
    const { fleet, observed } = this.inspection;
    return { ...mergeSamples(fleet.spec, observed, this.#samples()), run: mergeRuns(observed.run, this.#run) };
  }

  #compose(observed: Observation): ClusterState {
    const { fleet, evidence, backupKey, atMs } = this.inspection;
    const inspectedAgoMs = Date.now() - atMs;
    const isOld = inspectedAgoMs > scaled(OUTDATED_MS);
    const outdated = this.#inspectionProblem ?? (isOld ? 'the full inspection does not finish' : undefined);
    return {
      ...buildClusterState(fleet.spec, observed, evidence),
      assessment: isPresent(observed.kube) ? this.#assessment.latest() : API_DOWN,
      alerts: this.#links.alerts.latest(),
      backupKey,
      inspectedAgoMs,
      outdated,
      settingsProblem: this.#settingsProblem,
    };
  }

  /** Notifies listeners when something has changed, or always with `isRefresh`. */
  #show(isRefresh = false): void {
    if (this.#ctx.signal.aborted) return;
    const picture = this.#compose(this.#merged());
    if (picture.status.quorum.survives !== this.picture.status.quorum.survives) this.#survivesSinceMs = Date.now();
    const since = this.#survivesSinceMs;
    this.picture = { ...picture, ...(since === undefined ? {} : { survivesSinceMs: since }) };
    const now = stateFingerprint(this.picture);
    const isNew = now !== this.#essence;
    this.#essence = now;
    if (isNew || isRefresh) this.listeners.tell({ type: 'picture', data: this.picture });
    this.#isStale ||= isNew;
  }

  /** Delays the update briefly, to batch the responses of all machines into one picture. */
  #showSoon(): void {
    this.#showing ??= setTimeout(() => {
      this.#showing = undefined;
      this.#show();
    }, SOON_MS);
  }

  #addPoints(): void {
    const { machines } = this.#links.machines.latest();
    const { spec } = this.inspection.fleet;
    const members = etcdMachines(spec).map(({ name }) => [name, memberSampleOf(machines[name])] as const);
    const { latencyMs } = this.#links.api.latest();
    const round: SampleRound = { t: Date.now(), members: Object.fromEntries(members), latencyMs };
    const points = pointsOf(round, this.#round);
    this.#round = round;
    this.series = appendPoints(this.series, points, round.t);
    this.listeners.tell({ type: 'points', data: points });
  }

  /** A file that is being edited may be invalid for a while, so the last valid settings stay. */
  async #readFleet(): Promise<Fleet> {
    try {
      const fleet = await this.#source.read(this.#ctx);
      this.#settingsProblem = undefined;
      return fleet;
    } catch (error) {
      this.#settingsProblem = messageOf(error);
      return this.inspection.fleet;
    }
  }

  async #refresh(): Promise<void> {
    if (this.#isObserving) return;
    this.#isObserving = true;
    this.#isStale = false;
    this.#isDue = false;
    try {
      await this.#adopt(await inspectFully(this.#ctx, await this.#readFleet()));
      this.#inspectionProblem = undefined;
    } catch (error) {
      // The next inspection tries again.
      this.#inspectionProblem = firstLine(messageOf(error));
    } finally {
      this.#isObserving = false;
      this.#triedAtMs = Date.now();
    }
    // Changes that the inspection itself found do not trigger another inspection.
    const isStale = this.#isStale;
    this.#show(true);
    this.#isStale = isStale;
  }

  async #adopt(next: Inspection): Promise<void> {
    // An older sample of the nodes would override the inspection.
    await this.#links.api.askNodes();
    if (this.#ctx.signal.aborted) return;
    const { fleet, observed } = this.inspection;
    // When no member answers, the earlier list still applies.
    const isListKept = isPresent(observed.etcd) && isUnread(next.observed.etcd);
    this.inspection = isListKept ? { ...next, observed: { ...next.observed, etcd: observed.etcd } } : next;
    if (next.fleet !== fleet) {
      this.#disconnect();
      this.#links = this.#connect(next.fleet);
    } else if (this.#links.api.latest().endpoint?.ready !== true) await this.#links.api.renew();
  }
}
