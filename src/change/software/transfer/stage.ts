// Copies artifacts to a machine while it still serves, so that nothing is sent while it is out of service.
import type { CachedArtifact } from '../../../artifacts/types.ts';
import { mapLimit } from '../../../core/concurrency.ts';
import type { Context } from '../../../core/context.ts';
import type { Fleet } from '../../../machines/fleet.ts';
import type { Machine } from '../../../machines/machine.ts';
import type { MachineFacts } from '../../../node/facts/facts.ts';
import { TRANSFER_DIR } from '../../../node/paths.ts';
import { courierOf } from './courier.ts';
import { type Need, requireRoom } from './room.ts';

/** One copy waits for round trips while another uses the link. */
export const COPIES_AT_ONCE = 3;

/** `needs`: what the change will write besides. Throws DISK_FULL before it copies anything. */
export async function stageArtifacts(
  ctx: Context,
  fleet: Fleet,
  machine: Machine,
  facts: MachineFacts,
  artifacts: readonly CachedArtifact[],
  needs: readonly Need[],
): Promise<void> {
  const courier = courierOf(fleet);
  const copies = artifacts
    .filter((one) => !courier.isStaged(machine, one))
    .map(({ sizeBytes }) => ({ directory: TRANSFER_DIR, sizeBytes }));
  await requireRoom(ctx, machine, facts, [...copies, ...needs]);
  await mapLimit(artifacts, COPIES_AT_ONCE, (one) => courier.stage(ctx, machine, one));
}
