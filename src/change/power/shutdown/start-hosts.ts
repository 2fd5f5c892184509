// `quorate machine start` for hosts over SSH.
import { mapLimit } from '../../../core/concurrency.ts';
import type { Context } from '../../../core/context.ts';
import { messageOf, QuorateError } from '../../../core/errors.ts';
import { firstLine } from '../../../core/text.ts';
import { throwIfAborted } from '../../../core/time/wait.ts';
import { fenceDevicesOf } from '../../../spec/settings/fencing.ts';
import type { ClusterSpec } from '../../../spec/types.ts';
import { switchOn } from '../../fencing/devices.ts';
import type { SkippedMachine, StopReport } from './stop-machines.ts';

/** Each fence agent is a Python process. */
const AGENTS_AT_ONCE = 8;

/** Returns when the power is on, before the hosts have booted. Throws SPEC_UNSUPPORTED if none has a fence device. */
export async function startHosts(
  ctx: Context,
  spec: ClusterSpec,
  names: readonly string[],
): Promise<Pick<StopReport, 'machines' | 'skipped'>> {
  const devices = fenceDevicesOf(spec);
  if (!names.some((name) => devices.has(name))) {
    throw new QuorateError(
      'SPEC_UNSUPPORTED',
      `cluster.yaml has no fence device that switches on ${names.join(', ')}`,
      {
        hint: 'switch the power on yourself, then run: quorate health --wait',
      },
    );
  }
  const start = async (name: string): Promise<SkippedMachine[]> => {
    if (!devices.has(name)) return [{ name, reason: 'cluster.yaml has no fence device for this host' }];
    try {
      const titles = await switchOn(ctx, spec, name);
      ctx.emit('machine.changed', { machine: name, state: 'starting', detail: `switched on with ${titles}` });
      return [];
    } catch (error) {
      throwIfAborted(ctx);
      return [{ name, reason: firstLine(messageOf(error)) }];
    }
  };
  const skipped = (await mapLimit(names, AGENTS_AT_ONCE, start)).flat();
  const machines = names.filter((name) => !skipped.some((one) => one.name === name));
  return { machines, ...(skipped.length > 0 && { skipped }) };
}
