// Reads the settings of machines, and compares broken ones with a few healthy peers.

import type { Observation } from '../../cluster/observed.ts';
import { mapLimit } from '../../core/concurrency.ts';
import type { Context } from '../../core/context.ts';
import { messageOf } from '../../core/errors.ts';
import { sharedValue } from '../../core/sharing.ts';
import { firstLine } from '../../core/text.ts';
import { throwIfAborted } from '../../core/time/wait.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { runScript } from '../../node/scripts/script.ts';
import { isNode, type MachineSpec } from '../../spec/types.ts';
import {
  differences,
  type PeerDifference,
  type Profile,
  profileOf,
  type Symptoms,
  uncomparedAreas,
} from './compare.ts';
import describeHost from './describe-host.sh';

const PEERS_PER_ROLE = 3;
const SHOWN = 5;
const MACHINES_AT_ONCE = 32;
export const NO_PEERS = 'there is no healthy machine of its kind';

export interface Comparison {
  readonly machine: string;
  /** The healthy machines that it was compared with. Empty if no comparison was possible. */
  readonly peers: readonly string[];
  /** The most likely cause first. */
  readonly differences: readonly PeerDifference[];
  /** How many less likely differences are not listed. */
  readonly omitted: number;
  /** What could not be compared, and why. */
  readonly unchecked: readonly string[];
}

export interface Suspect extends Symptoms {
  readonly machine: MachineSpec;
}

/** Throws only ABORTED. */
export async function compareWithPeers(
  ctx: Context,
  fleet: Fleet,
  observed: Observation,
  suspects: readonly Suspect[],
  healthy: readonly MachineSpec[],
): Promise<readonly Comparison[]> {
  const read = await readProfiles(
    ctx,
    fleet,
    observed,
    suspects.map(({ machine }) => machine),
    healthy,
  );
  return suspects.map(({ machine, ...symptoms }): Comparison => {
    const none = { machine: machine.name, peers: [], differences: [], omitted: 0 };
    const own = (peersOf(machine, healthy).length > 0 && read.get(machine.name)) || NO_PEERS;
    if (typeof own === 'string') return { ...none, unchecked: [own] };
    const results = peersOf(machine, healthy).flatMap(({ name }) => read.get(name) ?? []);
    const peers = results.filter(isProfile);
    const failures = results.filter((one) => typeof one === 'string');
    if (peers.length === 0) return { ...none, unchecked: failures };
    const all = differences(own, peers, symptoms);
    return {
      machine: machine.name,
      peers: peers.map((peer) => peer.machine.name),
      differences: all.slice(0, SHOWN),
      omitted: Math.max(0, all.length - SHOWN),
      unchecked: [...failures, ...whyUncompared(uncomparedAreas(own, peers))],
    };
  });
}

export function whyUncompared(areas: readonly string[]): readonly string[] {
  return areas.length === 0 ? [] : [`${areas.join(', ')}: a file is unreadable, or a command failed or timed out`];
}

/** A few other machines of each role. Nodes are compared only with nodes. */
export function peersOf(own: MachineSpec, healthy: readonly MachineSpec[]): readonly MachineSpec[] {
  const candidates = healthy.filter((peer) => peer.name !== own.name && isNode(peer) === isNode(own));
  return [...Map.groupBy(candidates, ({ role }) => role).values()].flatMap((peers) => peers.slice(0, PEERS_PER_ROLE));
}

/** A profile, or why it cannot be read. */
export type ProfileReading = Profile | string;

export const isProfile = (reading: ProfileReading | undefined): reading is Profile => typeof reading === 'object';

/** By name: nodes, machines that have peers, and those peers. While sharing, each is read once. Throws only ABORTED. */
export async function readProfiles(
  ctx: Context,
  fleet: Fleet,
  observed: Observation,
  machines: readonly MachineSpec[],
  healthy: readonly MachineSpec[],
): Promise<ReadonlyMap<string, ProfileReading>> {
  const wanted = machines.flatMap((machine) => {
    const peers = peersOf(machine, healthy);
    return peers.length > 0 || isNode(machine) ? [machine, ...peers] : [];
  });
  const entries = await mapLimit([...new Set(wanted)], MACHINES_AT_ONCE, async (machine) => {
    const profile = await sharedValue(ctx, `profile ${machine.name}`, (own) =>
      readProfile(own, fleet, observed, machine),
    );
    return [machine.name, profile] as const;
  });
  return new Map(entries);
}

async function readProfile(
  ctx: Context,
  fleet: Fleet,
  { machines }: Observation,
  machine: MachineSpec,
): Promise<ProfileReading> {
  const facts = machines[machine.name]?.facts;
  if (facts === undefined) return `${machine.name} is unreachable`;
  const all = Object.values(machines).flatMap((one) => one.facts ?? []);
  try {
    const options = { timeoutMs: 90_000, allowFailure: true };
    const { stdout } = await runScript(ctx, fleet.machine(machine.name), describeHost, [], options);
    const profile = profileOf(fleet.spec, { machine, facts }, all, stdout);
    return profile.traits.size > 0 ? profile : `cannot read ${machine.name}: its commands fail`;
  } catch (error) {
    throwIfAborted(ctx);
    // Later lines are the script's output.
    return `cannot read ${machine.name}: ${firstLine(messageOf(error)).replace(/:$/, '')}`;
  }
}
