// Reads which volumes some nodes still have. Without such storage, it reads only the nodes and their pods.
import type { V1Node, V1PersistentVolume, V1Pod } from '../../cluster/kube/api-types.ts';
import type { KubeClient } from '../../cluster/kube/client.ts';
import type { KnownKind, ObjectOf } from '../../cluster/kube/kinds.ts';
import { collect } from '../../cluster/kube/pages.ts';
import { podsOnNode } from '../../cluster/pods/pods.ts';
import { mapLimit } from '../../core/concurrency.ts';
import type { Context } from '../../core/context.ts';
import { messageOf } from '../../core/errors.ts';
import { firstLine } from '../../core/text.ts';
import { scaled } from '../../core/time/time-factor.ts';
import { throwIfAborted } from '../../core/time/wait.ts';
import { isAccepted, PARALLEL } from '../applications/workloads.ts';
import type { Toolbox } from '../plan/toolbox.ts';
import { type HeldVolume, hasCsiDriver, heldVolumes, mayHoldClaims, type NodeStorage } from './held.ts';
import { readStaged } from './staged.ts';

/** The list of PersistentVolumes may be long, and changes little. */
const VOLUMES_MAX_AGE_MS = 15_000;

export interface ObservedVolume extends HeldVolume {
  /** Why it is not waited for. */
  readonly excuse?: string;
}

/** For the polls of one wait. The reader throws API_UNREACHABLE, KUBE_FAILED. */
export function heldVolumeReader(
  ctx: Context,
  tools: Pick<Toolbox, 'kube' | 'fleet'>,
  names: readonly string[],
): () => Promise<readonly ObservedVolume[]> {
  const unasked = new Set<string>();
  let known: { readonly volumes: readonly V1PersistentVolume[]; readonly atMs: number } | undefined;
  let drivers: readonly string[] | undefined;

  const stagedOn = async (name: string): Promise<readonly string[]> => {
    if (!drivers?.length || unasked.has(name)) return [];
    try {
      return await readStaged(ctx, tools.fleet.machine(name), drivers);
    } catch (error) {
      throwIfAborted(ctx);
      unasked.add(name);
      const what = `cannot tell whether ${name} has unmounted the volumes of ${drivers.join(', ')}`;
      ctx.emit('warning', { text: `${what}: ${firstLine(messageOf(error))}` });
      return [];
    }
  };

  return async () => {
    const kube = await tools.kube(ctx);
    const [nodes, pods] = await readNodesAndPods(kube, names);
    if (nodes.some(hasCsiDriver)) drivers ??= await driversWithoutAttachment(kube);
    const attachments = drivers === undefined ? [] : await listAll(kube, 'VolumeAttachment');
    const storages = await mapLimit(nodes, PARALLEL, async (node): Promise<NodeStorage> => {
      const name = node.metadata?.name ?? '';
      return {
        node,
        pods: pods.filter(({ spec }) => spec?.nodeName === name),
        attachments: attachments.filter(({ spec }) => spec.nodeName === name),
        staged: isReady(node) && hasCsiDriver(node) ? await stagedOn(name) : [],
      };
    });
    if (storages.some(mayHoldClaims) && Date.now() - (known?.atMs ?? 0) > scaled(VOLUMES_MAX_AGE_MS))
      known = { volumes: await listAll(kube, 'PersistentVolume'), atMs: Date.now() };
    return storages.flatMap((storage) =>
      heldVolumes(storage, known?.volumes ?? []).map((held) => ({ ...held, excuse: excuseOf(storage.node, held) })),
    );
  };
}

function excuseOf(node: V1Node, { volume }: HeldVolume): string | undefined {
  if (!isReady(node)) return 'the node is not Ready';
  return isAccepted(volume ?? node) ? 'its outage is accepted' : undefined;
}

function isReady({ status }: V1Node): boolean {
  return status?.conditions?.some((condition) => condition.type === 'Ready' && condition.status === 'True') ?? false;
}

async function readNodesAndPods(kube: KubeClient, names: readonly string[]): Promise<[V1Node[], V1Pod[]]> {
  const only = names.length === 1 ? names[0] : undefined;
  const [{ items }, pods] = await Promise.all([
    kube.list('Node', { fieldSelector: only && `metadata.name=${only}` }),
    only === undefined ? listAll(kube, 'Pod') : podsOnNode(kube, only),
  ]);
  return [items.filter(({ metadata }) => names.includes(metadata?.name ?? '')), pods];
}

async function driversWithoutAttachment(kube: KubeClient): Promise<readonly string[]> {
  const { items } = await kube.list('CSIDriver');
  return items.filter(({ spec }) => spec.attachRequired === false).map(({ metadata }) => metadata?.name ?? '');
}

function listAll<K extends KnownKind>(kube: KubeClient, kind: K): Promise<ObjectOf<K>[]> {
  return collect(kube, kind, (object) => [object]);
}
