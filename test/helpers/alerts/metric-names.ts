// Finds the metrics that expressions of PromQL read, to compare them with what a cluster exposes.
import { grafanaDashboard } from '../../../src/node/addons/monitoring/grafana/dashboard.ts';
import type { RuleGroup } from '../../../src/node/addons/monitoring/rules.ts';
import type { ClusterSpec } from '../../../src/spec/types.ts';

/** Words that look like names and are none (prometheus.io, "Operators"). */
const KEYWORDS = new Set(['and', 'or', 'unless', 'bool', 'offset', 'atan2', 'inf', 'nan']);
const LABEL_LISTS = /\b(?:by|without|on|ignoring|group_left|group_right)\s*\([^)]*\)/gi;

/** Sorted, each one once. */
export function metricNames(expr: string): readonly string[] {
  const bare = expr
    .replace(/"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|`[^`]*`/g, '""')
    .replace(/\{[^}]*\}/g, ' ')
    // Ranges, also Grafana's: [5m], [$__rate_interval].
    .replace(/\[[^\]]*\]/g, ' ')
    .replace(LABEL_LISTS, ' ')
    .replace(/\b(?:by|without|on|ignoring|group_left|group_right)\b/gi, ' ');
  const words = [...bare.matchAll(/(?<![\w:.$])[a-zA-Z_:][\w:]*(?!\s*\(|[\w:])/g)].map(([word]) => word);
  return [...new Set(words.filter((word) => !KEYWORDS.has(word.toLowerCase())))].sort();
}

/** A metric that is read and does not exist. */
export interface MissingMetric {
  readonly metric: string;
  /** Names of alerts, recorded series or panels. */
  readonly usedBy: readonly string[];
}

export interface UsedExpression {
  readonly name: string;
  readonly expr: string;
}

/**
 * `exposed` is Prometheus' answer to `/api/v1/label/__name__/values`, which includes recorded series. `later` are
 * metrics that appear only after an event, such as a failed webhook.
 */
export function missingMetrics(
  used: readonly UsedExpression[],
  exposed: readonly string[],
  later: readonly string[] = [],
): readonly MissingMetric[] {
  const known = new Set([...exposed, ...later]);
  const users = new Map<string, string[]>();
  for (const { name, expr } of used) {
    for (const metric of metricNames(expr)) {
      if (!known.has(metric)) users.set(metric, [...(users.get(metric) ?? []), name]);
    }
  }
  return [...users].map(([metric, usedBy]) => ({ metric, usedBy }));
}

/** Named after the alert or the recorded series. */
export function ruleExpressions(groups: readonly RuleGroup[]): readonly UsedExpression[] {
  return groups.flatMap(({ rules }) =>
    rules.map((rule) => ({ name: 'alert' in rule ? rule.alert : rule.record, expr: rule.expr })),
  );
}

/** The expressions of the dashboard, by the title of the panel. */
export function dashboardExpressions(spec: ClusterSpec): readonly UsedExpression[] {
  const { panels } = grafanaDashboard(spec) as { panels: { title: string; targets?: { expr: string }[] }[] };
  return panels.flatMap(({ title, targets = [] }) => targets.map(({ expr }) => ({ name: title, expr })));
}
