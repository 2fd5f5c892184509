// Gives etcd members new peer URLs through their own quorum (ADR 0030).

import { databaseDeadlineMs } from '../../cluster/etcd/deadline.ts';
import { isMemberAt } from '../../cluster/etcd/members.ts';
import { updatePeerUrl } from '../../cluster/etcd/membership.ts';
import { readSurvivor } from '../../cluster/etcd/survivors.ts';
import type { MovingHost } from '../../cluster/moved-hosts.ts';
import type { Context } from '../../core/context.ts';
import { findByName } from '../../core/per-object.ts';
import { waitFor } from '../../core/wait.ts';
import type { Machine } from '../../machines/machine.ts';
import { peerURL } from '../../node/etcd.ts';
import { ETCD_DATA_DIR } from '../../node/paths.ts';
import { renderScript } from '../../node/script.ts';
import copyMember from '../../node/scripts/copy-member.sh';
import type { ExpectedCertificate } from '../../pki/expected.ts';
import { certificatePath } from '../../pki/names.ts';
import { ETCD_PEER_PORT } from '../../spec/ports.ts';

export const COPY_PREFIX = `${ETCD_DATA_DIR}/before-move-`;
const REDIRECTS = renderScript('. lib/moved-peers.sh\n"$@"');

/** The member must be stopped. A second call with the same `since` keeps the first copy. */
export async function copyMemberData(ctx: Context, host: Machine, since: number): Promise<void> {
  const argv = ['sh', '-c', renderScript(copyMember), 'copy-member', `${COPY_PREFIX}${since}`];
  await host.exec(ctx, argv, { timeoutMs: databaseDeadlineMs() });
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
  await host.exec(ctx, ['sh', '-c', REDIRECTS, 'moved-peers', 'redirect_peers', ...args]);
}

export async function endPeerRedirects(ctx: Context, host: Machine): Promise<void> {
  await host.exec(ctx, ['sh', '-c', REDIRECTS, 'moved-peers', 'end_peer_redirects']);
}

/** Returns once each moved member has applied all new URLs, and so needs no redirect. Throws WAIT_TIMED_OUT. */
export async function updatePeerUrls(ctx: Context, moved: readonly Machine[]): Promise<void> {
  for (const host of moved) {
    const condition = `the etcd member of ${host.name} has a leader and the new peer URLs`;
    await waitFor(ctx, { condition, deadlineMs: databaseDeadlineMs(), intervalMs: 1_000 }, async () => {
      const { answers, hasLeader, members } = await readSurvivor(ctx, host);
      if (!hasLeader) return answers ? 'it has no leader' : 'it does not respond';
      for (const other of moved) {
        const member = findByName(members, other.name);
        // etcd responds after this member has applied the change.
        if (member && !isMemberAt(member, other.address)) await updatePeerUrl(ctx, host, member.id, peerURL(other));
      }
      return true;
    });
  }
}
