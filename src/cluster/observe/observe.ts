// Observes the whole cluster. Anything unreachable is reported as data, never thrown.

import { architecturesOf } from '../../artifacts/architectures.ts';
import { requiredArtifacts } from '../../artifacts/catalog.ts';
import { readNodeAccess } from '../../artifacts/download/node-access.ts';
import { listArtifacts } from '../../artifacts/list.ts';
import { isLocallyBuilt } from '../../artifacts/oci.ts';
import { forArchitectures } from '../../artifacts/platform.ts';
import { mapLimit } from '../../core/concurrency.ts';
import type { Context } from '../../core/context.ts';
import { hasCode, QuorateError } from '../../core/errors.ts';
import { isPresent, isUnread, unread } from '../../core/reading.ts';
import { sharing } from '../../core/sharing.ts';
import { prefetchIfLate } from '../../core/time/late.ts';
import { throwIfOverdue } from '../../core/time/probe-limit.ts';
import { sleep, throwIfAborted } from '../../core/time/wait.ts';
import { type Fleet, withLeavingMachines } from '../../machines/fleet.ts';
import { nodeBackend } from '../../node/backend.ts';
import type { MachineFacts } from '../../node/facts/facts.ts';
import { hostFactsRequest } from '../../node/facts/host-facts.ts';
import { ADOPTED_PATH, API_SERVER_MANIFEST, FORMED_PATH, WRITTEN_DIR } from '../../node/paths.ts';
import { meshOf } from '../../spec/network/mesh.ts';
import { apiServerPortOf, isOurs } from '../../spec/owners.ts';
import { type ClusterSpec, etcdMachines, type MachineSpec, type RegistriesSpec } from '../../spec/types.ts';
import { observeChartFiles } from '../addons/charts/observe.ts';
import { observeBgpPassword } from '../addons/metallb/password.ts';
import { clusterBackend } from '../backend.ts';
import { observeNamedCas } from '../certificates/files.ts';
import { observeCaFile } from '../cilium/mesh/ca.ts';
import { probeFailoverPaths } from '../failover/probe.ts';
import { whyOnlyHolder } from '../failover/vip-reach.ts';
import { connectKube } from '../kube/connect.ts';
import { probeApiServer } from '../kube/probe.ts';
import { type EndpointProbe, probeEndpoint } from '../kube/probe-endpoint.ts';
import { clocksOf } from '../machines/clocks.ts';
import { withOwnFacts } from '../machines/foreign.ts';
import type { InspectionRequest } from '../machines/inspect-host.ts';
import { inspectMachine } from '../machines/machine-facts.ts';
import { withConflicts } from '../machines/port-holders.ts';
import { readAlertmanagerFile } from '../named-files/alertmanager-config.ts';
import { observeBucketFiles } from '../named-files/bucket-credentials.ts';
import { readHostFiles } from '../named-files/host-files.ts';
import type { Observation, ObservedMachine } from '../observed.ts';
import type { ObservedApiServer } from '../observed-kube.ts';
import { clusterView } from '../view/view.ts';
import { configuredPaths, readOpenDirectories } from '../volumes/open-directories.ts';
import { readLeftFaults } from './drill-faults.ts';
import { withMachineNames } from './lease-holders.ts';
import { type EtcdOptions, observeEtcd } from './observe-etcd.ts';
import { type ReadAhead, readApi } from './read-ahead.ts';
import { observedAddons } from './read-kube.ts';
import { observeRun } from './run.ts';
import { observeStored } from './stored.ts';

/** One broken request does not mean that the API cannot be read. */
const KUBE_ATTEMPTS = 2;
const KUBE_PAUSE_MS = 1_000;
/** Each machine being inspected costs a process (nsenter, ssh) of about 5 MB on this host. */
const MACHINES_AT_ONCE = 64;

/** What can be observed besides the machines. */
export type ObservedPart = 'etcd' | 'kube' | 'paths';

export interface ObserveOptions extends EtcdOptions {
  /** Default: etcd and kube. Phases name only what they need, because observing is slow while a cluster starts. */
  readonly parts?: readonly ObservedPart[];
  /** true: etcd is asked only once the cluster has formed. Until then it is slow, and holds nothing. */
  readonly isForming?: boolean;
  /** What to find out on machines besides their facts, by name. */
  readonly inspections?: Readonly<Record<string, InspectionRequest>>;
  /** true: also read what machines will boot with. */
  readonly nextBoot?: boolean;
  /** true: `pinnedImages` stays empty and `hostPrepared` false, which saves commands. Only plans need them. */
  readonly skipPins?: boolean;
  /** The machines of an observation that has just been made, so that they are not inspected again. */
  readonly machines?: Observation['machines'];
  /** Called with each machine as soon as it has been inspected. */
  readonly onMachine?: (machine: ObservedMachine) => void;
}

