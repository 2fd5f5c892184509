// Why pods do not run, whether the API admits new pods, and whether nodes reach each other. This costs requests and a
// command on every node, so it is for status commands, not for runs that build a cluster.

import type { Context } from '../../core/context.ts';
import { hasCode, messageOf } from '../../core/errors.ts';
import { isPresent } from '../../core/reading.ts';
import { sharing } from '../../core/sharing.ts';
import { firstLine } from '../../core/text.ts';
import { scaled } from '../../core/time/time-factor.ts';
import { sleep } from '../../core/time/wait.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { STABLE_MS } from '../../node/facts/facts.ts';
import { meshOf } from '../../spec/network/mesh.ts';
import { etcdMachines } from '../../spec/types.ts';
import { readUnavailableApis, type UnavailableApi } from '../addons/api-services.ts';
import { type AddonCheckResults, checkAddons } from '../addons/check-addons.ts';
import type { ObjectEdits } from '../addons/edits/edit.ts';
import { findEdits } from '../addons/edits/find.ts';
import { dryRunPod, type PodRefusal } from '../admission/admission.ts';
import type { BlockedWrite } from '../admission/blocked-writes.ts';
import { clusterBackend } from '../backend.ts';
import { inspectPeers, type PeerStatus } from '../cilium/mesh/peers.ts';
import { type Freshness, inspectFreshness } from '../current/inspect.ts';
import { readSurvivors } from '../etcd/survivors.ts';
import { probeFailoverPaths } from '../failover/probe.ts';
import type { ProbedPath } from '../failover/topology.ts';
import type { KubeClient } from '../kube/client.ts';
import { connectKube } from '../kube/connect.ts';
import { withHardwareReports } from '../machines/disk-writes.ts';
import { inspectNetwork, type ProbedConnection, withOpenKubeletPort } from '../network/network.ts';
import { probeServicesFromNodes, type ServiceAccess } from '../network/service-access.ts';
import { readUnenforcedPolicies } from '../network/unenforced-policies.ts';
import { type KubeletFailure, probeKubelets } from '../nodes/kubelets.ts';
import type { InspectionPart, Observation, ObservedMachine } from '../observed.ts';
import { type WorkloadProblem, workloadProblems } from '../pods/pod-trouble.ts';
import { readSandboxFailures, type SandboxFailure } from '../pods/sandbox-failures.ts';
import { type AddressOwners, probeAddressOwners } from './address-owners.ts';
import { probeAdmission } from './admission.ts';
import { type ObserveOptions, observe } from './observe.ts';
import type { InspectionProgress } from './progress.ts';
import { readAhead } from './read-ahead.ts';
import { observedAddons } from './read-kube.ts';

/** A field is absent if its check could not run. */
export interface ClusterInspection {
  /** By workloadKey: why an add-on lacks ready pods. */
  readonly workloads?: Readonly<Record<string, WorkloadProblem>>;
  /** Why the API rejects new pods in kube-system; null if it admits them. */
  readonly refusal?: PodRefusal | null;
  /** Writes that a webhook or an admission policy blocks. */
  readonly blockedWrites?: readonly BlockedWrite[];
  /** Manual edits of the objects that quorate ships. */
  readonly edits?: ObjectEdits;
  /** Connections between nodes. */
  readonly network?: readonly ProbedConnection[];
  /** Kubelets with an open port that the API server cannot use. */
  readonly kubelets?: readonly KubeletFailure[];
  /** Connections that a failover of the control plane needs. */
  readonly paths?: readonly ProbedPath[];
  /** NetworkPolicies that have no effect: how many, by namespace. */
  readonly unenforcedPolicies?: Readonly<Record<string, number>>;
  /** Who responds to ARP for the cluster's addresses. */
  readonly addresses?: AddressOwners;
  readonly sandboxes?: readonly SandboxFailure[];
  readonly services?: ServiceAccess;
  /** Whether the nodes' Service rules and DNS match the API. */
  readonly freshness?: Freshness;
  readonly unavailableApis?: readonly UnavailableApi[];
  /** Whether the built-in add-ons work. */
  readonly addonChecks?: AddonCheckResults;
  /** The other clusters of a mesh. */
  readonly peers?: readonly PeerStatus[];
  /** Why parts that were tried are absent. */
  readonly errors?: Readonly<Partial<Record<InspectionPart, string>>>;
}

