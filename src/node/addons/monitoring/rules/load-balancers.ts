// Alerts about load balancers and the virtual IP. An external load balancer and NGINX have no metrics.
import { type ClusterSpec, loadBalancers } from '../../../../spec/types.ts';
import { JOBS, MACHINE_METRICS } from '../names.ts';
import type { AlertRule } from '../rules.ts';
import { alert, downTargets, machineListTemplate } from './alert.ts';
import { UNLESS_MACHINE_DOWN } from './machines.ts';

const RUNBOOK = 'load-balancer-trouble';

export function loadBalancerRules(spec: ClusterSpec): readonly AlertRule[] {
  const ofNodes = spec.loadBalancer.nodeLocal ? [nodeBalancerRule()] : [];
  if (loadBalancers(spec).length === 0) return ofNodes;
  return [
    ...ofNodes,
    ...(spec.loadBalancer.type === 'haproxy' ? haproxyRules() : []),
    ...(spec.endpoint.vip === undefined ? [] : virtualIpRules(spec.endpoint.vip)),
  ];
}

function nodeBalancerRule(): AlertRule {
  const usable = MACHINE_METRICS.nodeBalancerServers;
  return alert('NodeBalancerDegraded', {
    severity: 'warning',
    for: '3m',
    // Compared with the best node, so that one dead API server does not fire it for every node.
    expr: `${usable} < scalar(max(${usable}))`,
    summary: 'The load balancer of node {{ $labels.instance }} reaches fewer API servers than other nodes do',
    description:
      'It can use {{ $value }}. It is down, has a stale list, or port 6443 is blocked. Start with: quorate diagnose.',
    runbook: RUNBOOK,
  });
}

function haproxyRules(): readonly AlertRule[] {
  const down = `haproxy_server_status{job="${JOBS.haproxy}",proxy="kube-apiserver",state="UP"} == 0`;
  return [
    alert('LoadBalancerDown', {
      severity: 'warning',
      for: '2m',
      expr: `${downTargets(`{job="${JOBS.haproxy}"}`)} ${UNLESS_MACHINE_DOWN}`,
      summary: 'HAProxy on {{ $labels.instance }} is down, but its machine is up',
      description:
        'The virtual IP moves to another machine if there is one. Start with: systemctl status haproxy on this machine.',
      runbook: RUNBOOK,
    }),
    alert('LoadBalancerBackendDown', {
      severity: 'warning',
      for: '2m',
      // Only while the API server is up; ApiServerDown covers the rest. `instance` is the API server's machine.
      expr: `count by (instance) (label_replace(${down}, "instance", "$1", "server", "(.+)")) and on (instance) up{job="${JOBS.apiServer}"} == 1`,
      summary: 'Load balancers do not use the API server on {{ $labels.instance }}, although it is up',
      description:
        'The API server is not ready, has a wrong certificate, or {{ $value }} load balancers cannot reach it. Start with: quorate status.',
      runbook: RUNBOOK,
    }),
  ];
}

function virtualIpRules(vip: string): readonly AlertRule[] {
  const held = MACHINE_METRICS.virtualIpHeld;
  return [
    alert('VirtualIpLost', {
      severity: 'critical',
      for: '1m',
      // Every candidate reports 0 or 1. When none reports, the machines are down, which is another alert.
      expr: `sum(${held}) == 0`,
      summary: `No machine holds the virtual IP ${vip}`,
      description:
        'Clients cannot reach the API through its endpoint. API servers still answer at the addresses of their machines. Check keepalived and the load balancer on each machine.',
      runbook: RUNBOOK,
    }),
    alert('VirtualIpHeldTwice', {
      severity: 'critical',
      for: '1m',
      expr: `sum(${held}) > 1`,
      summary: `{{ $value }} machines hold the virtual IP ${vip}`,
      description: `Holders: ${machineListTemplate(`${held} == 1`)}. They do not receive each other's VRRP packets. Check that IP protocol 112 is allowed between them.`,
      runbook: RUNBOOK,
    }),
    alert('VirtualIpFlaps', {
      severity: 'warning',
      expr: `sum(increase(${MACHINE_METRICS.virtualIpTaken}[15m])) >= 4`,
      summary: `The virtual IP ${vip} has moved {{ $value | printf "%.0f" }} times within 15 minutes`,
      description:
        'Each move breaks all connections through the address. Check for packet loss, and for a load balancer that fails its checks intermittently.',
      runbook: RUNBOOK,
    }),
  ];
}