/** Throws only ABORTED. */
export function observe(ctx: Context, fleet: Fleet, options: ObserveOptions = {}): Promise<Observation> {
  return sharing(ctx, (own) => observeAll(own, fleet, options));
}

async function observeAll(ctx: Context, fleet: Fleet, options: ObserveOptions): Promise<Observation> {
  const takenAtMs = Date.now();
  const { etcd: planned, monitoring, registries } = fleet.spec;
  const [machines, hostPrepared, bucketFiles, registryAccess, alertmanagerConfig] = await Promise.all([
    options.machines ?? observeMachines(ctx, fleet, options),
    !options.skipPins && (fleet.provider?.isHostPrepared(ctx, fleet.spec) ?? true),
    observeBucketFiles(planned.snapshots.s3),
    registries && observeRegistryAccess(ctx, registries),
    observeAlertmanagerFile(monitoring.alertmanagerConfig),
  ]);
  const mesh = meshOf(fleet.spec);
  const [run, drillFaults] = await Promise.all([observeRun(fleet, machines), readLeftFaults(fleet.spec.name)]);
  const base = {
    takenAtMs: takenAtMs + clocksOf({ machines }).offsetMs,
    machines,
    leaving: fleet.leaving,
    ...(fleet.wipeForeign.length === 0 ? {} : { wipeForeign: fleet.wipeForeign }),
    hostPrepared,
    ...(await observeArtifacts(fleet, machines)),
    ...bucketFiles,
    ...(mesh && { meshCaFile: await observeCaFile(mesh.caFile) }),
    ...(fleet.spec.pki && { namedCas: await observeNamedCas(fleet.spec) }),
    ...(registryAccess === undefined ? {} : { registryAccess }),
    ...(alertmanagerConfig === undefined ? {} : { alertmanagerConfig }),
    ...(fleet.spec.addons && { chartFiles: await observeChartFiles(ctx, fleet.spec) }),
    ...(fleet.spec.hostFiles && { hostFiles: await readHostFiles(fleet.spec) }),
    ...(await observeBgpPassword(ctx, fleet.spec)),
    vipHolders: vipHolders(fleet, machines),
    ...(run && { run }),
    ...(drillFaults.length > 0 && { drillFaults }),
  };
  const observed = { ...base, ...(await observeParts(ctx, fleet, machines, options)) };
  const addons = (isPresent(observed.kube) && observedAddons(observed.kube)) || [];
  const [stored, paths, open] = await Promise.all([
    observed.kube === NOT_ASKED || options.isForming ? {} : observeStored(ctx, fleet, observed),
    options.parts?.includes('paths') ? probeFailoverPaths(ctx, fleet, observed) : undefined,
    readOpenDirectories(ctx, fleet, observed, configuredPaths(addons)),
  ]);
  throwIfOverdue();
  return {
    ...observed,
    ...stored,
    ...(paths && { inspection: { paths } }),
    ...(open.length > 0 && { openVolumeDirectories: open }),
  };
}

type ApiPart = Pick<Observation, 'apiServers' | 'endpoint' | 'kube' | 'charts' | 'bgpPassword'>;

const NO_API_SERVER = unread(new QuorateError('API_UNREACHABLE', 'no API server is ready'));
const NOT_ASKED = unread(new QuorateError('INTERNAL', 'it was not asked'));

async function observeParts(
  ctx: Context,
  fleet: Fleet,
  machines: Observation['machines'],
  { parts = ['etcd', 'kube'], isForming, acceptsLostQuorum, ahead }: ObserveOptions,
): Promise<ApiPart & Pick<Observation, 'etcd'>> {
  const { spec } = fleet;
  const { hasFormed, unseen } = clusterView(spec, { machines });
  const isEmpty = !hasFormed && unseen.length === 0;
  const askApi = async (): Promise<ApiPart> =>
    isInstalled(fleet, machines)
      ? observeApi(ctx, fleet, machines, ahead)
      : { apiServers: notAsked(fleet, machines), kube: NO_API_SERVER };
  const [etcd, { kube, ...api }] = await Promise.all([
    parts.includes('etcd') && !(isForming && isEmpty)
      ? observeEtcd(ctx, fleet, machines, { acceptsLostQuorum, ahead })
      : NOT_ASKED,
    parts.includes('kube')
      ? askApi()
      : { apiServers: parts.length === 0 ? [] : notAsked(fleet, machines), kube: NOT_ASKED },
  ]);
  const placed = isPresent(etcd)
    ? withConflicts(clusterBackend(spec).placeMembers(spec, etcd, machines), machines)
    : etcd;
  // A cluster that is starting for the first time holds nothing, unless it serves already.
  const isAbsent = (part: unknown) => isEmpty && isUnread(part) && !api.apiServers.some(({ ready }) => ready);
  // The owner's external etcd need not be in cluster.yaml.
  const hasNoEtcd = isAbsent(placed) || (isForming && isEmpty) || etcdMachines(spec).length === 0;
  return { ...api, ...(isAbsent(kube) ? {} : { kube }), ...(hasNoEtcd && isUnread(placed) ? {} : { etcd: placed }) };
}

