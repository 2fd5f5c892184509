// The Lease that fence watchers renew. It elects nobody: the operator lock keeps watchers apart.
import * as z from 'zod';
import { parseJson } from '../../core/text.ts';
import { type KubeClient, unlessMissing } from '../kube/client.ts';
import type { ObjectOf } from '../kube/kinds.ts';
import { applyPatch } from '../kube/resources.ts';

const PLACE = { namespace: 'kube-system', name: 'quorate-fence-watcher' };
const SETTINGS_ANNOTATION = 'quorate/fence-watcher';
/** Five missed heartbeats, or some and a clock that is off. */
const WATCHER_LEASE_SECONDS = 60;

const settings = z.object({
  afterSeconds: z.number(),
  nodes: z.array(z.string()),
  problems: z.array(z.object({ node: z.string(), message: z.string() })).default([]),
  unfenceable: z.array(z.string()).default([]),
});

export interface Cover {
  /** Those that the watcher can switch off, by its latest checks. */
  readonly nodes: readonly string[];
  /** Failed checks. A node with a second device that works is covered all the same. */
  readonly problems: readonly { readonly node: string; readonly message: string }[];
  /** Nodes that have failed, and that only a person can fence. */
  readonly unfenceable: readonly string[];
}

export interface FenceWatcher extends Cover {
  /** `root@ops1` */
  readonly holder: string;
  /** As it was when the Lease was read. */
  readonly state: 'alive' | 'dead';
  readonly renewedAgoMs: number;
  /** How long a node is unreachable before it is fenced. */
  readonly afterSeconds: number;
}

/** Among the Leases of kube-system. */
export function fenceWatcherIn(leases: readonly ObjectOf<'Lease'>[]): FenceWatcher | undefined {
  const { metadata, spec } = leases.find((lease) => lease.metadata?.name === PLACE.name) ?? {};
  const { data } = settings.safeParse(parseJson(metadata?.annotations?.[SETTINGS_ANNOTATION]));
  const agoMs = Date.now() - new Date(spec?.renewTime ?? 0).getTime();
  // A heartbeat from the future says nothing about now.
  const state = Math.abs(agoMs) < WATCHER_LEASE_SECONDS * 1000 ? 'alive' : 'dead';
  return data && { state, holder: spec?.holderIdentity ?? '', renewedAgoMs: Math.max(0, agoMs), ...data };
}

/** Throws API_UNREACHABLE, KUBE_FAILED. */
export async function readFenceWatcher(kube: KubeClient): Promise<FenceWatcher | undefined> {
  const lease = await unlessMissing(kube.get('Lease', PLACE));
  return lease && fenceWatcherIn([lease]);
}

/** Throws API_UNREACHABLE, KUBE_FAILED. */
export async function renewWatcherLease(
  kube: KubeClient,
  { holder, ...rest }: Cover & Pick<FenceWatcher, 'holder' | 'afterSeconds'>,
): Promise<void> {
  // The API wants microseconds.
  const renewTime = new Date().toISOString().replace('Z', '000Z');
  const lease = {
    apiVersion: 'coordination.k8s.io/v1',
    kind: 'Lease',
    metadata: { ...PLACE, annotations: { [SETTINGS_ANNOTATION]: JSON.stringify(rest) } },
    spec: { holderIdentity: holder, leaseDurationSeconds: WATCHER_LEASE_SECONDS, renewTime },
  };
  const query = { fieldManager: PLACE.name, force: 'true' };
  await kube.patch("renew the fence watcher's Lease", 'Lease', PLACE, { ...applyPatch(lease), query });
}

/** Another watcher creates it again with its next heartbeat. Throws API_UNREACHABLE, KUBE_FAILED. */
export async function releaseWatcherLease(kube: KubeClient, holder: string): Promise<void> {
  if ((await readFenceWatcher(kube))?.holder === holder)
    await kube.delete("delete the fence watcher's Lease", 'Lease', PLACE);
}
