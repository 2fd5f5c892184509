// How a machine with bad hardware is taken out of service.
import { fenceDevicesOf } from '../../../spec/settings/fencing.ts';
import { type ClusterSpec, controlPlanes, isNode, loadBalancers, type MachineSpec } from '../../../spec/types.ts';
import { inspectWith, type NextStep, onMachine, repairWith } from '../../advice/next-step.ts';
import type { Observation } from '../../observed.ts';
import { clusterView } from '../../view/view.ts';

const awaitRepair = (first: string): NextStep =>
  inspectWith('quorate health --wait', `waits for the cluster to recover; ${first}`);

export const CHECK_SHARED_STORAGE: NextStep = awaitRepair(
  'several machines have this fault, so repair the storage that they share, and switch none of them off',
);

export const AWAIT_THAW: NextStep = awaitRepair(
  'a snapshot thaws the file system when it finishes. If none is in progress, run on the machine: fsfreeze --unfreeze MOUNTPOINT',
);

export const CHECK_SWITCH: NextStep = awaitRepair('several links flap, so repair the switch that they share');

/** Why the machine must stay on. */
function whyNeeded(spec: ClusterSpec, observed: Observation, { name }: MachineSpec): string | undefined {
  const view = clusterView(spec, observed);
  if (view.leader === undefined) return 'etcd has no quorum';
  if (view.machine(name).member?.isUp && view.quorum.survives < 1) return `etcd needs the vote of ${name}`;
  const isLastOf = (group: readonly MachineSpec[]) =>
    group.some((one) => one.name === name) &&
    group.every((one) => one.name === name || observed.machines[one.name]?.facts === undefined);
  return [controlPlanes(spec), loadBalancers(spec)].some(isLastOf) ? `the API needs ${name}` : undefined;
}

/** Neither a drain nor a shutdown finishes on a disk that takes no writes. */
export function cutPower(spec: ClusterSpec, observed: Observation, machine: MachineSpec): NextStep {
  const { name } = machine;
  const needed = whyNeeded(spec, observed, machine);
  if (needed !== undefined) return awaitRepair(`${needed}, so repair the disk, then power-cycle ${name}`);
  const byHand = `first cut the power of ${name}, at its BMC, hypervisor or plug`;
  if (!isNode(machine)) return awaitRepair(`${byHand}, repair the disk, and switch it on`);
  const fence = `quorate node fence ${name}`;
  if (fenceDevicesOf(spec).has(name) || spec.powerOffCommand !== undefined)
    return repairWith(fence, 'cuts its power, and starts its pods elsewhere; a drain would wait for the disk');
  return repairWith(
    `${fence} --confirm ${name}`,
    `${byHand}: it has no fence device, and cannot shut down. The command then starts its pods elsewhere`,
  );
}

/** For a machine that still works, but badly. */
export function takeOutOfService(
  spec: ClusterSpec,
  observed: Observation,
  machine: MachineSpec,
  fault: 'slow' | 'lossy' | 'flapping',
): NextStep {
  const { name, role } = machine;
  const part = fault === 'slow' ? 'disk' : 'link';
  const needed = whyNeeded(spec, observed, machine);
  if (needed !== undefined) {
    const argv = part === 'link' ? ['ip', '-s', '-s', 'link'] : ['journalctl', '-k', '-p', 'warning', '--no-pager'];
    return inspectWith(onMachine(name, ...argv), `shows the errors of the ${part}; ${needed}, so leave it on`);
  }
  const check = part === 'link' ? 'its cable, network card and switch port' : 'the disk, and what else writes to it';
  if (role === 'worker')
    return repairWith(`quorate node drain ${name}`, `moves its pods to other nodes; then check ${check}`);
  // `machine stop` needs the link for longer than a flapping one stays up.
  const stop = fault === 'flapping' ? onMachine(name, 'systemctl', 'poweroff') : `quorate machine stop ${name}`;
  const retry = part === 'link' ? '. If the login fails, repeat the command, or disable the switch port' : '';
  return repairWith(stop, `shuts it down, so that only the others serve; then check ${check}${retry}`);
}
