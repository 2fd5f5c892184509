// Another Kubernetes or etcd on a host, which scripts/lib/foreign.sh finds.

import type { ForeignData, MachineFacts } from '../node/facts/facts.ts';
import { EMPTY_LAYOUT } from '../node/facts/layout.ts';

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
    rewind: undefined,
    running: [],
  };
}

/** `k3s (/var/lib/rancher/k3s), etcd (process 812)`. */
export function describeForeign(data: readonly ForeignData[]): string {
  return data.map(({ name, place }) => `${name} (${place})`).join(', ');
}

export function isKubeadmData(data: readonly ForeignData[]): boolean {
  return data.some(({ name }) => name === 'Kubernetes') && data.every(({ name }) => /^(Kubernetes|etcd)$/.test(name));
}
