// Pictures of clusters in every state that the page has to show. They come out of observations through the same pure
// functions as those of a real cluster, so that they cannot fall behind.

import { buildClusterState } from '../../../src/dashboard/monitor/compose.ts';
import type { ClusterState } from '../../../src/dashboard/monitor/picture.ts';
import type { ClusterSpec } from '../../../src/spec/types.ts';
import { healthyCluster, type Seen } from '../observed.ts';
import { makeSpec, type SpecOptions } from '../spec/spec.ts';

/** A cluster to take pictures of. */
export interface Model {
  readonly spec: ClusterSpec;
  readonly observed: Seen;
}

const HOUR = 3_600_000;

/** The picture of an observation, as the watcher makes it. */
export function pictureOf({ spec, observed }: Model): ClusterState {
  return { ...decidedPicture(spec, observed), survivesSinceMs: observed.takenAtMs - 26 * HOUR };
}

/** Made-up observations lack the probes of an inspection, which leaves their conditions undecided. */
export function decidedPicture(spec: ClusterSpec, observed: Seen): ClusterState {
  const picture = buildClusterState(spec, observed);
  return { ...picture, status: { ...picture.status, undecided: undefined } };
}

/** A healthy cluster with machines in three zones, a backup of two hours ago and a rehearsal. */
export async function healthyModel(options: SpecOptions & { readonly zones?: boolean } = {}): Promise<Model> {
  const made = makeSpec(options);
  const zone = (index: number) => (options.zones === false ? {} : { zone: 'abc'[index % 3] ?? 'a' });
  const spec = { ...made, machines: made.machines.map((machine, index) => ({ ...machine, ...zone(index) })) };
  const observed = await healthyCluster(spec);
  return { spec, observed: backedUp(observed) };
}

/** Every control plane knows of the newest backup, so that the word of any of them is enough. */
function backedUp({ machines, ...observed }: Seen): Seen {
  const at = (ageMs: number) => new Date(observed.takenAtMs - ageMs).toISOString();
  const archive = 'demo-20261120T100000Z.tar.age';
  const backup = {
    outcome: 'ok' as const,
    lastAttempt: at(2 * HOUR),
    lastSuccess: at(2 * HOUR),
    archive,
    sizeBytes: 3_565_158,
  };
  const rehearsal = { at: at(30 * HOUR), outcome: 'ok' as const, archive, restoreMs: 21_400 };
  const entries = Object.entries(machines).map(([name, machine]) => {
    if (machine.facts === undefined || !name.startsWith('cp')) return [name, machine];
    return [name, { ...machine, facts: { ...machine.facts, backup, rehearsal } }];
  });
  return { ...observed, machines: Object.fromEntries(entries) };
}

/** The same cluster with machines switched off, as it is once etcd, the leases and the virtual IP have moved. */
export function switchedOff({ spec, observed }: Model, ...names: readonly string[]): Model {
  const isOff = (name: string) => names.includes(name);
  const heir = spec.machines.find(({ role, name }) => role === 'control-plane' && !isOff(name))?.name ?? '';
  const machines = Object.fromEntries(
    Object.entries(observed.machines).map(([name, machine]) => [
      name,
      isOff(name) ? { name, state: 'stopped' as const } : machine,
    ]),
  );
  return {
    spec,
    observed: {
      ...observed,
      machines: withoutBackends(machines, names),
      apiServers: observed.apiServers.map((server) =>
        isOff(server.machine) ? { machine: server.machine, ready: false, detail: 'the machine is stopped' } : server,
      ),
      vipHolders: observed.vipHolders.some(isOff) ? [heir] : observed.vipHolders,
      ...(observed.etcd === undefined ? {} : { etcd: etcdWithout(observed.etcd, names) }),
      ...(observed.kube === undefined ? {} : { kube: kubeWithout(observed.kube, names, heir) }),
    },
  };
}

function withoutBackends(machines: Seen['machines'], names: readonly string[]): Seen['machines'] {
  return Object.fromEntries(
    Object.entries(machines).map(([name, machine]) => {
      if (machine.facts === undefined) return [name, machine];
      const backends = Object.entries(machine.facts.backends).map(([server, state]) => [
        server,
        names.includes(server) ? 'DOWN' : state,
      ]);
      return [name, { ...machine, facts: { ...machine.facts, backends: Object.fromEntries(backends) } }];
    }),
  );
}

function etcdWithout(etcd: NonNullable<Seen['etcd']>, names: readonly string[]): NonNullable<Seen['etcd']> {
  const leaderId = etcd.members.find(({ name }) => !names.includes(name))?.id ?? '0';
  return {
    ...etcd,
    members: etcd.members.map(({ status, ...member }) =>
      names.includes(member.name) || status === undefined
        ? member
        : { ...member, status: { ...status, leaderId, raftTerm: 3 } },
    ),
  };
}

function kubeWithout(
  kube: NonNullable<Seen['kube']>,
  names: readonly string[],
  heir: string,
): NonNullable<Seen['kube']> {
  return {
    ...kube,
    nodes: kube.nodes.map((node) => (names.includes(node.name) ? { ...node, ready: false } : node)),
    leases: Object.fromEntries(
      Object.entries(kube.leases).map(([name, lease]) => [
        name,
        names.includes(lease.holder) ? { ...lease, holder: heir, transitions: lease.transitions + 1 } : lease,
      ]),
    ),
  };
}

/**
 * With the quorum lost nobody answers for the whole: the API does not, and members that are up answer for themselves
 * alone.
 */
export function withoutQuorum({ spec, observed: { kube: _kube, ...observed } }: Model): Model {
  const answer = { ready: false, detail: 'etcd has no leader' };
  const members = (observed.etcd?.members ?? []).map(({ status, ...member }) =>
    status === undefined ? member : { ...member, status: { ...status, leaderId: '0' } },
  );
  return {
    spec,
    observed: {
      ...observed,
      etcd: { alarms: [], members },
      endpoint: answer,
      apiServers: observed.apiServers.map((server) => (server.ready ? { machine: server.machine, ...answer } : server)),
    },
  };
}
