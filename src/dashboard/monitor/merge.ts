// Updates a full inspection of the cluster with later, cheaper probes.

import { isMemberAt } from '../../cluster/etcd/members.ts';
import type { ObservedEtcd, ObservedMember } from '../../cluster/etcd/types.ts';
import { clocksOf } from '../../cluster/machines/clocks.ts';
import { withMachineNames } from '../../cluster/observe/lease-holders.ts';
import type { Observation, ObservedMachine } from '../../cluster/observed.ts';
import { type ClusterView, clusterView } from '../../cluster/view/view.ts';
import { QuorateError } from '../../core/errors.ts';
import { isPresent, unread } from '../../core/reading.ts';
import type { PowerState } from '../../machines/machine.ts';
import { type ClusterSpec, loadBalancers, type MachineSpec } from '../../spec/types.ts';
import type { ApiSample } from './links/api.ts';
import type { MachineSample, MemberSample } from './links/sample.ts';

/** Without an API server for this long, nodes and leases are no longer shown. Milliseconds. */
const FORGET_KUBE_MS = 10_000;
/** An election takes a second or two. After this long without a leader the quorum counts as lost. Milliseconds. */
const ELECTION_MS = 5_000;

/** Results of the cheap probes. Where one is absent, the full inspection applies. */
export interface LatestSamples {
  /** Milliseconds since the epoch. */
  readonly nowMs: number;
  /** As the driver reports it; empty for machines that quorate did not create. */
  readonly power: Readonly<Record<string, PowerState>>;
  readonly machines: Readonly<Record<string, MachineSample | 'silent'>>;
  readonly api: ApiSample;
  readonly leaderSeenMs: number;
}

export function mergeSamples(spec: ClusterSpec, whole: Observation, samples: LatestSamples): Observation {
  const machines = mapValues(whole.machines, (machine) => machineNow(machine, samples));
  const now = { ...whole, takenAtMs: samples.nowMs + clocksOf(whole).offsetMs, machines };
  const kube = kubeNow(whole, samples);
  const { endpoint } = samples.api;
  return {
    ...now,
    ...(isPresent(whole.etcd) ? { etcd: etcdNow(spec, whole.etcd, now, samples) } : {}),
    ...(endpoint === undefined ? {} : { endpoint }),
    apiServers: apiServersNow(spec, now, samples),
    vipHolders: vipHoldersNow(spec, now, samples),
    kube: isPresent(kube) ? withMachineNames(spec, kube, whole.machines) : kube,
  };
}

function sampleOf({ machines }: LatestSamples, name: string): MachineSample | undefined {
  const seen = machines[name];
  return seen === 'silent' ? undefined : seen;
}

function machineNow(machine: ObservedMachine, samples: LatestSamples): ObservedMachine {
  const { name, facts } = machine;
  const power = samples.power[name];
  if (power !== undefined && power !== 'running') return { name, state: power };
  if (samples.machines[name] === 'silent') return { name, state: 'unreachable' };
  const sample = sampleOf(samples, name);
  // The machine's facts come with the next full inspection.
  if (facts === undefined) return power === 'running' || sample !== undefined ? { name, state: 'running' } : machine;
  if (sample === undefined) return machine;
  return { ...machine, facts: { ...facts, backends: sample.backends ?? facts.backends, lock: sample.lock } };
}

/** What a full inspection saw during a run needs that run as its explanation, until the next inspection. */
export function mergeRuns(inspected: Observation['run'], sampled: Observation['run']): Observation['run'] {
  if (inspected?.state !== 'running') return sampled;
  if (sampled?.state !== 'running') return inspected;
  return { ...inspected, ...sampled, machines: [...new Set([...sampled.machines, ...inspected.machines])].sort() };
}

function vipHoldersNow(
  spec: ClusterSpec,
  { machines, vipHolders }: Observation,
  samples: LatestSamples,
): readonly string[] {
  return loadBalancers(spec).flatMap(({ name }) => {
    if (machines[name]?.state !== 'running') return [];
    return (sampleOf(samples, name)?.holdsVip ?? vipHolders.includes(name)) ? [name] : [];
  });
}

/** Load balancers check every API server each second, so their view is the newest. */
function apiServersNow(
  spec: ClusterSpec,
  { machines, apiServers }: Observation,
  samples: LatestSamples,
): Observation['apiServers'] {
  const balancers = loadBalancers(spec).map(({ name }) => sampleOf(samples, name)?.backends ?? {});
  return apiServers.map((server) => {
    const { machine } = server;
    const state = machines[machine]?.state ?? 'unknown';
    if (state !== 'running') return { machine, ready: false, detail: `the machine is ${state}` };
    const views = balancers.flatMap((backends) => backends[machine] ?? []);
    if (views.length === 0) return server;
    const up = views.filter((view) => view.startsWith('UP')).length;
    if (2 * up > views.length) return { machine, ready: true };
    return server.ready ? { machine, ready: false, detail: 'load balancer health checks fail' } : server;
  });
}

