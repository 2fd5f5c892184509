// Frees the leader Leases of a machine that is off. client-go takes a Lease without a holder at its next attempt, and
// otherwise waits for the whole duration, counted from when the candidate first saw it.
import type { V1Pod } from '../../cluster/kube/api-types.ts';
import { httpStatus, type KubeClient } from '../../cluster/kube/client.ts';
import { COMPONENT_LEASES, componentOfLease, machineOfHolder } from '../../cluster/kube/elections.ts';
import type { ObjectOf } from '../../cluster/kube/kinds.ts';
import { collect } from '../../cluster/kube/pages.ts';
import { mergePatch } from '../../cluster/kube/resources.ts';
import { readHostNames } from '../../cluster/observe/lease-holders.ts';
import { hasEnded, podsOnNode } from '../../cluster/pods/pods.ts';
import { mapLimit } from '../../core/concurrency.ts';
import type { Context } from '../../core/context.ts';
import { messageOf } from '../../core/errors.ts';
import { findByName } from '../../core/per-object.ts';
import { withOwnSignal } from '../../core/processes/own-signal.ts';
import { firstLine } from '../../core/text.ts';
import { timeoutSignal } from '../../core/time/time-factor.ts';
import { throwIfAborted } from '../../core/time/wait.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { NODE_LEASES, readHeartbeat } from './signs-of-life.ts';

type Lease = ObjectOf<'Lease'>;

const PARALLEL = 8;
/** A Lease that lasts longer is a lock, such as one that keeps other machines from rebooting. */
const LONGEST_SECONDS = 300;
/** The pods wait meanwhile. */
const HOST_NAMES_MS = 2_000;
/** What controller-runtime, Kubernetes' components and cert-manager append to their host name. */
const PROCESS_SUFFIX = /_[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$|-external-cert-manager-controller$/;
const CSI_SIDECAR = /^external-(attacher|resizer|snapshotter)-/;

/**
 * Call it before the pods are deleted: a replacement with the same name would take over its predecessor's Lease.
 * Returns them as `namespace/name`. Only warns of a failure, because Leases expire by themselves. Throws ABORTED.
 */
export async function freeLeaderLeases(
  ctx: Context,
  { fleet, kube }: { readonly fleet: Fleet; readonly kube: KubeClient },
  node: string,
): Promise<readonly string[]> {
  const warn = (error: unknown): readonly string[] => {
    throwIfAborted(ctx);
    ctx.emit('warning', { text: `a leader Lease of ${node} is left to expire: ${firstLine(messageOf(error))}` });
    return [];
  };
  const freeAll = async (): Promise<readonly string[]> => {
    // In this order, a holder that has one of these pods' names cannot be a later pod.
    const leases = await collect(kube, 'Lease', heldElection, `metadata.namespace!=${NODE_LEASES}`);
    const pods = (await podsOnNode(kube, node)).filter((pod) => !hasEnded(pod));
    const ofPods = leases.filter((lease) => pods.some((pod) => isHeldBy(lease, pod)));
    const others = leases.filter((lease) => !ofPods.includes(lease));
    const dead = [...ofPods, ...(await heldByMachine(ctx, fleet, kube, node, others))];
    return (await mapLimit(dead, PARALLEL, (lease) => free(kube, lease).catch(warn))).flat();
  };
  return freeAll().catch(warn);
}

function heldElection(lease: Lease): readonly Lease[] {
  const { holderIdentity, renewTime, leaseDurationSeconds = Infinity } = lease.spec ?? {};
  const isElection = lease.metadata?.namespace !== NODE_LEASES && leaseDurationSeconds <= LONGEST_SECONDS;
  return isElection && holderIdentity && renewTime ? [lease] : [];
}

/** CSI sidecars and CloudNativePG use the bare name. Other namespaces can have a db-0 too, but no random name. */
function isHeldBy({ metadata, spec }: Lease, pod: V1Pod): boolean {
  if (spec?.holderIdentity?.replace(PROCESS_SUFFIX, '') !== pod.metadata?.name) return false;
  const isRandom = pod.metadata?.ownerReferences?.some(({ kind }) => kind === 'ReplicaSet' || kind === 'DaemonSet');
  return isRandom === true || metadata?.namespace === pod.metadata?.namespace;
}

/** Most bare names do not count: Longhorn stores a node's name there, and needs it to notice that the node is lost. */
function hostOf({ metadata, spec }: Lease): string | undefined {
  const holder = spec?.holderIdentity ?? '';
  if (PROCESS_SUFFIX.test(holder)) return holder.replace(PROCESS_SUFFIX, '');
  if (CSI_SIDECAR.test(metadata?.name ?? '')) return holder;
  return componentOfLease(metadata?.name) === undefined ? undefined : machineOfHolder(holder);
}

/** Programs in the host's network use its host name, which can differ from the node's name, or be that of a clone. */
async function heldByMachine(
  ctx: Context,
  fleet: Fleet,
  kube: KubeClient,
  node: string,
  leases: readonly Lease[],
): Promise<readonly Lease[]> {
  const isControlPlane = findByName(fleet.controlPlanes, node) !== undefined;
  const isComponent = ({ metadata }: Lease) =>
    metadata?.namespace === 'kube-system' && COMPONENT_LEASES.some((name) => name === metadata.name);
  const named = leases.filter((lease) => hostOf(lease) === node || (isControlPlane && isComponent(lease)));
  const heartbeat = named.length === 0 ? undefined : await readHeartbeat(kube, node);
  if (heartbeat === undefined) return [];
  // A program of this machine has its kubelet's clock, so it cannot have renewed much later.
  const lastMs = heartbeat.renewedMs + heartbeat.intervalMs * 1.1;
  const stale = named.filter(({ spec }) => new Date(spec?.renewTime ?? 0).getTime() <= lastMs);
  const alive = stale.length === 0 ? undefined : await otherHostNames(ctx, fleet, node);
  return alive === undefined ? [] : stale.filter((lease) => !alive.includes(hostOf(lease) ?? ''));
}

/** Undefined unless all other control planes respond. */
async function otherHostNames(ctx: Context, fleet: Fleet, node: string): Promise<readonly string[] | undefined> {
  const controlPlanes = fleet.controlPlanes.filter(({ name }) => name !== node);
  if (fleet.provider !== undefined) return controlPlanes.map(({ name }) => name);
  const read = await withOwnSignal([ctx.signal, timeoutSignal(HOST_NAMES_MS)], (signal) =>
    readHostNames({ ...ctx, signal }, { ...fleet, controlPlanes }),
  ).catch(() => throwIfAborted(ctx));
  const names = Object.values(read ?? {}).flatMap(({ facts }) => facts?.hostname ?? []);
  return names.length === controlPlanes.length ? names : undefined;
}

/** The version makes it fail if anybody has renewed or taken the Lease since it was read. */
async function free(kube: KubeClient, { metadata }: Lease): Promise<readonly string[]> {
  const { namespace = '', name = '', resourceVersion } = metadata ?? {};
  const patch = mergePatch({ metadata: { resourceVersion }, spec: { holderIdentity: '' } });
  try {
    await kube.patch(`free the Lease ${namespace}/${name}`, 'Lease', { namespace, name }, patch);
    return [`${namespace}/${name}`];
  } catch (error) {
    if ([404, 409].includes(httpStatus(error) ?? 0)) return [];
    throw error;
  }
}
