// `quorate node fence --watch`: a loop that fences and restarts machines that are dead or cannot work.

import { dryRunRecords, readRecords } from '../change/fencing/records.ts';
import { operatorName } from '../change/records/history.ts';
import { releaseWatcherLease } from '../cluster/fencing/fence-watcher.ts';
import type { KubeClient } from '../cluster/kube/client.ts';
import type { Context } from '../core/context.ts';
import { hasCode, messageOf } from '../core/errors.ts';
import { findByName } from '../core/per-object.ts';
import { withOwnSignal } from '../core/processes/own-signal.ts';
import { count } from '../core/terminal/format.ts';
import { firstLine } from '../core/text.ts';
import { timeoutSignal } from '../core/time/time-factor.ts';
import { formatDuration, sleep, throwIfAborted } from '../core/time/wait.ts';
import type { Fleet } from '../machines/fleet.ts';
import { act, type Case, isSameCase } from './act.ts';
import { Checks } from './checks.ts';
import { type Decision, decide, isAction, type Refusal } from './decide.ts';
import { gatherBriefEvidence, gatherEvidence } from './evidence.ts';
import { publishWatcherState } from './heartbeat.ts';
import { PeriodicTask } from './periodic-task.ts';
import { Reporter, type WatchReport } from './report.ts';
import { type Sample, type SampledNode, Sampler } from './situation.ts';

/** A round reads every node, so it takes longer with their number. */
const ROUND_MS = { least: 1_000, perMachine: 20, most: 10_000 };
const SETTLE_MS = 300;
const BEAT_MS = 10_000;
const DISKS_MS = 10_000;
const CHECKS_MS = 60_000;
/** Larger clusters are read less often, but often enough to see a kubelet announce its shutdown. */
const MACHINES_AT_FULL_PACE = 100;
const MAX_STRETCH = 5;
/** Between two examinations of a node. It doubles with each action that fails. */
const RECHECK_MS = 10_000;
const MAX_DOUBLINGS = 4;
const RELEASE_DEADLINE_MS = 5_000;

export interface WatchOptions {
  readonly afterMs: number;
  /** A shorter time for a machine that its device reports as off. Without it, a BMC's "off" skips no wait either. */
  readonly offAfterMs?: number;
  readonly isDryRun: boolean;
  /** Called every BEAT_MS, so that an edit of cluster.yaml applies. While it throws, nothing is fenced. */
  open(): Promise<Fleet>;
  connect(ctx: Context, fleet: Fleet): Promise<KubeClient>;
  onReport(report: WatchReport): void;
}

/** Returns when `ctx` aborts. */
export function watchNodes(ctx: Context, options: WatchOptions): Promise<void> {
  return new Watcher(ctx, options).run();
}

/** A node stays Ready for a while without heartbeats. */
const isWell = ({ isReady, lateness }: SampledNode): boolean => isReady && lateness === undefined;

/** Throws ABORTED. */
function refusalFor(ctx: Context, error: unknown): Refusal {
  throwIfAborted(ctx);
  return {
    action: 'refuse',
    reason: hasCode(error, 'LOCKED') ? 'other-run' : 'failed',
    why: firstLine(messageOf(error)),
  };
}

