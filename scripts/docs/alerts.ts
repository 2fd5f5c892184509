import { inhibitions } from '../../src/node/addons/monitoring/rules/inhibitions.ts';
import type { AlertRule } from '../../src/node/addons/monitoring/rules.ts';
import { alertsOf } from '../../src/node/addons/monitoring/rules.ts';
import { demoSpec } from '../../src/spec/init.ts';
import type { ClusterSpec } from '../../src/spec/types.ts';
import { drillArguments, FIRED_BY } from './fired-by.ts';
import { code, page, table } from './markdown.ts';

/** With Cilium, a company's CA and a fence watcher, the demo cluster has all alerts. */
function specWithAll(): ClusterSpec {
  const spec = demoSpec();
  return {
    ...spec,
    networking: { ...spec.networking, cni: 'cilium' },
    pki: { frontProxyCA: { certFile: 'ca.crt', keyFile: 'ca.key' } },
    fencing: { expectWatcher: true },
  };
}

export function renderAlertsPage(): string {
  const spec = specWithAll();
  const rows = alertsOf(spec).map((rule) => [
    `[${rule.alert}](../runbooks/${runbookOf(rule)})`,
    rule.labels.severity,
    rule.for ?? 'at once',
    code(rule.expr),
    firedBy(rule.alert),
  ]);
  const absorbed = inhibitions(spec).map(({ source_matchers, target_matchers, equal = [] }) => [
    matched(source_matchers),
    matched(target_matchers).replaceAll('|', ', '),
    equal.join(', '),
  ]);
  return page(
    'Alerts',
    'Clusters with [monitoring](../guides/monitoring.md) have these alerts. `quorate monitoring export` writes them for your own Prometheus. Each alert names its [runbook](../guides/monitoring.md#runbook-links). The expressions shown are for a cluster with three control planes. Alerts whose names begin with Cilium exist only with that pod network, and FenceWatcherDown only with `fencing.expectWatcher`.',
    [
      table(['alert', 'severity', 'after', 'expression', 'how to test it'], rows),
      'critical: the cluster does not work, or the next failure will stop it. warning: the cluster needs attention soon.',
      '## One notification for each cause',
      'While the first alert fires, Alertmanager suppresses the others if the labels in the last column are the same. Prometheus still shows them.',
      table(['alert', 'suppresses', 'with the same'], absorbed),
    ],
  );
}

function runbookOf({ annotations }: AlertRule): string {
  return annotations.runbook_url.split('/').at(-1) ?? '';
}

function firedBy(alert: string): string {
  const by = FIRED_BY[alert];
  if (by === undefined) return '';
  if ('why' in by) return `no drill: ${by.why}`;
  return code(['quorate', ...drillArguments(by)].join(' '));
}

/** Names of alerts in plain text, other matchers in Alertmanager's syntax. */
function matched(matchers: readonly string[]): string {
  return matchers.map((matcher) => /^alertname=~?"(.*)"/.exec(matcher)?.[1] ?? code(matcher)).join(', ');
}
