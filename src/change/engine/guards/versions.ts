// Refuses versions that the cluster cannot go to, and a quorate that is too old for it.
import { componentVersions } from '../../../artifacts/components.ts';
import { etcdStopBefore } from '../../../artifacts/releases/etcd-upgrades.ts';
import { unlessMissing } from '../../../cluster/kube/client.ts';
import type { Observation, Observed } from '../../../cluster/observed.ts';
import { clusterView } from '../../../cluster/view/view.ts';
import type { Context } from '../../../core/context.ts';
import { QuorateError } from '../../../core/errors.ts';
import { isPresent } from '../../../core/reading.ts';
import { requireReadable } from '../../../node/cluster-record.ts';
import { isOurs } from '../../../spec/owners.ts';
import { type ClusterSpec, etcdMachines } from '../../../spec/types.ts';
import { compareVersions, kubeletSkew, parseVersion } from '../../../spec/versions/versions.ts';
import type { Toolbox } from '../../plan/toolbox.ts';
import { parseHistory, readHistory, refuseOlderQuorate } from '../../records/history.ts';
import { versionChange } from '../../upgrade/version-change.ts';
import { changesVersion } from './adopted.ts';

/**
 * Only the API can correct a damaged record. While it is down, repairs go by the control planes' copies of
 * cluster.yaml. Pure. Throws RECORD_UNREADABLE, QUORATE_TOO_OLD.
 */
export function refuseUnreadableRecord({ kube, stored }: Observation): void {
  if (isPresent(kube)) requireReadable(kube);
  else if (stored?.unreadableRecord?.isNewer) requireReadable(stored);
}

/** Cilium tests upgrades and rollbacks only between neighbouring minor versions. Pure. Throws VERSION_SKEW. */
export function refuseCiliumJump(image: string | undefined, wanted: string): void {
  const [from, to] = [parseVersion(/:(v[\d.]+)/.exec(image ?? '')?.[1] ?? ''), parseVersion(wanted)];
  if (from === undefined || to === undefined || Math.abs(to.minor - from.minor) <= 1) return;
  const next = `v${from.major}.${from.minor + Math.sign(to.minor - from.minor)}`;
  throw new QuorateError(
    'VERSION_SKEW',
    `Cilium cannot go from v${from.major}.${from.minor} to ${wanted}: it moves one minor version at a time`,
    {
      hint: `first run quorate up with a quorate that has Cilium ${next}; quorate version shows that`,
    },
  );
}

/** For etcd that quorate has installed. Pure. Throws VERSION_SKEW. */
export function refuseEtcdJump(spec: ClusterSpec, observed: Observation): void {
  const wanted = componentVersions(spec.kubernetesVersion).etcd;
  for (const { name } of etcdMachines(spec)) {
    const { member, facts } = clusterView(spec, observed).machine(name);
    const runs = member?.status?.version ?? facts?.layout.components.etcd?.image?.split(':').at(-1);
    const stop = etcdStopBefore(runs, wanted);
    if (stop === undefined) continue;
    throw new QuorateError('VERSION_SKEW', `${name} runs etcd ${runs}, and ${stop.why}`, {
      hint: 'keep the running version of Kubernetes in cluster.yaml, and first install its etcd: quorate up',
    });
  }
}

/** Throws QUORATE_TOO_OLD, VERSION_SKEW. */
export async function refuseVersionJumps(
  ctx: Context,
  tools: Pick<Toolbox, 'fleet' | 'kube'>,
  observed: Observation,
): Promise<void> {
  if (!isPresent(observed.kube)) return refuseOlderQuorate(parseHistory(observed.stored?.runs));
  const { spec } = tools.fleet;
  const kube = await tools.kube(ctx);
  refuseOlderQuorate(await readHistory(kube));
  if (!isOurs(spec, 'pod-network') || spec.networking.cni !== 'cilium') return;
  const agents = await unlessMissing(kube.get('DaemonSet', { namespace: 'kube-system', name: 'cilium' }));
  refuseCiliumJump(agents?.spec?.template.spec?.containers[0]?.image, componentVersions(spec.kubernetesVersion).cilium);
}

/** Pure. Throws VERSION_SKEW. */
export function refuseSkew(spec: ClusterSpec, observed: Observed): void {
  if (clusterView(spec, observed).life === 'new') return;
  // Skew that the owner has left in the cluster only matters for an upgrade.
  if (!isOurs(spec, 'kubelet') && !changesVersion(spec, observed)) return;
  const verdict = versionChange(spec, observed);
  if (!verdict.ok) {
    const hint =
      'set the running version in cluster.yaml; to take workers back: quorate upgrade --rollback --workers NAMES; to return to older data, restore a backup of that version: quorate restore';
    throw new QuorateError('VERSION_SKEW', verdict.reason, verdict.isBack ? { hint } : {});
  }
  if (isOurs(spec, 'control-plane') && changesVersion(spec, observed)) refuseEtcdJump(spec, observed);
  const target = parseVersion(spec.kubernetesVersion);
  if (target === undefined) return;
  for (const { name, version } of observed.kube?.nodes ?? []) {
    const kubelet = parseVersion(version);
    // A kubelet newer than the target was upgraded by a run that did not finish, and is rolled back with the rest.
    if (kubelet === undefined || compareVersions(kubelet, target) > 0) continue;
    const skew = kubeletSkew(kubelet, target);
    if (!skew.ok) throw new QuorateError('VERSION_SKEW', `${name}: ${skew.reason}`);
  }
}
