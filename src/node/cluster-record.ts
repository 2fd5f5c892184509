// The cluster's record of its machines and versions. It shows which machines, labels and taints were dropped from
// cluster.yaml, and which version a rollback returns to.

import * as z from 'zod';
import { QuorateError } from '../core/errors.ts';
import { parseJson } from '../core/text.ts';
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
/** Raise it when an older quorate would misread the record, or do harm by dropping a field. Absent: 1. */
export const RECORD_FORMAT = 1;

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
  const head = JSON.stringify(inOrder({ ...rest, format: RECORD_FORMAT }), null, 2).slice(0, -2);
  return `${head},\n  "machines": [\n${lines.join(',\n')}\n  ]\n}\n`;
}

/** Sorts keys, so that equal content is equal text. */
function inOrder(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(inOrder);
  if (typeof value !== 'object' || value === null) return value;
  const entries = Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1));
  return Object.fromEntries(entries.map(([key, item]) => [key, inOrder(item)]));
}

export interface UnreadableRecord {
  readonly why: string;
  /** A newer quorate can read it. */
  readonly isNewer: boolean;
}

/** The cluster has no record only if both fields are absent. */
export interface RecordReading {
  readonly record?: ClusterRecord;
  readonly unreadableRecord?: UnreadableRecord;
}

const formatted = z.object({ format: z.int().positive().default(1) });

/** `data`: of the ConfigMap; undefined if there is none. */
export function readRecord(data: Readonly<Record<string, string>> | undefined): RecordReading {
  if (data === undefined) return {};
  const unreadable = (why: string, isNewer = false) => ({ unreadableRecord: { why, isNewer } });
  if (data[RECORD_KEY] === undefined) return unreadable(`it has no key ${RECORD_KEY}`);
  const json = parseJson(data[RECORD_KEY]);
  if (json === undefined) return unreadable(`${RECORD_KEY} is not JSON`);
  const [marked, parsed] = [formatted.safeParse(json), record.safeParse(json)];
  if (marked.success && marked.data.format > RECORD_FORMAT)
    return unreadable(`it has format ${marked.data.format}, and this quorate reads up to ${RECORD_FORMAT}`, true);
  if (marked.success && parsed.success)
    return { record: { ...parsed.data, machines: parsed.data.machines as unknown as MachineSpec[] } };
  const [issue] = (marked.error ?? parsed.error)?.issues ?? [];
  return unreadable(`${issue?.path.join('.') || RECORD_KEY}: ${issue?.message}`);
}

/** `what`: whose record it is. */
export function recordError({ why, isNewer }: UnreadableRecord, what = 'the cluster record'): QuorateError {
  const text = `cannot read ${what} (ConfigMap kube-system/${RECORD_NAME}): ${why}`;
  if (isNewer) return new QuorateError('QUORATE_TOO_OLD', text, { hint: NEWER_HINT });
  const ways = [
    `correct it: quorate kubectl -n kube-system edit configmap ${RECORD_NAME}`,
    `or take it from a backup that is older than the damage: quorate backup restore latest -n kube-system configmap/${RECORD_NAME} --overwrite`,
    `or forget held workers, dropped machines and the version for a rollback: quorate kubectl -n kube-system delete configmap ${RECORD_NAME}`,
  ];
  return new QuorateError('RECORD_UNREADABLE', text, { hint: ways.join('\n') });
}

const NEWER_HINT = 'install a newer quorate: docs/guides/upgrade-quorate.md';

/** Undefined if the cluster has none. Throws RECORD_UNREADABLE, QUORATE_TOO_OLD. */
export function requireReadable({ record, unreadableRecord }: RecordReading = {}): ClusterRecord | undefined {
  if (unreadableRecord !== undefined) throw recordError(unreadableRecord);
  return record;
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