class Watcher {
  readonly #ctx: Context;
  readonly #options: WatchOptions;
  readonly #sampler: Sampler;
  readonly #reporter: Reporter;
  readonly #checks: Checks;
  readonly #tasks = {
    round: new PeriodicTask(),
    checks: new PeriodicTask(),
    disks: new PeriodicTask(),
    power: new PeriodicTask(),
  };
  readonly #pauses = new Map<string, { readonly untilMs: number; readonly failures: number }>();
  #fleet: Fleet | undefined;
  #kube: KubeClient | undefined;
  #wake = new AbortController();
  #beatMs = Number.NEGATIVE_INFINITY;
  #state: 'new' | 'watching' | { readonly since: Date; readonly why: string } = 'new';

  constructor(ctx: Context, options: WatchOptions) {
    this.#ctx = ctx;
    this.#options = options;
    this.#sampler = new Sampler(options.afterMs, options.isDryRun ? dryRunRecords() : readRecords);
    this.#reporter = new Reporter(ctx, options.onReport, options.isDryRun);
    this.#checks = new Checks(this.#reporter);
  }

  /** Nodes are read also while a round waits for a device, so that no shutdown and no heartbeat is missed. */
  async run(): Promise<void> {
    const { round, checks, disks, power } = this.#tasks;
    const { offAfterMs } = this.#options;
    while (!this.#ctx.signal.aborted) {
      // A sample from before the end of a task lacks what that task has recorded.
      const idle = Object.values(this.#tasks).filter(({ isRunning }) => !isRunning);
      const sample = await this.#poll().catch((error: unknown) => this.#pause(error));
      const machines = this.#fleet?.machines.length ?? 0;
      const stretch = Math.min(MAX_STRETCH, Math.max(1, machines / MACHINES_AT_FULL_PACE));
      const start = (task: PeriodicTask, intervalMs: number, work: (ctx: Context) => Promise<void>): void => {
        if (idle.includes(task)) task.startIfDue(intervalMs * stretch, () => this.#orPause(work));
      };
      if (sample !== undefined) {
        start(round, 0, (ctx) => this.#round(ctx, sample));
        start(checks, CHECKS_MS, (ctx) => this.#checks.run(ctx, sample));
        start(disks, DISKS_MS, (ctx) => this.#sampler.readDisks(ctx, sample));
        if (offAfterMs !== undefined) start(power, 0, (ctx) => this.#readPowerEarly(ctx, sample, offAfterMs));
      }
      await this.#sleep(Math.min(ROUND_MS.most, Math.max(ROUND_MS.least, machines * ROUND_MS.perMachine)));
    }
    await Promise.all(Object.values(this.#tasks).map((task) => task.finished()));
    await this.#release().catch(() => {});
  }

  async #sleep(ms: number): Promise<void> {
    await withOwnSignal([this.#ctx.signal, this.#wake.signal], (signal) => sleep(ms, { signal })).catch(() => {});
    this.#wake = new AbortController();
  }

  async #readPowerEarly(ctx: Context, { nodes }: Sample, offAfterMs: number): Promise<void> {
    if (await this.#sampler.earlyPower.read(ctx, nodes, offAfterMs, performance.now())) this.#wake.abort();
  }

  async #orPause(work: (ctx: Context) => Promise<void>): Promise<void> {
    try {
      await withOwnSignal([this.#ctx.signal], (signal) => work({ ...this.#ctx, signal }));
    } catch (error) {
      this.#pause(error);
    }
  }

  async #reopen(): Promise<Fleet> {
    const fleet = await this.#options.open();
    if (fleet === this.#fleet) return fleet;
    // An edit may have changed the endpoint or a device.
    this.#fleet = fleet;
    this.#kube = undefined;
    this.#tasks.checks.makeDue();
    return fleet;
  }

  async #sample(): Promise<Sample> {
    const fleet = this.#fleet ?? (await this.#reopen());
    if (this.#kube === undefined || this.#kube.isBroken()) this.#kube = await this.#options.connect(this.#ctx, fleet);
    return this.#sampler.sample(fleet, this.#kube);
  }

  async #poll(): Promise<Sample> {
    const nowMs = performance.now();
    const isDue = nowMs - this.#beatMs >= BEAT_MS;
    if (isDue) await this.#reopen();
    const sample = await this.#sample();
    if (isDue && !this.#options.isDryRun) await publishWatcherState(this.#ctx, sample, this.#checks.cover(sample));
    if (isDue) this.#beatMs = nowMs;
    if (this.#state !== 'watching') await this.#resume(sample);
    return sample;
  }

  #pause(error: unknown): undefined {
    if (this.#ctx.signal.aborted) return;
    this.#sampler.forget();
    // The credentials may have expired.
    this.#kube = undefined;
    if (typeof this.#state === 'object') return;
    const why = firstLine(messageOf(error));
    this.#state = { since: new Date(), why };
    this.#reporter.say({ event: 'Paused', message: `nothing is fenced meanwhile: ${why}` });
  }

  async #resume({ kube, nodes, afterMs, nowMs }: Sample): Promise<void> {
    const before = this.#state;
    this.#state = 'watching';
    const switchable = nodes.filter(({ control }) => control !== 'none').length;
    const verb = this.#options.isDryRun ? 'would be' : 'is';
    const { offAfterMs } = this.#options;
    const ifOff =
      offAfterMs === undefined
        ? ''
        : `, or after ${formatDuration(offAfterMs)} if it is off, or at once if its BMC says so`;
    const message = `${switchable} of ${count(nodes.length, 'node')}; one that is unreachable for ${formatDuration(afterMs)} ${verb} fenced${ifOff}`;
    this.#reporter.say({ event: 'Watching', message });
    if (typeof before === 'object' && nowMs - before.since.getTime() >= afterMs)
      await this.#reporter.history(kube, 'refused', `paused since ${before.since.toISOString()}: ${before.why}`);
  }

  async #round(ctx: Context, sample: Sample): Promise<void> {
    const decisions = sample.nodes.map((node) => ({ ...decide(sample, node), node }));
    await this.#reporter.refusals(
      sample,
      decisions.filter((one) => one.action === 'refuse'),
    );
    for (const { node } of decisions.filter(({ action, node }) => action === 'wait' && isWell(node))) {
      this.#pauses.delete(node.name);
      await this.#reporter.recovered(sample, node);
    }
    // A round examines one node, because the sample is outdated afterwards. Nodes take turns, so all dead nodes are
    // fenced before the first is restarted.
    const dueMs = ({ name }: SampledNode) => this.#pauses.get(name)?.untilMs ?? 0;
    const suspects = decisions.filter((one) => one.action === 'check');
    const [suspect] = suspects.sort((a, b) => dueMs(a.node) - dueMs(b.node));
    if (suspect === undefined || performance.now() < dueMs(suspect.node)) return;
    const { node, isBrief } = suspect;
    const decision = await (isBrief ? this.#examineBriefly(ctx, sample, node) : this.#examine(ctx, sample, node));
    if (decision.action === 'refuse') await this.#reporter.refusals(sample, [{ ...decision, node }]);
    if (decision.action === 'unfence') this.#tasks.checks.makeDue();
  }

  async #examine(ctx: Context, sample: Sample, node: SampledNode): Promise<Decision> {
    let { failures } = this.#pauses.get(node.name) ?? { failures: 0 };
    try {
      const evidence = await gatherEvidence(ctx, sample, node);
      this.#sampler.notePower(node.name, evidence.power);
      const decision = await this.#decideAndAct(ctx, { sample, node, evidence });
      if (decision.action === 'refuse' && decision.reason === 'busy') this.#sampler.noteBusy(node.name);
      if (isAction(decision)) failures = 0;
      return decision;
    } catch (error) {
      const refusal = refusalFor(ctx, error);
      if (refusal.reason === 'failed') failures = Math.min(failures + 1, MAX_DOUBLINGS);
      return refusal;
    } finally {
      this.#pauses.set(node.name, { untilMs: performance.now() + RECHECK_MS * 2 ** failures, failures });
    }
  }

  /** Each outage gets one brief examination. It starts no pause, which would delay the regular examination. */
  async #examineBriefly(ctx: Context, before: Sample, suspect: SampledNode): Promise<Decision> {
    const { name } = suspect;
    let isShared = false;
    try {
      const evidence = await gatherBriefEvidence(ctx, before, suspect);
      // The checks record a device as wrong if it goes on to report "off".
      if (evidence.signs.length > 0) this.#tasks.checks.makeDue();
      const sample = await this.#settledSample(ctx, name);
      const node = findByName(sample.nodes, name);
      // Kubelets whose API server was on that machine are late for a while too.
      isShared = node?.lateness === 'shared' && evidence.signs.length === 0;
      if (node === undefined || !isSameCase(node, suspect)) return { action: 'wait' };
      return await this.#decideAndAct(ctx, { sample, node, evidence });
    } catch (error) {
      return refusalFor(ctx, error);
    } finally {
      if (!isShared) this.#sampler.earlyPower.requireUnreachable(name);
    }
  }

  /** Within about one renewal interval, each other node either renews its Lease or is late too. */
  async #settledSample(ctx: Context, name: string): Promise<Sample> {
    for (;;) {
      const sample = await this.#sample();
      if (findByName(sample.nodes, name)?.lateness !== 'first') return sample;
      await sleep(SETTLE_MS, ctx);
    }
  }

  async #decideAndAct(ctx: Context, { sample, node, evidence }: Omit<Case, 'reporter'>): Promise<Decision> {
    const decision = decide(sample, node, evidence);
    if (!isAction(decision)) return decision;
    if (this.#options.isDryRun) {
      await this.#reporter.wouldDo(sample, node, decision, evidence.switches[0]?.title);
      return { action: 'wait' };
    }
    return act(ctx, { reporter: this.#reporter, sample, node, evidence }, async () => {
      if (node.fault !== undefined) await this.#sampler.readDisks(ctx, sample);
      return this.#sample();
    });
  }

  async #release(): Promise<void> {
    if (this.#options.isDryRun || this.#fleet === undefined || this.#state !== 'watching') return;
    const own = { ...this.#ctx, signal: timeoutSignal(RELEASE_DEADLINE_MS) };
    await releaseWatcherLease(await this.#options.connect(own, this.#fleet), operatorName());
  }
}
