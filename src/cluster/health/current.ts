// What health and diagnose say of nodes that respond, but serve an old state of the cluster.

import { count } from '../../core/terminal/format.ts';
import { abbreviateNames } from '../../core/text.ts';
import { isNode } from '../../spec/types.ts';
import { excludeNode, restartSpeaker } from '../addons/metallb/addresses.ts';
import { allOf, inspectWith, type NextStep, onMachine, onMachines, repairWith } from '../advice/next-step.ts';
import type { StaleEntry } from '../current/differences.ts';
import type { Freshness } from '../current/inspect.ts';
import type { NodeFreshness } from '../current/judge.ts';
import { type Condition, NOT_CHECKED, ok, unknown, unknownIfUnchecked } from '../findings/condition.ts';
import type { Situation, SituationRule } from '../findings/finding.ts';

const KUBECTL = 'quorate kubectl -n kube-system';
const SHOWN = 3;

/** One program that is behind on one node. */
interface Lag {
  readonly node: string;
  readonly cause: keyof typeof CAUSES;
  readonly differences: readonly StaleEntry[];
}

interface Cause {
  readonly program: string;
  /** Reads after "kube-proxy on w1". */
  readonly what: string;
  next(lags: readonly Lag[], freshness: Freshness): NextStep;
}

function restartProxy([first, ...more]: readonly Lag[]): NextStep {
  const does = 'restarts kube-proxy, which writes all rules again; open connections are kept';
  if (more.length > 0) return repairWith(`${KUBECTL} rollout restart daemonset/kube-proxy`, does);
  return repairWith(
    `${KUBECTL} delete pod -l k8s-app=kube-proxy --field-selector spec.nodeName=${first?.node} --now`,
    does,
  );
}

const showProxyLog =
  (does: string): Cause['next'] =>
  (lags) =>
    inspectWith(
      onMachines(
        lags.map(({ node }) => node),
        'sh',
        '-c',
        'tail -n 20 /var/log/containers/kube-proxy-*.log',
      ),
      does,
    );

/** Deleting most of the pods at once would interrupt DNS. */
function restartDns(lags: readonly Lag[], { dnsPods }: Freshness): NextStep {
  const pods = [...new Set(lags.flatMap(({ differences }) => differences.flatMap(({ pod }) => pod ?? [])))];
  return pods.length <= SHOWN && pods.length < dnsPods
    ? repairWith(`${KUBECTL} delete pod ${pods.join(' ')}`, 'replaces them; the other CoreDNS pods serve meanwhile')
    : repairWith(
        `${KUBECTL} rollout restart deployment,daemonset -l k8s-app=kube-dns`,
        'replaces the CoreDNS pods in turn',
      );
}

const CAUSES = {
  hangs: { program: 'kube-proxy', what: 'hangs', next: restartProxy },
  overdue: { program: 'kube-proxy', what: 'cannot write its rules', next: showProxyLog('shows why its syncs fail') },
  'cut-off': {
    program: 'kube-proxy',
    what: 'is cut off from the API, and has old Service rules',
    next: showProxyLog('shows why it cannot connect; it catches up by itself once it can'),
  },
  rules: { program: 'kube-proxy', what: 'has Service rules that differ from the API', next: restartProxy },
  records: { program: 'CoreDNS', what: 'does not serve the current records', next: restartDns },
  resolvers: { program: 'CoreDNS', what: 'uses old DNS servers', next: restartDns },
  addresses: {
    program: "MetalLB's speaker",
    what: 'announces an address that it cannot serve',
    next: (lags) => allOf(lags.map(({ node }) => restartSpeaker(node))) as NextStep,
  },
} as const satisfies Readonly<Record<string, Cause>>;

function lagsOn({ node, stale, isCutOff }: NodeFreshness): readonly Lag[] {
  const health = stale.find(({ copy }) => copy === 'proxy')?.key;
  const ofProxy = health === 'hangs' || health === 'overdue' ? health : isCutOff ? 'cut-off' : 'rules';
  const groups = Map.groupBy(stale, ({ copy }): Lag['cause'] =>
    copy === 'proxy' || copy === 'rules' ? ofProxy : copy,
  );
  return [...groups].map(([cause, differences]) => ({ node, cause, differences }));
}