export interface InspectOptions extends Pick<ObserveOptions, 'onMachine' | 'skipPins' | 'ahead'> {
  readonly progress?: InspectionProgress;
}

/** An inspection whose probes are in progress. Whatever needs none of their results can start beside them. */
export interface RunningInspection {
  /** The machines, etcd and the API. */
  readonly observed: Observation;
  /** The same with the probes' results. Rejects only with ABORTED. */
  readonly inspected: Promise<Observation>;
}

/** For an observation that gets no further probes. */
export const finishedInspection = (observed: Observation): RunningInspection => ({
  observed,
  inspected: Promise.resolve(observed),
});

/**
 * Observes and inspects everything, for status commands. Without a quorum, `etcd` lists the members that still respond,
 * and has no leader. Throws only ABORTED.
 */
export function inspect(ctx: Context, fleet: Fleet, options: InspectOptions = {}): Promise<Observation> {
  return sharing(ctx, async (own) => (await beginInspection(own, fleet, options)).inspected);
}

/** Like `inspect`, but returns when the probes start. Call it while sharing. */
export async function beginInspection(
  ctx: Context,
  fleet: Fleet,
  { progress, ahead = readAhead(ctx, fleet), ...options }: InspectOptions = {},
): Promise<RunningInspection> {
  const listeners = [options.onMachine, progress?.listener(ctx, fleet)];
  const onMachine = (machine: ObservedMachine) => {
    for (const listener of listeners) listener?.(machine);
  };
  const settings = { nextBoot: true, skipPins: true, acceptsLostQuorum: true, ...options, ahead, onMachine };
  const observed = await observeStable(ctx, fleet, settings);
  progress?.note(ctx, { observed, isInspected: false });
  const inspected = withProbes(ctx, fleet, observed);
  // A caller may end without the probes.
  inspected.then(
    (whole) => progress?.note(ctx, { observed: whole, isInspected: true }),
    () => {},
  );
  return { observed, inspected };
}

async function withProbes(ctx: Context, fleet: Fleet, stable: Observation): Promise<Observation> {
  const [inspected, machines] = await Promise.all([
    inspectCluster(ctx, fleet, stable),
    withHardwareReports(ctx, fleet, stable.machines),
  ]);
  const observed = { ...inspected, machines };
  if (isPresent(observed.etcd)) return observed;
  const carriers = etcdMachines(fleet.spec).filter(({ name }) => observed.machines[name]?.facts?.hasEtcdData);
  const etcd = await readSurvivors(
    ctx,
    carriers.map(({ name }) => fleet.machine(name)),
  );
  return etcd === undefined
    ? observed
    : { ...observed, etcd: clusterBackend(fleet.spec).placeMembers(fleet.spec, etcd, observed.machines) };
}

/** A unit that has just restarted is either repaired or about to exit again. Only waiting tells which. */
async function observeStable(ctx: Context, fleet: Fleet, options: ObserveOptions): Promise<Observation> {
  let factsReadMs = Date.now();
  const onMachine = (machine: ObservedMachine): void => {
    if (machine.facts !== undefined) factsReadMs = Date.now();
    options.onMachine?.(machine);
  };
  const observed = await observe(ctx, fleet, { ...options, onMachine });
  const units = Object.values(observed.machines).flatMap(({ facts }) => Object.values(facts?.units ?? {}));
  if (!units.some(({ active, crashes }) => active && crashes !== undefined)) return observed;
  await sleep(Math.max(0, factsReadMs + scaled(STABLE_MS) - Date.now()), ctx);
  return observe(ctx, fleet, { ...options, onMachine: undefined, ahead: undefined });
}

