// Checks the devices and logins of Ready nodes, so that a watcher that cannot fence says so before a node dies.
import { isDeepStrictEqual } from 'node:util';
import { sharedDevices } from '../change/fencing/agent.ts';
import { describeShared } from '../change/fencing/devices.ts';
import { readHeartbeat, watchLease } from '../change/fencing/signs-of-life.ts';
import { type PowerReading, readSwitch } from '../change/fencing/switching.ts';
import { updateTrust } from '../change/fencing/trust.ts';
import { excludeWrongDevices, recordUnchangedBootId, recordWrong } from '../change/fencing/wrong-devices.ts';
import type { Cover } from '../cluster/fencing/fence-watcher.ts';
import { lockedMachines } from '../cluster/observe/run.ts';
import { mapLimit } from '../core/concurrency.ts';
import type { Context } from '../core/context.ts';
import { messageOf } from '../core/errors.ts';
import { findByName } from '../core/per-object.ts';
import { firstLine } from '../core/text.ts';
import { throwIfAborted } from '../core/time/wait.ts';
import type { Fleet } from '../machines/fleet.ts';
import { isDownOnPurpose, NEEDS_PERSON } from './decide.ts';
import { whyCutOff } from './evidence.ts';
import type { Reporter } from './report.ts';
import type { Sample, SampledNode } from './situation.ts';
import { readVitals } from './vitals.ts';

const PARALLEL = 8;
const LOGIN_DEADLINE_MS = 20_000;
/** Hundreds of messages must fit into an annotation. */
const LONGEST_MESSAGE = 300;

interface Result {
  readonly isLoggedIn: boolean;
  readonly canSwitch: boolean;
  readonly problems: readonly string[];
}

export class Checks {
  readonly #results = new Map<string, Result>();
  readonly #reporter: Reporter;

  constructor(reporter: Reporter) {
    this.#reporter = reporter;
  }

  /** A node that is not Ready keeps its last result. Throws API_UNREACHABLE, KUBE_FAILED. */
  async run(ctx: Context, sample: Sample): Promise<void> {
    const { fleet, nodes, records } = sample;
    await records.keepOnly(nodes.map(({ name }) => name));
    const needed = [...lockedMachines(fleet), ...nodes.filter(({ control }) => control !== 'none')];
    const names = new Set(needed.map(({ name }) => name));
    for (const name of this.#results.keys()) if (!names.has(name)) this.#results.delete(name);
    const shared = await sharedDevices(fleet.spec);
    await mapLimit([...names], PARALLEL, async (name) => {
      const node = findByName(nodes, name);
      if (node !== undefined) await checkBootIdAfterPowerOff(ctx, sample, node);
      if (node !== undefined && (!node.isReady || node.isFenced)) return;
      const group = shared.find((machines) => machines.includes(name));
      if (node !== undefined && group === undefined) this.#note(name, await checkNode(ctx, sample, node));
      else this.#note(name, await checkLogin(ctx, fleet, name, group === undefined ? [] : [describeShared(group)]));
    });
  }

  #note(node: string, result: Result): void {
    const before = this.#results.get(node)?.problems ?? [];
    this.#results.set(node, result);
    if (isDeepStrictEqual(before, result.problems)) return;
    if (result.problems.length > 0)
      this.#reporter.say({ node, event: 'CheckFailed', message: result.problems.join('; ') });
    else this.#reporter.say({ node, event: 'CheckPassed', message: 'its login and devices work again' });
  }

  cover({ fleet, nodes }: Sample): Cover {
    const cutOff = whyCutOff(fleet, (name) => this.#results.get(name)?.isLoggedIn !== false);
    const unfenceable = nodes.filter((node) => !isDownOnPurpose(node) && NEEDS_PERSON.has(node.refused.at(-1) ?? ''));
    const covered = nodes.filter((node) => {
      const result = this.#results.get(node.name);
      return result?.isLoggedIn && result.canSwitch && node.trusted.length > 0 && !unfenceable.includes(node);
    });
    const failed = [...this.#results].filter(([name, { problems }]) => {
      const node = findByName(nodes, name);
      const isInRepair = node !== undefined && !node.isReady && isDownOnPurpose(node);
      return problems.length > 0 && !isInRepair;
    });
    return {
      nodes: cutOff === undefined ? covered.map(({ name }) => name) : [],
      problems: failed.map(([node, { problems }]) => ({
        node,
        message: problems.join('; ').slice(0, LONGEST_MESSAGE),
      })),
      // Control planes often have no device, because they run no StatefulSet.
      unfenceable: unfenceable
        .filter(({ isWorker, control }) => isWorker || control !== 'none')
        .map(({ name }) => name),
    };
  }
}

async function checkLogin(ctx: Context, fleet: Fleet, name: string, problems: readonly string[] = []): Promise<Result> {
  try {
    await fleet.machine(name).exec(ctx, ['true'], { timeoutMs: LOGIN_DEADLINE_MS });
    return { isLoggedIn: true, canSwitch: false, problems };
  } catch (error) {
    throwIfAborted(ctx);
    const problem = `cannot log in: ${ctx.redactor.redact(firstLine(messageOf(error)))}`;
    return { isLoggedIn: false, canSwitch: false, problems: [...problems, problem] };
  }
}

/** A machine that returns with its old boot ID never lost power, so the device that reported "off" is wrong. */
async function checkBootIdAfterPowerOff(ctx: Context, { fleet, records }: Sample, node: SampledNode): Promise<void> {
  if (node.unreachableMs !== undefined || records.get('cut', node.name)?.bootId !== node.bootId) return;
  const vitals = await readVitals(ctx, fleet, node.name);
  if (vitals !== undefined) await recordUnchangedBootId(records, node.name, vitals.bootId);
}

async function checkNode(ctx: Context, sample: Sample, node: SampledNode): Promise<Result> {
  const { fleet, kube, records, nowMs } = sample;
  const { name, observed } = node;
  const { usable, whyWrong } = excludeWrongDevices(records, name, node.switches);
  const readings = new Map<string, PowerReading>();
  const problems: string[] = [];
  for (const one of usable) {
    if (one.deviceId === undefined) continue;
    const reading = await readSwitch(ctx, one);
    readings.set(one.deviceId, reading);
    if (typeof reading === 'object') problems.push(reading.error);
    else if (reading !== 'on') problems.push(`${one.title} reports "off" while the node is Ready`);
  }
  const canSwitch = problems.length < usable.length;
  const login = await checkLogin(ctx, fleet, name, whyWrong === undefined ? problems : [whyWrong, ...problems]);
  const renewsLease = async () =>
    (await watchLease(ctx, kube, observed, await readHeartbeat(kube, name))) !== undefined;
  const isAlive = login.isLoggedIn || ([...readings.values()].includes('off') && (await renewsLease()));
  const before = records.get('trust', name)?.seenOnMs ?? {};
  const seenOnMs = updateTrust(before, { nowMs, readings, isAlive });
  if (!isDeepStrictEqual(before, seenOnMs)) await records.write('trust', name, { seenOnMs });
  const proofs: Record<string, string> = {};
  for (const one of isAlive ? usable : []) {
    const { deviceId = '' } = one;
    // The machine may have been switched on since the first reading.
    if (readings.get(deviceId) === 'off' && (await readSwitch(ctx, one)) === 'off')
      proofs[deviceId] = 'the machine answered';
  }
  if (Object.keys(proofs).length > 0) await recordWrong(records, name, proofs);
  return { ...login, canSwitch };
}
