// What taking the API back in time does that cannot be taken back.
import type { KubeClient } from '../../../cluster/kube/client.ts';
import type { Observation } from '../../../cluster/observed.ts';
import { once } from '../../../core/concurrency.ts';
import type { Context } from '../../../core/context.ts';
import { hasCode } from '../../../core/errors.ts';
import { throwIfAborted } from '../../../core/time/wait.ts';
import type { Fleet } from '../../../machines/fleet.ts';
import type { Machine } from '../../../machines/machine.ts';
import type { MachineFacts } from '../../../node/facts/facts.ts';
import { hasJoined } from '../../../node/facts/joined.ts';
import type { Declared } from '../../plan/irreversible.ts';
import { rowsLostByRewind } from './former-primaries.ts';
import type { OlderApi } from './older-api.ts';
import { podsFreedByRewind } from './unreachable-nodes.ts';

export interface Rewind {
  /** Where the older state comes from: `the backup`. */
  readonly source: string;
  /** The machines whose etcd members have that state when the phase runs. */
  readonly members: readonly string[];
  readonly read: (ctx: Context, members: readonly Machine[]) => Promise<OlderApi>;
  /** For the plan, if `read` works only later. */
  readonly preview?: Rewind['read'];
  /** Machines that leave the cluster first. */
  readonly without?: readonly string[];
  /** The API that the nodes have used last, if it can be trusted and responds. */
  readonly present?: (ctx: Context, fleet: Fleet) => Promise<KubeClient>;
  /** Whether the host has joined the cluster of the older state. Default: any cluster. */
  readonly isMember?: (facts: MachineFacts) => boolean;
  readonly warnings?: readonly string[];
}

const isUnreachable = (observed: Observation | undefined, name: string): boolean =>
  observed?.machines[name]?.state === 'unreachable';

type Gate = (ctx: Context, fleet: Fleet, observed: Observation, isDue: boolean) => Promise<readonly Declared[]>;

/** For Step.irreversible. The gate throws FENCE_REFUSED, and the errors of Machine.exec. */
export function rewindGate(rewind: Rewind): Gate {
  const { source, without = [], isMember = hasJoined } = rewind;
  let judged: { readonly observed: Observation; readonly hadOlder: boolean } | undefined;
  return async (ctx, fleet, observed, isDue) => {
    const members = rewind.members.map((name) => fleet.machine(name));
    const read = isDue ? rewind.read : (rewind.preview ?? rewind.read);
    const older = await read(ctx, members).catch(() => undefined);
    throwIfAborted(ctx);
    const effectsWith = async (connect: Rewind['present']): Promise<readonly Declared[]> => {
      const present = once(async () => connect?.(ctx, fleet));
      const pods = await podsFreedByRewind(ctx, { fleet, observed, older, present, isMember, without });
      const kube = older?.databases.size ? await present() : undefined;
      return [...pods, ...(await rowsLostByRewind(older, source, kube))];
    };
    // Just before the step, the present API has been stopped. Effects that were found with it have been confirmed, so
    // only new ones count, such as a node that has become unreachable since.
    const isNew = ({ effect, name }: Declared): boolean =>
      effect === 'deletes-data'
        ? !judged?.hadOlder
        : isUnreachable(observed, name) && !isUnreachable(judged?.observed, name);
    if (isDue) return (await effectsWith(undefined)).filter(isNew);
    judged = { observed, hadOlder: older !== undefined };
    // An API that is broken must not keep a restore from replacing it.
    return await effectsWith(rewind.present).catch((error: unknown) => {
      throwIfAborted(ctx);
      if (hasCode(error, 'FENCE_REFUSED')) throw error;
      return effectsWith(undefined);
    });
  };
}
