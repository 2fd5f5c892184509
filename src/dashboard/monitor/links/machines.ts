// Polls the machines that run etcd, API servers or load balancers, one stream each. The API reports on workers.
import type { Context } from '../../../core/context.ts';
import type { Fleet } from '../../../machines/fleet.ts';
import type { PowerState } from '../../../machines/machine.ts';
import { controlPlanes, etcdMachines, loadBalancers } from '../../../spec/types.ts';
import { openPollStream, type PollStream } from './link.ts';
import { HEARTBEAT_REQUEST, type MachineSample, openSampler, parseSample, SAMPLE_REQUEST } from './sample.ts';

/** A busy host takes seconds, also because of our own inspection, and must not look like a lost quorum. */
const RESPONSE_TIMEOUT_MS = 4_000;
/**
 * A stream also ends on power-off, so an unresponsive machine counts as hung only after this many polls report it as
 * running.
 */
const MAX_MISSED_HEARTBEATS = 3;

/** Polls the machines. */
export interface MachineWatch {
  /** By machine: the power state, if the driver reports it, and the newest sample. */
  latest(): { readonly power: Record<string, PowerState>; readonly machines: Record<string, MachineSample | 'silent'> };
  /** Polls all machines for a sample (`isWhole`) or a heartbeat. Awaits only the driver's power states. */
  ask(isWhole: boolean): Promise<void>;
  close(): void;
}

/** Watches the machines of a fleet. Streams open with the first poll. Calls `onSample` after each sample. */
export function watchMachines(ctx: Context, fleet: Fleet, onSample: () => void): MachineWatch {
  const { spec, provider } = fleet;
  const carriers = new Set([...etcdMachines(spec), ...controlPlanes(spec), ...loadBalancers(spec)]);
  const samples: Record<string, MachineSample> = {};
  let power: Record<string, PowerState> = {};
  const links = new Map<string, PollStream>();
  /** For each running machine, the number of consecutive polls without a response. */
  const missedHeartbeats = new Map<string, number>();
  const isUnresponsive = (name: string, link: PollStream) =>
    provider === undefined ? link.isUnresponsive() : (missedHeartbeats.get(name) ?? 0) >= MAX_MISSED_HEARTBEATS;
  for (const { name } of carriers) {
    const link = openPollStream({
      open: () => openSampler(ctx, spec, fleet.machine(name)),
      responseTimeoutMs: RESPONSE_TIMEOUT_MS,
      onAnswer: (lines) => {
        const sample = parseSample(lines);
        if (sample === undefined) return;
        samples[name] = sample;
        onSample();
      },
    });
    links.set(name, link);
  }
  return {
    latest: () => {
      const machines: Record<string, MachineSample | 'silent'> = { ...samples };
      for (const [name, link] of links) if (isUnresponsive(name, link)) machines[name] = 'silent';
      return { power, machines };
    },
    ask: async (isWhole) => {
      for (const link of links.values()) link.ask(isWhole ? SAMPLE_REQUEST : HEARTBEAT_REQUEST);
      const statuses = await provider?.status(ctx, spec).catch(() => undefined);
      if (statuses !== undefined) power = Object.fromEntries(statuses.map(({ name, state }) => [name, state]));
      for (const [name, link] of links) {
        const isHanging = link.isUnresponsive() && power[name] === 'running';
        missedHeartbeats.set(name, isHanging ? (missedHeartbeats.get(name) ?? 0) + 1 : 0);
      }
    },
    close: () => {
      for (const link of links.values()) link.close();
    },
  };
}
