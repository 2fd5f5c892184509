// Clients that reach the API at one control plane's own address, and lose it with that machine. Pure.

import { indexCluster, keyOf } from '../assess/model/cluster.ts';
import { clientsOf, isDns } from '../assess/model/control-plane/clients.ts';
import { configMap, hostsIn, isLoopback } from '../assess/model/control-plane/layout.ts';
import { abbreviateNames } from '../core/text.ts';
import { parseIPv4 } from '../spec/network/cidr.ts';
import { hasLevel } from '../spec/owners.ts';
import type { ClusterSpec } from '../spec/types.ts';
import { endpointOf, planeAt, planesOf } from './cluster-file.ts';
import { type AdoptionFinding, fault, note } from './finding.ts';
import type { Survey } from './surveyed.ts';

/** As with kubespray: each worker has a load balancer of its own, and nothing uses the endpoint after a join. */
function balancesOnEachNode({ machines, api }: Survey): boolean {
  const servers = machines.flatMap(({ role, facts }) => (role === 'worker' ? hostsIn(facts?.layout.node?.server) : []));
  const proxy = api && configMap(indexCluster(api.recording), 'kube-system/kube-proxy')?.apiHost;
  return servers.length > 0 ? servers.every(isLoopback) : isLoopback(proxy ?? '');
}

/** quorate moves clients only at level manage. */
export function* addressFindings(survey: Survey, spec: ClusterSpec): Iterable<AdoptionFinding> {
  const level = hasLevel(spec, 'manage') ? '' : 'set spec.adopted.level to manage; then ';
  const endpoint = endpointOf(survey);
  const single = endpoint && planeAt(survey, endpoint);
  const hasEndpoint = endpoint !== undefined && single === undefined;
  const isLocal = balancesOnEachNode(survey);
  // Without the API, no kubeconfig that was found may have named the endpoint.
  if (!hasEndpoint && !isLocal && (endpoint !== undefined || survey.api !== undefined)) {
    const [first] = planesOf(survey);
    const isName = endpoint !== undefined && parseIPv4(endpoint.host) === undefined;
    const text = endpoint
      ? `the endpoint ${endpoint.host} is ${isName ? `a name for ${single} alone` : `${single} itself`}: its clients lose the API with that machine`
      : `the cluster has no controlPlaneEndpoint: clients use the address of one control plane, such as ${first?.address}`;
    yield fault(
      'no-endpoint',
      text,
      `${level}set controlPlaneEndpoint in cluster.yaml, as its comments show (docs/guides/one-to-three.md), then: quorate up`,
    );
  }
  if (hasEndpoint) yield* staleFindings(survey, endpoint.host, isLocal, `${level}quorate up`);
  yield* bootFindings(survey);
  yield* podFindings(survey, hasEndpoint ? endpoint.host : undefined);
  yield* dnsFindings(survey);
}

/** A conversion that was begun by hand. A control plane's kubelet is meant to use its own API server. */
function* staleFindings(survey: Survey, endpoint: string, isLocal: boolean, next: string): Iterable<AdoptionFinding> {
  const instead = (host: string) =>
    `${host}, the address of ${planeAt(survey, { host })}, not the endpoint ${endpoint}`;
  const cluster = survey.api && indexCluster(survey.api.recording);
  for (const key of isLocal ? [] : ['kube-public/cluster-info', 'kube-system/kube-proxy']) {
    const host = cluster && configMap(cluster, key)?.apiHost;
    if (host !== undefined && planeAt(survey, { host }) !== undefined)
      yield fault(`stale-${key.replace(/.*\//, '')}`, `the ConfigMap ${key} has ${instead(host)}`, next);
  }
  const users = new Map<string, string[]>();
  for (const { name, facts } of survey.machines) {
    const [host] = hostsIn(facts?.layout.node?.server);
    const plane = host === undefined ? undefined : planeAt(survey, { host });
    if (host !== undefined && plane !== undefined && plane !== name)
      users.set(host, [...(users.get(host) ?? []), name]);
  }
  for (const [host, names] of users)
    yield fault('stale-kubelet', `kubelet.conf on ${abbreviateNames(names)} has ${instead(host)}`, next);
}

/** A kubelet starts no static pod while its first request hangs, as it does on an API server without a quorum. */
function* bootFindings(survey: Survey): Iterable<AdoptionFinding> {
  const planes = planesOf(survey);
  const balanced = planes.filter(({ facts }) =>
    hostsIn(facts?.layout.node?.server).some((host) => !isLoopback(host) && planeAt(survey, { host }) === undefined),
  );
  if (planes.length < 2 || balanced.length === 0) return;
  const names = abbreviateNames(balanced.map(({ name }) => name));
  yield note(
    'etcd-starts-late',
    `kubelet.conf on ${names} has the endpoint: after a boot without a quorum, etcd can start minutes late`,
    "set server in kubelet.conf to the machine's own API server, and restart the kubelet",
  );
}

/** Reported before there is an endpoint too: they are the clients that a conversion forgets. */
function* podFindings(survey: Survey, endpoint: string | undefined): Iterable<AdoptionFinding> {
  const clients = survey.api ? clientsOf(indexCluster(survey.api.recording)) : [];
  for (const { kind, subject, host, source } of clients) {
    const plane = planeAt(survey, { host });
    if (plane === undefined || (kind !== 'pod-network' && kind !== 'pods')) continue;
    const effect = kind === 'pod-network' ? 'the pod network loses' : 'it loses';
    const text = `${keyOf(subject)} has ${host} in ${source}: ${effect} the API with ${plane}, even with more control planes`;
    const when = endpoint === undefined ? 'once there is an endpoint, write it there' : `write ${endpoint} there`;
    yield fault('pinned-client', text, `${when}, also in its Helm values; to check: quorate endpoint clients`);
  }
}

function* dnsFindings({ api }: Survey): Iterable<AdoptionFinding> {
  if (api === undefined || api.nodes.length < 2) return;
  const pods = indexCluster(api.recording)
    .groups.filter(isDns)
    .flatMap((group) => group.pods);
  const nodes = [...new Set(pods.flatMap(({ recorded }) => recorded.node ?? []))];
  if (nodes.length !== 1) return;
  const text = `all CoreDNS pods are on ${nodes[0]}: DNS stops with that machine`;
  yield fault('dns-on-one-node', text, 'quorate kubectl -n kube-system rollout restart deployment coredns');
}