/** One for each cause. */
function findingsOf(freshness: Freshness): readonly Situation[] {
  return [...Map.groupBy(freshness.nodes.flatMap(lagsOn), ({ cause }) => cause)].map(([cause, lags]) => {
    const { program, what, next }: Cause = CAUSES[cause];
    const on = lags.map(({ node }) => node);
    const all = lags.flatMap(({ node, differences }) =>
      differences.map(({ pod = program, text }) => `${pod} on ${node} ${text}`),
    );
    const found = [...all.slice(0, SHOWN), ...(all.length > SHOWN ? [`and ${all.length - SHOWN} more`] : [])];
    const title = `${program} on ${abbreviateNames(on)} ${what}`;
    // Resolvers are nobody's consequence. A stale kube-proxy is the cause of other findings on its node.
    const layer =
      cause === 'resolvers' ? {} : ({ layer: program === 'kube-proxy' ? 'pod-network' : 'add-ons' } as const);
    return { id: 'services-unreachable', title, found, where: on, ...layer, ...next(lags, freshness) };
  });
}

/** It has no layer: the address has a repair of its own, whatever has cut the node off. */
function heldAddresses({ node, holds, isCutOff }: NodeFreshness): readonly Situation[] {
  if (holds === undefined || !isCutOff) return [];
  const { command, does } = excludeNode(node);
  return [
    {
      id: 'services-unreachable',
      title: `${node} still announces ${abbreviateNames(holds.services)}, with old Service rules`,
      found: [`${node} gets no changes from the API, but its speaker still draws traffic to it`],
      where: { seenOn: [node] },
      // The speaker there does not see the label, and would go on announcing.
      ...repairWith(`${command} && ${onMachine(node, 'kill', holds.speaker)}`, does),
    },
  ];
}

const staleNodes: SituationRule = (_spec, { inspection }) =>
  inspection?.freshness
    ? [...findingsOf(inspection.freshness), ...inspection.freshness.nodes.flatMap(heldAddresses)]
    : [];

function summarize({ proxies, compared, dnsPods }: Freshness): string {
  const sample = compared < proxies ? ` of ${proxies}, sampled at random` : '';
  const rules = proxies === 0 ? 'no kube-proxy runs' : `kube-proxy on ${count(compared, 'node')}${sample}`;
  return `${rules}; ${count(dnsPods, 'CoreDNS pod')}`;
}

export const nodesCurrent: Condition = {
  id: 'nodes-current',
  title: "every node's Service rules and DNS are current",
  isReportedOnly: true,
  inspects: 'freshness',
  find: (spec, observed) =>
    staleNodes(spec, observed).map((one) => ({
      ...one,
      fails: 'nodes-current',
      detail: `${one.title}: ${one.found[0]}`,
    })),
  summarize: (spec, { inspection }) => {
    const freshness = inspection?.freshness;
    if (freshness === undefined) return unknown(NOT_CHECKED);
    const open = freshness.nodes.flatMap(({ node, errors: [error], catchingUp }) => {
      if (error !== undefined) return { node, why: `cannot check: ${error}` };
      return catchingUp === undefined ? [] : { node, why: `still catching up, because ${catchingUp}` };
    });
    const reasons = [...Map.groupBy(open, ({ why }) => why)].map(
      ([why, some]) => `${abbreviateNames(some.map(({ node }) => node))}: ${why}`,
    );
    if (reasons.length > 0) return unknown(reasons.join('; '));
    const asked = new Set(freshness.nodes.map(({ node }) => node));
    const others = spec.machines.flatMap((one) => (isNode(one) && !asked.has(one.name) ? one.name : []));
    return unknownIfUnchecked(others, ok(summarize(freshness)));
  },
};
