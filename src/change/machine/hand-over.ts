// Gives a machine's roles to another before it stops. Otherwise the others take over only after a timeout.
import { readEtcd } from '../../cluster/etcd/etcdctl.ts';
import { moveLeader, readMemberStatus } from '../../cluster/etcd/membership.ts';
import type { KubeClient } from '../../cluster/kube/client.ts';
import { COMPONENT_LEASES, machineOfHolder } from '../../cluster/kube/elections.ts';
import { jsonPatch } from '../../cluster/kube/resources.ts';
import { machineOfHost, readHostNames } from '../../cluster/observe/lease-holders.ts';
import type { Context } from '../../core/context.ts';
import { messageOf } from '../../core/errors.ts';
import { throwIfAborted, waitFor } from '../../core/time/wait.ts';
import type { Fleet } from '../../machines/fleet.ts';
import type { Machine } from '../../machines/machine.ts';
import { loadBalancers } from '../../spec/types.ts';
import type { Toolbox } from '../plan/toolbox.ts';
import { stopProgram } from './processes.ts';

/** VRRP needs less than a second. */
const VIRTUAL_IP_DEADLINE_MS = 15_000;

type Tools = Pick<Toolbox, 'fleet' | 'kube'>;

/** For components that are about to stop, or to lose their API server. Best effort: throws only ABORTED. */
export async function handOverLeases(
  ctx: Context,
  tools: Tools,
  machine: string,
  components: readonly string[] = COMPONENT_LEASES,
): Promise<void> {
  if (tools.fleet.controlPlanes.length < 2) return;
  await Promise.all(
    components.map(async (name) => {
      try {
        await handOver(ctx, tools, await tools.kube(ctx), machine, name);
      } catch (error) {
        throwIfAborted(ctx);
        ctx.emit('note', { text: `${machine}: cannot hand over the lease of ${name}: ${messageOf(error)}` });
      }
    }),
  );
}

async function handOver(
  ctx: Context,
  { fleet }: Tools,
  kube: KubeClient,
  machine: string,
  name: string,
): Promise<void> {
  const lease = { namespace: 'kube-system', name };
  const holder = async () => (await kube.get('Lease', lease)).spec?.holderIdentity;
  const leader = await holder();
  const host = machineOfHolder(leader);
  const isNamed = fleet.controlPlanes.some((plane) => plane.name === host);
  if (machineOfHost(fleet.spec, host, isNamed ? {} : await readHostNames(ctx, fleet)) !== machine) return;
  // Two leaders would act at once unless this one has provably exited. The kubelet restarts it with a new identity.
  if (!(await stopProgram(ctx, fleet.machine(machine), name))) return;
  // The scheduler releases its lease when it exits. The controller-manager does so only with an alpha feature gate.
  if ((await holder()) !== leader) return;
  const body = [
    { op: 'test', path: '/spec/holderIdentity', value: leader },
    { op: 'replace', path: '/spec/holderIdentity', value: '' },
  ];
  await kube.patch(`release the lease of ${name}`, 'Lease', lease, jsonPatch(body));
}

/** Stopping the leader causes an election and a second without writes. A leadership transfer does not. */
export async function handOverLeadership(ctx: Context, remote: Machine): Promise<void> {
  try {
    // A learner, and a host without a member, cannot lead.
    const own = await readMemberStatus(ctx, remote).catch(() => undefined);
    if (!own?.leads) return;
    const { members } = await readEtcd(ctx, [remote]);
    const heir = members.find(({ id, isLearner, status }) => id !== own.id && !isLearner && status !== undefined);
    if (heir !== undefined) await moveLeader(ctx, remote, heir.id);
  } catch (error) {
    if (ctx.signal.aborted) throw error;
    ctx.emit('note', { text: `${remote.name}: cannot transfer etcd leadership: ${messageOf(error)}` });
  }
}

/** keepalived resigns when it stops, and starts as a backup. So a restart leaves nothing to undo. */
export async function handOverVirtualIp(ctx: Context, fleet: Fleet, name: string): Promise<void> {
  const { vip } = fleet.spec.endpoint;
  const balancers = loadBalancers(fleet.spec).map((machine) => machine.name);
  const holds = async (machine: string) =>
    (await fleet.machine(machine).exec(ctx, ['ip', '-4', '-o', 'address', 'show', 'to', `${vip}/32`])).stdout !== '';
  if (vip === undefined || balancers.length < 2 || !balancers.includes(name) || !(await holds(name))) return;
  await fleet.machine(name).exec(ctx, ['systemctl', 'restart', 'keepalived.service']);
  const others = balancers.filter((other) => other !== name);
  const wait = {
    condition: `another machine has taken the virtual IP from ${name}`,
    deadlineMs: VIRTUAL_IP_DEADLINE_MS,
  };
  await waitFor(ctx, wait, async () => {
    const held = await Promise.all(others.map((other) => holds(other).catch(() => false)));
    return (held.includes(true) && !(await holds(name))) || `keepalived on ${others.join(', ')} has not taken over`;
  });
}
