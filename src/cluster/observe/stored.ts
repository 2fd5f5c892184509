// What etcd and the control planes' disks say of the cluster's settings, for when the API does not say it.
import type { Context } from '../../core/context.ts';
import { isPresent, isUnread } from '../../core/reading.ts';
import { parseJson } from '../../core/text.ts';
import { throwIfAborted } from '../../core/time/wait.ts';
import type { Fleet } from '../../machines/fleet.ts';
import type { Machine } from '../../machines/machine.ts';
import { RECORD_NAME, type RecordReading, RUNS_NAME, readRecord } from '../../node/cluster-record.ts';
import {
  CLUSTER_FILE_PATH,
  LAST_GOOD_DIR,
  LAST_GOOD_MARK,
  UPGRADING_ETCD_PATH,
  UPGRADING_PATH,
  WRITTEN_DIR,
} from '../../node/paths.ts';
import { identityOf } from '../../spec/owners.ts';
import { loadCel } from '../../spec/settings/cel.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import { type ConfigMapData, readStoredConfigMap } from '../etcd/config-map.ts';
import type { Observation } from '../observed.ts';
import { clusterView } from '../view/view.ts';

/** A source that could not be read is left out. */
export interface StoredSettings extends RecordReading {
  /** The record and these two come from etcd. */
  readonly clusterConfiguration?: string;
  readonly runs?: ConfigMapData;
  /** Each control plane's copy of cluster.yaml, newest first. */
  readonly copies: readonly ClusterSpec[];
  /** By control plane: its Kubernetes version before a change that has not finished there. */
  readonly formerVersions?: Readonly<Record<string, string>>;
  /** The version that such a change leads to, if its saved state names it. */
  readonly changingTo?: string;
}

/** Reads nothing while the API has the settings. Throws only ABORTED. */
export async function observeStored(
  ctx: Context,
  fleet: Fleet,
  observed: Observation,
): Promise<Pick<Observation, 'stored'>> {
  const { kube } = observed;
  if (kube === undefined || (isPresent(kube) && kube.record && kube.clusterConfiguration)) return {};
  const [inEtcd, copies, unfinished] = await Promise.all([
    isUnread(kube) ? readFromEtcd(ctx, fleet, observed) : {},
    readCopies(ctx, fleet, observed),
    readFormerVersions(ctx, fleet, observed),
  ]);
  throwIfAborted(ctx);
  return { stored: { ...inEtcd, copies, ...unfinished } };
}

async function readFromEtcd(ctx: Context, fleet: Fleet, observed: Observation): Promise<Partial<StoredSettings>> {
  const members = clusterView(fleet.spec, observed).members.flatMap(({ machine, follows }) =>
    machine && follows && observed.machines[machine.name]?.facts ? fleet.machine(machine.name) : [],
  );
  const [record, config, runs] = await Promise.all(
    [RECORD_NAME, 'kubeadm-config', RUNS_NAME].map((name) =>
      readStoredConfigMap(ctx, members, name).catch(() => undefined),
    ),
  );
  return { ...readRecord(record), clusterConfiguration: config?.ClusterConfiguration, runs };
}

/** The machines that have a copy of cluster.yaml, newest first. */
export function copyPlaces(
  spec: ClusterSpec,
  { machines }: Observation,
): readonly { readonly name: string; readonly path: string }[] {
  // Any machine may have one: cluster.yaml can be wrong about roles too.
  const places = Object.values(machines).flatMap(({ name, facts }) => {
    const path = [CLUSTER_FILE_PATH, WRITTEN_DIR + CLUSTER_FILE_PATH].find((one) => facts?.files[one]);
    const isForeign = facts?.cluster !== undefined && facts.cluster !== spec.name;
    return path === undefined || isForeign ? [] : { name, path, mtimeMs: facts?.files[path]?.mtimeMs ?? 0 };
  });
  return places.sort((a, b) => b.mtimeMs - a.mtimeMs);
}

async function readCopies(ctx: Context, fleet: Fleet, observed: Observation): Promise<readonly ClusterSpec[]> {
  const places = copyPlaces(fleet.spec, observed);
  const texts = await Promise.all(places.map(({ name, path }) => readText(ctx, fleet.machine(name), path)));
  if (texts.some((text) => text.includes('waitFor'))) await loadCel();
  const copies = await Promise.all([...new Set(texts)].map(parseCopy));
  return copies.flat().filter((copy) => identityOf(copy)?.id === identityOf(fleet.spec)?.id);
}

async function parseCopy(text: string): Promise<readonly ClusterSpec[]> {
  // The schema is slow to load, and few observations need it.
  const { parseSpec } = await import('../../spec/load.ts');
  const { migrateStoredFile } = await import('../../spec/stored-file.ts');
  try {
    return [parseSpec(migrateStoredFile(text), CLUSTER_FILE_PATH, { unsupported: 'allow', misread: 'allow' }).spec];
  } catch {
    return [];
  }
}

/** The mark of an unfinished change, and the file with the state before it, for each backend. */
const ROLLBACK_STATES = [
  { mark: LAST_GOOD_MARK, path: `${LAST_GOOD_DIR}/state` },
  { mark: UPGRADING_PATH, path: UPGRADING_PATH },
  { mark: UPGRADING_ETCD_PATH, path: UPGRADING_ETCD_PATH },
] as const;

async function readFormerVersions(
  ctx: Context,
  fleet: Fleet,
  { machines }: Observation,
): Promise<Pick<StoredSettings, 'formerVersions' | 'changingTo'>> {
  let changingTo: string | undefined;
  const versions: Record<string, string> = {};
  for (const { name } of fleet.controlPlanes) {
    const saved = ROLLBACK_STATES.find(({ mark }) => machines[name]?.facts?.files[mark]);
    if (saved === undefined) continue;
    const text = await readText(ctx, fleet.machine(name), saved.path);
    const { kubelet, apiServer = kubelet, to } = (parseJson(text) ?? {}) as Readonly<Record<string, unknown>>;
    if (typeof to === 'string') changingTo = to;
    if (typeof apiServer === 'string') versions[name] = apiServer;
  }
  return { formerVersions: versions, changingTo };
}

async function readText(ctx: Context, machine: Machine, path: string): Promise<string> {
  return Buffer.from((await machine.readFile(ctx, path).catch(() => undefined)) ?? '').toString();
}
