// Finds links that lose packets or flap. Other machines measure them, because a login over such a link is unreliable.
import type { Context } from '../../core/context.ts';
import { sharedValue } from '../../core/sharing.ts';
import { scaled } from '../../core/time/time-factor.ts';
import { sleep } from '../../core/time/wait.ts';
import type { Fleet } from '../../machines/fleet.ts';
import type { HardwareReport } from '../../node/facts/hardware-report.ts';
import { renderScript, scriptArgv } from '../../node/scripts/script.ts';
import type { MachineSpec } from '../../spec/types.ts';
import type { Observation, ObservedMachine } from '../observed.ts';
import { signOfLife } from '../view/evidence.ts';
import { outputOf, readOwnReport, scrapeReport } from './disk-writes.ts';
import probeLoss from './probe-loss.sh';

/** From the first reply to the last, so that a machine that boots or stops meanwhile has lost nothing. */
export interface PingResult {
  /** Machine names. */
  readonly from: string;
  readonly to: string;
  readonly sent: number;
  readonly lost: number;
  /** Runs of lost pings. */
  readonly gaps: number;
}

export const LOSS_SCRIPT: string = renderScript(probeLoss, { PINGS: 60 });
/** One of them may have the bad link. */
const WITNESSES = 3;
const MOST_TARGETS = 32;
/** How long a link may be down between two flaps. */
const RETURN_MS = 12_000;
const RETRY_MS = 500;

interface PingPlan {
  readonly witnesses: readonly string[];
  readonly targets: readonly MachineSpec[];
}

/** `troubled`: machines with a problem. They are pinged first, and are the last choice as witnesses. */
function planPings({ spec }: Fleet, observed: Observation, troubled: readonly string[]): PingPlan {
  const isTroubled = ({ name }: MachineSpec) => Number(troubled.includes(name));
  const isOn = ({ name }: MachineSpec) => ['running', 'unreachable'].includes(observed.machines[name]?.state ?? '');
  const all = spec.machines.filter(isOn);
  const targets = all.toSorted((a, b) => isTroubled(b) - isTroubled(a)).slice(0, MOST_TARGETS);
  const witnesses = all
    .toSorted((a, b) => isTroubled(a) - isTroubled(b))
    .flatMap(({ name }) => (observed.machines[name]?.facts ? name : []))
    .slice(0, WITNESSES);
  return { targets, witnesses: all.length < 2 ? [] : witnesses };
}

async function pingAll(ctx: Context, fleet: Fleet, { witnesses, targets }: PingPlan): Promise<readonly PingResult[]> {
  return (await Promise.all(witnesses.map((from) => pingFrom(ctx, fleet, from, targets)))).flat();
}

/** Starts the pings of a healthy cluster. While sharing, probeLinks uses those that it would send too. */
export function prefetchPings(ctx: Context, fleet: Fleet, observed: Observation): void {
  void Promise.allSettled([pingAll(ctx, fleet, planPings(fleet, observed, []))]);
}

/** `troubled`: machines with a problem. */
export async function probeLinks(
  ctx: Context,
  fleet: Fleet,
  observed: Observation,
  troubled: readonly string[],
): Promise<Observation> {
  const { witnesses, targets } = planPings(fleet, observed, troubled);
  if (witnesses.length === 0) return observed;
  const pings = await pingAll(ctx, fleet, { witnesses, targets });
  if (pings.length === 0 && troubled.length > 0)
    ctx.emit('warning', {
      text: `packet loss was not measured: ping is missing or gets no reply on ${witnesses.join(', ')}`,
    });
  const mayFlap = ({ name, facts, diskWrites, carrierLosses }: ObservedMachine) =>
    (facts ?? diskWrites ?? carrierLosses) === undefined &&
    (pings.some(({ to }) => to === name) || signOfLife(fleet.spec, observed, name) !== undefined);
  const silent = targets.flatMap(({ name }) => observed.machines[name] ?? []).filter(mayFlap);
  const heard = await Promise.all(
    silent.map(async (one) => [one.name, { ...one, ...(await awaitReport(ctx, fleet, one, witnesses)) }] as const),
  );
  return { ...observed, pings, machines: { ...observed.machines, ...Object.fromEntries(heard) } };
}

async function pingFrom(
  ctx: Context,
  fleet: Fleet,
  from: string,
  targets: readonly MachineSpec[],
): Promise<readonly PingResult[]> {
  const others = targets.filter(({ name }) => name !== from);
  const addresses = others.map(({ address }) => address).sort();
  const ping = (own: Context) => outputOf(own, fleet, from, scriptArgv(LOSS_SCRIPT, addresses));
  return parsePings(await sharedValue(ctx, `pings ${from} ${addresses}`, ping), from, others);
}

/** Leaves out machines that never reply: they may be off, or drop ICMP. */
export function parsePings(output: string, from: string, targets: readonly MachineSpec[]): readonly PingResult[] {
  const replies = [...output.matchAll(/bytes from ([\d.]+): icmp_seq=(\d+)/g)];
  return targets.flatMap(({ name, address }): readonly PingResult[] => {
    const seen = new Set(replies.flatMap(([, source, sequence]) => (source === address ? Number(sequence) : [])));
    if (seen.size === 0) return [];
    const sent = Math.max(...seen) - Math.min(...seen) + 1;
    const gaps = [...seen].filter((sequence) => !seen.has(sequence + 1)).length - 1;
    return [{ from, to: name, sent, lost: sent - seen.size, gaps }];
  });
}

/** Asks until the link is up for a moment. */
async function awaitReport(
  ctx: Context,
  fleet: Fleet,
  { name, error }: ObservedMachine,
  witnesses: readonly string[],
): Promise<HardwareReport> {
  // Repeating a refused login would get this host banned.
  if (error?.code !== 'MACHINE_UNREACHABLE' && error?.code !== 'COMMAND_TIMED_OUT') return {};
  const endMs = Date.now() + scaled(RETURN_MS);
  while (Date.now() < endMs) {
    const report = fleet.spec.monitoring.enabled
      ? await scrapeReport(ctx, fleet, name, witnesses)
      : await readOwnReport(ctx, fleet, name);
    if (report.carrierLosses !== undefined) return report;
    await sleep(RETRY_MS, ctx);
  }
  return {};
}
