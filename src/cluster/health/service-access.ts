// Whether workloads can use the cluster: Services and DNS, from every node.
import { type ClusterSpec, isNode } from '../../spec/types.ts';
import { adviceFor } from '../advice.ts';
import type { Observed } from '../observe/observed.ts';
import { isAttemptSuccessful, type NodeAccess, type ServiceAttempt } from '../observe/service-access.ts';
import type { PolicyCoverage } from '../policies/reach.ts';
import { abbreviateNames, type Condition, expectNoProblems, skipIfUnchecked, unchecked } from './condition.ts';

/** undecided: the node has no source (pod or machine) from which a failure would be conclusive. */
type Verdict =
  | { readonly state: 'ok'; readonly origin: ServiceAttempt['origin'] }
  | { readonly state: 'undecided' }
  | { readonly state: 'failed'; readonly attempt?: ServiceAttempt; readonly isPodsOnly?: boolean };

/** Pod results take priority: a machine that does not forward pod traffic can still reach Services itself. */
function judge({ attempts }: NodeAccess, policies: PolicyCoverage | undefined): Verdict {
  if (attempts.length === 0) return { state: 'failed' };
  // A machine without a default route, or a pod whose network is being set up.
  const routed = attempts.filter(({ service }) => service !== 'no-route');
  const pods = routed.filter(({ origin }) => origin === 'pod');
  const deciding = pods.length > 0 && !policies?.areEnforced ? pods : routed;
  const worked = deciding.find(isAttemptSuccessful);
  if (worked !== undefined) return { state: 'ok', origin: worked.origin };
  const attempt = deciding.find(({ service }) => service === 'ok') ?? deciding[0];
  if (attempt === undefined) return { state: 'undecided' };
  if (policies?.mayGuardDns && attempt.service === 'ok' && attempt.dns === 'timeout') return { state: 'undecided' };
  return { state: 'failed', attempt, isPodsOnly: routed.some(isAttemptSuccessful) };
}

function verdictsOf({ inspection }: Observed): readonly (NodeAccess & { readonly verdict: Verdict })[] {
  const { nodes = [], policies } = inspection?.services ?? {};
  return nodes.map((node) => ({ ...node, verdict: judge(node, policies) }));
}

/** What fails, and the next command to run for the first affected node. */
function explain(
  spec: ClusterSpec,
  attempt: ServiceAttempt,
  isPodsOnly = false,
): readonly [string, (node: string) => string] {
  const { apiServiceIP, dnsServiceIP } = spec.networking;
  const { service, dns, servers } = attempt;
  const what =
    service !== 'ok'
      ? `cannot connect to the Service kubernetes at ${apiServiceIP} (${service})`
      : `cannot resolve kubernetes.default with ${servers.join(', ') || 'no DNS server'} (${dns})`;
  if (isPodsOnly)
    return [
      `pods ${what}, although the machine can`,
      (node) => `next: quorate machine exec ${node} -- nft list ruleset`,
    ];
  if (service !== 'ok')
    return [what, (node) => `next: quorate kubectl get pods -A -o wide --field-selector spec.nodeName=${node}`];
  const other = servers.includes(dnsServiceIP) ? undefined : adviceFor(spec).otherDnsServer?.(dnsServiceIP);
  return [what, () => other ?? 'next: quorate kubectl -n kube-system logs -l k8s-app=kube-dns'];
}

/** One line per kind of failure: `w1, w2: cannot resolve …`. */
export function serviceProblems(spec: ClusterSpec, observed: Observed): readonly string[] {
  const groups = new Map<string, { readonly nodes: string[]; readonly next?: (node: string) => string }>();
  for (const { node, error, verdict } of verdictsOf(observed)) {
    if (verdict.state !== 'failed') continue;
    const [what, next] = verdict.attempt
      ? explain(spec, verdict.attempt, verdict.isPodsOnly)
      : [`cannot check: ${error}`];
    const group = groups.get(what) ?? { nodes: [], ...(next && { next }) };
    group.nodes.push(node);
    groups.set(what, group);
  }
  return [...groups].map(
    ([what, { nodes, next }]) => `${abbreviateNames(nodes)}: ${what}${next ? `; ${next(nodes[0] ?? '')}` : ''}`,
  );
}

/** True if all that fails is a node-local DNS cache, which the cluster's owner can install only after `quorate up`. */
export function lacksOnlyDnsCache(observed: Observed): boolean {
  const failures = verdictsOf(observed).flatMap(({ verdict }) => (verdict.state === 'failed' ? [verdict.attempt] : []));
  const isCache = (address: string) => address.startsWith('169.254.');
  return failures.length > 0 && failures.every((one) => one?.service === 'ok' && one.servers.some(isCache));
}

export const servicesUsable: Condition = {
  id: 'service-access',
  title: 'every node reaches a Service and resolves a name',
  check: (spec, observed) => {
    if (observed.inspection?.services === undefined) return unchecked(observed, 'services');
    const verdicts = verdictsOf(observed);
    const decided = new Set(verdicts.flatMap(({ node, verdict }) => (verdict.state === 'undecided' ? [] : [node])));
    const others = spec.machines.flatMap((machine) =>
      isNode(machine) && !decided.has(machine.name) ? machine.name : [],
    );
    const fromPods = verdicts.filter(({ verdict }) => verdict.state === 'ok' && verdict.origin === 'pod').length;
    const okDetail = `${decided.size} of ${decided.size}, ${fromPods} from a pod's network`;
    return skipIfUnchecked(others, expectNoProblems(serviceProblems(spec, observed), okDetail));
  },
};
