// Runs etcdctl on the machine (ADR 0004): etcd's ports are open only to peers and API servers, and this works over SSH.
// Member IDs have 64 bits, so they are kept as the hexadecimal strings that etcdctl prints.

import type { Context } from '../../core/context.ts';
import { messageOf, QuorateError } from '../../core/errors.ts';
import type { Unread } from '../../core/reading.ts';
import { lastLine } from '../../core/text.ts';
import { firstResponse } from '../../core/time/late.ts';
import { scaled, scaledFlags } from '../../core/time/time-factor.ts';
import { isTimeout } from '../../core/time/timeout-error.ts';
import { BUILT_ENDPOINT, BUILT_ETCDCTL } from '../../machines/etcdctl.ts';
import type { Machine } from '../../machines/machine.ts';
import { renderScript, scriptArgv } from '../../node/scripts/script.ts';
import etcdStatus from './etcd-status.sh';
import type { ObservedEtcd, ObservedMember } from './types.ts';

const COMMAND_TIMEOUT_MS = 15_000;
const CONNECT_TIMEOUT_MS = 1_500;
const NOT_INSTALLED = 127;

/** argv of etcdctl against the machine's own member, for Machine.exec. Inside a script, use PORTABLE_ETCDCTL. */
export function etcdctl(...args: readonly string[]): readonly string[] {
  return scaledFlags([...BUILT_ETCDCTL, '--dial-timeout=2s', '--command-timeout=5s', BUILT_ENDPOINT, ...args]);
}

/** By machine, the error of a reading that has timed out. */
export type EtcdTimeouts = Map<string, unknown>;

/**
 * `off`: addresses of machines without power, for whose members nobody needs to wait. Readings that share `timeouts`
 * wait for each machine's timeout only once.
 */
export function readEtcd(
  ctx: Context,
  machines: readonly Machine[],
  off: readonly string[] = [],
  timeouts: EtcdTimeouts = new Map(),
): Promise<ObservedEtcd> {
  const read = async (own: Context, machine: Machine): Promise<ObservedEtcd> => {
    if (timeouts.has(machine.name)) throw timeouts.get(machine.name);
    try {
      return await readEtcdFrom(own, machine, off);
    } catch (error) {
      if (isTimeout(error) && !own.signal.aborted) timeouts.set(machine.name, error);
      throw error;
    }
  };
  return firstResponse(ctx, machines, read, (errors) => unavailable(machines, errors));
}

/** Where etcd is a service, hosts may have no etcdctl before the adoption. A retry cannot help then. */
export function lacksEtcdctl({ unread }: Unread): boolean {
  return unread.data?.lacksEtcdctl === true;
}

/** Asks one machine after another until one answers, so `ask` may write. Throws ETCD_UNAVAILABLE with every reason. */
export async function queryAnyMember<T>(
  ctx: Context,
  machines: readonly Machine[],
  ask: (machine: Machine) => Promise<T>,
): Promise<T> {
  const errors: unknown[] = [];
  for (const machine of machines) {
    try {
      return await ask(machine);
    } catch (error) {
      if (ctx.signal.aborted) throw error;
      errors.push(error);
    }
  }
  throw unavailable(machines, errors);
}

/** `errors`: one for each machine. */
function unavailable(machines: readonly Machine[], errors: readonly unknown[]): QuorateError {
  const isNotInstalled = (error: unknown) => error instanceof QuorateError && error.data.exitCode === NOT_INSTALLED;
  if (errors.length > 0 && errors.every(isNotInstalled))
    return new QuorateError('ETCD_UNAVAILABLE', 'etcdctl is not installed', {
      hint: 'to install it: quorate up',
      data: { lacksEtcdctl: true },
    });
  const reasons = machines.map(({ name }, at) => `  ${name}: ${lastLine(messageOf(errors[at]))}`);
  return new QuorateError('ETCD_UNAVAILABLE', `no etcd member answers\n${reasons.join('\n')}`, {
    data: { timedOut: errors.some((error) => isTimeout(error)) },
  });
}

/** argv that prints the status of each reachable member at `urls`, like `etcdctl endpoint status -w json`. */
export function endpointStatusArgv(urls: readonly string[]): readonly string[] {
  const script = renderScript(etcdStatus, {
    CONNECT_SECONDS: scaled(CONNECT_TIMEOUT_MS) / 1000,
  });
  return scriptArgv(script, urls);
}

