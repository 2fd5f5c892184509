// Checks of this host.

import { type CheckState, type Published, published } from '../../core/check.ts';
import type { Context } from '../../core/context.ts';
import { messageOf } from '../../core/errors.ts';
import { throwIfAborted } from '../../core/time/wait.ts';
import { appliesIn } from '../../spec/owners.ts';
import { sourcesCheck, votersCheck } from './cluster.ts';
import { forwardPolicyCheck, networkServicesCheck } from './conflicts.ts';
import { diskLatencyCheck } from './disk-latency.ts';
import { fipsBackupsCheck } from './fips-backups.ts';
import { cgroupCheck, ciliumCheck, kernelNetworkCheck, nofileCheck, overlayCheck, sysctlCheck } from './kernel.ts';
import { defaultRouteCheck, endpointNameCheck, portCheck, subnetCheck, vipCheck, vrrpCheck } from './networks.ts';
import { cacheDiskCheck, cpuCheck, diskCheck, memoryCheck, swapCheck } from './resources.ts';
import {
  backupToolsCheck,
  capabilitiesCheck,
  clockCheck,
  containerCheck,
  hostnameCheck,
  localToolsCheck,
  resolverCheck,
  rootCheck,
  sshToolsCheck,
  systemCheck,
} from './system.ts';
import { type HostCheck, type HostCheckInput, type HostFinding, isLocal, skipped, unchecked } from './types.ts';

export { type Host, thisHost } from './host.ts';
export { type HostCheck, type HostCheckInput, type HostFinding, installCommand } from './types.ts';

/** In the order in which `doctor` shows them. */
export const HOST_CHECKS: readonly HostCheck[] = [
  rootCheck,
  capabilitiesCheck,
  containerCheck,
  systemCheck,
  localToolsCheck,
  sshToolsCheck,
  backupToolsCheck,
  fipsBackupsCheck,
  memoryCheck,
  cpuCheck,
  swapCheck,
  diskCheck,
  cacheDiskCheck,
  diskLatencyCheck,
  overlayCheck,
  cgroupCheck,
  kernelNetworkCheck,
  ciliumCheck,
  sysctlCheck,
  nofileCheck,
  votersCheck,
  subnetCheck,
  defaultRouteCheck,
  vipCheck,
  endpointNameCheck,
  portCheck,
  vrrpCheck,
  networkServicesCheck,
  forwardPolicyCheck,
  clockCheck,
  resolverCheck,
  hostnameCheck,
  sourcesCheck,
];

export interface HostResult extends Omit<HostFinding, 'state'>, Published<CheckState> {
  readonly id: string;
  readonly title: string;
}

/** A check that throws is unchecked, with the reason. */
export async function runHostCheck(ctx: Context, check: HostCheck, input: HostCheckInput): Promise<HostResult> {
  const { state, ...finding } = await answer(ctx, check, input);
  return { id: check.id, title: check.title, ...published(state), ...finding };
}

async function answer(ctx: Context, check: HostCheck, input: HostCheckInput): Promise<HostFinding> {
  if (check.onlyLocal && !isLocal(input.spec)) return skipped('only for local machines');
  if (check.onlyLinux && !input.host.hasProc && !isLocal(input.spec)) return skipped('only on Linux');
  if (check.onlyOurs && !appliesIn(input.spec)(check.onlyOurs)) return skipped(check.onlyOurs.why);
  try {
    return await check.run(ctx, input);
  } catch (error) {
    throwIfAborted(ctx);
    return unchecked(`could not be checked: ${messageOf(error)}`);
  }
}
