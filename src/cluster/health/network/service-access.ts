// Whether workloads can use the cluster: Services and DNS, from every node.

import { ifPresent } from '../../../core/reading.ts';
import { abbreviateNames } from '../../../core/text.ts';
import { type ClusterSpec, isNode } from '../../../spec/types.ts';
import { adviceFor } from '../../advice/advice.ts';
import { inspectWith, type NextStep, onMachine } from '../../advice/next-step.ts';
import { type Condition, notApplicable, ok, unknown, unknownIfUnchecked } from '../../findings/condition.ts';
import { type Finding, failing, type Situation, type SituationRule } from '../../findings/finding.ts';
import { hasJustStarted } from '../../findings/starting.ts';
import type { PolicyCoverage } from '../../network/policy-coverage.ts';
import { isAttemptSuccessful, type NodeAccess, type ServiceAttempt } from '../../network/service-access.ts';
import type { Observation } from '../../observed.ts';
import { missingObjects, wrongAddresses } from '../objects.ts';

/** no-source: neither a pod nor the machine has a route to try. doubtful: it failed, and a policy may intend that. */
type Verdict =
  | { readonly state: 'ok'; readonly origin: ServiceAttempt['origin'] }
  | { readonly state: 'no-source' }
  | { readonly state: 'doubtful' }
  | { readonly state: 'failed'; readonly attempt?: ServiceAttempt; readonly isPodsOnly?: boolean };

/** Pod results take priority: a machine that does not forward pod traffic can still reach Services itself. */
function accessVerdict({ attempts }: NodeAccess, policies: PolicyCoverage | undefined): Verdict {
  if (attempts.length === 0) return { state: 'failed' };
  // A machine without a default route, or a pod whose network is being set up.
  const routed = attempts.filter(({ service }) => service !== 'no-route');
  const pods = routed.filter(({ origin }) => origin === 'pod');
  const deciding = pods.length > 0 && !policies?.areEnforced ? pods : routed;
  const worked = deciding.find(isAttemptSuccessful);
  if (worked !== undefined) return { state: 'ok', origin: worked.origin };
  const attempt = deciding.find(({ service }) => service === 'ok') ?? deciding[0];
  if (attempt === undefined) return { state: 'no-source' };
  if (policies?.mayGuardDns && attempt.service === 'ok' && attempt.dns === 'timeout') return { state: 'doubtful' };
  return { state: 'failed', attempt, isPodsOnly: routed.some(isAttemptSuccessful) };
}

function verdictsOf({ inspection }: Observation): readonly (NodeAccess & { readonly verdict: Verdict })[] {
  const { nodes = [], policies } = inspection?.services ?? {};
  return nodes.map((node) => ({ ...node, verdict: accessVerdict(node, policies) }));
}

interface AccessFailure {
  readonly what: string;
  /** For the first affected node. */
  readonly step?: NextStep;
  /** Advice that is no command. */
  readonly hint?: string;
}

function explain(spec: ClusterSpec, node: string, attempt: ServiceAttempt, isPodsOnly = false): AccessFailure {
  const { apiServiceIP, dnsServiceIP } = spec.networking;
  const { service, dns, servers } = attempt;
  const what =
    service !== 'ok'
      ? `cannot connect to the Service kubernetes at ${apiServiceIP} (${service})`
      : `cannot resolve kubernetes.default with ${servers.join(', ') || 'no DNS server'} (${dns})`;
  if (isPodsOnly)
    return {
      what: `pods ${what}, although the machine can`,
      step: inspectWith(onMachine(node, 'nft', 'list', 'ruleset'), 'shows what may drop forwarded packets'),
    };
  if (service !== 'ok')
    return {
      what,
      step: inspectWith(
        `quorate kubectl get pods -A -o wide --field-selector spec.nodeName=${node}`,
        'shows whether the Service proxy runs there',
      ),
    };
  const hint = servers.includes(dnsServiceIP) ? undefined : adviceFor(spec).otherDnsServer?.(dnsServiceIP);
  return {
    what,
    hint,
    step: inspectWith('quorate kubectl -n kube-system logs -l k8s-app=kube-dns', 'shows the errors of CoreDNS'),
  };
}

