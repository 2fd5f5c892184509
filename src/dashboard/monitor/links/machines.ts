// Polls the machines that run etcd, API servers or load balancers, one stream each. The API reports on workers.
import type { Context } from '../../../core/context.ts';
import type { Fleet } from '../../../machines/fleet.ts';
import type { PowerState } from '../../../machines/machine.ts';
import { controlPlanes, etcdMachines, loadBalancers } from '../../../spec/types.ts';
import { type Link, openLink } from './link.ts';
import { BEAT, LOOK, type MachineSample, openSampler, parseSample } from './sample.ts';

/** With one poll per second, a powered-off host counts as unreachable within 2.5 s. Milliseconds. */
const PATIENCE_MS = 1_500;
/** Longer timeout if the driver reports power: it then only detects hangs, and a busy host is slow. In ms. */
const PATIENCE_WITH_POWER_MS = 4_000;
/**
 * A stream also ends on power-off, so an unresponsive machine counts as hung only after this many polls report it as
 * running.
 */
const SILENT_BEATS = 3;

/** Polls the machines. */
export interface MachineWatch {
  /** By machine: the power state, if the driver reports it, and the newest sample. */
  look(): { readonly power: Record<string, PowerState>; readonly machines: Record<string, MachineSample | 'silent'> };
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
  const links = new Map<string, Link>();
  /** For each running machine, the number of consecutive polls without a response. */
  const silentBeats = new Map<string, number>();
  const isSilent = (name: string, link: Link) =>
    provider === undefined ? link.isSilent() : (silentBeats.get(name) ?? 0) >= SILENT_BEATS;
  for (const { name } of carriers) {
    const link = openLink({
      open: () => openSampler(ctx, spec, fleet.machine(name)),
      patienceMs: provider === undefined ? PATIENCE_MS : PATIENCE_WITH_POWER_MS,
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
    look: () => {
      const machines: Record<string, MachineSample | 'silent'> = { ...samples };
      for (const [name, link] of links) if (isSilent(name, link)) machines[name] = 'silent';
      return { power, machines };
    },
    ask: async (isWhole) => {
      for (const link of links.values()) link.ask(isWhole ? LOOK : BEAT);
      const statuses = await provider?.status(ctx, spec).catch(() => undefined);
      if (statuses !== undefined) power = Object.fromEntries(statuses.map(({ name, state }) => [name, state]));
      for (const [name, link] of links) {
        const isHanging = link.isSilent() && power[name] === 'running';
        silentBeats.set(name, isHanging ? (silentBeats.get(name) ?? 0) + 1 : 0);
      }
    },
    close: () => {
      for (const link of links.values()) link.close();
    },
  };
}
