// Registers and a set in etcd, written and read on each member. During a drill through etcd's JSON gateway (bytes are
// base64, 64-bit numbers are strings); before and after it with etcdctl.

import { LARGE_REQUEST_OPTIONS } from '../../cluster/etcd/deadline.ts';
import { etcdctl, queryAnyMember, toHex } from '../../cluster/etcd/etcdctl.ts';
import { type HashKV, hashKVArguments, parseHashKV } from '../../cluster/etcd/hash-kv.ts';
import type { Context } from '../../core/context.ts';
import { hostPort } from '../../core/network/host-port.ts';
import { waitFor } from '../../core/time/wait.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { type ClusterSpec, etcdMachines } from '../../spec/types.ts';
import type { OperationRecord, SeriesInfo } from '../history/history.ts';
import { readOperations, writeOperations } from './api.ts';
import type { EtcdAccess } from './etcd-access.ts';
import { dialTls } from './http1.ts';
import { type Http2Link, http2Link } from './http2.ts';
import { type Client, type HttpRequest, OPERATION_DEADLINE_MS, type Operation } from './operation.ts';
import type { WriteState } from './states.ts';
import { ETCD_ADD_BATCH_SIZE, ETCD_ADDS_PER_SECOND, INTERVALS, type RunningTask, type Series } from './ticker.ts';

/** Everything that drills write into etcd is under this prefix. */
export const ETCD_PREFIX = '/quorate-drill/';
const REGISTERS = `${ETCD_PREFIX}register/`;
const SETS = `${ETCD_PREFIX}set/`;
/** Shared by all members. A history also contains the API's registers, so the names must differ. */
export const ETCD_REGISTERS = ['etcd-r1', 'etcd-r2', 'etcd-r3'] as const;
/** The set that all members add to. */
export const ETCD_SET = 'etcd-set';

const elementKey = (prefix: string, element: string) => `${SETS}${prefix}/${element}`;
const base64 = (text: string) => Buffer.from(text).toString('base64');
const unbase64 = (text = '') => Buffer.from(text, 'base64').toString();

function post(path: string, body: object): HttpRequest {
  return { method: 'POST', path, contentType: 'application/json', body: JSON.stringify(body) };
}

export const putRequest = (key: string, value: string) =>
  post('/v3/kv/put', { key: base64(key), value: base64(value) });

export function parsePutResponse(body: string): Pick<OperationRecord, 'revision'> {
  const { header } = JSON.parse(body) as { header: { revision: string } };
  return { revision: Number(header.revision) };
}

/** Reads from a quorum: a range is linearizable unless it says otherwise. */
export const rangeRequest = (key: string) => post('/v3/kv/range', { key: base64(key) });

/** Value and mod_revision; null if there is no such key. */
export function parseRangeResponse(body: string): Pick<OperationRecord, 'value' | 'revision'> {
  const { header, kvs } = JSON.parse(body) as {
    readonly header?: unknown;
    readonly kvs?: readonly { readonly value?: string; readonly mod_revision?: string }[];
  };
  if (header === undefined) throw new Error('no header');
  const found = kvs?.[0];
  if (found === undefined) return { value: null };
  return { value: unbase64(found.value), revision: Number(found.mod_revision) };
}

export interface Leadership {
  /** Hexadecimal id; empty if the member knows no leader. */
  readonly leader: string;
  /** The Raft term of the last entry that it applied; undefined if there is none since it started. */
  readonly term: number | undefined;
}

export function readLeadership(body: string): Leadership {
  const { leader = '0', raftTerm = '0' } = JSON.parse(body) as { leader?: string; raftTerm?: string };
  return { leader: leader === '0' ? '' : toHex(leader), term: Number(raftTerm) || undefined };
}

/** Names by hexadecimal id. */
export function readMembers(body: string): Readonly<Record<string, string>> {
  const { members = [] } = JSON.parse(body) as { members?: { ID: string; name?: string }[] };
  return Object.fromEntries(members.map(({ ID, name }) => [toHex(ID), name ?? '']));
}

/** A link to one member. Its port is closed to the outside, so TLS runs through a command on its machine. */
export function connectToMember(ctx: Context, fleet: Fleet, name: string, access: EtcdAccess): Http2Link {
  const { secureContext, members } = access;
  const { hostname: host, port, origin } = new URL(members.get(name)?.localUrl ?? '');
  return http2Link(origin, async (deadlineMs) => {
    const tunnel = await fleet.machine(name).open(ctx, ['socat', '-', `TCP:${hostPort(host, port)},nodelay`]);
    const target = { host, port: Number(port), secureContext, alpn: ['h2'], socket: tunnel };
    try {
      const connection = await dialTls(target)(deadlineMs);
      connection.once('close', () => tunnel.destroy());
      return connection;
    } catch (error) {
      tunnel.destroy();
      throw error;
    }
  });
}