/** One entry per kind of failure. */
function accessFailures(spec: ClusterSpec, observed: Observation): readonly (AccessFailure & { nodes: string[] })[] {
  const groups = new Map<string, AccessFailure & { nodes: string[] }>();
  for (const { node, error, verdict } of verdictsOf(observed)) {
    if (verdict.state !== 'failed') continue;
    const failure = verdict.attempt
      ? explain(spec, node, verdict.attempt, verdict.isPodsOnly)
      : { what: `cannot check: ${error}` };
    const group = groups.get(failure.what) ?? { ...failure, nodes: [] as string[] };
    group.nodes.push(node);
    groups.set(failure.what, group);
  }
  return [...groups.values()];
}

/** `w1, w2: cannot resolve …` */
function failuresOf(spec: ClusterSpec, observed: Observation): readonly Finding[] {
  return accessFailures(spec, observed).map(({ what, nodes, step, hint }) => {
    const advice = step ? `; ${hint ?? `next: ${step.command}`}` : '';
    return failing('service-access', `${abbreviateNames(nodes)}: ${what}${advice}`, nodes);
  });
}

/** A broken node with a CoreDNS pod or an API server makes requests from all others fail. */
const unusableServices: SituationRule = (spec, observed) => {
  const isDnsDown = ifPresent(observed.kube)?.dnsNodes.length === 0;
  if (isDnsDown || missingObjects(spec, observed).length > 0 || wrongAddresses(observed).length > 0) return [];
  return accessFailures(spec, observed).flatMap(({ what, nodes, step, hint }): Situation[] => {
    if (step === undefined || nodes.every((node) => hasJustStarted(observed, node))) return [];
    const title = `Services or DNS do not work on ${abbreviateNames(nodes)}`;
    return [
      {
        id: 'services-unreachable',
        // With a hint, the cause is the DNS setting of these nodes.
        layer: hint === undefined ? 'requests' : 'add-ons',
        where: nodes,
        title,
        found: [what, ...(hint ? [hint] : [])],
        breaks: 'service-access',
        ...step,
      },
    ];
  });
};

/** True if all that fails is a node-local DNS cache, which the cluster's owner can install only after `quorate up`. */
export function lacksOnlyDnsCache(observed: Observation): boolean {
  const failures = verdictsOf(observed).flatMap(({ verdict }) => (verdict.state === 'failed' ? [verdict.attempt] : []));
  const isCache = (address: string) => address.startsWith('169.254.');
  return failures.length > 0 && failures.every((one) => one?.service === 'ok' && one.servers.some(isCache));
}

export const servicesUsable: Condition = {
  id: 'service-access',
  title: 'every node reaches a Service and resolves a name',
  inspects: 'services',
  find: (spec, observed) => [...failuresOf(spec, observed), ...unusableServices(spec, observed)],
  summarize: (spec, observed) => {
    const verdicts = verdictsOf(observed);
    const nodesIn = (state: Verdict['state']) =>
      verdicts.flatMap((one) => (one.verdict.state === state ? one.node : []));
    const [doubtful, without, decided] = [nodesIn('doubtful'), nodesIn('no-source'), nodesIn('ok').length];
    if (doubtful.length > 0)
      return unknown(
        `${abbreviateNames(doubtful)}: DNS times out, and a network policy may be the cause; next: quorate kubectl get networkpolicy -n kube-system`,
      );
    const asked = new Set(verdicts.map(({ node }) => node));
    const others = spec.machines.flatMap((machine) =>
      isNode(machine) && !asked.has(machine.name) ? machine.name : [],
    );
    const fromPods = verdicts.filter(({ verdict }) => verdict.state === 'ok' && verdict.origin === 'pod').length;
    return unknownIfUnchecked(
      others,
      without.length > 0
        ? notApplicable(`not checked on ${abbreviateNames(without)}: no pod runs there, and the machine has no route`)
        : ok(`${decided} of ${decided}, ${fromPods} from a pod's network`),
    );
  },
};
