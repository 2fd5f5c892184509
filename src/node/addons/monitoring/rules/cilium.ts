// Alerts about Cilium. Without its metrics none of them fires.
import type { ClusterSpec } from '../../../../spec/types.ts';
import { JOBS } from '../names.ts';
import type { AlertRule } from '../rules.ts';
import { alert, countOrZero, downTargets, machineListTemplate } from './alert.ts';
import { UNLESS_MACHINE_DOWN } from './machines.ts';

const RUNBOOK = 'cilium-trouble';
const AGENT = `{job="${JOBS.ciliumAgent}"}`;
const OPERATOR = `{job="${JOBS.ciliumOperator}"}`;

export function ciliumRules({ networking }: ClusterSpec): readonly AlertRule[] {
  return networking.cni === 'cilium' ? [agentDown(), nodesUnreachable(), ...policies(), operatorDown()] : [];
}

function agentDown(): AlertRule {
  return alert('CiliumAgentDown', {
    severity: 'warning',
    for: '5m',
    expr: `${downTargets(AGENT)} ${UNLESS_MACHINE_DOWN}`,
    summary: "Cilium's agent on {{ $labels.instance }} is down, but its machine is up",
    description:
      'Pods there keep their connections, but new pods do not start, and policy and Service changes do not apply. Start with: quorate kubectl -- -n kube-system get pods -l k8s-app=cilium -o wide.',
    runbook: RUNBOOK,
  });
}

/** Each agent counts the nodes that it does not reach, also those whose agent is down. */
function nodesUnreachable(): AlertRule {
  const unreachable = 'cilium_node_health_connectivity_status{status="unreachable"}';
  return alert('CiliumNodesUnreachable', {
    severity: 'warning',
    for: '5m',
    expr: `max(${unreachable}) > ${countOrZero(`up${AGENT} == 0`)}`,
    summary: 'Some nodes are unreachable over the pod network, although their Cilium agents are up',
    description: `Reported by: ${machineListTemplate(`${unreachable} > 0`)}. A firewall may block the pod network. Start with: quorate health, which names the nodes.`,
    runbook: 'node-cut-off',
  });
}

function policies(): readonly AlertRule[] {
  return [
    alert('CiliumPolicyRefused', {
      severity: 'warning',
      expr: 'max(increase(cilium_policy_change_total{outcome="fail"}[1h])) > 0',
      summary: 'Cilium cannot load a network policy',
      description:
        'Its rules do not apply, so pods that you consider protected may be exposed. The log names the policy: quorate kubectl -- -n kube-system logs ds/cilium -c cilium-agent.',
      runbook: RUNBOOK,
    }),
    alert('CiliumPolicyNotApplied', {
      severity: 'warning',
      for: '10m',
      expr: 'sum by (instance) (increase(cilium_endpoint_regenerations_total{outcome="fail"}[5m])) > 0',
      summary: 'Pods on {{ $labels.instance }} do not get network policy changes',
      description:
        "Cilium's agent cannot regenerate their BPF programs, and keeps retrying. The old rules still apply. The log of the agent says why.",
      runbook: RUNBOOK,
    }),
  ];
}

function operatorDown(): AlertRule {
  return alert('CiliumOperatorDown', {
    severity: 'warning',
    for: '10m',
    expr: `${countOrZero(`up${OPERATOR} unless ${downTargets(OPERATOR)}`)} == 0 and on () max(up${AGENT}) == 1`,
    summary: 'No Cilium operator is running',
    description:
      'Pods keep working. Unused identities and endpoints are not removed, and after days new pods may get no identity. Start with: quorate kubectl -- -n kube-system describe deployment cilium-operator.',
    runbook: RUNBOOK,
  });
}
