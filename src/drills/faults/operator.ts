// Keeps faults away from the host that quorate runs on.
import { processIdentity } from '../../core/processes/process.ts';
import { renderScript } from '../../node/scripts/script.ts';
import type { Fault, FaultOptions } from './fault.ts';
import { findSkipReason } from './script-fault.ts';
import ownHostScript from './scripts/own-host.sh';

/**
 * For faults that hit a whole host. `fate`: what happens to the host, such as `restarted`. `isHit`: whether the fault
 * makes the host unusable with these options.
 */
export function skipIfOperatorHost(
  fate: string,
  isHit: (options: FaultOptions) => boolean = () => true,
): NonNullable<Fault['whyNot']> {
  return async (ctx, tools, targets, options) => {
    if (tools.fleet.provider !== undefined || !isHit(options)) return undefined;
    const { bootId, pidNamespace } = await processIdentity(process.pid);
    const variables = { OPERATOR_BOOT_ID: bootId, OPERATOR_PID_NAMESPACE: pidNamespace, FATE: fate };
    return findSkipReason(ctx, tools, targets, () => renderScript(ownHostScript, variables));
  };
}
