// Machines, devices, Kubernetes and people, as the fence watcher meets them. It knows the truth behind the evidence.

import type { Progress } from '../../../src/change/fencing/records.ts';
import {
  firstResponding,
  type PowerReading,
  type PowerSwitch,
  type Responding,
  readSwitch,
  switchOff,
  switchOnWith,
} from '../../../src/change/fencing/switching.ts';
import { type LastSeenOn, trustedSwitches, updateTrust } from '../../../src/change/fencing/trust.ts';
import { silentContext } from '../../../src/core/context.ts';
import { QuorateError } from '../../../src/core/errors.ts';
import {
  decide,
  isAction,
  isDownOnPurpose,
  type ProbeResults,
  type Situation,
  type WatchedNode,
} from '../../../src/fence-watcher/decide.ts';
import { Faults } from '../../../src/fence-watcher/faults.ts';
import { carryOut, type Effects } from '../../../src/fence-watcher/sequence.ts';
import type { DiskWrites } from '../../../src/node/facts/disk-writes.ts';
import type { UnhealthyLimits } from '../../../src/spec/settings/fencing.ts';

export const MINUTE = 60_000;
export const AFTER_MS = 30_000;
export const BOOT_MS = 15 * MINUTE;
export const LIMITS = { diskStalledMs: MINUTE, notReadyMs: 5 * MINUTE };
const GRACE_MS = 17_000;
const ctx = silentContext();
const DEVICE_ERROR = new QuorateError('FENCE_DEVICE_FAILED', 'timed out');
const KILLED = new QuorateError('ABORTED', 'killed');

export type Effect = 'reboot' | 'off' | 'taint' | 'on' | 'unfence';

export interface Device {
  /** stuck: it reports the truth, and switches nothing. */
  mode: 'ok' | 'silent' | 'stuck' | 'says-off' | 'says-on';
  /** When a check last found it "on", unless it has lied since. */
  checkedMs: number;
}

export class Box {
  readonly name: string;
  readonly zone: string | undefined;
  readonly isWorker: boolean;
  /** no-kubelet: it answers. only-etcd: nothing but its member does. dead: hung or cut off, with power. */
  state: 'up' | 'no-kubelet' | 'only-etcd' | 'dead' | 'off' = 'up';
  /** supply: its BMC is off too. */
  offBy?: 'watcher' | 'button' | 'shutdown' | 'supply';
  disk: 'ok' | 'hung' | 'frozen' | 'waiting' | 'full' | 'slow' = 'ok';
  /** Its kubelet renews its Lease and reports NotReady, also after a boot. */
  isNotReady = false;
  notReadyMs = 0;
  isBusy = false;
  acceptsLogins = true;
  /** What a clean reboot does. */
  onReboot: 'boots' | 'hangs' | 'nothing' = 'boots';
  uptimeMs = 60 * MINUTE;
  reboot?: { readonly atMs: number; readonly boot: number };
  stalledMs = 0;
  /** Since its last heartbeat. */
  silentMs = 0;
  boots = 0;
  reportedBoots = 0;
  unplannedBootMs?: number;
  devicesDownMs?: number;
  isCordoned = false;
  isSeenOff = false;
  isOffWhileLate = false;
  lateness: WatchedNode['lateness'];
  /** Its first device is a hypervisor. */
  isVirtual = false;
  /** A watcher has accepted its device's "off" without a wait. */
  isFoundOff = false;
  readonly bmc: Device = { mode: 'ok', checkedMs: -Infinity };
  readonly pdu: Device = { mode: 'ok', checkedMs: -Infinity };
  isOutletOn = true;
  fence?: { readonly by: 'watcher' | 'person'; readonly boot: number };
  progress?: Progress;
  seenOn: LastSeenOn = {};
  refused: string[] = [];
  /** When a watcher ended each boot for a restart. */
  readonly restarts = new Map<number, number>();

  constructor(name: string, zone: string | undefined) {
    this.name = name;
    this.zone = zone;
    this.isWorker = name.startsWith('w');
  }

  get isUnreachable(): boolean {
    return this.silentMs >= GRACE_MS;
  }

  get answers(): boolean {
    return this.state === 'up' || this.state === 'no-kubelet';
  }

  get votes(): boolean {
    return !this.isWorker && (this.answers || this.state === 'only-etcd');
  }

  responds(device: Device): boolean {
    return device.mode !== 'silent' && (device === this.pdu || (this.isOutletOn && this.offBy !== 'supply'));
  }

  boot(): void {
    Object.assign(this, { state: 'up', offBy: undefined, isOutletOn: true, disk: 'ok', stalledMs: 0, uptimeMs: 0 });
    this.boots += 1;
  }
}

