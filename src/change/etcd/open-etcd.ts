import { readEtcd } from '../../cluster/etcd/etcdctl.ts';
import { findMember, memberName } from '../../cluster/etcd/members.ts';
import { readMemberStatus } from '../../cluster/etcd/membership.ts';
import { refuseSplit } from '../../cluster/etcd/split.ts';
import type { ObservedEtcd, ObservedMember } from '../../cluster/etcd/types.ts';
import { refuseForeignCluster } from '../../cluster/machines/foreign.ts';
import { withConflicts } from '../../cluster/machines/port-holders.ts';
import { observe } from '../../cluster/observe/observe.ts';
import type { Context } from '../../core/context.ts';
import { messageOf, QuorateError } from '../../core/errors.ts';
import { isPresent } from '../../core/reading.ts';
import { lastLine } from '../../core/text.ts';
import { scaledTimeout } from '../../core/time/time-factor.ts';
import { throwIfAborted } from '../../core/time/wait.ts';
import type { Fleet } from '../../machines/fleet.ts';
import type { Machine } from '../../machines/machine.ts';
import { isOurs } from '../../spec/owners.ts';
import { type ClusterSpec, etcdMachines } from '../../spec/types.ts';
import { isRunning } from '../machine/processes.ts';
import { type OpenCluster, openCluster } from '../open/open-cluster.ts';
import type { FleetOptions } from '../open/open-fleet.ts';

/** openCluster for changes of etcd itself. Throws ETCD_UNAVAILABLE, with what each machine says. */
export async function openEtcd(ctx: Context, spec: ClusterSpec, options: FleetOptions): Promise<OpenCluster> {
  const cluster = await openCluster(ctx, spec, options);
  if (!isPresent(cluster.observed.etcd)) {
    refuseForeignCluster(spec, cluster.observed);
    throw await explainUnreachable(ctx, cluster.fleet);
  }
  refuseSplit(cluster.observed);
  return cluster;
}

/** Asks etcd only. Throws ETCD_UNAVAILABLE, with what each machine says. */
export async function inspectEtcd(ctx: Context, fleet: Fleet): Promise<ObservedEtcd> {
  // The facts of an adopted cluster's hosts show that they are its own, and which member each one has.
  const etcd = isOurs(fleet.spec, 'etcd')
    ? await readEtcd(ctx, machinesOf(fleet)).then(
        (read) => explainDown(ctx, fleet, read),
        () => undefined,
      )
    : (await observe(ctx, fleet, { parts: ['etcd'] })).etcd;
  throwIfAborted(ctx);
  if (isPresent(etcd)) return etcd;
  // Machines that quorate creates never belong to another cluster.
  if (fleet.provider === undefined) refuseForeignCluster(fleet.spec, await observe(ctx, fleet, { parts: [] }));
  throw await explainUnreachable(ctx, fleet);
}

/** A machine without power must not delay the list for long. */
const EXPLAIN_MS = 4_000;

async function explainDown(ctx: Context, fleet: Fleet, etcd: ObservedEtcd): Promise<ObservedEtcd> {
  const machines = fleet.machines.filter(({ name }) => etcd.members.some((one) => one.name === name && !one.status));
  if (machines.length === 0) return etcd;
  const timeout = scaledTimeout(EXPLAIN_MS);
  const brief = { ...ctx, signal: AbortSignal.any([ctx.signal, timeout.signal]) };
  const seen = await observe(brief, { ...fleet, machines }, { parts: [], skipPins: true }).catch(() => undefined);
  timeout.end();
  return withConflicts(etcd, seen?.machines ?? {});
}

function machinesOf(fleet: Fleet): readonly Machine[] {
  return etcdMachines(fleet.spec).map(({ name }) => fleet.machine(name));
}

async function explainUnreachable(ctx: Context, fleet: Fleet): Promise<QuorateError> {
  const machines = await Promise.all(
    machinesOf(fleet).map(async (machine) => ({ machine: machine.name, said: await describeMember(ctx, machine) })),
  );
  throwIfAborted(ctx);
  const lines = machines.map(({ machine, said }) => `  ${machine}: ${said}`);
  return new QuorateError('ETCD_UNAVAILABLE', `no etcd member responds\n${lines.join('\n')}`, {
    data: { machines },
  });
}

async function describeMember(ctx: Context, machine: Machine): Promise<string> {
  try {
    const { version, knowsLeader } = await readMemberStatus(ctx, machine);
    return `its member runs (${version}) and ${knowsLeader ? 'follows a leader' : 'has no leader'}`;
  } catch (error) {
    try {
      if (!(await isRunning(ctx, machine, 'etcd'))) return 'etcd is not running';
    } catch (unreachable) {
      return lastLine(messageOf(unreachable));
    }
    return `etcd runs but does not answer: ${lastLine(messageOf(error))}`;
  }
}

/** The member with this name, id, address or machine. Throws ETCD_MEMBER_NOT_FOUND. */
export function requireMember<M extends ObservedMember>(spec: ClusterSpec, members: readonly M[], word: string): M {
  const found = findMember(members, spec.machines, word);
  if (found !== undefined) return found;
  const known = members.map((member) => memberName(member, spec.machines)).sort();
  const message = `etcd has no member ${word}; its members are ${known.join(', ')}`;
  throw new QuorateError('ETCD_MEMBER_NOT_FOUND', message, { data: { member: word, known } });
}
