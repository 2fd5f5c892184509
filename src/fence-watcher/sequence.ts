// The order of records and effects in each action. A watcher can be killed between any two, and another continues.

import type { Progress } from '../change/fencing/records.ts';
import { type Action, type Fence, recentFailures, recentRestarts, type WatchedNode } from './decide.ts';

/** For one node. */
export interface Effects {
  record(progress: Omit<Progress, 'at'>): Promise<void>;
  recordReboot(): Promise<void>;
  /** Does not wait for the boot. */
  reboot(): Promise<void>;
  /** Throws unless the machine is off. */
  switchOff(): Promise<void>;
  /** Records which device has reported "off", so that an unchanged boot ID proves it wrong. */
  recordFoundOff(): Promise<void>;
  taint(restarts: boolean): Promise<void>;
  switchOn(): Promise<void>;
  unfence(): Promise<void>;
}

export async function carryOut(effects: Effects, nowMs: number, node: WatchedNode, decision: Action): Promise<void> {
  if (decision.action === 'fence') return fence(effects, nowMs, node, decision);
  if (decision.action === 'reboot') return reboot(effects, nowMs, node);
  if (node.progress === undefined) return;
  if (decision.action === 'start') await effects.switchOn();
  if (decision.action === 'unfence') await effects.unfence();
  await effects.record({ ...node.progress, phase: decision.action === 'start' ? 'awaiting-boot' : 'finished' });
}

async function reboot(effects: Effects, nowMs: number, { bootId, progress }: WatchedNode): Promise<void> {
  const attemptsMs = [...recentRestarts(progress, nowMs), nowMs];
  await effects.record({ bootId, restarts: true, attemptsMs, phase: 'finished' });
  await effects.recordReboot();
  await effects.reboot();
}

async function fence(
  effects: Effects,
  nowMs: number,
  node: WatchedNode,
  { restarts, isCounted, isFoundOff }: Fence,
): Promise<void> {
  const before = { bootId: node.bootId, restarts, attemptsMs: recentRestarts(node.progress, nowMs) };
  if (isFoundOff) await effects.recordFoundOff();
  else await switchOff(effects, { ...before, failuresMs: [...recentFailures(node, nowMs), nowMs] }, isCounted);
  // A reboot and the power cut after it are one restart.
  const isNew = restarts && !isCounted && node.rebootMs === undefined;
  const attemptsMs = isNew ? [...before.attemptsMs, nowMs] : before.attemptsMs;
  await effects.record({ ...before, attemptsMs, phase: 'powered-off' });
  await effects.taint(restarts);
}

/**
 * The record says that the power cut has failed until it has succeeded. The watcher may not live to record a failure,
 * for example if the device switches the watcher's own host off.
 */
async function switchOff(effects: Effects, failed: Omit<Progress, 'at' | 'phase'>, isCounted: boolean): Promise<void> {
  // The write also proves that etcd has its quorum now.
  await effects.record({ ...failed, phase: isCounted ? 'powered-off' : 'powering-off' });
  try {
    await effects.switchOff();
  } catch (error) {
    // If the machine is found off later, a person may have done that, and it must stay off.
    await effects.record({ ...failed, phase: 'finished' });
    throw error;
  }
}
