// Detects an etcd split brain. Cluster IDs cannot show it: a cluster that is bootstrapped again gets the same ID.

import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import { ifPresent, isPresent } from '../../core/reading.ts';
import { sleep } from '../../core/wait.ts';
import type { Machine } from '../../machines/machine.ts';
import { RECORD_ETCD_KEY } from '../../node/cluster-record.ts';
import type { MachineFacts } from '../../node/facts.ts';
import { FORMED_PATH } from '../../node/paths.ts';
import type { Observation } from '../observe/observed.ts';
import { etcdctl } from './etcdctl.ts';
import { isMemberAt } from './members.ts';
import { readSurvivor, type Survivor } from './survivors.ts';
import type { ObservedEtcd, ObservedMember, SplitSide } from './types.ts';

/** A machine with etcd data. */
export interface EtcdDataHolder {
  readonly machine: Machine;
  readonly facts: MachineFacts;
}

/** Longer than an election timeout: a member that was just removed has noticed by then that it has no leader. */
const CONFIRM_AFTER_MS = 2_000;

/** Adds `split` to the observation. Members are queried one by one only if the first response is inconclusive. */
export async function detectSplitBrain(
  ctx: Context,
  etcd: ObservedEtcd,
  holders: readonly EtcdDataHolder[],
): Promise<ObservedEtcd> {
  const served = holders.filter(({ facts }) => facts.files[FORMED_PATH] !== undefined || facts.adopted);
  if (!isInDoubt(etcd, served)) return etcd;
  const named = served.map(({ machine: { name, address } }) => ({ name, address }));
  const read = async () => findSplitSides(await readSides(ctx, holders), named);
  if ((await read()) === undefined) return etcd;
  await sleep(CONFIRM_AFTER_MS, ctx);
  const split = await read();
  return split === undefined ? etcd : { ...etcd, split };
}

function isInDoubt({ members }: ObservedEtcd, served: readonly EtcdDataHolder[]): boolean {
  const leaders = new Set(members.flatMap(({ status }) => (status && status.leaderId !== '0' ? status.leaderId : [])));
  const isUnaccounted = ({ machine, facts }: EtcdDataHolder) => {
    const isOwn = ({ peerURLs }: ObservedMember) => peerURLs.some((url) => facts.layout.member?.peerUrls.includes(url));
    const member = members.find((one) => isMemberAt(one, machine.address) || (facts.adopted && isOwn(one)));
    return member === undefined || (member.status === undefined && facts.running.includes('etcd'));
  };
  return leaders.size > 1 || served.some(isUnaccounted);
}

async function readSides(ctx: Context, holders: readonly EtcdDataHolder[]): Promise<readonly SplitSide[]> {
  const running = holders.filter(({ facts }) => facts.running.includes('etcd'));
  const groups = new Map<string, (Survivor & { readonly host: Machine })[]>();
  const id = holders.find(({ facts }) => facts.adopted)?.facts.adopted?.id;
  const machineOf = (member: string) =>
    holders.find(({ facts }) => facts.adopted && facts.layout.member?.name === member)?.machine.name ?? member;
  const recordedOn = async (host: Machine) =>
    id === undefined
      ? readRecorded(ctx, host)
      : (await lacksNamespace(ctx, host, id))
        ? []
        : holders.map(({ machine }) => machine.address);
  const seen = await Promise.all(
    running.map(async ({ machine: host }) => ({ ...(await readSurvivor(ctx, host)), host })),
  );
  for (const one of seen.filter(({ members }) => members.length > 0)) {
    const ids = one.members.map(({ id }) => id).sort();
    groups.set(ids.join(), [...(groups.get(ids.join()) ?? []), one]);
  }
  return Promise.all(
    [...groups.values()].map(async (group): Promise<SplitSide> => {
      const serving = group.find(({ hasLeader }) => hasLeader) ?? group.find(({ answers }) => answers);
      return {
        machines: group.map(({ machine }) => machine),
        members: (group[0]?.members ?? []).map((member) => machineOf(member.name) || member.id).sort(),
        leaderId: serving?.hasLeader ? serving.status?.leaderId : undefined,
        revision: serving?.status?.revision,
        recorded: serving && (await recordedOn(serving.host)),
      };
    }),
  );
}

