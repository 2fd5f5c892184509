// Detects an etcd split brain. Cluster IDs cannot show it: a cluster that is bootstrapped again gets the same ID.

import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import { ifPresent, isPresent } from '../../core/reading.ts';
import { sleep } from '../../core/time/wait.ts';
import type { Machine } from '../../machines/machine.ts';
import { RECORD_ETCD_KEY } from '../../node/cluster-record.ts';
import type { MachineFacts } from '../../node/facts/facts.ts';
import { FORMED_PATH } from '../../node/paths.ts';
import type { Observation } from '../observed.ts';
import { etcdctl } from './etcdctl.ts';
import { isMemberAt } from './members.ts';
import { readSurvivor, type Survivor } from './survivors.ts';
import type { ObservedEtcd, ObservedMember, SplitSide } from './types.ts';

/** A machine with etcd data. */
export interface EtcdDataHolder {
  readonly machine: Machine;
  readonly facts: MachineFacts;
}

/** A machine that has been a member of the cluster, and still has its data. */
interface FormerMember {
  readonly name: string;
  readonly address: string;
}

/** A running member's own view of the cluster. */
type MemberView = Survivor & { readonly host: Machine };

/** `recorded` of a side that was bootstrapped again: its empty etcd has no cluster record, so it lists no machine. */
const NO_CLUSTER_RECORD: readonly string[] = [];

/** Longer than an election timeout: a member that was just removed has noticed by then that it has no leader. */
const CONFIRM_AFTER_MS = 2_000;

/** Adds `split` to the observation. Members are queried one by one only if the first response is inconclusive. */
export async function detectSplitBrain(
  ctx: Context,
  etcd: ObservedEtcd,
  holders: readonly EtcdDataHolder[],
): Promise<ObservedEtcd> {
  const everJoined = holders.filter(({ facts }) => facts.files[FORMED_PATH] !== undefined || facts.adopted);
  if (!maySplit(etcd, everJoined)) return etcd;
  const formerMembers = everJoined.map(({ machine: { name, address } }) => ({ name, address }));
  const findSplit = async () => findSplitSides(await readSides(ctx, holders), formerMembers);
  if ((await findSplit()) === undefined) return etcd;
  await sleep(CONFIRM_AFTER_MS, ctx);
  const split = await findSplit();
  return split === undefined ? etcd : { ...etcd, split };
}

/** True if members name different leaders, or if the member list does not explain a machine's etcd. */
function maySplit({ members }: ObservedEtcd, everJoined: readonly EtcdDataHolder[]): boolean {
  const leaders = new Set(members.flatMap(({ status }) => (status && status.leaderId !== '0' ? status.leaderId : [])));
  const isUnexplained = ({ machine, facts }: EtcdDataHolder) => {
    const hasItsPeerUrl = ({ peerURLs }: ObservedMember) =>
      peerURLs.some((url) => facts.layout.member?.peerUrls.includes(url));
    const member = members.find((one) => isMemberAt(one, machine.address) || (facts.adopted && hasItsPeerUrl(one)));
    if (member === undefined) return true;
    return member.status === undefined && facts.running.includes('etcd');
  };
  return leaders.size > 1 || everJoined.some(isUnexplained);
}

/** Asks each running member for its member list. Members with the same list are one side. */
async function readSides(ctx: Context, holders: readonly EtcdDataHolder[]): Promise<readonly SplitSide[]> {
  const running = holders.filter(({ facts }) => facts.running.includes('etcd'));
  const views = await Promise.all(
    running.map(async ({ machine: host }): Promise<MemberView> => ({ ...(await readSurvivor(ctx, host)), host })),
  );
  const byMemberList = new Map<string, readonly MemberView[]>();
  for (const view of views.filter(({ members }) => members.length > 0)) {
    const ids = view.members.map(({ id }) => id).sort();
    byMemberList.set(ids.join(), [...(byMemberList.get(ids.join()) ?? []), view]);
  }
  return Promise.all([...byMemberList.values()].map((group) => readSide(ctx, group, holders)));
}

