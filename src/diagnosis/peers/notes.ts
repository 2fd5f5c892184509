// Notes on machines that pass every check, and have something that could cut them off or stop them.

import type { Finding } from '../../cluster/findings/finding.ts';
import type { Observation } from '../../cluster/observed.ts';
import type { Context } from '../../core/context.ts';
import { abbreviateNames } from '../../core/text.ts';
import type { Fleet } from '../../machines/fleet.ts';
import type { MachineSpec } from '../../spec/types.ts';
import { hazards, type PeerDifference, unreadAreas } from './compare.ts';
import { isProfile, type ProfileReading, peersOf, readProfiles, whyUncompared } from './gather.ts';

/** What cannot be read is a warning. Throws only ABORTED. */
export async function hazardNotes(
  ctx: Context,
  fleet: Fleet,
  observed: Observation,
  healthy: readonly MachineSpec[],
): Promise<readonly Finding[]> {
  const profiles = await readProfiles(ctx, fleet, observed, healthy, healthy);
  for (const [gap, machines] of Map.groupBy([...profiles], ([, profile]) => gapOf(profile))) {
    const names = abbreviateNames(machines.map(([name]) => name));
    if (gap !== '') ctx.emit('warning', { text: `the comparison with peers is incomplete for ${names}: ${gap}` });
  }
  return healthy.flatMap((machine) => {
    const own = profiles.get(machine.name);
    const peers = peersOf(machine, healthy).map(({ name }) => profiles.get(name));
    return isProfile(own) ? hazards(own, peers.filter(isProfile)).map((hazard) => findingOf(machine, hazard)) : [];
  });
}

/** Empty if everything was read. */
function gapOf(profile: ProfileReading): string {
  return isProfile(profile) ? whyUncompared(unreadAreas(profile)).join() : profile;
}

function findingOf({ name }: MachineSpec, { area, text, undo }: PeerDifference): Finding {
  return {
    id: 'differs-from-peers',
    severity: 'risk',
    where: { seenOn: [name] },
    title: `${name} differs from its peers in its ${area}, which could cut it off or stop it: ${text}`,
    ...(undo !== undefined && { command: undo }),
    more: 'docs/runbooks/README.md#differences-between-machines',
  };
}
