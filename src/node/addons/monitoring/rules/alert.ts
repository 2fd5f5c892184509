// How the files of this folder write alerts, and how Prometheus gets them.
import type { AlertRule, Severity } from '../rules.ts';

/** Same path in the repository and the installed package. Released alerts link to these pages: do not rename them. */
const RUNBOOKS_DIR = 'docs/runbooks';

export interface AlertText {
  readonly severity: Severity;
  /** Prometheus duration, such as 5m. Without it the alert fires at once. */
  readonly for?: string;
  readonly expr: string;
  /** One line. {{ $labels.instance }} is the machine. */
  readonly summary: string;
  /** What it means, and the first thing to do. */
  readonly description: string;
  /** A page of docs/runbooks, without .md. */
  readonly runbook: string;
}

export function alert(name: string, text: AlertText): AlertRule {
  return {
    alert: name,
    expr: oneLine(text.expr),
    ...(text.for === undefined ? {} : { for: text.for }),
    labels: { severity: text.severity },
    annotations: {
      summary: text.summary,
      description: text.description,
      runbook_url: `${RUNBOOKS_DIR}/${text.runbook}.md`,
    },
  };
}

/** The alert with a link to the same runbook below `baseUrl`. */
export function withRunbookBase(rule: AlertRule, baseUrl: string): AlertRule {
  const page = rule.annotations.runbook_url.slice(RUNBOOKS_DIR.length);
  return { ...rule, annotations: { ...rule.annotations, runbook_url: `${baseUrl.replace(/\/+$/, '')}${page}` } };
}

function oneLine(expr: string): string {
  return expr.replace(/\s+/g, ' ').trim();
}

/** Counts series. `count` alone returns nothing instead of 0. */
export function countOrZero(expr: string): string {
  return `(count(${expr}) or vector(0))`;
}

/** Targets that are down, or were for most of the last minute: one answer in a crash loop must not reset `for`. */
export function downTargets(selector: string): string {
  return `(up${selector} == 0 or avg_over_time(up${selector}[1m]) < 0.5)`;
}

/** A quantile over five minutes for each machine. `selector` names the buckets, with braces. */
export function quantileByMachine(quantile: number, selector: string): string {
  return `histogram_quantile(${quantile}, sum by (instance, le) (rate(${selector}[5m])))`;
}

/** A template that prints the machines of a query: `cp1 cp2 `. */
export function machineListTemplate(query: string): string {
  return `{{ range query ${JSON.stringify(query)} }}{{ .Labels.instance }} {{ end }}`;
}
