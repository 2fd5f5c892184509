// The cluster's record of its machines and versions. It shows which machines, labels and taints were dropped from
// cluster.yaml, and which version a rollback returns to.

import * as z from 'zod';
import { withoutEviction } from '../spec/settings/eviction.ts';
import { type HeldWorkers, heldWorkersOf } from '../spec/settings/held-workers.ts';
import type { ClusterSpec, MachineSpec } from '../spec/types.ts';
import { MAX_CLUSTERS_KEY } from '../spec/upstream/cilium.ts';
import { isOlder } from '../spec/versions/versions.ts';
import { configMap } from './addons/rbac.ts';
import type { KubeObject } from './object.ts';

/** ConfigMap kube-system/quorate-cluster. It contains no secrets. */
export const RECORD_NAME = 'quorate-cluster';
export const RECORD_ETCD_KEY: string = `/registry/configmaps/kube-system/${RECORD_NAME}`;
/** The ConfigMap with the history of runs. */
export const RUNS_NAME = 'quorate-runs';
const RECORD_KEY = 'record.json';

const machine = z.looseObject({
  name: z.string(),
  role: z.enum(['control-plane', 'worker', 'etcd', 'loadbalancer']),
  address: z.string(),
  driver: z.enum(['local', 'ssh', 'fake']),
  labels: z.record(z.string(), z.string()).default({}),
  taints: z.array(z.looseObject({ key: z.string(), value: z.string().optional(), effect: z.string() })).default([]),
});

const record = z.object({
  /** The version that every machine has reached, except held workers. */
  kubernetesVersion: z.string(),
  /** Between the stages of an upgrade: the version that each of these workers stays at. */
  heldWorkers: z.record(z.string(), z.string()).readonly().optional(),
  /** Always older: what `quorate upgrade --rollback` returns to. */
  previousVersion: z.string().optional(),
  /** An unfinished upgrade. */
  upgradingTo: z.string().optional(),
  /** An unfinished rollback. */
  rollingBackTo: z.string().optional(),
  /** When the upgrade or rollback began: 2026-11-21T11:45:00Z. */
  upgradingSince: z.string().optional(),
  etcdTopology: z.enum(['stacked', 'external']),
  fips: z.boolean().optional(),
  /** The pod network that every node has reached. Absent: flannel. */
  cni: z.string().optional(),
  vxlanPort: z.number().optional(),
  /** Cilium settings that must not change: agents with different values cannot reach each other. */
  cilium: z
    .object({
      routing: z.string(),
      kubeProxyReplacement: z.boolean(),
      tunnelPort: z.number().optional(),
      clusterName: z.string().optional(),
      clusterID: z.number().optional(),
      maxConnectedClusters: z.string().optional(),
    })
    .optional(),
  machines: z.array(machine),
});

export interface ClusterRecord extends Omit<z.infer<typeof record>, 'machines'> {
  readonly machines: readonly MachineSpec[];
}

export function recordObject(content: ClusterRecord): KubeObject {
  return configMap('kube-system', RECORD_NAME, { [RECORD_KEY]: recordText(content) });
}

/** One line for each machine, because people read it too. */
function recordText({ machines, ...rest }: ClusterRecord): string {
  const lines = machines.map((entry) => `    ${JSON.stringify(inOrder(entry))}`);
  const head = JSON.stringify(inOrder(rest), null, 2).slice(0, -2);
  return `${head},\n  "machines": [\n${lines.join(',\n')}\n  ]\n}\n`;
}

/** Sorts keys, so that equal content is equal text. */
function inOrder(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(inOrder);
  if (typeof value !== 'object' || value === null) return value;
  const entries = Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1));
  return Object.fromEntries(entries.map(([key, item]) => [key, inOrder(item)]));
}

/** Undefined if the record is unreadable, in which case it gets rewritten. */
export function parseRecord(data: Readonly<Record<string, string>> | undefined): ClusterRecord | undefined {
  try {
    const parsed = record.parse(JSON.parse(data?.[RECORD_KEY] ?? ''));
    return { ...parsed, machines: parsed.machines as unknown as MachineSpec[] };
  } catch {
    return undefined;
  }
}

/**
 * The record after a change. `retired` machines have been removed. Others that cluster.yaml does not name stay
 * recorded.
 */
