// Another Kubernetes or etcd on a host, which scripts/lib/foreign.sh finds.

import type { ForeignData, MachineFacts } from '../node/facts.ts';
import { EMPTY_LAYOUT } from '../node/layout.ts';
import { ADOPTED_PATH } from '../node/paths.ts';
import { isOurs } from '../spec/owners.ts';
import type { ClusterSpec } from '../spec/types.ts';

const CLUSTER_UNITS = ['containerd.service', 'kubelet.service', 'etcd.service'];

/** The host's facts minus those of the foreign cluster, so that they are not attributed to this cluster. */
export function withoutForeignFacts({ cluster: _cluster, endpoint: _endpoint, ...facts }: MachineFacts): MachineFacts {
  return {
    ...facts,
    files: {},
    units: Object.fromEntries(Object.entries(facts.units).filter(([unit]) => !CLUSTER_UNITS.includes(unit))),
    certificates: {},
    embeddedCas: {},
    images: [],
    binaries: {},
    backends: {},
    layout: EMPTY_LAYOUT,
    hasEtcdData: false,
    running: [],
  };
}

/** `k3s (/var/lib/rancher/k3s), etcd (process 812)`. */
export function describeForeign(data: readonly ForeignData[]): string {
  return data.map(({ name, place }) => `${name} (${place})`).join(', ');
}

/** What to do with hosts of another cluster. `wipe`: the advice that deletes it, which comes last. */
export function foreignFix(spec: ClusterSpec, hosts: readonly MachineFacts[], wipe: string): string {
  const [mark] = hosts.flatMap(({ adopted }) => adopted ?? []);
  if (!isOurs(spec, 'host')) {
    const compare = `compare spec.adopted with the id ${mark?.id} and the CA in ${ADOPTED_PATH}`;
    return mark ? compare : 'to reuse a host of another cluster, run kubeadm reset there';
  }
  if (mark !== undefined)
    return `cluster ${mark.name} is adopted: use its file, or write it again: quorate adopt; ${wipe}`;
  const isKubeadm = ({ foreign = [] }: MachineFacts) =>
    foreign.some(({ name }) => name === 'Kubernetes') && foreign.every(({ name }) => /^(Kubernetes|etcd)$/.test(name));
  return hosts.some(isKubeadm) ? `to keep a kubeadm cluster and operate it with quorate: quorate adopt; ${wipe}` : wipe;
}
