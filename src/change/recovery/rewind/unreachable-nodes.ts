// The nodes whose newer pods cannot be stopped. The older API would start those pods again on other nodes.
import type { KubeClient } from '../../../cluster/kube/client.ts';
import { collect } from '../../../cluster/kube/pages.ts';
import { toNode } from '../../../cluster/observe/read-kube.ts';
import type { Observation } from '../../../cluster/observed.ts';
import type { ObservedNode } from '../../../cluster/observed-kube.ts';
import { podName } from '../../../cluster/pods/pods.ts';
import { MACHINES_AT_ONCE, mapLimit } from '../../../core/concurrency.ts';
import type { Context } from '../../../core/context.ts';
import { findByName } from '../../../core/per-object.ts';
import type { Fleet } from '../../../machines/fleet.ts';
import type { MachineFacts } from '../../../node/facts/facts.ts';
import { isNode } from '../../../spec/types.ts';
import {
  freesPods,
  isKnownOff,
  isSameHardware,
  renewsLease,
  stillRunsError,
  withFenceDevice,
  writersOn,
} from '../../fencing/second-writer.ts';
import type { Declared } from '../../plan/irreversible.ts';
import type { OlderApi } from './older-api.ts';

export interface Scene {
  readonly fleet: Fleet;
  readonly observed: Observation;
  /** Undefined if it cannot be read yet. */
  readonly older: OlderApi | undefined;
  /** The API that the nodes have used last. Undefined if it does not respond. */
  readonly present: () => Promise<KubeClient | undefined>;
  /** The host has joined the cluster of the older state. */
  readonly isMember: (facts: MachineFacts) => boolean;
  /** Machines that leave the cluster. */
  readonly without: readonly string[];
}

interface Suspect {
  readonly name: string;
  readonly why: string;
  /** Its Node and its pods stay in the older API, so only newer pods can run twice. */
  readonly keepsPods: boolean;
  readonly isUnreachable: boolean;
}

/** Throws FENCE_REFUSED, API_UNREACHABLE, KUBE_FAILED. */
export async function podsFreedByRewind(ctx: Context, scene: Scene): Promise<readonly Declared[]> {
  if (scene.older?.hasWriters === false) return [];
  const suspects = await findSuspects(ctx, scene);
  const kube = suspects.length === 0 ? undefined : await scene.present();
  const nodes = kube === undefined ? [] : await collect(kube, 'Node', (node) => node);
  // The API of a cluster that was rebuilt knows nothing about the former machines.
  const isSame = nodes.some(({ metadata }) => scene.older?.nodes.get(metadata?.name ?? '')?.uid === metadata?.uid);
  const found = await mapLimit(suspects, MACHINES_AT_ONCE, async (suspect) => {
    if (kube === undefined || !isSame) return [freesPods(suspect.name, suspect.why, undefined, !suspect.isUnreachable)];
    const node = nodes.find(({ metadata }) => metadata?.name === suspect.name);
    return node === undefined ? [] : podsFreedOn(ctx, scene, kube, suspect, toNode(node));
  });
  return found.flat();
}

async function findSuspects(ctx: Context, scene: Scene): Promise<readonly Suspect[]> {
  const { fleet, observed, older, without, isMember } = scene;
  const stored = [...(older?.nodes.values() ?? [])];
  const ours = await mapLimit(fleet.spec.machines.filter(isNode), MACHINES_AT_ONCE, async ({ name }) => {
    const { state, facts } = observed.machines[name] ?? {};
    const isLeaving = without.includes(name);
    // quorate stops the local machines that leave.
    if (state === 'unreachable' && !(isLeaving && fleet.provider))
      return [{ name, why: `${name} is unreachable`, keepsPods: !isLeaving, isUnreachable: true }];
    if (facts === undefined || fleet.provider || isMember(facts) || older?.nodes.has(name) === false) return [];
    if (await isSameHardware(ctx, fleet, name, stored)) return [];
    return [{ name, why: `the host ${name} may not be its former machine`, keepsPods: false, isUnreachable: false }];
  });
  const others = stored.filter(({ name }) => findByName(fleet.spec.machines, name) === undefined);
  const running = await mayRun(ctx, fleet, others);
  const why = (name: string) => `${name} is not in cluster.yaml`;
  return [...ours.flat(), ...running.map((name) => ({ name, why: why(name), keepsPods: false, isUnreachable: true }))];
}

/** The driver knows which local machines are off. */
async function mayRun(ctx: Context, { provider, spec }: Fleet, nodes: readonly { readonly name: string }[]) {
  const machines = spec.machines.slice(0, 1).flatMap((model) => nodes.map(({ name }) => ({ ...model, name })));
  const statuses = await provider?.status(ctx, { ...spec, machines });
  const left = statuses?.filter(({ state, detail }) => state === 'running' || detail !== undefined);
  return (left ?? nodes).map(({ name }) => name);
}

async function podsFreedOn(
  ctx: Context,
  { fleet, older }: Scene,
  kube: KubeClient,
  { name, why, keepsPods, isUnreachable }: Suspect,
  node: ObservedNode,
): Promise<readonly Declared[]> {
  const writers = isKnownOff(node) ? [] : await writersOn(kube, node, !isUnreachable);
  const freed = writers.filter((pod) => {
    const stored = older?.pods.get(podName(pod));
    return !keepsPods || stored?.uid !== pod.metadata?.uid || stored?.node !== name;
  });
  if (freed.length === 0) return [];
  if (await renewsLease(ctx, kube, node)) throw stillRunsError(name, freed);
  const effect = freesPods(name, why, freed, !isUnreachable);
  return [isUnreachable ? await withFenceDevice(ctx, { fleet, kube }, node, effect) : effect];
}
