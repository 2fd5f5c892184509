// Keeps a picture of a cluster fresh at little cost: a full inspection each minute and after each change, and cheap
// probes in between (docs/guides/dashboard.md has the costs). Components that are down never throw.

import { API_DOWN } from '../../assess/summary.ts';
import { refuseForeignCluster } from '../../cluster/machines/foreign.ts';
import { inspect } from '../../cluster/observe/inspect-cluster.ts';
import type { Observation } from '../../cluster/observed.ts';
import type { Context } from '../../core/context.ts';
import { isPresent } from '../../core/reading.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { etcdMachines } from '../../spec/types.ts';
import { type AssessmentWatch, watchAssessment } from './assessment.ts';
import { buildClusterState, stateFingerprint } from './compose.ts';
import { type Limits, readLimits, withLimits } from './limits.ts';
import { watchAlerts } from './links/alerts.ts';
import { watchApi } from './links/api.ts';
import { watchMachines } from './links/machines.ts';
import { hasEtcdLeader, type LatestSamples, mergeSamples } from './merge.ts';
import type { ClusterState, Point } from './picture.ts';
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

/** Runs until it is closed or its context aborts. */
export interface Watch extends ClusterStateSource {
  close(): void;
}

/** Throws only ABORTED and FOREIGN_MACHINE: components that are down are reported in the picture. */
export async function watchCluster(ctx: Context, fleet: Fleet): Promise<Watch> {
  const controller = new AbortController();
  // Commands that run every second are not worth an event.
  const own: Context = { ...ctx, emit: () => {}, signal: AbortSignal.any([ctx.signal, controller.signal]) };
  const whole = await inspect(own, fleet);
  refuseForeignCluster(fleet.spec, whole);
  const watcher = new Watcher(own, fleet, whole, await readLimits(own, fleet, whole));
  own.signal.addEventListener('abort', () => watcher.end(), { once: true });
  watcher.begin();
  return {
    current: () => watcher.picture,
    series: () => watcher.series,
    activity: () => watcher.runs?.recent() ?? [],
    subscribe: watcher.listeners.subscribe,
    close: () => controller.abort(),
  };
}

class Watcher {
  readonly listeners = makeListeners();
  picture: ClusterState;
  series: readonly Point[] = [];
  runs: RunFollower | undefined;
  #ctx: Context;
  #fleet: Fleet;
  #machines: ReturnType<typeof watchMachines>;
  #api: ReturnType<typeof watchApi>;
  #alerts: ReturnType<typeof watchAlerts>;
  #assessment: AssessmentWatch;
  #whole: Observation;
  #limits: Limits;
  #wholeAtMs = Date.now();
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

  constructor(ctx: Context, fleet: Fleet, whole: Observation, limits: Limits) {
    this.#limits = limits;
    this.#ctx = ctx;
    this.#fleet = fleet;
    this.#whole = whole;
    this.#machines = watchMachines(ctx, fleet, () => this.#showSoon());
    this.#api = watchApi(ctx, fleet);
    this.#alerts = watchAlerts(ctx, fleet);
    this.#assessment = watchAssessment(ctx, fleet, () => this.#showSoon());
    this.picture = this.#compose(whole);
    this.#essence = stateFingerprint(this.picture);
  }

  begin(): void {
    void this.#api.renew();
    this.#assessment.ask(this.#whole);
    this.runs = followRuns(this.#fleet.spec.name, this.listeners.tell);
    this.#timer = setInterval(() => void this.#onBeat(), BEAT_MS);
  }

  end(): void {
    clearInterval(this.#timer);
    clearTimeout(this.#showing);
    for (const part of [this.#machines, this.#api, this.#alerts, this.runs]) part?.close();
  }

  async #onBeat(): Promise<void> {
    const beat = this.#beat++;
    const isDue = (beats: number) => beat % beats === 0;
    if (isDue(SAMPLE_BEATS) && beat > 0) this.#addPoints();
    if (isDue(SAMPLE_BEATS)) void this.#api.askLease().then(() => this.#showSoon());
    if (isDue(NODES_BEATS)) void this.#api.askNodes();
    if (isDue(ALERTS_BEATS)) this.#alerts.ask();
    this.#assessment.ask(this.#whole);
    await this.#machines.ask(isDue(SAMPLE_BEATS));
    this.#show(isDue(REFRESH_BEATS));
    const sinceMs = Date.now() - this.#wholeAtMs;
    if (sinceMs > (this.#isStale ? WHOLE_AFTER_CHANGE_MS : WHOLE_MS)) void this.#refresh();
  }

  #samples(): LatestSamples {
    const nowMs = Date.now();
    const samples = { nowMs, ...this.#machines.latest(), api: this.#api.latest() };
    if (hasEtcdLeader(samples)) this.#leaderSeenMs = nowMs;
    return { ...samples, leaderSeenMs: this.#leaderSeenMs };
  }

  #compose(observed: Observation): ClusterState {
    const assessment = isPresent(observed.kube) ? this.#assessment.latest() : API_DOWN;
    const picture = buildClusterState(this.#fleet.spec, observed, this.#alerts.latest());
    return withLimits({ ...picture, assessment }, this.#limits);
  }

  /** Notifies listeners when something has changed, or always with `isRefresh`. */
  #show(isRefresh = false): void {
    if (this.#ctx.signal.aborted) return;
    const picture = this.#compose(mergeSamples(this.#fleet.spec, this.#whole, this.#samples()));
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
    const { machines } = this.#machines.latest();
    const members = etcdMachines(this.#fleet.spec).map(({ name }) => [name, memberSampleOf(machines[name])] as const);
    const { latencyMs } = this.#api.latest();
    const round: SampleRound = { t: Date.now(), members: Object.fromEntries(members), latencyMs };
    const points = pointsOf(round, this.#round);
    this.#round = round;
    this.series = appendPoints(this.series, points, round.t);
    this.listeners.tell({ type: 'points', data: points });
  }

  async #refresh(): Promise<void> {
    if (this.#isObserving) return;
    this.#isObserving = true;
    this.#isStale = false;
    try {
      const seen = await inspect(this.#ctx, this.#fleet);
      // When no member answers, the earlier list still applies.
      const { etcd } = this.#whole;
      this.#whole = isPresent(etcd) && !isPresent(seen.etcd) ? { ...seen, etcd } : seen;
      if (this.#api.latest().endpoint?.ready !== true) await this.#api.renew();
      this.#limits = await readLimits(this.#ctx, this.#fleet, seen);
    } catch {
      // The next inspection tries again.
    } finally {
      this.#isObserving = false;
      this.#wholeAtMs = Date.now();
    }
    // Changes that the inspection itself found do not trigger another inspection.
    const isStale = this.#isStale;
    this.#show();
    this.#isStale = isStale;
  }
}