export function isAtAny(url: string, addresses: readonly string[]): boolean {
  return addresses.some((address) => url.includes(`//${address}:`));
}

/** Members, their own status, and alarms, as one member sees them. */
async function readEtcdFrom(ctx: Context, machine: Machine, off: readonly string[]): Promise<ObservedEtcd> {
  const options = { timeoutMs: COMMAND_TIMEOUT_MS };
  const list = parseJson<MemberList>(
    (await machine.exec(ctx, etcdctl('member', 'list', '-w', 'json'), options)).stdout,
  );
  const urls = (list.members ?? []).flatMap(({ clientURLs = [] }) => clientURLs).filter((url) => !isAtAny(url, off));
  const [status, alarms] = await Promise.all([
    machine.exec(ctx, endpointStatusArgv(urls), { ...options, allowFailure: true }),
    machine.exec(ctx, etcdctl('alarm', 'list', '-w', 'json'), { ...options, allowFailure: true }),
  ]);
  const statuses = parseJson<EndpointStatus[]>(status.stdout || '[]');
  return {
    members: (list.members ?? []).map((member) => toMember(member, statuses)),
    alarms: (parseJson<AlarmList>(alarms.stdout || '{}').alarms ?? []).map(({ memberID, alarm }) => ({
      memberId: toHex(memberID),
      alarm: alarm === 1 ? 'NOSPACE' : alarm === 2 ? 'CORRUPT' : String(alarm),
    })),
  };
}

interface MemberList {
  members?: { ID: string; name?: string; peerURLs?: string[]; clientURLs?: string[]; isLearner?: boolean }[];
}

/** One entry of `etcdctl endpoint status -w json`. */
export interface EndpointStatus {
  Endpoint: string;
  Status: {
    header?: { member_id?: string; revision?: number | string };
    version?: string;
    dbSize?: number;
    dbSizeInUse?: number;
    leader?: string;
    raftTerm?: number | string;
    raftIndex?: number | string;
    raftAppliedIndex?: number | string;
    dbSizeQuota?: number;
    /** The storage version that the members agreed on, such as 3.6.0. */
    storageVersion?: string;
    /** Set during a downgrade to an older minor version. */
    downgradeInfo?: { enabled?: boolean; targetVersion?: string };
    errors?: string[];
  };
}

interface AlarmList {
  alarms?: { memberID: string; alarm?: number }[];
}

function toMember(
  member: NonNullable<MemberList['members']>[number],
  statuses: readonly EndpointStatus[],
): ObservedMember {
  const id = toHex(member.ID);
  const status = statuses.find((candidate) => toHex(candidate.Status.header?.member_id ?? '0') === id)?.Status;
  return {
    id,
    // A member that has never started has no name yet; its peer URL identifies its machine.
    name: member.name ?? '',
    peerURLs: member.peerURLs ?? [],
    clientURLs: member.clientURLs ?? [],
    isLearner: member.isLearner ?? false,
    ...(status === undefined ? { error: 'does not answer' } : { status: toStatus(status) }),
  };
}

/** Converts the status that a member reports. */
export function toStatus(status: EndpointStatus['Status']): NonNullable<ObservedMember['status']> {
  return {
    version: status.version ?? '',
    dbSizeBytes: Number(status.dbSize ?? 0),
    dbInUseBytes: Number(status.dbSizeInUse ?? 0),
    leaderId: toHex(status.leader ?? '0'),
    raftTerm: Number(status.raftTerm ?? 0),
    raftIndex: Number(status.raftIndex ?? 0),
    raftAppliedIndex: Number(status.raftAppliedIndex ?? 0),
    revision: Number(status.header?.revision ?? 0),
    ...(status.dbSizeQuota ? { quotaBytes: status.dbSizeQuota } : {}),
    errors: status.errors ?? [],
  };
}

/** Integers beyond 2^53 become strings before JSON.parse can round them. */
export function parseJson<T>(text: string): T {
  return JSON.parse(text.replace(/([:[,]\s*)(\d{15,})(?=\s*[,}\]])/g, '$1"$2"')) as T;
}

/** A decimal member id as lower-case hexadecimal without leading zeros. */
export function toHex(id: string | number): string {
  return BigInt(id).toString(16);
}
