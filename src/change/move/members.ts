// Gives etcd members new peer URLs through their own quorum (ADR 0030).

import { adviceFor } from '../../cluster/advice/advice.ts';
import { databaseDeadlineMs } from '../../cluster/etcd/deadline.ts';
import { isMemberAt } from '../../cluster/etcd/members.ts';
import { updatePeerUrl } from '../../cluster/etcd/membership.ts';
import { readSurvivor, type Survivor } from '../../cluster/etcd/survivors.ts';
import { findDamagedMembers } from '../../cluster/observe/damaged-members.ts';
import { evidenceOf } from '../../cluster/view/evidence.ts';
import type { MovingHost } from '../../cluster/view/moved-hosts.ts';
import { clusterView } from '../../cluster/view/view.ts';
import type { Context } from '../../core/context.ts';
import { hasCode, messageOf, QuorateError } from '../../core/errors.ts';
import { findByName } from '../../core/per-object.ts';
import { firstLine } from '../../core/text.ts';
import { throwIfAborted, waitFor } from '../../core/time/wait.ts';
import type { Machine } from '../../machines/machine.ts';
import { peerURL } from '../../node/control-plane/etcd.ts';
import { ETCD_DATA_DIR } from '../../node/paths.ts';
import { libraryCall, runScript } from '../../node/scripts/script.ts';
import type { ExpectedCertificate } from '../../pki/expected.ts';
import { certificatePath } from '../../pki/names.ts';
import { ETCD_PEER_PORT } from '../../spec/network/ports.ts';
import { etcdMachines } from '../../spec/types.ts';
import type { OpenCluster } from '../open/open-cluster.ts';
import copyMember from './copy-member.sh';

export const COPY_PREFIX = `${ETCD_DATA_DIR}/before-move-`;
const REDIRECTS = libraryCall('moved-peers');

/** The member must be stopped. A second call with the same `since` keeps the first copy. */
export async function copyMemberData(ctx: Context, host: Machine, since: number): Promise<void> {
  await runScript(ctx, host, copyMember, [`${COPY_PREFIX}${since}`], { timeoutMs: databaseDeadlineMs() });
}

export const isPeerCertificate = ({ path }: ExpectedCertificate): boolean => path === certificatePath('etcd/peer');

/** A member that dials an old address expects it in the certificate. */
export function withFormerAddresses(leaf: ExpectedCertificate, former: readonly string[]): ExpectedCertificate {
  return isPeerCertificate(leaf) ? { ...leaf, sans: [...leaf.sans, ...former] } : leaf;
}

/** Lasts until the host reboots. `device`: the interface with the host's address. */
export async function redirectPeers(
  ctx: Context,
  host: Machine,
  device: string,
  members: readonly Pick<MovingHost, 'machine' | 'former'>[],
): Promise<void> {
  const pairs = members.flatMap(({ machine, former }) => former.flatMap((old) => [old, machine.address]));
  const args = [host.address, device, String(ETCD_PEER_PORT), ...pairs];
  await runScript(ctx, host, REDIRECTS, ['redirect_peers', ...args]);
}

export async function endPeerRedirects(ctx: Context, host: Machine): Promise<void> {
  await runScript(ctx, host, REDIRECTS, ['end_peer_redirects']);
}

/** Members that start together are rarely further apart. */
const LATE_MEMBER_MS = 30_000;

/**
 * Returns once a majority has applied the new URLs of `moved`, and so needs no redirect. The leader then reaches any
 * other member at its new address, whenever that starts. Throws WAIT_TIMED_OUT.
 */
export async function updatePeerUrls(
  ctx: Context,
  members: readonly Machine[],
  moved: readonly Machine[],
): Promise<void> {
  const done = new Set<string>();
  let voters = members.length;
  /** Returns why the member cannot apply them yet. */
  const updateVia = async (host: Machine, { answers, hasLeader, members: listed }: Survivor): Promise<string> => {
    if (!hasLeader) return answers ? 'has no leader' : 'does not respond';
    for (const other of moved) {
      const member = findByName(listed, other.name);
      // etcd responds after this member has applied the change.
      if (member && !isMemberAt(member, other.address)) await updatePeerUrl(ctx, host, member.id, peerURL(other));
    }
    voters = listed.filter(({ isLearner }) => !isLearner).length;
    if (!findByName(listed, host.name)?.isLearner) done.add(host.name);
    return '';
  };
  const update = async (): Promise<string> => {
    const pending = members.filter(({ name }) => !done.has(name));
    const seen = await Promise.all(pending.map(async (host) => [host, await readSurvivor(ctx, host)] as const));
    const reasons: string[] = [];
    for (const [host, survivor] of seen) {
      const why = await updateVia(host, survivor).catch((error: unknown) => {
        throwIfAborted(ctx);
        return `fails: ${firstLine(messageOf(error))}`;
      });
      if (why !== '') reasons.push(`etcd on ${host.name} ${why}`);
    }
    return reasons.join(', ');
  };
  let late = '';
  const majority = { condition: 'most etcd members have the new peer URLs', deadlineMs: databaseDeadlineMs() };
  await waitFor(ctx, { ...majority, intervalMs: 1_000 }, async () => {
    late = await update();
    return 2 * done.size > voters || late;
  });
  if (late === '') return;
  const rest = { condition: 'the other etcd members have the new peer URLs', deadlineMs: LATE_MEMBER_MS };
  await waitFor(ctx, { ...rest, intervalMs: 1_000 }, async () => (await update()) || true).catch((error: unknown) => {
    if (!hasCode(error, 'WAIT_TIMED_OUT') || ctx.signal.aborted) throw error;
    ctx.emit('warning', { text: `${late}; the move continues with ${done.size} of ${voters} members` });
  });
}

/** After a move. No later phase can bring such a member back, and most would wait for it. Throws ETCD_MEMBER_LOST. */
export async function refuseDamagedMembers(ctx: Context, { fleet, observed }: OpenCluster): Promise<void> {
  const { spec } = fleet;
  const view = clusterView(spec, observed);
  // Only a quorum can replace a member.
  if (view.leader === undefined) return;
  const showsDamage = (error: string, machine: string) =>
    evidenceOf(spec, observed, { what: 'member', machine, error }) !== undefined;
  const lost = etcdMachines(spec).flatMap(({ name }) => (view.machine(name).stage === 'lost' ? name : []));
  const names = [...(await findDamagedMembers(ctx, fleet, observed, showsDamage)), ...lost];
  const [first] = names;
  if (first === undefined) return;
  const text = `the hosts have moved, but etcd on ${names.join(', ')} cannot start, because its data is damaged or lost`;
  const commands = names.map((name) => adviceFor(spec).replaceMember(name).command).join(' && ');
  throw new QuorateError('ETCD_MEMBER_LOST', `${text}\nadd-ons and the addresses of Services have not changed yet`, {
    hint: `replace the member, and apply the rest: ${commands} && quorate up\nif its disk is failing, repair the host, then: quorate machine replace ${first}`,
    data: { machine: first, machines: names },
  });
}
