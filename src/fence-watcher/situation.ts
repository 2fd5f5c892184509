// Reads the nodes and records for each round of the fence watcher, and times the outages.

import { powerSwitchesOf, trustedNow } from '../change/fencing/power.ts';
import type { ReadRecords, Records } from '../change/fencing/records.ts';
import { readHeartbeats } from '../change/fencing/signs-of-life.ts';
import type { PowerReading, PowerSwitch } from '../change/fencing/switching.ts';
import { excludeWrongDevices } from '../change/fencing/wrong-devices.ts';
import { fencedBootOf, isFenced, isUnreachable } from '../cluster/fencing/fence.ts';
import type { KubeClient } from '../cluster/kube/client.ts';
import { readDiskWrites } from '../cluster/machines/disk-writes.ts';
import { readNodes } from '../cluster/observe/read-kube.ts';
import type { ObservedNode } from '../cluster/observed-kube.ts';
import { MACHINES_AT_ONCE, mapLimit } from '../core/concurrency.ts';
import type { Context } from '../core/context.ts';
import { findByName } from '../core/per-object.ts';
import type { Fleet } from '../machines/fleet.ts';
import type { DiskWrites } from '../node/facts/disk-writes.ts';
import { bootTimeMs, unhealthyLimits } from '../spec/settings/fencing.ts';
import { isDownOnPurpose, type Situation, type WatchedNode } from './decide.ts';
import { EarlyPower } from './early-power.ts';
import { Faults, type Symptoms } from './faults.ts';
import { type HeartbeatReading, LateNodes } from './lateness.ts';

/** In the Ready condition, until Kubernetes marks the node unreachable (kubelet, nodeshutdown). */
const SHUTTING_DOWN = 'node is shutting down';
/** A device that is unreachable for longer than this may have lost its own power. */
const DEVICE_OUTAGE_MS = 60_000;

export interface Sample extends Situation {
  readonly fleet: Fleet;
  readonly kube: KubeClient;
  readonly records: Records;
  readonly nodes: readonly SampledNode[];
}

export interface SampledNode extends WatchedNode {
  readonly observed: ObservedNode;
  readonly switches: readonly PowerSwitch[];
  readonly trusted: readonly PowerSwitch[];
}

/** Times outages by this host's monotonic clock, and only while the API can be read. */
export class Sampler {
  readonly earlyPower: EarlyPower = new EarlyPower();
  readonly #unreachableSince = new Map<string, number>();
  readonly #deviceOutages = new Map<string, { readonly sinceMs?: number; readonly downMs?: number }>();
  readonly #lateNodes = new LateNodes();
  readonly #disks = new Map<string, readonly DiskWrites[] | undefined>();
  readonly #faults = new Faults();
  readonly #afterMs: number;
  readonly #readRecords: ReadRecords;

  constructor(afterMs: number, readRecords: ReadRecords) {
    this.#afterMs = afterMs;
    this.#readRecords = readRecords;
  }

  /** Nodes may have come back while the API could not be read. */
  forget(): void {
    this.#unreachableSince.clear();
    this.earlyPower.keepOnly([]);
    this.#lateNodes.forget();
    this.#faults.forget();
  }

  /** For later samples: what the node's devices have just reported. */
  notePower(name: string, power: PowerReading): void {
    if (power !== 'off') this.earlyPower.requireWholeWait(name);
    const nowMs = Date.now();
    const { sinceMs = nowMs, downMs } = this.#deviceOutages.get(name) ?? {};
    if (typeof power === 'string') this.#deviceOutages.set(name, { downMs });
    else this.#deviceOutages.set(name, { sinceMs, downMs: nowMs - sinceMs >= DEVICE_OUTAGE_MS ? nowMs : downMs });
  }

  /** For later samples: the node is NotReady only because its machine is busy. */
  noteBusy(name: string): void {
    this.#faults.excuse(performance.now(), name);
  }

  /** For later samples, if cluster.yaml has fencing.unhealthy. */
  async readDisks(ctx: Context, { fleet, nodes }: Sample): Promise<void> {
    if (fleet.spec.fencing?.unhealthy === undefined) return;
    await mapLimit(nodes, MACHINES_AT_ONCE, async (node) => {
      const isAsked = !isDownOnPurpose(node) && findByName(fleet.machines, node.name) !== undefined;
      if (isAsked) this.#disks.set(node.name, await readDiskWrites(ctx, fleet, node.name));
      else this.#disks.delete(node.name);
    });
  }

