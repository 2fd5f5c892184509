// Cilium: every agent has a health endpoint in the pod network, and probes the endpoints of all other agents.

import { renderScript, scriptArgv } from '../../node/scripts/script.ts';
import { CILIUM_HEALTH_PORT, KUBELET_PORT } from '../../spec/network/ports.ts';
import { withoutCluster } from '../cilium/hubble/flow.ts';
import type { KubeClient } from '../kube/client.ts';
import type { CiliumNode } from '../kube/kinds.ts';
import ciliumSuspectsScript from './cilium-suspects.sh';
import { answersOf } from './dial.ts';
import type { ProbedConnection } from './network.ts';
import type { TunnelCheckFactory } from './tunnels.ts';

/** Most suspects that an agent reports per check. A few are enough to show that it reaches no other node. */
const SUSPECTS_EACH = 8;

/** The agent's results can be minutes old, so they only pick what to probe. */
const ASK_AGENT = renderScript(ciliumSuspectsScript, { SUSPECTS_EACH });

/** Throws the errors of KubeClient. */
export async function ciliumChecks(kube: KubeClient): Promise<TunnelCheckFactory> {
  const { items } = await kube.list('CiliumNode');
  const targets = new Map(items.map((node) => [node.metadata.name, targetsOf(node)]));
  return (from, others) => {
    const known = others.filter((name) => (targets.get(name) ?? []).length > 0);
    return {
      targets: known.flatMap((name) => targets.get(name) ?? []),
      command: scriptArgv(ASK_AGENT),
      read: (records) =>
        known.flatMap((to): ProbedConnection[] => {
          const answers = (targets.get(to) ?? []).flatMap((target) => answersOf(records, target));
          if (answers.length === 0) return [];
          const about = { from, to, what: 'tunnel' } as const;
          // A refused connection proves that the host is reachable.
          const hasAnswered = answers.some((answer) => answer !== 'silent');
          return [hasAnswered ? { ...about, answer: 'reached' } : { ...about, answer: 'silent', cause: 'blocked' }];
        }),
      suspects: (records) => records.flatMap(([kind, name = '']) => (kind === 'suspect' ? [withoutCluster(name)] : [])),
    };
  };
}

/**
 * The health endpoint stops with its agent, and starts some time after it. The node's own address in the pod network
 * always exists, but a firewall may protect it.
 */
function targetsOf({ spec }: CiliumNode): readonly string[] {
  const health = spec?.health?.ipv4;
  const internal = spec?.addresses?.find(({ type }) => type === 'CiliumInternalIP')?.ip;
  return [...(health ? [`${health} ${CILIUM_HEALTH_PORT}`] : []), ...(internal ? [`${internal} ${KUBELET_PORT}`] : [])];
}
