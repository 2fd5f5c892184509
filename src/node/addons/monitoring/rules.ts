// Alert rules for the cluster's Prometheus, PrometheusRule objects, runbooks and tests.
import type { ClusterSpec } from '../../../spec/types.ts';
import { toYaml } from '../../object.ts';
import { withRunbookBase } from './rules/alert.ts';
import { maintenanceRules } from './rules/care.ts';
import { ciliumRules } from './rules/cilium.ts';
import { controlPlaneRules } from './rules/control-plane.ts';
import { etcdRules } from './rules/etcd.ts';
import { etcdSpeedRules } from './rules/etcd-speed.ts';
import { fencingRules } from './rules/fencing.ts';
import { limitRules } from './rules/limits.ts';
import { loadBalancerRules } from './rules/load-balancers.ts';
import { machineRules } from './rules/machines.ts';
import { nodeRules } from './rules/nodes.ts';
import { selfMonitoringRules } from './rules/self.ts';
import { workloadRules } from './rules/workloads.ts';

/**
 * critical: the cluster is down, or the next failure takes it down. warning: someone has to act. none: a sign of
 * life.
 */
export type Severity = 'critical' | 'warning' | 'none';

export interface AlertRule {
  readonly alert: string;
  readonly expr: string;
  readonly for?: string;
  readonly labels: { readonly severity: Severity };
  /** See AlertText in node/addons/monitoring/rules/alert.ts. */
  readonly annotations: { readonly summary: string; readonly description: string; readonly runbook_url: string };
}

export interface RecordingRule {
  readonly record: string;
  readonly expr: string;
}

export interface RuleGroup {
  readonly name: string;
  readonly rules: readonly (AlertRule | RecordingRule)[];
}

/** Recorded series come first, because the others use them. rules/inhibitions.ts says which alerts hide others. */
export function ruleGroups(spec: ClusterSpec): readonly RuleGroup[] {
  const groups: readonly RuleGroup[] = [
    { name: 'quorate-machines', rules: machineRules(spec) },
    { name: 'quorate-nodes', rules: nodeRules() },
    { name: 'quorate-etcd', rules: etcdRules(spec) },
    { name: 'quorate-etcd-speed', rules: etcdSpeedRules() },
    { name: 'quorate-control-plane', rules: controlPlaneRules(spec) },
    { name: 'quorate-load-balancers', rules: loadBalancerRules(spec) },
    { name: 'quorate-limits', rules: limitRules(spec) },
    { name: 'quorate-pod-network', rules: ciliumRules(spec) },
    { name: 'quorate-workloads', rules: workloadRules(spec) },
    { name: 'quorate-care', rules: maintenanceRules(spec) },
    { name: 'quorate-fencing', rules: fencingRules(spec) },
    { name: 'quorate-monitoring', rules: selfMonitoringRules() },
  ];
  const { runbookBaseURL } = spec.monitoring;
  const linked = (rule: AlertRule | RecordingRule) =>
    'alert' in rule && runbookBaseURL !== undefined ? withRunbookBase(rule, runbookBaseURL) : rule;
  return groups.filter(({ rules }) => rules.length > 0).map(({ name, rules }) => ({ name, rules: rules.map(linked) }));
}

/** For `rule_files` of Prometheus. */
export function ruleFile(spec: ClusterSpec): string {
  return toYaml({ groups: ruleGroups(spec) });
}

export function alertsOf(spec: ClusterSpec): readonly AlertRule[] {
  return ruleGroups(spec).flatMap(({ rules }) => rules.filter((rule) => 'alert' in rule));
}
