// The releases through which a kubeadm cluster climbs: kubeadm goes one minor version at a time.
import { hasReadApi } from '../../../cluster/observed.ts';
import type { Context } from '../../../core/context.ts';
import { QuorateError } from '../../../core/errors.ts';
import type { Machine } from '../../../machines/machine.ts';
import type { Layout } from '../../../node/facts/layout.ts';
import { controlPlanes } from '../../../spec/types.ts';
import { ADOPTED_VERSIONS, KUBERNETES_VERSIONS } from '../../../spec/versions/releases.ts';
import { newestFirst, parseVersion } from '../../../spec/versions/versions.ts';
import type { OpenCluster } from '../../open/open-cluster.ts';
import { reachedVersion } from '../../upgrade/version-change.ts';
import { releasesIn } from '../apt.ts';
import { newSources } from '../upgrade-software.ts';

const minorOf = (version: string): number => parseVersion(version)?.minor ?? 0;

/** The versions before `to`, oldest first. `releasesOf`: what the cluster could install of a minor version. */
export async function stopsOnTheWay(
  { reached, inFile, to }: { readonly reached: string; readonly inFile: string; readonly to: string },
  releasesOf: (minor: string) => Promise<readonly string[]>,
): Promise<string[]> {
  if (minorOf(to) - minorOf(reached) < 2) return [];
  const stops: string[] = [];
  for (let number = minorOf(reached) + 1; number <= minorOf(to); number++) {
    const minor = `v1.${number}`;
    const releases = newestFirst(await releasesOf(minor)).filter((one) => minorOf(one) === number);
    // An interrupted run has written its version into cluster.yaml.
    const stop = number === minorOf(inFile) ? inFile : releases[0];
    if (stop === undefined)
      throw new QuorateError('KUBEADM_UNFIT', `the way to ${to} leads through ${minor}, and no package source has it`, {
        hint: `give the machines an apt source with ${minor}, so that this lists it: apt-get update && apt-cache madison kubeadm`,
      });
    if (number < minorOf(to)) stops.push(stop);
  }
  return stops;
}

/** Changes nothing. Throws KUBEADM_UNFIT. */
export function upgradePathTo(ctx: Context, { fleet, observed }: OpenCluster, to: string): Promise<string[]> {
  const inFile = fleet.spec.kubernetesVersion;
  // Without the API, the version in the file is finished first, which may bring the API back.
  const reached = (hasReadApi(observed) && reachedVersion(observed)) || `v1.${minorOf(inFile) - 1}.0`;
  const { name = '' } =
    controlPlanes(fleet.spec).find((one) => observed.machines[one.name]?.facts?.layout.apiServer) ?? {};
  const layout = observed.machines[name]?.facts?.layout;
  return stopsOnTheWay({ reached, inFile, to }, (minor) => releasesOn(ctx, () => fleet.machine(name), layout, minor));
}

/** The minor versions that a worker passes, because it has stayed behind. Pure. */
export function minorsBetween(from: string, to: string): readonly string[] {
  const first = minorOf(from) + 1;
  const length = parseVersion(from) ? Math.max(0, minorOf(to) - first) : 0;
  return Array.from({ length }, (_, index) => `v1.${first + index}`);
}

/** Their releases. Each kubeadm migrates only what the one before it wrote. Changes nothing. Throws KUBEADM_UNFIT. */
export async function workerStops(
  ctx: Context,
  host: Machine,
  layout: Layout,
  from: string,
  to: string,
): Promise<string[]> {
  if (minorsBetween(from, to).length === 0) return [];
  return stopsOnTheWay({ reached: from, inFile: to, to }, (minor) => releasesOn(ctx, () => host, layout, minor));
}

async function releasesOn(
  ctx: Context,
  hostOf: () => Machine,
  layout: Layout | undefined,
  minor: string,
): Promise<readonly string[]> {
  const packaged = layout?.programs.kubeadm?.package;
  if (layout === undefined || packaged === undefined || packaged.manager === 'rpm')
    return [...KUBERNETES_VERSIONS, ...ADOPTED_VERSIONS];
  const host = hostOf();
  return releasesIn(ctx, host, packaged.name, minor, await newSources(ctx, host, layout, `${minor}.0`));
}
