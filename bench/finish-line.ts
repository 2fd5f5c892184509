// When a cluster counts as highly available. Checked from outside, the same way for both tools.

import { etcdctl } from '../src/cluster/etcd/etcdctl.ts';
import { COMPONENT_LEASES } from '../src/cluster/kube/elections.ts';
import type { Context } from '../src/core/context.ts';
import { waitFor } from '../src/core/time/wait.ts';
import { apiClient } from '../src/drills/probes/api.ts';
import type { Fleet } from '../src/machines/fleet.ts';
import { API_SERVER_PORT } from '../src/spec/network/ports.ts';
import { machinesOf } from '../src/spec/types.ts';
import { type Api, endpointClient, openApi, read, readLease, send, writeRequest } from './api.ts';
import { cpuTimeMs } from './host.ts';

const POLL_MS = 250;
const DEADLINE_MS = 400_000;

/** In the order of the checks. Each begins when the one before has held, because checks take CPU time. */
export const CONDITIONS = ['writes', 'apiServers', 'etcd', 'leases', 'nodes', 'dns'] as const;
export type ConditionName = (typeof CONDITIONS)[number];

export const CONDITION_TITLES: Readonly<Record<ConditionName, string>> = {
  writes: 'the virtual IP accepts writes',
  apiServers: 'and all API servers are ready',
  etcd: 'and etcd has three voters',
  leases: 'and both leases are held',
  nodes: 'and all nodes are Ready',
  dns: 'and a worker resolves a name, with two CoreDNS pods',
};

export interface Finish {
  /** Milliseconds from the start until everything held in one pass. */
  readonly totalMs: number;
  /** When each condition was first seen to hold, milliseconds. */
  readonly firstMs: Readonly<Record<ConditionName, number>>;
  /** Processor time that the host spent until then, all cores together. */
  readonly processorMs: number;
}

/** Waits until all conditions hold together. Throws WAIT_TIMED_OUT, ABORTED. */
export async function watchFinish(ctx: Context, fleet: Fleet, startMs: number = Date.now()): Promise<Finish> {
  const spentBefore = cpuTimeMs();
  let api: Api | undefined;
  const until = (names: readonly ConditionName[]) =>
    waitFor(ctx, { condition: 'the cluster is HA', deadlineMs: DEADLINE_MS, intervalMs: POLL_MS }, async () => {
      api ??= await openApi(ctx, fleet);
      const opened = api;
      const held = await Promise.all(names.map((name) => CHECKS[name](ctx, opened)));
      return names.find((_name, i) => !held[i]) ?? true;
    });
  const firstMs = {} as Record<ConditionName, number>;
  for (const name of CONDITIONS) {
    await until([name]);
    firstMs[name] = Date.now() - startMs;
  }
  await until(CONDITIONS);
  return { totalMs: Date.now() - startMs, firstMs, processorMs: cpuTimeMs() - spentBefore };
}

interface ListOf<T> {
  readonly items: readonly T[];
}

interface WithConditions {
  readonly metadata: { readonly name: string };
  readonly status?: {
    readonly podIP?: string;
    readonly conditions?: readonly { readonly type: string; readonly status: string }[];
  };
}

const isReady = ({ status }: WithConditions): boolean =>
  status?.conditions?.some(({ type, status: value }) => type === 'Ready' && value === 'True') ?? false;

async function countReady(api: Api, path: string): Promise<number> {
  return (await read<ListOf<WithConditions>>(endpointClient(api), path)).items.filter(isReady).length;
}

/** A check may also throw. */
const CHECKS: Readonly<Record<ConditionName, (ctx: Context, api: Api) => Promise<boolean>>> = {
  writes: async (_ctx, api) => Boolean(await send(endpointClient(api), writeRequest('bench-write'))),
  apiServers: async (_ctx, { fleet, identity }) => {
    for (const { address } of [...fleet.controlPlanes].reverse())
      await send(apiClient(identity, address, API_SERVER_PORT, 'new'), { method: 'GET', path: '/readyz' });
    return true;
  },
  etcd: async (ctx, { fleet }) => {
    // A linearizable read: it needs a quorum.
    const listed = await fleet.controlPlanes[0]?.exec(ctx, etcdctl('member', 'list', '-w', 'json'));
    const { members } = JSON.parse(listed?.stdout ?? '{}') as {
      members: readonly { name?: string; isLearner?: boolean }[];
    };
    return members.filter(({ name, isLearner }) => name && !isLearner).length === fleet.controlPlanes.length;
  },
  leases: async (_ctx, api) => {
    const leases = await Promise.all(COMPONENT_LEASES.map((name) => readLease(endpointClient(api), name)));
    return leases.every(({ holderIdentity }) => holderIdentity);
  },
  nodes: async (_ctx, api) => (await countReady(api, '/api/v1/nodes')) === api.fleet.machines.length,
  dns: async (ctx, api) => {
    const path = '/api/v1/namespaces/kube-system/pods?labelSelector=k8s-app%3Dkube-dns';
    return (await countReady(api, path)) >= Math.min(2, api.fleet.machines.length) && (await resolves(ctx, api.fleet));
  },
};

/**
 * Asks the DNS Service from a worker for the name of the API. dd writes the query as one packet: bash's own printf
 * would begin a new one after the byte 10. Arguments: address, the query in printf's escapes. Prints the answer's
 * header in hex.
 */
const QUERY_SCRIPT = `exec 3<>"/dev/udp/$1/53"; printf "$2" | dd bs=512 iflag=fullblock status=none >&3; timeout 1 dd bs=512 count=1 <&3 2>/dev/null | od -An -tx1 -N12`;

async function resolves(ctx: Context, fleet: Fleet): Promise<boolean> {
  const { spec } = fleet;
  const { dnsServiceIP, dnsDomain } = spec.networking;
  const worker = machinesOf(spec, 'worker')[0] ?? spec.machines[0];
  if (!worker) return false;
  const query = dnsQuery(`kubernetes.default.svc.${dnsDomain}`);
  const argv = ['bash', '-c', QUERY_SCRIPT, 'query', dnsServiceIP, query];
  const { stdout } = await fleet.machine(worker.name).exec(ctx, argv, { timeoutMs: 5_000 });
  const header = stdout
    .trim()
    .split(/\s+/)
    .map((byte) => Number.parseInt(byte, 16));
  // Bytes of the header (RFC 1035, 4.1.1): 3 ends with the response code, 6 and 7 count the answers.
  return header.length === 12 && ((header[3] ?? 15) & 15) === 0 && (header[7] ?? 0) > 0;
}

/** A standard query for the name's A record, with recursion desired, in escapes of printf(1). */
export function dnsQuery(name: string): string {
  const labels = name.split('.').map((label) => `\\x${label.length.toString(16).padStart(2, '0')}${label}`);
  return `\\x12\\x34\\x01\\x00\\x00\\x01\\x00\\x00\\x00\\x00\\x00\\x00${labels.join('')}\\x00\\x00\\x01\\x00\\x01`;
}