async function readSide(
  ctx: Context,
  views: readonly MemberView[],
  holders: readonly EtcdDataHolder[],
): Promise<SplitSide> {
  // In an adopted cluster, a member need not have its machine's name.
  const machineOf = (member: string) =>
    holders.find(({ facts }) => facts.adopted && facts.layout.member?.name === member)?.machine.name ?? member;
  const best = views.find(({ hasLeader }) => hasLeader) ?? views.find(({ answers }) => answers);
  return {
    machines: views.map(({ machine }) => machine),
    members: (views[0]?.members ?? []).map((member) => machineOf(member.name) || member.id).sort(),
    leaderId: best?.hasLeader ? best.status?.leaderId : undefined,
    revision: best?.status?.revision,
    recorded: best && (await knownAddresses(ctx, best.host, holders)),
  };
}

/** The machines that a member's data knows of. An adopted cluster knows all, unless its data is another cluster's. */
async function knownAddresses(
  ctx: Context,
  host: Machine,
  holders: readonly EtcdDataHolder[],
): Promise<SplitSide['recorded']> {
  const adoptedUid = holders.find(({ facts }) => facts.adopted)?.facts.adopted?.id;
  if (adoptedUid === undefined) return readRecorded(ctx, host);
  if (await lacksNamespace(ctx, host, adoptedUid)) return NO_CLUSTER_RECORD;
  return holders.map(({ machine }) => machine.address);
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
 * Returns the sides if two have a leader, or if one with a leader has forgotten the others. A removed or lagging member
 * is not a split. Former members that did not respond form a last side. Pure.
 */
export function findSplitSides(
  sides: readonly SplitSide[],
  formerMembers: readonly FormerMember[],
): readonly SplitSide[] | undefined {
  const withLeader = sides.filter(({ leaderId }) => leaderId !== undefined);
  const hasTwoLeaders = new Set(withLeader.map(({ leaderId }) => leaderId)).size >= 2;
  if (!hasTwoLeaders && !withLeader.some((side) => hasForgottenOthers(side, formerMembers))) return undefined;
  const isOnASide = (name: string) => sides.some(({ machines }) => machines.includes(name));
  const notResponding = formerMembers.map(({ name }) => name).filter((name) => !isOnASide(name));
  return notResponding.length === 0 ? [...sides] : [...sides, { machines: notResponding, members: [] }];
}

/**
 * True if the side's member list lacks at least half of the former members, and its cluster record lacks one of those
 * too. If they were removed by hand, the member list is as short, but the record still has them.
 */
function hasForgottenOthers({ members, recorded = [] }: SplitSide, formerMembers: readonly FormerMember[]): boolean {
  const missing = formerMembers.filter(({ name }) => !members.includes(name));
  const lacksHalf = 2 * missing.length >= formerMembers.length;
  return lacksHalf && missing.some(({ address }) => !recorded.includes(address));
}

/** The sides of a split. A single side means that an existing cluster's etcd has started over without its data. */
export function splitSides({ etcd, kube, machines }: Partial<Observation>): readonly SplitSide[] | undefined {
  if (!isPresent(etcd) || etcd.split !== undefined) return ifPresent(etcd)?.split;
  const all = Object.values(machines ?? {});
  const hasFormed = all.some(({ facts }) => facts?.files[FORMED_PATH] !== undefined);
  const isEmpty = isPresent(kube) && !kube.record && !kube.unreadableRecord && Object.keys(kube.addons).length === 0;
  if (!hasFormed || !isEmpty) return undefined;
  const members = etcd.members.map(({ name, id }) => name || id).sort();
  const status = etcd.members.find((member) => member.status !== undefined)?.status;
  const holders = all.flatMap(({ name, facts }) => (facts?.hasEtcdData && members.includes(name) ? name : []));
  const { leaderId, revision } = status ?? {};
  return [{ machines: holders, members, leaderId, revision, recorded: NO_CLUSTER_RECORD }];
}

/** True if the side was bootstrapped after the cluster, and has none of the cluster's objects. */
export function isRebootstrapped({ recorded }: SplitSide): boolean {
  return recorded?.length === 0;
}

/** The other side that has the cluster's data and accepts writes. */
export function servingSide(sides: readonly SplitSide[], discarded: SplitSide): SplitSide | undefined {
  return sides.find((side) => side !== discarded && side.leaderId !== undefined && !isRebootstrapped(side));
}

/** `cp1: members cp1; accepts writes, revision 212; started without the cluster's data` */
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
