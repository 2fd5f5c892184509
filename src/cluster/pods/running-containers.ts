// After a boot or a restore, the API shows containers that no longer run.
import type { Context } from '../../core/context.ts';
import type { Machine } from '../../machines/machine.ts';
import { runScript } from '../../node/scripts/script.ts';
import type { V1Pod } from '../kube/api-types.ts';
import runningContainersScript from './running-containers.sh';

/** Returns a test of whether the machine runs the containers in a pod's status. Throws the errors of Machine.exec. */
export async function readRunningContainers(ctx: Context, machine: Machine): Promise<(pod: V1Pod) => boolean> {
  const { stdout } = await runScript(ctx, machine, runningContainersScript);
  return ({ status }) =>
    (status?.containerStatuses ?? []).every(({ containerID = '' }) => stdout.includes(containerID.slice(-64)));
}