export class World {
  nowMs = 0;
  isOtherRun = false;
  isWatcherCutOff = false;
  limits: UnhealthyLimits = {};
  readonly boxes: readonly Box[];
  readonly log: string[] = [];
  readonly #faults = new Faults();
  /** Called before each effect of a watcher. */
  before: (effect: Effect, box: Box) => void = () => {};

  constructor(planes: number, workers: number, zones: number) {
    const group = (stem: string, length: number) =>
      Array.from({ length }, (_, index) => new Box(`${stem}${index + 1}`, zones ? `z${index % zones}` : undefined));
    this.boxes = [...group('cp', planes), ...group('w', workers)];
  }

  box(name: string): Box {
    return this.boxes.find((one) => one.name === name) as Box;
  }

  hasQuorum(): boolean {
    return this.boxes.filter(({ votes }) => votes).length * 2 > this.boxes.filter(({ isWorker }) => !isWorker).length;
  }

  pass(ms: number): void {
    this.#situation();
    this.nowMs += ms;
    for (const box of this.boxes) {
      box.stalledMs = ['hung', 'frozen', 'waiting'].includes(box.disk) ? box.stalledMs + ms : 0;
      box.uptimeMs += ms;
      box.notReadyMs = box.isNotReady ? box.notReadyMs + ms : 0;
      box.silentMs = box.state === 'up' ? 0 : box.silentMs + ms;
      if (box.state !== 'up' || box.reportedBoots === box.boots) continue;
      box.reportedBoots = box.boots;
      box.unplannedBootMs = box.fence || box.isCordoned || box.reboot ? undefined : this.nowMs;
      if (!box.isNotReady) box.reboot = undefined;
    }
  }

  async checkDevices(): Promise<void> {
    for (const box of this.boxes.filter(
      ({ isUnreachable, isNotReady, fence }) => !isUnreachable && !isNotReady && !fence,
    )) {
      const readings = new Map<string, PowerReading>();
      for (const id of ['bmc', 'pdu'] as const) {
        readings.set(id, await readSwitch(ctx, this.#switch(box, id)));
        if (readings.get(id) === 'on') box[id].checkedMs = this.nowMs;
        if (box[id].mode === 'says-off') box[id].checkedMs = -Infinity;
      }
      box.seenOn = updateTrust(box.seenOn, { nowMs: this.nowMs, readings, isAlive: box.answers });
    }
  }

  /** One round of a watcher, which is killed after `steps` writes and switches. */
  async round(steps = Number.POSITIVE_INFINITY): Promise<void> {
    let left = steps;
    const step = () => {
      if (--left < 0) throw KILLED;
    };
    let situation = this.#situation();
    for (const [index, box] of this.boxes.entries()) {
      const node = situation.nodes[index] as WatchedNode;
      const first = decide(situation, node);
      if (isAction(first)) throw new Error(`${first.action} without evidence`);
      if (first.action === 'wait' && node.isReady) box.refused = [];
      const evidence = first.action === 'check' ? await this.#evidence(box, first.isBrief) : undefined;
      const decision = decide(situation, node, evidence);
      if (decision.action === 'refuse') box.refused.push(decision.reason);
      if (evidence === undefined || !isAction(decision)) continue;
      await carryOut(this.#effects(box, evidence, step), this.nowMs, node, decision).catch((error: unknown) => {
        if (!(error instanceof QuorateError)) throw error;
        if (error !== KILLED) box.refused.push('failed');
      });
      situation = this.#situation();
    }
  }

  #did(effect: Effect, box: Box): void {
    this.before(effect, box);
    this.log.push(`${box.name} ${effect}`);
  }