async function observeApi(
  ctx: Context,
  fleet: Fleet,
  machines: Record<string, ObservedMachine>,
  ahead?: ReadAhead,
): Promise<ApiPart> {
  const probes = Promise.all([observeApiServers(ctx, fleet, machines), observeEndpoint(ctx, fleet, machines)]);
  const [apiServers, endpoint] = await prefetchIfLate(probes, () => connectKube(ctx, fleet));
  const kube = apiServers.some(({ ready }) => ready)
    ? await observeKube(ctx, fleet, machines, ahead)
    : { kube: NO_API_SERVER };
  return { apiServers, ...(endpoint ? { endpoint } : {}), ...kube };
}

/** Before the first API server is installed, probing its address would wait seconds for a timeout. */
function isInstalled(fleet: Fleet, machines: Record<string, ObservedMachine>): boolean {
  return fleet.controlPlanes.some(({ name }) => {
    const facts = machines[name]?.facts;
    return facts?.files[pathsOn(fleet.spec, facts).manifest] !== undefined;
  });
}

/** Where a control plane has the API server's manifest and the CA certificate. */
function pathsOn(spec: ClusterSpec, { layout }: MachineFacts): { manifest: string; ca: string } {
  const { manifest, caFile } = nodeBackend(spec).apiServer(layout);
  return { manifest, ca: caFile };
}

function caOn(spec: ClusterSpec, machine: ObservedMachine | undefined): string | undefined {
  return machine?.facts?.certificates[pathsOn(spec, machine.facts).ca];
}

function notAsked(fleet: Fleet, machines: Record<string, ObservedMachine>): ObservedApiServer[] {
  return fleet.controlPlanes.map(({ name }) => ({
    machine: name,
    ready: false,
    detail: whyNoServer(fleet.spec, machines[name]),
  }));
}

/** Why a control plane's API server cannot be probed. */
function whyNoServer(spec: ClusterSpec, machine: ObservedMachine | undefined): string {
  const { state = 'unknown', facts } = machine ?? {};
  if (facts === undefined) return `the machine is ${state}`;
  const missing = Object.values(pathsOn(spec, facts)).find((path) => facts.files[path] === undefined);
  if (missing === undefined) return 'not checked';
  const hasServed = [API_SERVER_MANIFEST, WRITTEN_DIR + API_SERVER_MANIFEST, FORMED_PATH, ADOPTED_PATH].some(
    (path) => facts.files[path],
  );
  return hasServed ? `${missing} is missing` : 'not installed yet';
}

export async function observeArtifacts(
  fleet: Fleet,
  machines: Observation['machines'],
): Promise<Pick<Observation, 'missingArtifacts' | 'cachedEnvoy'>> {
  // An adopted cluster can run a version for which quorate has no artifacts.
  if (!isOurs(fleet.spec, 'kubelet')) return { missingArtifacts: [] };
  const listed = await listArtifacts(forArchitectures(requiredArtifacts(fleet.spec), architecturesOf(machines)));
  const cilium = listed.find(({ artifact }) => artifact.name === 'cilium');
  const isPacked = cilium?.path === undefined ? undefined : await isLocallyBuilt(cilium.path);
  return {
    missingArtifacts: listed
      .filter(({ state }) => state !== 'cached')
      .map(({ artifact: { name, platform } }) => (platform ? `${name} for ${platform}` : name)),
    ...(isPacked === undefined ? {} : { cachedEnvoy: !isPacked }),
  };
}

async function observeRegistryAccess(ctx: Context, registries: RegistriesSpec): Promise<Observation['registryAccess']> {
  try {
    return await readNodeAccess(registries, ctx);
  } catch (error) {
    if (hasCode(error, 'CREDENTIALS_UNREADABLE')) return { problem: error.message, hint: error.hint };
    if (hasCode(error, 'CREDENTIALS_UNNAMED')) return { problem: error.message, hint: error.hint, isUnnamed: true };
    throw error;
  }
}

