// etcd raises its cluster version seconds after the last member is upgraded, and then rejects members of an older minor
// version. So the cluster is downgraded before an older member starts (etcd.io/docs/v3.7/downgrades).

import {
  type EndpointStatus,
  endpointStatusArgv,
  etcdctl,
  parseJson,
  queryAnyMember,
  readEtcd,
} from '../../cluster/etcd/etcdctl.ts';
import type { Observation } from '../../cluster/observed.ts';
import type { Context } from '../../core/context.ts';
import { hasCode } from '../../core/errors.ts';
import { isUnread } from '../../core/reading.ts';
import { type ProbeResult, waitFor } from '../../core/time/wait.ts';
import type { Machine } from '../../machines/machine.ts';
import { parseVersion } from '../../spec/versions/versions.ts';

/** Members compare their versions every four seconds (server/etcdserver/server.go, monitorVersionInterval). */
const DEADLINE_MS = 60_000;
const TIMEOUT = { timeoutMs: 20_000 };

type Status = EndpointStatus['Status'];

/** True if an etcd member may run a different minor version than the given version. */
export function hasEtcdVersionSkew({ etcd }: Observation, version: string): boolean {
  if (isUnread(etcd)) return true;
  return (etcd?.members ?? []).some(
    ({ status }) => status !== undefined && minorOf(status.version) !== minorOf(version),
  );
}

/**
 * Prepares etcd for a member of this version (3.6.16). `machines` run the members; if none responds, it does nothing.
 * Throws WAIT_TIMED_OUT when an unreachable member blocks the downgrade.
 */
export async function prepareEtcdVersion(ctx: Context, machines: readonly Machine[], version: string): Promise<void> {
  const wanted = minorOf(version);
  const attempt = { ...TIMEOUT, allowFailure: true };
  const condition = `etcd accepts a member of version ${version}`;
  await waitFor(ctx, { condition, deadlineMs: DEADLINE_MS, intervalMs: 1_000 }, async () => {
    const answer = queryAnyMember(ctx, machines, async (machine): Promise<ProbeResult> => {
      const { statuses, isComplete } = await readVersions(ctx, machine);
      const isGoingBack = statuses.some(({ downgradeInfo }) => downgradeInfo?.enabled === true);
      if (statuses.every((status) => minorOf(status.version) <= wanted)) {
        // An interrupted upgrade left the downgrade enabled, which would pin the cluster version forever.
        if (isGoingBack && statuses.every(({ downgradeInfo }) => minorOf(downgradeInfo?.targetVersion) < wanted)) {
          await machine.exec(ctx, etcdctl('downgrade', 'cancel'), attempt);
        }
        return true;
      }
      const isBack = statuses.every(({ storageVersion }) => minorOf(storageVersion) <= wanted);
      // The cluster version does not advance while a member is older or unreachable.
      const isHeld = !isComplete || statuses.some((status) => minorOf(status.version) <= wanted);
      if (isBack && (isHeld || isGoingBack)) return true;
      // etcd refuses this command until its cluster version has reached the new version.
      if (!isGoingBack) await machine.exec(ctx, etcdctl('downgrade', 'enable', majorMinor(version)), attempt);
      return 'the etcd downgrade is in progress';
    });
    return await answer.catch((error: unknown): ProbeResult => {
      if (hasCode(error, 'ETCD_UNAVAILABLE')) return true;
      throw error;
    });
  });
}

async function readVersions(
  ctx: Context,
  machine: Machine,
): Promise<{ readonly statuses: readonly Status[]; readonly isComplete: boolean }> {
  const { members } = await readEtcd(ctx, [machine]);
  const urls = members.flatMap(({ clientURLs }) => clientURLs);
  const { stdout } = await machine.exec(ctx, endpointStatusArgv(urls), { ...TIMEOUT, allowFailure: true });
  const statuses = parseJson<readonly EndpointStatus[]>(stdout || '[]').map(({ Status }) => Status);
  return { statuses, isComplete: statuses.length >= members.length };
}

/** 0 for a version that is not known. */
function minorOf(version = ''): number {
  return parseVersion(version)?.minor ?? 0;
}

function majorMinor(version: string): string {
  return version.split('.').slice(0, 2).join('.');
}
