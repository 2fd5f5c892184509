// Uses the power switches of one machine in order. A switch that does not respond never counts as "off".
import { confirmFenceCommand } from '../../cluster/fencing/fence.ts';
import type { Context } from '../../core/context.ts';
import { hasCode, messageOf, QuorateError } from '../../core/errors.ts';
import { firstLine } from '../../core/text.ts';
import { throwIfAborted } from '../../core/time/wait.ts';

/** off: nobody knows why. stopped: it was shut down. crashed: it lost its power. unknown: a command cannot tell. */
export type Power = 'on' | 'off' | 'stopped' | 'crashed' | 'unknown';
export type PowerReading = Power | { readonly error: string };

export interface PowerSwitch {
  readonly evidence: 'agent' | 'driver' | 'command';
  /** For messages. */
  readonly title: string;
  /** Only fence devices have an ID, and only they need trust. */
  readonly deviceId?: string;
  /** It reads the power of the machine itself, so its "off" needs no wait. */
  readonly measuresPower?: boolean;
  status(ctx: Context): Promise<Power>;
  /** Returns only once the switch reports "off". */
  off(ctx: Context): Promise<void>;
  readonly on?: (ctx: Context) => Promise<void>;
}

export const confirmHint = (name: string): string =>
  `make sure that the machine is off, then run: ${confirmFenceCommand(name)}`;

export function cannotSwitchOff(name: string, why: string): QuorateError {
  return new QuorateError('FENCE_DEVICE_FAILED', `${name} is not fenced: ${why}`, { hint: confirmHint(name) });
}

/** A switch reports "off", and the machine runs. */
export class WrongOffError extends QuorateError {
  readonly deviceId: string | undefined;
  readonly proof: string;

  /** `proof` is a short form of `signs`, which is stored in the cluster. */
  constructor(name: string, { title, deviceId }: PowerSwitch, signs: string, proof = signs) {
    super('FENCE_DEVICE_FAILED', `${name} is not fenced: ${title} reports "off", but ${signs}`, {
      hint: `check whether it has switched another machine off; ${confirmHint(name)}`,
    });
    this.deviceId = deviceId;
    this.proof = proof;
  }
}

/** Throws only ABORTED. */
export async function readSwitch(ctx: Context, powerSwitch: PowerSwitch): Promise<PowerReading> {
  try {
    return await powerSwitch.status(ctx);
  } catch (error) {
    throwIfAborted(ctx);
    return { error: firstLine(messageOf(error)) };
  }
}

export interface Responding {
  readonly power: PowerReading;
  /** The switch that has responded, and those after it. */
  readonly switches: readonly PowerSwitch[];
}

/** Throws only ABORTED. */
export async function firstResponding(ctx: Context, switches: readonly PowerSwitch[]): Promise<Responding> {
  const errors: string[] = [];
  for (const [index, one] of switches.entries()) {
    const power = await readSwitch(ctx, one);
    if (typeof power === 'string') return { power, switches: switches.slice(index) };
    errors.push(power.error);
  }
  return { power: { error: errors.join('; ') || 'it has no trusted fence device' }, switches: [] };
}

/** Returns the switch that has cut the power. Throws FENCE_DEVICE_FAILED, and FENCE_REFUSED for powerOffCommand. */
export async function switchOff(ctx: Context, name: string, switches: readonly PowerSwitch[]): Promise<PowerSwitch> {
  const errors: string[] = [];
  for (const [index, one] of switches.entries()) {
    try {
      await one.off(ctx);
    } catch (error) {
      throwIfAborted(ctx);
      if (hasCode(error, 'FENCE_REFUSED')) throw error;
      errors.push(firstLine(messageOf(error)));
      continue;
    }
    // A PDU may feed only one of two power supplies.
    for (const failed of switches.slice(0, index))
      if ((await readSwitch(ctx, failed)) === 'on') throw new WrongOffError(name, one, `${failed.title} reports "on"`);
    return one;
  }
  throw cannotSwitchOff(name, errors.join('; '));
}

/** Returns the titles of the switches that it used. The fallback goes first, because a PDU also feeds the BMC. */
export async function switchOnWith(ctx: Context, [first, fallback]: readonly PowerSwitch[]): Promise<string> {
  if (first?.on === undefined) throw new QuorateError('FENCE_DEVICE_FAILED', 'no fence device can switch it on');
  if (fallback?.on === undefined || !isOff(await readSwitch(ctx, fallback))) {
    await first.on(ctx);
    return first.title;
  }
  await fallback.on(ctx);
  // A BMC needs a minute to start, so the server must boot by itself when its power returns.
  if (!isOff(await readSwitch(ctx, first))) return fallback.title;
  await first.on(ctx);
  return `${fallback.title} and ${first.title}`;
}

/** It is off, and was not shut down as far as its switch knows. */
export const hasLostPower = (power: PowerReading): boolean => power === 'off' || power === 'crashed';

export function isOff(power: PowerReading): boolean {
  return power === 'off' || power === 'stopped' || power === 'crashed';
}