  /** Throws API_UNREACHABLE, KUBE_FAILED. */
  async sample(fleet: Fleet, kube: KubeClient): Promise<Sample> {
    // In this order, no record is newer than the nodes that it is compared with.
    const records = await this.#readRecords(kube);
    const [all, heartbeats] = await Promise.all([readNodes(kube), timeHeartbeats(kube)]);
    const lost = new Set(all.filter(isUnreachable).map(({ name }) => name));
    for (const outages of [this.#unreachableSince, this.#deviceOutages])
      for (const name of outages.keys()) if (!lost.has(name)) outages.delete(name);
    for (const name of lost) if (!this.#unreachableSince.has(name)) this.#unreachableSince.set(name, performance.now());
    const bootMs = bootTimeMs(fleet.spec);
    const watched: SampledNode[] = [];
    for (const node of all) {
      const since = this.#unreachableSince.get(node.name);
      const rebootMs = await trackReboot(node, records, bootMs);
      watched.push({
        ...watchedNode(fleet, node, records),
        unreachableMs: since === undefined ? undefined : performance.now() - since,
        devicesDownMs: this.#deviceOutages.get(node.name)?.downMs,
        rebootMs,
        wasShutDown: rebootMs === undefined && (await trackShutdown(node, records)),
        unplannedBootMs: await trackBoot(node, records),
      });
    }
    const inService = watched.filter((node) => !isDownOnPurpose(node));
    const symptoms = inService.map((node) => this.#symptoms(node));
    const faults = this.#faults.update(performance.now(), symptoms, unhealthyLimits(fleet.spec));
    const late = this.#lateNodes.update(
      heartbeats,
      inService.map(({ name }) => name),
    );
    this.earlyPower.keepOnly([...lost, ...late.keys()]);
    const nodes = watched.map((node) => ({
      ...node,
      ...this.earlyPower.of(node.name),
      lateness: late.get(node.name),
      fault: faults.get(node.name),
    }));
    return { fleet, kube, records, nodes, nowMs: Date.now(), afterMs: this.#afterMs, bootMs };
  }

  #symptoms({ name, bootId, isReady, observed }: SampledNode): Symptoms {
    const hasDiskPressure = observed.pressures?.includes('DiskPressure') === true;
    return { name, bootId, isReady, hasDiskPressure, disks: this.#disks.get(name) };
  }
}

async function timeHeartbeats(kube: KubeClient): Promise<HeartbeatReading> {
  const startMs = performance.now();
  const heartbeats = await readHeartbeats(kube);
  return { startMs, endMs: performance.now(), heartbeats };
}

/** When a watcher asked for the reboot. A node can turn Ready in its old boot just before it goes down. */
async function trackReboot(node: ObservedNode, records: Records, bootMs: number): Promise<number | undefined> {
  const known = records.get('reboot', node.name);
  if (known === undefined) return undefined;
  const askedMs = Date.parse(known.at);
  if (!node.ready || (node.bootId === known.bootId && Date.now() - askedMs < bootMs)) return askedMs;
  await records.remove('reboot', node.name);
  return undefined;
}

async function trackShutdown({ name, bootId = '', ready, reason }: ObservedNode, records: Records): Promise<boolean> {
  const known = records.get('shutdown', name);
  const isRecorded = known?.bootId === bootId;
  const isDown = !ready && (isRecorded || reason?.includes(SHUTTING_DOWN) === true);
  if (isDown && !isRecorded) await records.write('shutdown', name, { bootId });
  if (!isDown && known !== undefined) await records.remove('shutdown', name);
  return isDown;
}

/** Boots are recorded, because a site's power cut also restarts the watcher. */
async function trackBoot(node: ObservedNode, records: Records): Promise<number | undefined> {
  const { name, bootId } = node;
  const known = records.get('boot', name);
  if (bootId === undefined) return undefined;
  if (known?.bootId === bootId) return known.isUnplanned ? Date.parse(known.at) : undefined;
  const isUnplanned = known !== undefined && node.schedulable && !isFenced(node) && !records.get('reboot', name);
  await records.write('boot', name, { bootId, isUnplanned });
  return isUnplanned ? Date.now() : undefined;
}

function watchedNode(fleet: Fleet, node: ObservedNode, records: Records): Omit<SampledNode, 'wasShutDown'> {
  const { name } = node;
  const machine = findByName(fleet.spec.machines, name);
  // A machine outside cluster.yaml is never switched: the watcher cannot log in to check that it is dead.
  const switches = machine === undefined ? [] : powerSwitchesOf(fleet, node);
  const trusted = trustedNow(switches, node, records);
  return {
    name,
    zone: machine?.zone ?? node.labels['topology.kubernetes.io/zone'],
    isWorker: machine ? machine.role === 'worker' : !node.roles.includes('control-plane'),
    isReady: node.ready,
    bootId: node.bootId ?? '',
    isCordoned: !node.schedulable,
    isFenced: isFenced(node),
    fencedBoot: fencedBootOf(node),
    control: switches.length === 0 ? 'none' : controlBy(trusted),
    whyWrong: excludeWrongDevices(records, name, switches).whyWrong,
    progress: records.get('progress', name),
    refused: records.get('refused', name)?.reasons ?? [],
    observed: node,
    switches,
    trusted,
  };
}

function controlBy([first]: readonly PowerSwitch[]): WatchedNode['control'] {
  if (first === undefined) return 'untrusted';
  return first.on === undefined ? 'off' : 'off-and-on';
}