  #effects(box: Box, { switches }: Responding, step: () => void): Effects {
    return {
      record: async (progress) => {
        step();
        box.progress = { ...progress, at: new Date(this.nowMs).toISOString() };
      },
      recordReboot: async () => {
        step();
        box.reboot = { atMs: this.nowMs, boot: box.reportedBoots };
      },
      reboot: async () => {
        step();
        this.#did('reboot', box);
        if (box.onReboot === 'boots') box.boot();
        if (box.onReboot === 'hangs') box.state = 'dead';
      },
      switchOff: async () => {
        step();
        await switchOff(ctx, box.name, switches);
      },
      recordFoundOff: async () => {
        step();
        box.isFoundOff = true;
      },
      taint: async (restarts) => {
        step();
        this.#did('taint', box);
        box.fence = { by: 'watcher', boot: box.reportedBoots };
        if (restarts) box.restarts.set(box.reportedBoots, this.nowMs);
      },
      switchOn: async () => {
        step();
        await switchOnWith(ctx, this.trusted(box));
      },
      unfence: async () => {
        step();
        this.#did('unfence', box);
        box.fence = undefined;
      },
    };
  }

  #switch(box: Box, id: 'bmc' | 'pdu'): PowerSwitch {
    const device = box[id];
    const status = async () => {
      if (!box.responds(device)) throw DEVICE_ERROR;
      const isOn = id === 'pdu' ? box.isOutletOn : box.state !== 'off';
      return device.mode === 'says-on' || (isOn && device.mode !== 'says-off') ? 'on' : 'off';
    };
    // Like an agent, it does nothing if the device reports that state already.
    const set = async (to: 'on' | 'off') => {
      if ((await status()) === to) return;
      if (device.mode !== 'ok') throw DEVICE_ERROR;
      this.#did(to, box);
      if (to === 'on') box.boot();
      else Object.assign(box, { state: 'off', offBy: 'watcher', isOutletOn: id !== 'pdu' });
    };
    const measuresPower = id === 'bmc' && !box.isVirtual;
    return {
      evidence: 'agent',
      title: id,
      deviceId: id,
      measuresPower,
      status,
      off: () => set('off'),
      on: () => set('on'),
    };
  }

  trusted(box: Box): readonly PowerSwitch[] {
    const lastReadyMs = this.nowMs - Math.max(box.silentMs, box.notReadyMs);
    return trustedSwitches([this.#switch(box, 'bmc'), this.#switch(box, 'pdu')], box.seenOn, lastReadyMs);
  }

  nodes(): readonly WatchedNode[] {
    return this.boxes.map((box) => this.#node(box));
  }

  #situation(): Situation {
    const watched = this.nodes();
    const symptoms = watched
      .filter((node) => !isDownOnPurpose(node))
      .map(({ name, bootId, isReady }) => ({
        name,
        bootId,
        isReady,
        hasDiskPressure: false,
        disks: disksOf(this.box(name)),
      }));
    const faults = this.#faults.update(this.nowMs, symptoms, this.limits);
    const nodes = watched.map((node) => Object.assign(node, { fault: faults.get(node.name) }));
    return { nowMs: this.nowMs, afterMs: AFTER_MS, bootMs: BOOT_MS, nodes };
  }

  #node(box: Box): WatchedNode {
    const { name, zone, isWorker, isCordoned, progress, refused, fence, unplannedBootMs, devicesDownMs } = box;
    return {
      name,
      zone,
      isWorker,
      isCordoned,
      progress,
      refused,
      unplannedBootMs,
      devicesDownMs,
      control: this.trusted(box).length === 0 ? 'untrusted' : 'off-and-on',
      rebootMs: box.reboot?.atMs,
      isSeenOff: box.isSeenOff,
      isOffWhileLate: box.isOffWhileLate,
      lateness: box.lateness,
      isReady: !box.isUnreachable && !box.isNotReady,
      unreachableMs: box.isUnreachable ? box.silentMs - GRACE_MS : undefined,
      bootId: `boot-${box.reportedBoots}`,
      isFenced: fence !== undefined,
      fencedBoot: fence && `boot-${fence.boot}`,
      wasShutDown: box.offBy === 'shutdown',
    };
  }

  async #evidence(box: Box, isBrief = false): Promise<ProbeResults & Responding> {
    const voters = this.boxes.filter(({ isWorker }) => !isWorker).map(({ name, votes }) => ({ name, up: votes }));
    return {
      ...(await firstResponding(ctx, this.trusted(box).slice(0, isBrief ? 1 : undefined))),
      ...(isBrief && { witnesses: this.boxes.filter((one) => one !== box && !one.isWorker && one.answers).length }),
      noQuorum: this.isWatcherCutOff || !this.hasQuorum() ? 'no quorum' : undefined,
      otherRun: this.isOtherRun ? 'up' : undefined,
      votes: { voters, learners: [], plannedDown: [] },
      signs: box.answers && !this.isWatcherCutOff ? ['it runs commands'] : [],
      heartbeatMs: this.nowMs - box.silentMs,
      vitals: vitalsOf(box),
    };
  }
}

function vitalsOf({ answers, acceptsLogins, boots, uptimeMs, isBusy }: Box): ProbeResults['vitals'] {
  if (!answers || !acceptsLogins) return undefined;
  return { bootId: `boot-${boots}`, uptimeMs, overload: isBusy ? 'a load of 90' : undefined };
}

function disksOf({ answers, disk, stalledMs }: Box): readonly DiskWrites[] | undefined {
  if (!answers) return undefined;
  return [{ path: '/', state: disk === 'slow' ? 'ok' : disk, stalledMs, latencyMs: disk === 'slow' ? 8_000 : 2 }];
}
