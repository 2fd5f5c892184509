// Adds quorate's marks, tools and timers to a surveyed cluster.

import { uncopiedKey } from '../backup/uncopied-key.ts';
import type { UncopiedKey } from '../backup-archive/keys.ts';
import { markBackups } from '../change/backups/backup-owner.ts';
import { type ChangeOptions, type ChangeReport, changeCluster } from '../change/engine/change-cluster.ts';
import { openFleet } from '../change/open/open-fleet.ts';
import { ADOPTION_PHASES } from '../change/up/phases.ts';
import { recordCluster } from '../change/up/record-cluster.ts';
import { observe } from '../cluster/observe/observe.ts';
import { whyUnread } from '../cluster/observed.ts';
import type { Context } from '../core/context.ts';
import { isPresent } from '../core/reading.ts';
import type { ClusterSpec } from '../spec/types.ts';

export interface AdoptedReport extends ChangeReport {
  /** The backup key, from the run that first copies it to the control planes. */
  readonly backupKey?: UncopiedKey;
}

/**
 * The first phases of `up`. It repairs nothing and waits for no health, because the tools are what repairs a neglected
 * cluster. Throws the errors of changeCluster.
 */
export function adopt(ctx: Context, spec: ClusterSpec, options: ChangeOptions): Promise<AdoptedReport> {
  return changeCluster(ctx, spec, { ...options, verb: 'adopt' }, async ({ apply }) => {
    const fleet = openFleet(ctx, spec, options);
    const observed = await observe(ctx, fleet);
    const unknown = whyUnread(observed, 'api');
    if (unknown)
      ctx.emit('warning', {
        text: `${unknown}; the cluster record is left to the next quorate up`,
        isLeftUndone: true,
      });
    // An existing record can hold an unfinished upgrade.
    const record = isPresent(observed.kube) && !observed.kube.record ? [recordCluster] : [];
    // The record comes first, so that an API that takes no writes stops the run before a machine changes.
    const phases = [...record, ...ADOPTION_PHASES, ...(unknown ? [] : [markBackups])];
    const { report } = await apply(
      { fleet, observed },
      { phases, mode: unknown === undefined ? 'normal' : 'recovery' },
    );
    return { ...report, backupKey: await uncopiedKey(spec, observed) };
  });
}