export function recordAfterChange(
  spec: ClusterSpec,
  before: ClusterRecord | undefined,
  retired: readonly Pick<MachineSpec, 'name'>[] = [],
): ClusterRecord {
  const { kubernetesVersion } = spec;
  const { vxlanPort } = spec.networking;
  const named = new Set([...spec.machines, ...retired].map(({ name }) => name));
  const stays = (before?.machines ?? []).filter(({ name }) => !named.has(name));
  const former = before?.kubernetesVersion === kubernetesVersion ? before.previousVersion : before?.kubernetesVersion;
  // --rollback never goes to a newer version.
  const previous = former !== undefined && isOlder(former, kubernetesVersion) ? former : undefined;
  const after = {
    kubernetesVersion,
    ...(previous === undefined ? {} : { previousVersion: previous }),
    etcdTopology: spec.etcd.topology,
    ...(spec.fips ? { fips: true } : {}),
    ...finishedNetwork(spec, before),
    ...(vxlanPort === undefined ? {} : { vxlanPort }),
    machines: [...spec.machines, ...stays],
  };
  return withHeldWorkers(after, heldWorkersOf(spec, after.machines));
}

export function withHeldWorkers({ heldWorkers, ...rest }: ClusterRecord, held: HeldWorkers | undefined): ClusterRecord {
  return held === undefined ? rest : { ...rest, heldWorkers: held };
}

function finishedNetwork(
  { networking: { cni, former, cilium } }: ClusterSpec,
  before: ClusterRecord | undefined,
): Pick<ClusterRecord, 'cni' | 'cilium'> {
  if (former !== undefined && before !== undefined) {
    return {
      ...(before.cni === undefined ? {} : { cni: before.cni }),
      ...(before.cilium === undefined ? {} : { cilium: before.cilium }),
    };
  }
  if (cni === 'flannel') return {};
  if (cni === 'none' || cilium === undefined) return { cni };
  const { hubble: _changes, mesh: _peers, extraConfig, ...lasting } = cilium;
  const maxConnectedClusters = extraConfig?.[MAX_CLUSTERS_KEY];
  return { cni, cilium: { ...lasting, ...(maxConnectedClusters === undefined ? {} : { maxConnectedClusters }) } };
}

/**
 * The record before a change. It names machines that are about to join, so that an interrupted run leaves none
 * untracked. Labels and taints are still the old ones.
 */
export function recordBeforeChange(
  spec: ClusterSpec,
  before: ClusterRecord,
  leaving: readonly MachineSpec[],
  nowMs: number,
): ClusterRecord {
  const known = new Map([...before.machines, ...leaving].map((entry) => [entry.name, entry]));
  const machines = spec.machines.map((entry) => {
    const old = known.get(entry.name);
    known.delete(entry.name);
    if (old === undefined) return entry;
    const { labels, taints, eviction } = old;
    return { ...withoutEviction(entry), labels, taints, ...(eviction && { eviction }) };
  });
  const { upgradingTo, rollingBackTo, upgradingSince, ...rest } = before;
  const during = {
    ...rest,
    ...upgradeProgress(spec.kubernetesVersion, before, nowMs),
    machines: [...machines, ...known.values()],
  };
  return withHeldWorkers(during, heldWorkersOf(spec, during.machines));
}

type UpgradeProgress = Pick<ClusterRecord, 'upgradingTo' | 'rollingBackTo' | 'upgradingSince'>;

/** Records an upgrade or rollback in progress until every machine has the version, so that a rerun resumes it. */
function upgradeProgress(to: string, before: ClusterRecord, nowMs: number): UpgradeProgress {
  const isBack = goesBack(to, before);
  if (to === before.kubernetesVersion && !isBack) return {};
  const isContinued = to === (isBack ? before.rollingBackTo : before.upgradingTo);
  const now = new Date(nowMs).toISOString().replace(/\.\d+/, '');
  const upgradingSince = (isContinued ? before.upgradingSince : undefined) ?? now;
  return isBack ? { rollingBackTo: to, upgradingSince } : { upgradingTo: to, upgradingSince };
}

/** True for a rollback: to an older version, or out of an unfinished upgrade. */
function goesBack(to: string, { kubernetesVersion, upgradingTo, rollingBackTo }: ClusterRecord): boolean {
  if (to === rollingBackTo) return true;
  return to === kubernetesVersion ? upgradingTo !== undefined : isOlder(to, kubernetesVersion);
}
