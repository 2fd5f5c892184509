// The pod network of each test in the manual's tables. unit/repo/suites/test-claims.test.ts compares it with the test.

export const NETWORKS = ['flannel', 'Cilium'] as const;
export type Network = (typeof NETWORKS)[number];

/** By test or suite. All others have flannel. An empty list: another network, or no cluster. */
const EXCEPTIONS: Readonly<Record<string, readonly Network[]>> = {
  adopt: [],
  arm64: [],
  'aws/life-cycle': [],
  'aws/rke2-boot': [],
  'change/pod-network': NETWORKS,
  'clusters/addons': [],
  'clusters/cilium': ['Cilium'],
  'clusters/cilium-alone': ['Cilium'],
  'clusters/dual-stack': NETWORKS,
  'clusters/leaks': NETWORKS,
  'clusters/mesh': ['Cilium'],
  'clusters/node-local': ['Cilium'],
  'clusters/online': ['Cilium'],
  'clusters/ssh-cilium': ['Cilium'],
  conformance: ['Cilium'],
  contract: [],
  life: ['Cilium'],
  policies: ['Cilium'],
  'upgrades/takeover': ['Cilium'],
  'upgrades/tested-set': ['Cilium'],
  'vm/cilium': ['Cilium'],
  'vm/service-retry': [],
};

export function networksOf(test: string): readonly Network[] {
  return EXCEPTIONS[test] ?? EXCEPTIONS[test.replace(/\/.*/, '')] ?? ['flannel'];
}