/** True if the member provably lacks the kube-system of an adopted cluster, whose record can be absent or outdated. */
async function lacksNamespace(ctx: Context, machine: Machine, uid: string): Promise<boolean> {
  const argv = etcdctl('get', '/registry/namespaces/kube-system', '--consistency=s', '--print-value-only');
  const { exitCode, stdout } = await machine.exec(ctx, argv, { allowFailure: true, timeoutMs: 15_000 });
  // An empty value can also mean another --etcd-prefix.
  return exitCode === 0 && stdout.includes('kube-system') && !stdout.includes(uid);
}

/** Reads the cluster record from the member's own data, because the endpoint may lead to either side. */
async function readRecorded(ctx: Context, machine: Machine): Promise<SplitSide['recorded']> {
  const argv = etcdctl('get', RECORD_ETCD_KEY, '--consistency=s', '--print-value-only');
  const { exitCode, stdout } = await machine.exec(ctx, argv, { allowFailure: true, timeoutMs: 15_000 });
  const addresses = [...stdout.matchAll(/"address":"([^"]+)"/g)].map(([, address = '']) => address);
  const isUnreadable = exitCode !== 0 || (addresses.length === 0 && stdout.trim() !== '');
  return isUnreadable ? undefined : addresses;
}

/**
 * Returns the sides if two have a leader, or if the only side with a leader has no record of the others. A removed or
 * lagging member is not a split. `served`: machines with data that have been part of the cluster. Pure.
 */
export function findSplitSides(
  sides: readonly SplitSide[],
  served: readonly { readonly name: string; readonly address: string }[],
): readonly SplitSide[] | undefined {
  const led = sides.filter(({ leaderId }) => leaderId !== undefined);
  const disowns = ({ members, recorded = [] }: SplitSide) => {
    const outside = served.filter(({ name }) => !members.includes(name));
    return 2 * outside.length >= served.length && outside.some(({ address }) => !recorded.includes(address));
  };
  if (new Set(led.map(({ leaderId }) => leaderId)).size < 2 && !led.some(disowns)) return undefined;
  const isPlaced = (name: string) => sides.some(({ machines }) => machines.includes(name));
  const rest = served.map(({ name }) => name).filter((name) => !isPlaced(name));
  return [...sides, ...(rest.length === 0 ? [] : [{ machines: rest, members: [] }])];
}

/** The sides of a split. A single side means that an existing cluster's etcd has started over without its data. */
export function splitSides({ etcd, kube, machines }: Partial<Observation>): readonly SplitSide[] | undefined {
  if (!isPresent(etcd) || etcd.split !== undefined) return ifPresent(etcd)?.split;
  const all = Object.values(machines ?? {});
  const hasFormed = all.some(({ facts }) => facts?.files[FORMED_PATH] !== undefined);
  const isEmpty = isPresent(kube) && kube.record === undefined && Object.keys(kube.addons).length === 0;
  if (!hasFormed || !isEmpty) return undefined;
  const members = etcd.members.map(({ name, id }) => name || id).sort();
  const status = etcd.members.find((member) => member.status !== undefined)?.status;
  const holders = all.flatMap(({ name, facts }) => (facts?.hasEtcdData && members.includes(name) ? name : []));
  return [{ machines: holders, members, leaderId: status?.leaderId, revision: status?.revision, recorded: [] }];
}

/** True if the side was bootstrapped after the cluster, and has none of the cluster's objects. */
export function isRebootstrapped({ recorded }: SplitSide): boolean {
  return recorded?.length === 0;
}

/** `cp1: members cp1; accepts writes at revision 212; has none of the cluster's data` */
export function describeSide(side: SplitSide): string {
  const { machines, members, leaderId, revision } = side;
  if (members.length === 0) return `${machines.join(', ')}: etcd data exists, but no member responds`;
  const serves = leaderId === undefined ? 'no leader' : 'accepts writes';
  return [
    `${machines.join(', ')}: members ${members.join(', ')}`,
    revision === undefined ? serves : `${serves}, revision ${revision}`,
    ...(isRebootstrapped(side) ? ["started without the cluster's data"] : []),
  ].join('; ');
}

export function splitTitle(sides: readonly SplitSide[]): string {
  return sides.length > 1 ? 'etcd members disagree about who is in the cluster' : 'etcd has started over without data';
}

/** Throws ETCD_SPLIT, because any change would trust one side and could discard the other. */
export function refuseSplit(observed: Partial<Observation>): void {
  const sides = splitSides(observed);
  if (sides === undefined) return;
  const lines = sides.map((side) => `  ${describeSide(side)}`);
  throw new QuorateError('ETCD_SPLIT', [splitTitle(sides), ...lines].join('\n'), { data: { sides } });
}
