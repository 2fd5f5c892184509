// Cases as promtool reads them (prometheus.io/docs, "Unit testing for rules"). Each alert is tested by itself, with
// the series that it reads and no others: with all rules in every test it takes promtool half an hour.

import { type AlertRule, type RecordingRule, ruleGroups } from '../../../src/node/addons/monitoring/rules.ts';
import type { ClusterSpec } from '../../../src/spec/types.ts';
import type { AlertCase } from './case.ts';
import { CILIUM_CASES } from './cilium-cases.ts';
import { CONTROL_PLANE_CASES, LOAD_BALANCER_CASES } from './control-plane-cases.ts';
import { ETCD_CASES } from './etcd-cases.ts';
import { ETCD_SPEED_CASES } from './etcd-speed-cases.ts';
import { FENCING_CASES } from './fencing-cases.ts';
import { HEALTHY, type Series } from './healthy.ts';
import { CARE_CASES, MACHINE_CASES } from './machine-cases.ts';
import { metricNames } from './metric-names.ts';
import { NODE_CASES } from './node-cases.ts';
import { WORKLOAD_CASES } from './workload-cases.ts';

/** Every alert but Watchdog, which fires always and has no quiet side. */
export const ALERT_CASES: readonly AlertCase[] = [
  ...ETCD_CASES,
  ...ETCD_SPEED_CASES,
  ...CONTROL_PLANE_CASES,
  ...LOAD_BALANCER_CASES,
  ...MACHINE_CASES,
  ...NODE_CASES,
  ...WORKLOAD_CASES,
  ...CARE_CASES,
  ...CILIUM_CASES,
  ...FENCING_CASES,
];

/** A file of rules and a file of tests about them, by their names. */
export type RuleTestFiles = Readonly<Record<string, object>>;

const STEP_SECONDS = 15;
/** How long a case that must not fire is looked at beyond the moment at which the other one does. */
const LONGER_SECONDS = 300;

/**
 * Two files for each alert, and two about a healthy cluster; those to hand to `promtool test rules` end in
 * .test.yaml.
 */
export function ruleTestFiles(spec: ClusterSpec): RuleTestFiles {
  const rules = ruleGroups(spec).flatMap((group) => group.rules);
  const recorded = rules.filter((rule) => 'record' in rule);
  const alerts = rules.filter((rule) => 'alert' in rule);
  const files = ALERT_CASES.map((each) => {
    const rule = alerts.find(({ alert }) => alert === each.alert);
    if (rule === undefined) throw new Error(`there is no alert ${each.alert}`);
    return filesOf(each.alert, [...recorded, rule], testsOf(each, rule));
  });
  return Object.assign({}, filesOf('healthy', rules, [quiet(alerts)]), ...files);
}

function filesOf(name: string, rules: readonly (AlertRule | RecordingRule)[], tests: readonly Test[]): RuleTestFiles {
  // The summary stands for all annotations: descriptions would be here twice.
  const short = rules.map((rule) =>
    'alert' in rule ? { ...rule, annotations: { summary: rule.annotations.summary } } : rule,
  );
  const read = new Set(rules.flatMap(({ expr }) => metricNames(expr)));
  return {
    [`${name}.yaml`]: { groups: [{ name, rules: short }] },
    [`${name}.test.yaml`]: {
      rule_files: [`${name}.yaml`],
      evaluation_interval: `${STEP_SECONDS}s`,
      tests: tests.map(({ differs, ...test }) => ({
        ...test,
        interval: `${STEP_SECONDS}s`,
        input_series: Object.entries({ ...HEALTHY, ...differs })
          .filter(([series]) => read.has(series.replace(/\{.*/, '')))
          .map(([series, values]) => ({ series, values })),
      })),
    },
  };
}

interface Test {
  readonly name: string;
  readonly differs: Series;
  readonly alert_rule_test: readonly object[];
}

/** Nothing but the alert that always fires. */
function quiet(alerts: readonly AlertRule[]): Test {
  const watchdog = [{ exp_labels: { severity: 'none' }, exp_annotations: { summary: 'Alerts are delivered' } }];
  const assertions = alerts.map(({ alert }) => expected(alert, 15 * 60, alert === 'Watchdog' ? watchdog : []));
  return { name: 'a healthy cluster', differs: {}, alert_rule_test: assertions };
}

function testsOf({ alert, when, orWhen, firesAt, fires, quietWhen }: AlertCase, rule: AlertRule): readonly Test[] {
  const at = secondsOf(firesAt);
  const alerts = fires.map(({ labels, summary }) => ({
    exp_labels: { ...rule.labels, ...labels },
    exp_annotations: { summary },
  }));
  const assertions = Array.from({ length: Math.ceil((at + LONGER_SECONDS) / 60) }, (_, index) => (index + 1) * 60);
  return [
    ...(orWhen === undefined ? [when] : [when, orWhen]).map((differs, index) => ({
      name: `${alert} fires for cause ${index + 1}`,
      differs,
      alert_rule_test: [expected(alert, at - STEP_SECONDS, []), expected(alert, at, alerts)],
    })),
    {
      name: `${alert} stays quiet`,
      differs: quietWhen,
      alert_rule_test: assertions.map((seconds) => expected(alert, seconds, [])),
    },
  ];
}

const expected = (alertname: string, seconds: number, exp_alerts: readonly object[]) => ({
  eval_time: `${seconds}s`,
  alertname,
  exp_alerts,
});

/** Of 2m, 90s or 1m30s. */
function secondsOf(duration: string): number {
  const [, minutes = '0', seconds = '0'] = /^(?:(\d+)m)?(?:(\d+)s)?$/.exec(duration) ?? [];
  return Number(minutes) * 60 + Number(seconds);
}
