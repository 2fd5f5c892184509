// How far an earlier `machine reboot` has come.

import type { RebootProgress } from '../../change/power/reboot/reboot-progress.ts';
import { REBOOTS } from '../../change/power/reboot/reboot-progress.ts';
import { findHeldServers } from '../../change/power/reboot/restart-held-node.ts';
import { connectKube } from '../../cluster/kube/connect.ts';
import type { Observation } from '../../cluster/observed.ts';
import type { Context } from '../../core/context.ts';
import { messageOf } from '../../core/errors.ts';
import { isPresent } from '../../core/reading.ts';
import { firstLine } from '../../core/text.ts';
import { throwIfAborted } from '../../core/time/wait.ts';
import type { Fleet } from '../../machines/fleet.ts';

/** A record that cannot be read is a warning. Throws only ABORTED. */
export async function readReboots(ctx: Context, fleet: Fleet, observed: Observation): Promise<RebootProgress> {
  const isDisabled = Object.values(observed.machines).some(
    ({ facts }) => facts?.units['kubelet.service']?.enabled === false,
  );
  try {
    if (isPresent(observed.kube)) return await REBOOTS.read(await connectKube(ctx, fleet));
    // A repair that has stopped the API has its stage on the machine.
    const held = isDisabled ? await findHeldServers(ctx, fleet, observed) : [];
    return new Map(held.map(({ name }) => [name, { stage: 'started', at: '', repair: 'held' }]));
  } catch (error) {
    throwIfAborted(ctx);
    ctx.emit('warning', { text: `cannot check for an unfinished reboot: ${firstLine(messageOf(error))}` });
    return new Map();
  }
}
