// Where a node keeps local volumes, and whether that disk has room for more.
import * as z from 'zod';
import { type KubeClient, unlessMissing } from '../../../cluster/kube/client.ts';
import type { MovingVolume } from '../../../cluster/volumes/move-progress.ts';
import type { Context } from '../../../core/context.ts';
import { bytes } from '../../../core/terminal/format.ts';
import { parseJson } from '../../../core/text.ts';
import type { Machine } from '../../../machines/machine.ts';
import { LOCAL_PATH_CONFIG, LOCAL_PATH_NAMESPACE } from '../../../node/addons/local-path/local-path.ts';
import { diskThreshold, type EvictionSettings } from '../../../node/kubelet/disk-thresholds.ts';
import { readRoom, type Usage } from './host.ts';

const OTHER_NODES = 'DEFAULT_PATH_FOR_NON_LISTED_NODES';
/** For what is written during the copy, and for another file system's overhead. */
const MARGIN = 1.1;

const paths = z.object({ nodePathMap: z.array(z.object({ node: z.string(), paths: z.array(z.string()) })).optional() });
const config = paths.extend({ storageClassConfigs: z.record(z.string(), paths).optional() });

/** Undefined if the provisioner's configuration gives the target no directory. */
export type PathFinder = (path: string, source: string, target: string) => string | undefined;

type PathMap = NonNullable<z.infer<typeof paths>['nodePathMap']>;

async function readPathMaps(kube: KubeClient): Promise<readonly PathMap[]> {
  const found = await unlessMissing(
    kube.get('ConfigMap', { namespace: LOCAL_PATH_NAMESPACE, name: LOCAL_PATH_CONFIG }),
  );
  const { data } = config.safeParse(parseJson(found?.data?.['config.json'] ?? ''));
  return [data, ...Object.values(data?.storageClassConfigs ?? {})].map((one) => one?.nodePathMap ?? []);
}

const withSlash = (directory: string): string => directory.replace(/\/*$/, '/');

/** Every path that moves can have given a volume with this path. Throws API_UNREACHABLE, KUBE_FAILED. */
export async function readPossiblePaths(kube: KubeClient): Promise<(path: string) => readonly string[]> {
  const bases = (await readPathMaps(kube)).flat().flatMap((one) => one.paths.map(withSlash));
  return (path) => {
    const rests = bases.flatMap((base) => (path.startsWith(base) ? path.slice(base.length) : []));
    return [...new Set([path, ...rests.flatMap((rest) => bases.map((base) => base + rest))])];
  };
}

/** A volume keeps its path, unless the target has other directories. Throws API_UNREACHABLE, KUBE_FAILED. */
export async function readPathFinder(kube: KubeClient): Promise<PathFinder> {
  const maps = await readPathMaps(kube);
  return (path, source, target) => {
    for (const map of maps) {
      const [from = [], to = []] = [source, target].map((name) =>
        (map.find(({ node }) => node === name) ?? map.find(({ node }) => node === OTHER_NODES))?.paths.map(withSlash),
      );
      const base = from.find((one) => path.startsWith(one));
      if (base !== undefined) return to.includes(base) ? path : to[0]?.concat(path.slice(base.length));
    }
    return path;
  };
}

/** What the node's kubelet really uses. Its defaults, if it does not say. */
export async function readEviction(kube: KubeClient, node: string): Promise<EvictionSettings> {
  const path = `/api/v1/nodes/${node}/proxy/configz`;
  const found = await kube
    .request<{ kubeletconfig?: EvictionSettings }>(`read the kubelet of ${node}`, path)
    .catch(() => undefined);
  return found?.kubeletconfig ?? {};
}

export function totalUsage(all: readonly Usage[]): Usage {
  return all.reduce((sum, one) => ({ bytes: sum.bytes + one.bytes, inodes: sum.inodes + one.inodes }), {
    bytes: 0,
    inodes: 0,
  });
}

/**
 * Why the volumes do not fit, in words that follow the machine's name. `others`: further volumes that go there. Throws
 * VOLUME_NOT_MOVED if a path is taken, and what Machine.exec throws.
 */
export async function whyNoRoom(
  ctx: Context,
  host: Machine,
  eviction: EvictionSettings,
  volumes: readonly MovingVolume[],
  others: readonly Usage[] = [],
): Promise<string | undefined> {
  const rooms = await Promise.all(volumes.map(({ name, targetPath: path }) => readRoom(ctx, { host, name, path })));
  for (const { total, isKubelets } of rooms) {
    const isSameDisk = (_: unknown, index: number) => rooms[index]?.total.bytes === total.bytes;
    const needed = totalUsage([...volumes.filter(isSameDisk), ...others]);
    const spare = (signal: 'fs.available' | 'fs.inodesFree', key: keyof Usage): number => {
      const [percent, amount] = isKubelets ? diskThreshold(eviction, signal) : [0, 0];
      const own = rooms.filter(isSameDisk);
      const free = Math.min(...own.map((one) => one.free[key])) + totalUsage(own.map(({ copied }) => copied))[key];
      return Math.max(0, Math.floor(free - Math.max(amount, (total[key] * percent) / 100)));
    };
    const [space, inodes] = [spare('fs.available', 'bytes'), spare('fs.inodesFree', 'inodes')];
    const limit = isKubelets ? ' before its kubelet evicts pods' : '';
    if (space < MARGIN * needed.bytes)
      return `has room for ${bytes(space)}${limit}, and needs ${bytes(Math.ceil(MARGIN * needed.bytes))}`;
    if (total.inodes > 0 && inodes < MARGIN * needed.inodes)
      return `has room for ${inodes} files${limit}, and needs ${Math.ceil(MARGIN * needed.inodes)}`;
  }
  return undefined;
}
