// `quorate node fence --watch`: a loop that fences and restarts the machines of unreachable nodes.
import type { KubeClient } from '../../cluster/kube/client.ts';
import { releaseWatcherLease } from '../../cluster/kube/fence-watcher.ts';
import type { Context } from '../../core/context.ts';
import { hasCode, messageOf } from '../../core/errors.ts';
import { count } from '../../core/terminal/format.ts';
import { firstLine } from '../../core/text.ts';
import { timeoutSignal } from '../../core/time-factor.ts';
import { formatDuration, sleep, throwIfAborted } from '../../core/wait.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { operatorName } from '../engine/history.ts';
import { act } from './act.ts';
import { type Decision, decide, isAction } from './decide.ts';
import { beat } from './heartbeat.ts';
import { Reporter, type WatchReport } from './report.ts';
import { gatherEvidence, type Sample, type SampledNode, Sampler } from './situation.ts';

const ROUND_MS = 2_000;
/** Large clusters are read less often, but within the time that a node shows its shutdown. */
const LONGEST_ROUND_MS = 10_000;
const ROUND_MS_PER_MACHINE = 20;
const BEAT_MS = 10_000;
/** Between two checks of a node that was refused. It doubles with each action that fails. */
const RECHECK_MS = 10_000;
const RELEASE_DEADLINE_MS = 5_000;

export interface WatchOptions {
  readonly afterMs: number;
  readonly isDryRun: boolean;
  /** Called again and again, so that an edit of cluster.yaml applies. While it throws, nothing is fenced. */
  open(): Promise<Fleet>;
  connect(ctx: Context, fleet: Fleet): Promise<KubeClient>;
  onReport(report: WatchReport): void;
}

/** Returns when `ctx` aborts. */
export function watchNodes(ctx: Context, options: WatchOptions): Promise<void> {
  return new Watcher(ctx, options).run();
}

class Watcher {
  readonly #ctx: Context;
  readonly #options: WatchOptions;
  readonly #sampler: Sampler;
  readonly reporter: Reporter;
  readonly #pauses = new Map<string, { readonly untilMs: number; readonly failures: number }>();
  #fleet: Fleet | undefined;
  #kube: KubeClient | undefined;
  #beatMs = Number.NEGATIVE_INFINITY;
  #state: 'new' | 'watching' | { readonly since: Date; readonly why: string } = 'new';

  constructor(ctx: Context, options: WatchOptions) {
    this.#ctx = ctx;
    this.#options = options;
    this.#sampler = new Sampler(options.afterMs, options.isDryRun);
    this.reporter = new Reporter(ctx, options.onReport, options.isDryRun);
  }

  /** Nodes are read also while a round waits for a device, so that no shutdown and no heartbeat is missed. */
  async run(): Promise<void> {
    const ctx = this.#ctx;
    let round: Promise<void> | undefined;
    while (!ctx.signal.aborted) {
      const wasIdle = round === undefined;
      const sample = await this.#poll().catch((error: unknown) => this.#pause(error));
      if (sample !== undefined && wasIdle)
        round = this.#round(sample)
          .catch((error: unknown) => this.#pause(error))
          .finally(() => {
            round = undefined;
          });
      const pauseMs = ROUND_MS_PER_MACHINE * (this.#fleet?.machines.length ?? 0);
      await sleep(Math.min(LONGEST_ROUND_MS, Math.max(ROUND_MS, pauseMs)), ctx).catch(() => {});
    }
    await round;
    await this.#release().catch(() => {});
  }

  async resample(): Promise<Sample> {
    this.#fleet ??= await this.#options.open();
    if (this.#kube === undefined || this.#kube.isBroken())
      this.#kube = await this.#options.connect(this.#ctx, this.#fleet);
    return this.#sampler.sample(this.#fleet, this.#kube);
  }

  async #poll(): Promise<Sample> {
    const nowMs = performance.now();
    const isDue = nowMs - this.#beatMs >= BEAT_MS;
    if (isDue) this.#fleet = await this.#options.open();
    const sample = await this.resample();
    if (isDue && !this.#options.isDryRun) await beat(this.#ctx, sample);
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
    this.reporter.say({ event: 'Paused', message: `nothing is fenced meanwhile: ${why}` });
  }

  async #resume({ kube, nodes, afterMs, nowMs }: Sample): Promise<void> {
    const before = this.#state;
    this.#state = 'watching';
    const covered = nodes.filter(({ control }) => control !== 'none').length;
    const verb = this.#options.isDryRun ? 'would be' : 'is';
    const message = `${covered} of ${count(nodes.length, 'node')}; one that is unreachable for ${formatDuration(afterMs)} ${verb} fenced`;
    this.reporter.say({ event: 'Watching', message });
    if (typeof before === 'object' && nowMs - before.since.getTime() >= afterMs)
      await this.reporter.history(kube, 'refused', `paused since ${before.since.toISOString()}: ${before.why}`);
  }

  async #round(sample: Sample): Promise<void> {
    const decisions = sample.nodes.map((node) => ({ ...decide(sample, node), node }));
    await this.reporter.refusals(
      sample,
      decisions.filter((one) => one.action === 'refuse'),
    );
    for (const { node } of decisions.filter(({ action, node }) => action === 'wait' && node.isReady)) {
      this.#pauses.delete(node.name);
      await this.reporter.recovered(sample, node);
    }
    // One check in a round, because it outdates the sample. Nodes take turns.
    const dueMs = ({ name }: SampledNode) => this.#pauses.get(name)?.untilMs ?? 0;
    const suspects = decisions.flatMap(({ action, node }) => (action === 'check' ? node : []));
    const [node] = suspects.sort((a, b) => dueMs(a) - dueMs(b));
    if (node === undefined || performance.now() < dueMs(node)) return;
    const decision = await this.#check(sample, node);
    if (decision.action === 'refuse') await this.reporter.refusals(sample, [{ ...decision, node }]);
  }

  async #check(sample: Sample, node: SampledNode): Promise<Decision> {
    let { failures } = this.#pauses.get(node.name) ?? { failures: 0 };
    try {
      const evidence = await gatherEvidence(this.#ctx, sample, node);
      const decision = decide(sample, node, evidence);
      if (!isAction(decision)) return decision;
      if (!this.#options.isDryRun) return await act(this.#ctx, this, sample, node.name, evidence);
      this.reporter.wouldDo(node, decision);
      return decision;
    } catch (error) {
      throwIfAborted(this.#ctx);
      const why = firstLine(messageOf(error));
      if (hasCode(error, 'LOCKED')) return { action: 'refuse', reason: 'other-run', why };
      failures += 1;
      return { action: 'refuse', reason: 'failed', why };
    } finally {
      this.#pauses.set(node.name, { untilMs: performance.now() + RECHECK_MS * 2 ** failures, failures });
    }
  }

  async #release(): Promise<void> {
    if (this.#options.isDryRun || this.#fleet === undefined || this.#state !== 'watching') return;
    const own = { ...this.#ctx, signal: timeoutSignal(RELEASE_DEADLINE_MS) };
    await releaseWatcherLease(await this.#options.connect(own, this.#fleet), operatorName());
  }
}
