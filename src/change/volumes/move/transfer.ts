// The copies of one move: while its pods run, and after they have stopped.
import { readMachineFacts } from '../../../cluster/machines/machine-facts.ts';
import { evictPod, hasEnded, podsOnNode } from '../../../cluster/pods/pods.ts';
import type { Move } from '../../../cluster/volumes/move-progress.ts';
import type { Context } from '../../../core/context.ts';
import { QuorateError } from '../../../core/errors.ts';
import { scaled } from '../../../core/time/time-factor.ts';
import { waitFor } from '../../../core/time/wait.ts';
import type { Machine } from '../../../machines/machine.ts';
import { installPackages } from '../../../machines/packages/packages.ts';
import { proxyVariables } from '../../../node/containerd/proxy.ts';
import missingCommands from '../../../node/scripts/missing-commands.sh';
import { runScript } from '../../../node/scripts/script.ts';
import { drainDeadline } from '../../applications/paced-drain.ts';
import type { Toolbox } from '../../plan/toolbox.ts';
import { type Report, VolumeCopy } from './copy.ts';
import { sourceOf, targetOf } from './finish.ts';
import { onSite } from './host.ts';
import { claimsText } from './record.ts';
import { readEviction, whyNoRoom } from './target-disk.ts';
import { usesVolumes } from './users.ts';

/** The programs have the names of their packages. */
const PROGRAMS = ['rsync', 'socat'];
const CATCH_UPS = 5;
/**
 * Copying goes on while the last round took at least SHORT_ROUND_MS, and at most SHRINKING times as long as the round
 * before it.
 */
const SHORT_ROUND_MS = 5_000;
const SHRINKING = 0.75;
const PROGRESS_MS = 1_000;
/** Logs show only the first state of a condition. */
const NOTE_MS = 60_000;

export async function missingPrograms(ctx: Context, host: Machine): Promise<readonly string[]> {
  return (await runScript(ctx, host, missingCommands, PROGRAMS)).stdout.match(/\S+/g) ?? [];
}

/** Its methods throw VOLUME_NOT_MOVED, and the errors of machines and of the API. */
export class Transfer {
  readonly #tools: Toolbox;
  readonly #move: Move;
  readonly #copies: readonly VolumeCopy[];

  constructor(tools: Toolbox, move: Move) {
    this.#tools = tools;
    this.#move = move;
    this.#copies = move.volumes.map(
      (one) => new VolumeCopy(sourceOf(tools.fleet, move, one), targetOf(tools.fleet, move, one)),
    );
  }

  async installPrograms(ctx: Context): Promise<void> {
    const { fleet, bundle } = this.#tools;
    for (const host of [this.#move.source, this.#move.target].map((name) => fleet.machine(name))) {
      const missing = await missingPrograms(ctx, host);
      if (missing.length > 0)
        await installPackages(
          ctx,
          host,
          await readMachineFacts(ctx, host),
          missing,
          proxyVariables(fleet.spec),
          bundle,
        );
    }
  }

  async copyWhileInUse(ctx: Context): Promise<void> {
    const { target, volumes } = this.#move;
    await this.#round(ctx, 'liveRound', `${target} has a first copy of ${claimsText(volumes)}`);
    let beforeMs = Number.POSITIVE_INFINITY;
    for (let round = 0; round < CATCH_UPS; round++) {
      const tookMs = await this.#round(ctx, 'liveRound', `${target} has caught up with ${claimsText(volumes)}`);
      if (tookMs < SHORT_ROUND_MS || tookMs > SHRINKING * beforeMs) return;
      beforeMs = tookMs;
    }
  }

  /** Checks the target's free space again, because other pods write to that disk too. */
  async whyNoRoom(ctx: Context): Promise<string | undefined> {
    const { target, volumes } = this.#move;
    const eviction = await readEviction(await this.#tools.kube(ctx), target);
    return whyNoRoom(ctx, this.#tools.fleet.machine(target), eviction, volumes);
  }

  /** From here on, no pod can mount the source. */
  async copyTheRest(ctx: Context): Promise<void> {
    const { fleet } = this.#tools;
    const move = this.#move;
    const { source, target, volumes } = move;
    for (const one of volumes)
      await onSite(ctx, sourceOf(fleet, move, one), 'hide', one.isCreatedIfMissing ? 'block' : 'plain');
    const isFinal = (error: unknown) => error instanceof QuorateError && error.code === 'MACHINE_UNREACHABLE';
    const wait = {
      condition: `${source} has unmounted ${claimsText(volumes)}`,
      deadlineMs: drainDeadline(this.#tools),
      isFinal,
    };
    await waitFor(ctx, wait, async () => {
      const users = await Promise.all(volumes.map((one) => onSite(ctx, sourceOf(fleet, move, one), 'users')));
      if (users.every((one) => one === '')) return true;
      // A pod that tolerates the cordon may have started again before the rename.
      const kube = await this.#tools.kube(ctx);
      const pods = (await podsOnNode(kube, source)).filter((pod) => usesVolumes(volumes)(pod) && !hasEnded(pod));
      const refusals = await Promise.all(pods.map((pod) => evictPod(kube, pod)));
      return refusals.find((one) => one !== undefined) ?? 'a process has it mounted';
    });
    await this.#round(ctx, 'lastRound', `${target} has the last changes of ${claimsText(volumes)}`);
  }

  /** Returns how long it took. */
  async #round(ctx: Context, kind: 'liveRound' | 'lastRound', condition: string): Promise<number> {
    const startMs = Date.now();
    const emit = (state: 'running' | 'ok' | 'failed', detail?: string) =>
      ctx.emit('condition.changed', { condition, state, detail, elapsedMs: Date.now() - startMs });
    let [shownMs, notedMs] = [0, startMs];
    const report: Report = (detail, isFrequent) => {
      if (isFrequent && Date.now() - shownMs < scaled(PROGRESS_MS)) return;
      shownMs = Date.now();
      emit('running', detail);
      if (shownMs - notedMs < NOTE_MS) return;
      notedMs = shownMs;
      ctx.emit('note', { text: `copying ${claimsText(this.#move.volumes)}: ${detail}` });
    };
    try {
      emit('running', 'listing files');
      for (const copy of this.#copies) await copy[kind](ctx, report);
    } catch (error) {
      emit('failed');
      throw error;
    }
    emit('ok');
    return Date.now() - startMs;
  }
}
