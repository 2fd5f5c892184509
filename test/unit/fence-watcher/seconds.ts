// The world second by second: kubelets renew their Leases, and the watcher reads them and asks devices early.
import { silentContext } from '../../../src/core/context.ts';
import { isDownOnPurpose } from '../../../src/fence-watcher/decide.ts';
import { EarlyPower } from '../../../src/fence-watcher/early-power.ts';
import { LateNodes } from '../../../src/fence-watcher/lateness.ts';
import { World } from './world.ts';

const INTERVAL_MS = 3_000;
const OFF_AFTER_MS = 10_000;
const STEP_MS = 100;
const ctx = silentContext();

export class Seconds {
  readonly world: World;
  /** Kubelets cannot renew. `unreadable`: the watcher's requests fail too. */
  api: 'up' | 'read-only' | 'unreadable' = 'up';
  /** As `w1 taint`, with the seconds since `begin`. */
  readonly effects: { readonly what: string; readonly seconds: number }[] = [];
  readonly #lateNodes = new LateNodes();
  readonly #earlyPower = new EarlyPower();
  readonly #renewed = new Map<string, number>();
  readonly #seed: number;
  #beganMs = 0;

  /** The seed shifts the kubelets' renewals, the watcher's rounds and the fault against each other. */
  constructor(seed: number, planes = 3) {
    this.#seed = seed;
    this.world = new World(planes, 3, 3);
    this.world.before = (effect, { name }) =>
      void this.effects.push({ what: `${name} ${effect}`, seconds: (this.world.nowMs - this.#beganMs) / 1000 });
  }

  /** The cluster is healthy, and its devices are trusted. */
  async begin(): Promise<this> {
    await this.world.checkDevices();
    await this.pass(10 + this.#seed * 0.7);
    this.#beganMs = this.world.nowMs;
    return this;
  }

  async pass(seconds: number): Promise<void> {
    const { world } = this;
    for (let step = 0; step < (seconds * 1000) / STEP_MS; step++) {
      world.pass(STEP_MS);
      for (const [index, { name, state }] of world.boxes.entries()) {
        const isDue = (world.nowMs + index * this.#seed * 700) % INTERVAL_MS === 0;
        if (isDue && state === 'up' && this.api === 'up') this.#renewed.set(name, world.nowMs);
      }
      if ((world.nowMs + this.#seed * 300) % 1000 === 0) await this.#round();
    }
  }

  async #round(): Promise<void> {
    const { world } = this;
    if (this.api === 'unreadable') {
      this.#earlyPower.keepOnly([]);
      return this.#lateNodes.forget();
    }
    const heartbeats = new Map(
      [...this.#renewed].map(([name, ms]) => [name, { renewedMs: ms, intervalMs: INTERVAL_MS }]),
    );
    const inService = world.nodes().flatMap((node) => (isDownOnPurpose(node) ? [] : node.name));
    const late = this.#lateNodes.update({ startMs: world.nowMs, endMs: world.nowMs, heartbeats }, inService);
    this.#earlyPower.keepOnly([...late.keys(), ...world.boxes.flatMap((box) => (box.isUnreachable ? box.name : []))]);
    for (const box of world.boxes) Object.assign(box, this.#earlyPower.of(box.name), { lateness: late.get(box.name) });
    const nodes = world.nodes().map((node) => ({ ...node, trusted: world.trusted(world.box(node.name)) }));
    await world.round();
    await this.#earlyPower.read(ctx, nodes, OFF_AFTER_MS, world.nowMs);
  }
}
