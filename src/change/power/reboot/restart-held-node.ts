// The plan of `quorate machine reboot --repair` while the API is down, because an interrupted repair has stopped it.
import type { Observation } from '../../../cluster/observed.ts';
import { runsEtcd } from '../../../cluster/view/view.ts';
import type { Context } from '../../../core/context.ts';
import type { Fleet } from '../../../machines/fleet.ts';
import { controlPlanes, etcdMachines, isNode, type MachineSpec } from '../../../spec/types.ts';
import { type Phase, SERIAL_LANE } from '../../plan/step.ts';
import { restartHeldNode } from './finish-repair.ts';
import { describeRepair, readRepairStage } from './repair-node.ts';

/** The nodes with an API server or an etcd member on which a repair is unfinished. Throws MACHINE_UNREACHABLE. */
export async function findHeldServers(ctx: Context, fleet: Fleet, seen: Observation): Promise<readonly MachineSpec[]> {
  const { spec } = fleet;
  const servers = spec.machines
    .filter((one) => isNode(one) && (one.role === 'control-plane' || runsEtcd(spec, one)))
    .filter(({ name }) => seen.machines[name]?.facts !== undefined);
  const stages = await Promise.all(servers.map(({ name }) => readRepairStage(ctx, fleet.machine(name))));
  return servers.filter((_one, index) => stages[index] !== undefined);
}

/** The API needs this machine, and it is down, perhaps for the reboot of a repair. */
export function mayBeRebooting({ spec }: Fleet, seen: Observation, { name }: MachineSpec): boolean {
  const isOnly = [controlPlanes(spec), etcdMachines(spec)].some((all) => all.length === 1 && all[0]?.name === name);
  return isOnly && ['stopped', 'unreachable'].includes(seen.machines[name]?.state ?? '');
}

/** The step's result is true if the node is repaired. It stops nothing, so it passes no gate. */
export function restartHeldNodePhase(machine: MachineSpec, isHeld: boolean): Phase<boolean> {
  const { name } = machine;
  return {
    id: 'restart-held-node',
    title: 'Bring the API back',
    plan: (spec) => [
      {
        id: `${name}/restart`,
        lane: SERIAL_LANE,
        machine: name,
        title: isHeld ? 'finish the repair, and start the kubelet' : 'await its boot, and finish an interrupted repair',
        why: isHeld ? 'an interrupted repair has stopped the kubelet' : 'the API needs this machine',
        explain: async () => describeRepair(spec),
        run: (ctx, tools) => restartHeldNode(ctx, tools, machine),
      },
    ],
  };
}
