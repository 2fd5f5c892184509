// A full inspection: what `quorate status` reads, with the settings that the cluster file has now.

import { stat } from 'node:fs/promises';
import { uncopiedKey } from '../../backup/uncopied-key.ts';
import type { UncopiedKey } from '../../backup-archive/keys.ts';
import { refuseForeignCluster } from '../../cluster/machines/foreign.ts';
import { beginInspection } from '../../cluster/observe/inspect-cluster.ts';
import type { Observation } from '../../cluster/observed.ts';
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import { sharing } from '../../core/sharing.ts';
import { gatherQuickly } from '../../diagnosis/gather/gather.ts';
import type { Gathered } from '../../diagnosis/gathered.ts';
import type { Fleet } from '../../machines/fleet.ts';
import type { ClusterSpec } from '../../spec/types.ts';

export interface Inspection {
  readonly fleet: Fleet;
  readonly observed: Observation;
  readonly evidence: Gathered;
  readonly backupKey?: UncopiedKey;
  /** When it ended, by this host's clock. */
  readonly atMs: number;
}

/** Throws ABORTED, FOREIGN_MACHINE. */
export function inspectFully(ctx: Context, fleet: Fleet): Promise<Inspection> {
  return sharing(ctx, async (own) => {
    const look = await beginInspection(own, fleet);
    refuseForeignCluster(fleet.spec, look.observed);
    const evidence = await gatherQuickly(own, fleet, look);
    const { observed } = evidence;
    return { fleet, observed, evidence, backupKey: await uncopiedKey(fleet.spec, observed), atMs: Date.now() };
  });
}

export interface FleetSource {
  /** Whether the cluster file has changed since the last `read`. Cheap, and never throws. */
  isEdited(): Promise<boolean>;
  /** The same object while the settings are the same. Throws if they cannot be read. */
  read(ctx: Context): Promise<Fleet>;
}

export const fixedFleet = (fleet: Fleet): FleetSource => ({ isEdited: async () => false, read: async () => fleet });

/** Follows the cluster file, or the record of a cluster that has none. */
export async function followedFleet(
  first: Fleet,
  readSpec: (ctx: Context) => Promise<ClusterSpec>,
  open: (spec: ClusterSpec) => Fleet,
): Promise<FleetSource> {
  const { file, name } = first.spec;
  const statFile = async () => (file === undefined ? undefined : stat(file).catch(() => undefined));
  // A pipe can be read only once.
  if ((await statFile())?.isFile() === false) return fixedFleet(first);
  const version = () => statFile().then((found) => `${found?.ino} ${found?.ctimeMs} ${found?.size}`);
  let seen = await version();
  let fleet = first;
  return {
    isEdited: async () => (await version()) !== seen,
    read: async (ctx) => {
      seen = await version();
      const spec = await readSpec(ctx);
      // Without its file, a command falls back to the demo.
      if (spec.name !== name)
        throw new QuorateError('SPEC_NOT_FOUND', `${file ?? 'the cluster file'} no longer describes cluster ${name}`);
      if (JSON.stringify(spec) !== JSON.stringify(fleet.spec)) fleet = open(spec);
      return fleet;
    },
  };
}
