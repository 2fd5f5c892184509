// The first start of an etcd member: the only time at which it may bootstrap or join a cluster (ADR 0021).

import { isMemberAt } from '../../cluster/etcd/members.ts';
import type { ObservedMember } from '../../cluster/etcd/types.ts';
import { clusterView } from '../../cluster/view/view.ts';
import type { Context } from '../../core/context.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { type EtcdBootstrap, firstStartFlags, initialCluster } from '../../node/control-plane/etcd.ts';
import { flagArguments } from '../../node/control-plane/static-pod.ts';
import { FIRST_START_DONE_PATH } from '../../node/paths.ts';
import { runScript } from '../../node/scripts/script.ts';
import { certificatePath } from '../../pki/names.ts';
import { etcdClusterToken } from '../../pki/shared.ts';
import { etcdMachines, type MachineSpec } from '../../spec/types.ts';
import type { FileGroupInput } from '../files/node-groups.ts';
import type { Step } from '../plan/step.ts';
import allowScript from './allow-first-start.sh';

/** Takes effect when the member's pod or unit starts next. */
export async function allowFirstStart(
  ctx: Context,
  fleet: Fleet,
  input: FileGroupInput,
  how: Omit<EtcdBootstrap, 'etcdToken'>,
): Promise<void> {
  const { spec, machine } = input;
  const flags = flagArguments(firstStartFlags(spec, machine, { ...how, etcdToken: tokenOf(input) }));
  await runScript(ctx, fleet.machine(machine.name), allowScript, [machine.name, ...flags]);
}

/** For a member that is about to start and has never had data. */
export function firstStartStep(input: FileGroupInput): Step {
  const { spec, observed, machine } = input;
  const view = clusterView(spec, observed);
  // Without etcd, only a cluster that has never formed has a member at this stage.
  const members = view.life === 'running' ? view.members : undefined;
  return {
    id: `${machine.name}/first-start`,
    lane: machine.name,
    machine: machine.name,
    title: `allow its etcd member to ${members === undefined ? 'bootstrap' : 'join'} the cluster, once`,
    why: 'a member without data does not start otherwise',
    run: async (ctx, { fleet }) => {
      const how =
        members === undefined
          ? ({ initialClusterState: 'new', initialCluster: await founders(ctx, fleet, input) } as const)
          : ({ initialClusterState: 'existing', initialCluster: initialClusterValue(members, spec.machines) } as const);
      await allowFirstStart(ctx, fleet, input, how);
    },
  };
}

/** The --initial-cluster value for a member that was already added. A member that never started has no name. */
export function initialClusterValue(members: readonly ObservedMember[], machines: readonly MachineSpec[]): string {
  const nameOf = (member: ObservedMember) => machines.find(({ address }) => isMemberAt(member, address))?.name;
  return members
    .flatMap((member) => member.peerURLs.map((url) => `${member.name || (nameOf(member) ?? member.id)}=${url}`))
    .join(',');
}

/** All initial members need the same list. After an interrupted run, reuse the list of a member that started. */
async function founders(ctx: Context, fleet: Fleet, { spec, observed, machine }: FileGroupInput): Promise<string> {
  const view = clusterView(spec, observed);
  for (const { name } of etcdMachines(spec).filter(({ name }) => view.machine(name).facts?.hasEtcdData)) {
    const flags = Buffer.from((await fleet.machine(name).readFile(ctx, FIRST_START_DONE_PATH)) ?? '').toString();
    const list = /^--initial-cluster=(.*)$/m.exec(flags)?.[1];
    if (list?.split(',').includes(initialCluster([machine]))) return list;
  }
  return initialCluster(etcdMachines(spec));
}

/** Derived from etcd's CA, which the machines have before any member starts. */
function tokenOf({ spec, observed }: FileGroupInput): string {
  const path = certificatePath('etcd/ca');
  const pems = etcdMachines(spec).map(({ name }) => observed.machines[name]?.facts?.certificates[path]);
  const pem = pems.find((candidate) => candidate !== undefined);
  return pem === undefined ? spec.name : etcdClusterToken(pem, spec.name);
}