const PARTS: readonly InspectionPart[] = [
  'workloads',
  'refusal',
  'blockedWrites',
  'edits',
  'sandboxes',
  'addresses',
  'network',
  'kubelets',
  'paths',
  'services',
  'freshness',
  'unavailableApis',
  'unenforcedPolicies',
  'addonChecks',
  'peers',
];

async function inspectWithoutApi<O extends Observation>(
  ctx: Context,
  fleet: Fleet,
  observed: O,
  parts: readonly InspectionPart[],
): Promise<O> {
  const [paths, addresses] = await Promise.all([
    parts.includes('paths') && isPresent(observed.etcd) && probeFailoverPaths(ctx, fleet, observed),
    parts.includes('addresses') && observed.kube !== undefined && probeAddressOwners(ctx, fleet, observed),
  ]);
  if (!paths && !addresses) return observed;
  return {
    ...observed,
    inspection: { ...observed.inspection, ...(paths && { paths }), ...(addresses && { addresses }) },
  };
}

/** Adds the requested inspection results. All but `paths` and `addresses` need the API. Throws only ABORTED. */
export async function inspectCluster<O extends Observation>(
  ctx: Context,
  fleet: Fleet,
  observed: O,
  parts: readonly InspectionPart[] = PARTS.filter((part) => observed.inspection?.[part] === undefined),
): Promise<O> {
  const { kube: seen } = observed;
  if (!isPresent(seen)) return inspectWithoutApi(ctx, fleet, observed, parts);
  let connection: Promise<KubeClient> | undefined;
  const connect = () => {
    connection ??= connectKube(ctx, fleet);
    return connection;
  };
  const read: { readonly [Part in InspectionPart]: () => Promise<ClusterInspection[Part]> } = {
    workloads: async () => workloadProblems(await connect(), seen.workloads),
    sandboxes: async () => readSandboxFailures(await connect(), observed.takenAtMs),
    addresses: async () => probeAddressOwners(ctx, fleet, observed, await connect()),
    refusal: async () => dryRunPod(await connect()),
    blockedWrites: async () => probeAdmission(ctx, fleet, { ...observed, kube: seen }, await connect()),
    edits: async () => findEdits(await connect(), fleet.spec, { ...observed, kube: seen }, observedAddons(seen)),
    network: async () => inspectNetwork(ctx, fleet, observed, await connect()),
    kubelets: async () => probeKubelets(ctx, await connect(), withOpenKubeletPort(inspection.network)),
    paths: () => probeFailoverPaths(ctx, fleet, observed),
    services: () => probeServicesFromNodes(ctx, fleet, observed, connect),
    freshness: async () => inspectFreshness(ctx, fleet, observed, await connect()),
    unavailableApis: async () => readUnavailableApis(await connect()),
    unenforcedPolicies: async () => readUnenforcedPolicies(await connect(), fleet.spec),
    addonChecks: async () => checkAddons({ ctx, fleet, observed, seen, kube: await connect() }),
    peers: async () => meshOf(fleet.spec) && inspectPeers(ctx, fleet.spec, await connect()),
  };
  let inspection: ClusterInspection = observed.inspection ?? {};
  const add = async (part: InspectionPart) => {
    try {
      const found = await read[part]();
      if (found !== undefined) inspection = { ...inspection, [part]: found };
    } catch (error) {
      if (!hasCode(error, 'API_UNREACHABLE', 'KUBE_FAILED')) throw error;
      inspection = { ...inspection, errors: { ...inspection.errors, [part]: firstLine(messageOf(error)) } };
    }
  };
  const reads = new Map(parts.filter((part) => part !== 'kubelets').map((part) => [part, add(part)]));
  const addKubelets = async (): Promise<void> => {
    await reads.get('network');
    if (parts.includes('kubelets')) await add('kubelets');
  };
  await Promise.all([...reads.values(), addKubelets()]);
  return { ...observed, inspection };
}