async function observeAlertmanagerFile(path: string | undefined): Promise<Observation['alertmanagerConfig']> {
  const file = path === undefined ? undefined : await readAlertmanagerFile(path).catch(() => undefined);
  if (file === undefined) return undefined;
  const { sha256, problem } = file;
  return { sha256, ...(problem === undefined ? {} : { problem }) };
}

async function observeMachines(
  ctx: Context,
  fleet: Fleet,
  { inspections = {}, nextBoot, skipPins, onMachine }: ObserveOptions,
): Promise<Record<string, ObservedMachine>> {
  const statuses = (await fleet.provider?.status(ctx, withLeavingMachines(fleet.spec, fleet.leaving))) ?? [];
  const states = new Map(statuses.map(({ name, state }) => [name, state]));
  const inspectOne = async (machine: MachineSpec): Promise<ObservedMachine> => {
    const { name, local, role } = machine;
    const state = states.get(name) ?? 'running';
    if (state !== 'running') return { name, state };
    try {
      const backupDirectory = role === 'control-plane' ? fleet.spec.etcd.snapshots.directory : undefined;
      const { hostPackages } = fleet.spec;
      const host = hostFactsRequest(fleet.spec, machine);
      const more = { request: inspections[name], backupDirectory, nextBoot, skipPins, hostPackages, host };
      const { facts, ...inspection } = await inspectMachine(ctx, fleet.machine(name), more);
      // A local machine sees all memory of this host, and may use less.
      const memoryBytes = Math.min(facts.memoryBytes, local?.memoryBytes ?? Number.POSITIVE_INFINITY);
      return { name, state, facts: { ...facts, memoryBytes }, ...inspection };
    } catch (error) {
      throwIfAborted(ctx);
      return { name, state: 'unreachable', error: unread(error).unread };
    }
  };
  const seen = await mapLimit(fleet.machines, MACHINES_AT_ONCE, async (machine) => {
    const found = await inspectOne(machine);
    onMachine?.(found);
    return found;
  });
  return Object.fromEntries(withOwnFacts(fleet, seen).map((machine) => [machine.name, machine]));
}

async function observeApiServers(
  ctx: Context,
  fleet: Fleet,
  machines: Record<string, ObservedMachine>,
): Promise<ObservedApiServer[]> {
  return Promise.all(
    fleet.controlPlanes.map(async ({ name, address }) => {
      const ca = caOn(fleet.spec, machines[name]);
      if (!ca) return { machine: name, ready: false, detail: whyNoServer(fleet.spec, machines[name]) };
      return {
        machine: name,
        ...(await probeApiServer(ctx, fleet, { host: address, port: apiServerPortOf(fleet.spec) }, ca)),
      };
    }),
  );
}

async function observeEndpoint(
  ctx: Context,
  fleet: Fleet,
  machines: Record<string, ObservedMachine>,
): Promise<EndpointProbe | undefined> {
  const holders = fleet.controlPlanes.map(({ name }) => caOn(fleet.spec, machines[name]));
  const ca = holders.find((candidate) => candidate !== undefined);
  if (ca === undefined) return undefined;
  const probe = await probeEndpoint(ctx, fleet, ca);
  const detail = probe.ready ? await whyOnlyHolder(ctx, fleet, machines, ca) : undefined;
  return detail === undefined ? probe : { ready: false, detail };
}

async function observeKube(
  ctx: Context,
  fleet: Fleet,
  machines: Observation['machines'],
  ahead?: ReadAhead,
): Promise<Pick<Observation, 'kube' | 'charts' | 'bgpPassword'>> {
  for (let attempt = 1; ; attempt++) {
    try {
      const { kube, ...more } = await (ahead?.api() ?? readApi(ctx, fleet));
      return { kube: withMachineNames(fleet.spec, kube, machines), ...more };
    } catch (error) {
      const kube = unread(error);
      if (attempt >= KUBE_ATTEMPTS) return { kube };
      await sleep(KUBE_PAUSE_MS, ctx);
    }
  }
}

function vipHolders(fleet: Fleet, machines: Record<string, ObservedMachine>): string[] {
  const { vip } = fleet.spec.endpoint;
  if (vip === undefined) return [];
  return fleet.machines.flatMap(({ name }) => (machines[name]?.facts?.addresses.includes(vip) ? [name] : []));
}