/** For each member: `etcd-write-`, `etcd-read-` on the shared registers, `etcd-add-` on the shared set. */
export function etcdSeries(spec: ClusterSpec, clients: ReadonlyMap<string, Client>, prefix: string): Series[] {
  const addMs = Math.round((1000 * clients.size * ETCD_ADD_BATCH_SIZE) / ETCD_ADDS_PER_SECOND);
  const members = etcdMachines(spec).flatMap(({ name }) => {
    const client = clients.get(name);
    return client === undefined ? [] : [{ name, client }];
  });
  const infoOf = (what: string, title: string, machine: string, intervalMs: number = INTERVALS.etcdMs): SeriesInfo => ({
    name: `etcd-${what}-${machine}`,
    title: `${title} etcd on ${machine}`,
    connection: 'reused',
    machine,
    intervalMs,
  });
  const registers = members.flatMap(({ name, client }): Series[] => [
    {
      info: infoOf('write', 'write to', name),
      client,
      next: writeOperations(ETCD_REGISTERS, `${prefix}-e-${name}`, (key, value) => ({
        question: putRequest(`${REGISTERS}${key}`, value),
        read: parsePutResponse,
      })),
    },
    {
      info: infoOf('read', 'read from', name),
      client,
      next: readOperations(ETCD_REGISTERS, (key) => ({
        question: rangeRequest(`${REGISTERS}${key}`),
        read: parseRangeResponse,
      })),
    },
  ]);
  const additions = members.map(({ name, client }): Series => {
    let count = 0;
    const next = (): Operation => {
      count += 1;
      const value = `${name}-${count}`;
      return {
        name: 'add',
        key: ETCD_SET,
        value,
        question: putRequest(elementKey(prefix, value), ''),
        read: parsePutResponse,
      };
    };
    return { info: infoOf('add', 'add to', name, addMs), client, next, atOnce: ETCD_ADD_BATCH_SIZE };
  });
  return [...registers, ...additions];
}

/** Records `etcd-leader` as one member sees it. An unreachable member counts as having no leader. */
export function followLeader(
  link: Http2Link,
  member: string,
  write: WriteState,
  members: EtcdAccess['members'],
  isSlow: () => boolean,
): RunningTask {
  let names: Readonly<Record<string, string>> = {};
  let isAsking = false;
  let askedAt = 0;
  const ask = async (path: string) => {
    const reply = await link.ask(post(path, {}), OPERATION_DEADLINE_MS);
    return reply.kind === 'answer' && reply.status === 200 ? reply.body : undefined;
  };
  const nameOf = async (id: string): Promise<string> => {
    if (id === '' || names[id] !== undefined) return names[id] ?? '';
    const members = await ask('/v3/cluster/member/list');
    if (members !== undefined) names = readMembers(members);
    return names[id] ?? id;
  };
  const poll = async (): Promise<void> => {
    const status = await ask('/v3/maintenance/status');
    if (status === undefined) return write('etcd-leader', member, '');
    const { leader, term } = readLeadership(status);
    const name = await nameOf(leader);
    write('etcd-leader', member, [...members].find(([, one]) => one.name === name)?.[0] ?? name, term);
  };
  const timer = setInterval(() => {
    if (isAsking || (isSlow() && performance.now() - askedAt < INTERVALS.slowMs)) return;
    askedAt = performance.now();
    isAsking = true;
    poll()
      .catch(() => write('etcd-leader', member, ''))
      .finally(() => {
        isAsking = false;
      });
  }, INTERVALS.stateMs);
  return { stop: async () => clearInterval(timer) };
}

/** Values of all existing registers. This function and the following ones throw ETCD_UNAVAILABLE. */
export async function readEtcdRegisters(ctx: Context, fleet: Fleet): Promise<Readonly<Record<string, string>>> {
  const { kvs = [] } = JSON.parse(await run(ctx, fleet, 'get', '--prefix', REGISTERS, '-w', 'json')) as {
    kvs?: { key: string; value?: string }[];
  };
  return Object.fromEntries(kvs.map(({ key, value }) => [unbase64(key).slice(REGISTERS.length), unbase64(value)]));
}

/** The elements of a history's set. */
export async function readElements(ctx: Context, fleet: Fleet, prefix: string): Promise<readonly string[]> {
  const start = elementKey(prefix, '');
  const output = await run(ctx, fleet, 'get', '--prefix', start, '--keys-only');
  return output.split('\n').flatMap((line) => (line.startsWith(start) ? [line.slice(start.length)] : []));
}

/** Removes the sets of earlier drills, or everything. */
export async function removeFromEtcd(ctx: Context, fleet: Fleet, what: 'sets' | 'everything'): Promise<void> {
  await run(ctx, fleet, 'del', '--prefix', what === 'sets' ? SETS : ETCD_PREFIX);
}

export interface Replica extends HashKV {
  readonly member: string;
  readonly revision: string;
}

/** Each member's hash at one revision. Waits for equal compaction revisions. Also throws WAIT_TIMED_OUT. */
export async function readReplicas(ctx: Context, fleet: Fleet): Promise<readonly Replica[]> {
  const revision = /"revision":(\d+)/.exec(await run(ctx, fleet, 'endpoint', 'status', '-w', 'json'))?.[1] ?? '0';
  let replicas: readonly Replica[] = [];
  const wait = {
    condition: 'every etcd member has returned its hash',
    deadlineMs: LARGE_REQUEST_OPTIONS.timeoutMs,
    intervalMs: 500,
  };
  await waitFor(ctx, wait, async () => {
    replicas = await Promise.all(
      etcdMachines(fleet.spec).map(async ({ name: member }) => {
        const { stdout } = await fleet
          .machine(member)
          .exec(ctx, etcdctl(...hashKVArguments(revision)), LARGE_REQUEST_OPTIONS);
        return { member, revision, ...parseHashKV(stdout) };
      }),
    );
    return new Set(replicas.map(({ compactRevision }) => compactRevision)).size === 1 || 'compaction is in progress';
  });
  return replicas;
}

/** On the first member that answers. The deadline allows thousands of records on a machine that is still busy. */
async function run(ctx: Context, fleet: Fleet, ...args: readonly string[]): Promise<string> {
  const machines = etcdMachines(fleet.spec).map(({ name }) => fleet.machine(name));
  const argv = etcdctl('--command-timeout=60s', ...args);
  return queryAnyMember(
    ctx,
    machines,
    async (machine) => (await machine.exec(ctx, argv, { timeoutMs: 70_000 })).stdout,
  );
}