function kubeNow({ kube, takenAtMs }: Observation, { api, nowMs }: LatestSamples): Observation['kube'] {
  if (!isPresent(kube)) return kube;
  if (nowMs - Math.max(api.answeredAtMs, takenAtMs) > FORGET_KUBE_MS)
    return unread(new QuorateError('API_UNREACHABLE', 'the API does not answer'));
  const looked = new Map(api.nodes?.map((node) => [node.name, node]));
  const nodes = kube.nodes.map((node) => ({ ...node, ...looked.get(node.name) }));
  return { ...kube, nodes, leases: { ...kube.leases, ...api.leases } };
}

function etcdNow(spec: ClusterSpec, etcd: ObservedEtcd, observed: Observation, samples: LatestSamples): ObservedEtcd {
  const seen = etcd.members.map((member) => {
    const machine = machineOf(spec, member);
    const isThere = machine === undefined || observed.machines[machine.name]?.state === 'running';
    const sample = machine === undefined ? undefined : sampleOf(samples, machine.name)?.member;
    return { member, sample: isThere ? sample : ('down' as const) };
  });
  const leader = leaderNow(clusterView(spec, { etcd }), seen, samples);
  return { ...etcd, members: seen.map(({ member, sample }) => memberNow(member, sample, leader)) };
}

interface Seen {
  readonly member: ObservedMember;
  readonly sample: MemberSample | 'down' | undefined;
}

interface Leader {
  /** `0`: there is no leader. */
  readonly id: string;
  /** The former leader, while members elect a new one. */
  readonly isElecting: boolean;
}

/**
 * The member that reports itself as leader. A partitioned leader still does so for a second, so a new leader takes
 * precedence. Undefined if no member was probed.
 */
function leaderNow(
  whole: ClusterView,
  seen: readonly Seen[],
  { nowMs, leaderSeenMs }: LatestSamples,
): Leader | undefined {
  const answering = seen.flatMap(({ member, sample }) => (typeof sample === 'object' ? [{ member, sample }] : []));
  if (answering.length === 0) return undefined;
  const before = whole.leader?.id ?? '0';
  const leading = answering.filter(({ sample }) => sample.isLeader).map(({ member }) => member.id);
  const isUnseen = seen.some(({ member, sample }) => sample === undefined && member.id === before);
  const id = leading.find((candidate) => candidate !== before) ?? leading[0] ?? (isUnseen ? before : undefined);
  if (id !== undefined) return { id, isElecting: false };
  const isElecting = answering.length >= whole.quorum.needed && nowMs - leaderSeenMs < ELECTION_MS;
  return { id: isElecting ? before : '0', isElecting };
}

function memberNow(member: ObservedMember, sample: Seen['sample'], leader: Leader | undefined): ObservedMember {
  if (sample === undefined) return member;
  const { status, error: _error, ...about } = member;
  if (sample === 'down') return { ...about, error: 'unreachable' };
  const { dbSizeBytes = 0, dbInUseBytes = 0, raftIndex = 0 } = status ?? {};
  const index = sample.appliedIndex ?? raftIndex;
  const knowsLeader = sample.hasLeader || sample.isLeader || leader?.isElecting === true;
  return {
    ...about,
    isLearner: sample.isLearner,
    status: {
      ...(status ?? { version: '', raftTerm: 0, errors: [] }),
      dbSizeBytes: sample.dbSizeBytes ?? dbSizeBytes,
      dbInUseBytes: sample.dbInUseBytes ?? dbInUseBytes,
      raftIndex: index,
      raftAppliedIndex: index,
      leaderId: knowsLeader ? (leader?.id ?? '0') : '0',
    },
  };
}

function machineOf(spec: ClusterSpec, member: ObservedMember): MachineSpec | undefined {
  return spec.machines.find(({ address }) => isMemberAt(member, address));
}

export function hasEtcdLeader({ machines }: Pick<LatestSamples, 'machines'>): boolean {
  return Object.values(machines).some(
    (seen) => seen !== 'silent' && typeof seen.member === 'object' && seen.member.isLeader,
  );
}

function mapValues<V>(record: Readonly<Record<string, V>>, change: (value: V) => V): Record<string, V> {
  return Object.fromEntries(Object.entries(record).map(([key, value]) => [key, change(value)]));
}
