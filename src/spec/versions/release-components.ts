// The components of the Kubernetes releases that quorate lists.
import { isOnlyAdopted, KUBERNETES_VERSIONS, type UpstreamRange } from './releases.ts';
import { isOlder } from './versions.ts';

/** Versions as upstream's tags spell them. Other add-ons than CoreDNS have theirs in artifacts/addons/. */
export interface ReleaseVersions {
  readonly kubernetes: string;
  readonly etcd: string;
  readonly containerd: string;
  readonly runc: string;
  readonly cniPlugins: string;
  readonly coredns: string;
  readonly pause: string;
}

export type Parts = Omit<ReleaseVersions, 'kubernetes'>;

interface Release {
  /** h1: hash of the module k8s.io/kubernetes, as in the Go checksum database. */
  readonly moduleSum: string;
  /** Components that differ from COMPONENTS. */
  readonly parts?: Partial<Parts>;
}

/** Older releases keep older components, so that a Kubernetes upgrade also upgrades the components. */
const IN_1_36 = { etcd: 'v3.6.16', coredns: 'v1.14.2' } as const;
const EARLIER = { ...IN_1_36, etcd: 'v3.6.14', containerd: 'v2.4.1' } as const;
const BEFORE_1_36 = { ...EARLIER, coredns: 'v1.13.1' } as const;
/** quorate installs nothing else in these clusters. kubeadm's own images have their etcd. */
const BEFORE_1_34 = { ...IN_1_36, etcd: 'v3.5.37' } as const;

/**
 * Never change an entry, and add only the newest patch release of a minor version: an unlisted release inherits the
 * components of the previous listed release, and clusters that run it must keep them.
 */
const RELEASES: Readonly<Record<(typeof KUBERNETES_VERSIONS)[number], Release>> = {
  'v1.37.3': { moduleSum: 'h1:pdZOIMZqh0tZRW6V/fkDfxMQqRdYKWM/IN5E26rfIk8=' },
  'v1.36.8': { moduleSum: 'h1:qDZI4QYc3t2Uzh7VvNDrTanpG2lw+P6MwpWVZMU8WaA=', parts: IN_1_36 },
  'v1.36.3': { moduleSum: 'h1:qDQdoMiluAE2Eab6Fa52YV+WjiGz9mZFFoagEA6cI+o=', parts: IN_1_36 },
  'v1.36.1': { moduleSum: 'h1:Mt7NKigaZ2KmOmCLhX81lGlH9JU5wjXnYhXnxAun9XA=', parts: EARLIER },
  'v1.35.4': { moduleSum: 'h1:o/8dBC/pHVpYoGV4OAIytAlNPZbdYVTXJHoYvXC4qzM=', parts: BEFORE_1_36 },
  'v1.34.4': { moduleSum: 'h1:Yy6R4QB8C9kJPp25GFqEvX5XQwY5qzKeqD0Xx6oAcmk=', parts: BEFORE_1_36 },
};

/**
 * coredns and pause are those that kubeadm names (cmd/kubeadm/app/constants). etcd has kubeadm's minor version and a
 * newer patch release. kubeadm v1.37.3 names 3.7.0, which lacks a security fix (GHSA-6vch-q96h-7gc3). kubeadm v1.36.3
 * names 3.6.8, but members must run 3.6.11 or newer before the cluster can go to 3.7.
 */
const COMPONENTS: Parts = {
  etcd: 'v3.7.4',
  containerd: 'v2.4.2',
  // The oldest that versions.runc can name. Its default is newer.
  runc: 'v1.5.2',
  cniPlugins: 'v1.9.1',
  coredns: 'v1.14.6',
  pause: '3.10.2',
};

/** From containerd's RELEASES.md, "Kubernetes Support". One for each line that a cluster can have. */
export const CONTAINERD_RANGES: readonly UpstreamRange[] = [
  { line: 'v2.4', oldest: 'v1.37', newest: 'v1.37' },
  { line: 'v2.3', oldest: 'v1.36', newest: 'v1.37' },
];

/** The containerd of new clusters, where upstream does not list the release's own. Running clusters keep theirs. */
export function recommendedContainerd(kubernetes: string): string | undefined {
  return kubernetes.startsWith('v1.36.') ? 'v2.3.8' : undefined;
}

/** An unlisted release has the components of the previous listed release. */
export function listedComponents(version: string): Parts {
  if (isOnlyAdopted(version)) return { ...COMPONENTS, ...BEFORE_1_34 };
  return { ...COMPONENTS, ...(releaseOf(version) ?? releaseOf(releaseBefore(version)))?.parts };
}

export function releaseOf(version: string): Release | undefined {
  return (RELEASES as Readonly<Record<string, Release>>)[version];
}

/** The newest listed release of the same minor version that is older, or else the oldest one. */
function releaseBefore(version: string): string {
  const minor = version.slice(0, version.lastIndexOf('.') + 1);
  const listed = KUBERNETES_VERSIONS.filter((known) => known.startsWith(minor));
  return listed.find((known) => isOlder(known, version)) ?? listed.at(-1) ?? '';
}
