// What drills have to find out about a kubeadm cluster. In its own clusters quorate knows all of it.
import type { KubeClient } from '../cluster/kube/client.ts';
import { readMachineFacts } from '../cluster/machines/machine-facts.ts';
import { byBackend } from '../spec/owners.ts';
import { lackOfOwnership, lackOnHosts } from './planning/owners-parts.ts';

interface DrillBackend {
  readonly lackOfOwnership?: typeof lackOfOwnership;
  readonly lackOnHosts?: typeof lackOnHosts;
  /** The facts show how to reach the machine's etcd member. */
  readonly readMemberFacts?: typeof readMachineFacts;
  readonly workloadImage?: typeof ownersCoreDnsImage;
}

export const drillBackend = byBackend<DrillBackend>({
  own: {},
  kubeadm: { lackOfOwnership, lackOnHosts, readMemberFacts: readMachineFacts, workloadImage: ownersCoreDnsImage },
});

/** The nodes of an adopted cluster may have no access to another image. */
async function ownersCoreDnsImage(kube: KubeClient): Promise<string | undefined> {
  const { items } = await kube.list('Pod', { namespace: 'kube-system', labelSelector: 'k8s-app=kube-dns' });
  return items.flatMap((pod) => pod.spec?.containers ?? []).find(({ name }) => name === 'coredns')?.image;
}
