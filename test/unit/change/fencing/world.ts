// Machines, Kubernetes and people, as the fence watcher's decision meets them. It knows the truth behind the evidence.
import {
  type Decision,
  decide,
  type Evidence,
  isAction,
  progressBefore,
  type WatchedNode,
} from '../../../../src/change/fencing/decide.ts';
import type { Progress } from '../../../../src/change/fencing/records.ts';

export const AFTER_MS = 30_000;
const GRACE_MS = 17_000;

export interface Box {
  readonly name: string;
  readonly zone?: string;
  readonly isWorker: boolean;
  /** no-kubelet: it answers. only-etcd: nothing but its member does. dead: hung or cut off, with power. */
  state: 'up' | 'no-kubelet' | 'only-etcd' | 'dead' | 'off';
  offBy?: 'watcher' | 'button' | 'shutdown';
  /** Since its last heartbeat. */
  silentMs: number;
  boots: number;
  reportedBoots: number;
  isCordoned: boolean;
  isDeviceDown: boolean;
  fence?: { readonly by: 'watcher' | 'person'; readonly boot: string };
  progress?: Progress;
  refused: string[];
  /** When a watcher cut its power. */
  readonly cuts: number[];
}

export class World {
  nowMs = 0;
  isOtherRun = false;
  isWatcherCutOff = false;
  readonly boxes: readonly Box[];
  readonly log: string[] = [];
  /** Called before each effect of a watcher. */
  before: (effect: 'off' | 'taint' | 'on' | 'unfence', box: Box) => void = () => {};

  constructor(planes: number, workers: number, zones: number) {
    const group = (stem: string, length: number) =>
      Array.from(
        { length },
        (_, index): Box => ({
          ...{
            name: `${stem}${index + 1}`,
            zone: zones === 0 ? undefined : `z${index % zones}`,
            isWorker: stem === 'w',
          },
          ...{ state: 'up', silentMs: 0, boots: 0, reportedBoots: 0, isCordoned: false, isDeviceDown: false },
          ...{ refused: [], cuts: [] },
        }),
      );
    this.boxes = [...group('cp', planes), ...group('w', workers)];
  }

  box(name: string): Box {
    return this.boxes.find((one) => one.name === name) as Box;
  }

  isUnreachable = ({ silentMs }: Box): boolean => silentMs >= GRACE_MS;
  votes = ({ isWorker, state }: Box): boolean => !isWorker && state !== 'dead' && state !== 'off';

  hasQuorum(): boolean {
    return this.boxes.filter(this.votes).length * 2 > this.boxes.filter(({ isWorker }) => !isWorker).length;
  }

  pass(ms: number): void {
    this.nowMs += ms;
    for (const box of this.boxes) {
      if (box.state === 'up') Object.assign(box, { silentMs: 0, reportedBoots: box.boots, refused: [] });
      else box.silentMs += ms;
    }
  }

  boot(box: Box): void {
    Object.assign(box, { state: 'up', offBy: undefined, boots: box.boots + 1 });
  }

  /** One round of a watcher, which is killed after `steps` writes and switches. */
  round(steps = Number.POSITIVE_INFINITY): void {
    let nodes: readonly WatchedNode[] | undefined;
    for (const box of this.boxes) {
      nodes ??= this.boxes.map((one) => this.#node(one));
      const situation = { nowMs: this.nowMs, afterMs: AFTER_MS, nodes };
      const node = this.#node(box);
      const first = decide(situation, node);
      if (isAction(first)) throw new Error(`${first.action} without evidence`);
      const decision = first.action === 'check' ? decide(situation, node, this.#evidence(box)) : first;
      if (decision.action === 'refuse') box.refused.push(decision.reason);
      const planned = decision.action === 'fence' ? progressBefore(situation, node, decision) : box.progress;
      const effects = planned === undefined || !isAction(decision) ? [] : this.#effects(box, decision, planned);
      for (const effect of effects.slice(0, steps)) effect();
      if (effects.length > steps) return;
      if (effects.length > 0) nodes = undefined;
    }
  }

  #effects(box: Box, { action }: Decision, progress: Omit<Progress, 'at'>): readonly (() => void)[] {
    const write = (step: Progress['step']) => () => {
      box.progress = { ...progress, step, at: new Date(this.nowMs).toISOString() };
    };
    const effect = (name: Parameters<World['before']>[0], isNeeded: () => boolean, change: () => unknown) => () => {
      if (!isNeeded()) return;
      this.before(name, box);
      this.log.push(`${box.name} ${name}`);
      change();
    };
    const cut = () => Object.assign(box, { state: 'off', offBy: 'watcher' }).cuts.push(this.nowMs);
    const off = effect('off', () => box.state !== 'off', cut);
    const fence = { by: 'watcher', boot: `boot-${box.reportedBoots}` };
    const taint = effect(
      'taint',
      () => true,
      () => Object.assign(box, { fence }),
    );
    const on = effect(
      'on',
      () => progress.restarts && box.state === 'off',
      () => this.boot(box),
    );
    const unfence = effect(
      'unfence',
      () => true,
      () => Object.assign(box, { fence: undefined }),
    );
    if (action === 'fence') return [write('off'), off, taint, on, write('boot')];
    if (action === 'start') return [on, write('boot')];
    if (action === 'unfence') return [unfence, write(undefined)];
    return action === 'close' ? [write(undefined)] : [];
  }

  #node(box: Box): WatchedNode {
    const { name, zone, isWorker, isCordoned, progress, refused, fence } = box;
    return {
      name,
      zone,
      isWorker,
      isCordoned,
      progress,
      refused,
      control: 'off-and-on',
      isReady: !this.isUnreachable(box),
      unreachableMs: this.isUnreachable(box) ? box.silentMs - GRACE_MS : undefined,
      bootId: `boot-${box.reportedBoots}`,
      isFenced: fence !== undefined,
      fencedBoot: fence?.boot,
      wasShutDown: box.offBy === 'shutdown',
    };
  }

  #evidence(box: Box): Evidence {
    const planes = this.boxes.filter(({ isWorker }) => !isWorker);
    const isAlive = box.state === 'up' || box.state === 'no-kubelet';
    return {
      noQuorum: this.isWatcherCutOff || !this.hasQuorum() ? 'no quorum' : undefined,
      otherRun: this.isOtherRun ? 'up' : undefined,
      votes: { voters: planes.map((one) => ({ name: one.name, up: this.votes(one) })), learners: [], plannedDown: [] },
      signs: isAlive && !this.isWatcherCutOff ? ['it runs commands'] : [],
      power: box.isDeviceDown ? { error: 'timed out' } : box.state === 'off' ? 'off' : 'on',
    };
  }
}
