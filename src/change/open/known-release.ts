// Resolves the component versions of a Kubernetes release before a cluster is compared with it or changed.

import { isKnownRelease } from '../../artifacts/components.ts';
import { discoverRelease } from '../../artifacts/releases/learn.ts';
import type { Context } from '../../core/context.ts';
import { isOurs } from '../../spec/owners.ts';
import { type ClusterSpec, isNode } from '../../spec/types.ts';
import { type FleetOptions, openFleet } from './open-fleet.ts';

/** Machines that are down must not hold up a download. */
const ANSWER_MS = 15_000;

export function needsDiscovery(spec: ClusterSpec): boolean {
  return isOurs(spec, 'kubelet') && !isKnownRelease(spec.kubernetesVersion);
}

/** Throws the errors of discoverRelease. Offline, a machine that runs the release supplies the versions. */
export async function ensureReleaseKnown(ctx: Context, spec: ClusterSpec, options: FleetOptions): Promise<void> {
  const { kubernetesVersion: version } = spec;
  if (!needsDiscovery(spec)) return;
  const fleet = openFleet(ctx, spec, options);
  const kubeadm = async (name: string, ...args: readonly string[]) =>
    (await fleet.machine(name).exec(ctx, ['kubeadm', ...args], { timeoutMs: ANSWER_MS })).stdout;
  const askMachine = () =>
    Promise.any(
      spec.machines.filter(isNode).map(async ({ name }) => {
        const installed = (await kubeadm(name, 'version', '-o', 'short')).trim();
        if (installed !== version) throw new Error(`${name} has kubeadm ${installed}`);
        return await kubeadm(name, 'config', 'images', 'list', '--kubernetes-version', version);
      }),
    ).catch(() => {
      throw new Error(`no reachable machine has kubeadm ${version}`);
    });
  await discoverRelease(ctx, version, { bundle: options.bundle, askMachine });
}
