// Refuses a change by a quorate that is too old for the cluster, or too new for one of its components.
import { componentVersions } from '../../../artifacts/components.ts';
import { etcdStopBefore } from '../../../artifacts/releases/etcd-upgrades.ts';
import { type KubeClient, unlessMissing } from '../../../cluster/kube/client.ts';
import type { Observation } from '../../../cluster/observed.ts';
import { clusterView } from '../../../cluster/view/view.ts';
import { QuorateError } from '../../../core/errors.ts';
import { isPresent } from '../../../core/reading.ts';
import { requireReadable } from '../../../node/cluster-record.ts';
import { isOurs } from '../../../spec/owners.ts';
import { type ClusterSpec, etcdMachines } from '../../../spec/types.ts';
import { parseVersion } from '../../../spec/versions/versions.ts';
import { readHistory, refuseOlderQuorate } from '../../records/history.ts';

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
export async function refuseVersionJumps(spec: ClusterSpec, kube: KubeClient): Promise<void> {
  refuseOlderQuorate(await readHistory(kube));
  if (!isOurs(spec, 'pod-network') || spec.networking.cni !== 'cilium') return;
  const agents = await unlessMissing(kube.get('DaemonSet', { namespace: 'kube-system', name: 'cilium' }));
  refuseCiliumJump(agents?.spec?.template.spec?.containers[0]?.image, componentVersions(spec.kubernetesVersion).cilium);
}
