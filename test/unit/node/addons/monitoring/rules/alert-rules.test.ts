import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { FIRED_BY } from '../../../../../../scripts/docs/fired-by.ts';
import { SCENARIOS } from '../../../../../../src/drills/scenarios/index.ts';
import { MACHINE_METRICS } from '../../../../../../src/node/addons/monitoring/names.ts';
import { inhibitions } from '../../../../../../src/node/addons/monitoring/rules/inhibitions.ts';
import { alertsOf, ruleGroups } from '../../../../../../src/node/addons/monitoring/rules.ts';
import { clusterFileText } from '../../../../../../src/spec/export.ts';
import { demoSpec } from '../../../../../../src/spec/init.ts';
import { parseSpec } from '../../../../../../src/spec/load.ts';
import { HEALTHY } from '../../../../../helpers/alerts/healthy.ts';
import { metricNames, missingMetrics, ruleExpressions } from '../../../../../helpers/alerts/metric-names.ts';
import { ALERT_CASES } from '../../../../../helpers/alerts/rule-tests.ts';
import { ciliumNetworking, makeSpec } from '../../../../../helpers/spec/spec.ts';
import { ROOT } from '../../../../repo/sources.ts';

/** It has all alerts. */
const spec = makeSpec({
  overrides: {
    networking: ciliumNetworking(),
    loadBalancer: { type: 'haproxy', nodeLocal: true },
    pki: { frontProxyCA: { certFile: 'ca.crt', keyFile: 'ca.key' } },
    fencing: { expectWatcher: true },
  },
});
const alerts = alertsOf(spec);
const names = alerts.map(({ alert }) => alert);

describe('every alert', () => {
  it('has a name of its own', () => {
    expect(names.filter((name, index) => names.indexOf(name) !== index)).toEqual([]);
  });

  it('leads to a runbook that exists', () => {
    const pages = alerts.map(({ annotations }) => annotations.runbook_url);
    expect(pages.filter((page) => !existsSync(join(ROOT, page)))).toEqual([]);
  });

  const withBase = (runbookBaseURL: string) =>
    parseSpec(clusterFileText({ ...demoSpec(), monitoring: { enabled: false, runbookBaseURL } })).spec;

  it.each(['https://git.example.com/-/runbooks', 'https://git.example.com/-/runbooks/'])('links below %s', (base) => {
    expect(alertsOf(withBase(base)).map(({ annotations }) => annotations.runbook_url)).toEqual(
      alertsOf(demoSpec()).map(({ annotations }) =>
        annotations.runbook_url.replace('docs/', 'https://git.example.com/-/'),
      ),
    );
  });

  it.each(['runbooks', 'javascript:alert(1)', 'https://example.com/{{ .Value }}'])('cannot link below %s', (base) => {
    expect(() => withBase(base)).toThrow(/is not the URL of a directory/);
  });

  it('is in docs/reference/alerts.md', () => {
    const page = readFileSync(join(ROOT, 'docs/reference/alerts.md'), 'utf8');
    expect(names.filter((name) => !page.includes(`| [${name}](`))).toEqual([]);
  });

  it('has a case that fires it and one that does not; Watchdog always fires', () => {
    expect(ALERT_CASES.map(({ alert }) => alert).sort()).toEqual(names.filter((name) => name !== 'Watchdog').sort());
  });

  it('is fired by a drill of the catalogue, or says why none does', () => {
    expect(Object.keys(FIRED_BY).sort()).toEqual([...names].sort());
    const known = SCENARIOS.map(({ name }) => name);
    const drills = Object.values(FIRED_BY).flatMap((by) => ('drill' in by ? [by.drill] : []));
    expect(drills.filter((drill) => !known.includes(drill))).toEqual([]);
  });
});

describe('rules', () => {
  it('know the size of the cluster', () => {
    const quorumOf = (controlPlanes: number) =>
      alertsOf(makeSpec({ controlPlanes })).find(({ alert }) => alert === 'EtcdQuorumLost')?.expr;
    expect(quorumOf(3)).toMatch(/< 2$/);
    expect(quorumOf(5)).toMatch(/< 3$/);
  });

  it('do not warn about fault tolerance in a cluster that has none by design', () => {
    expect(alertsOf(makeSpec({ controlPlanes: 1 })).map(({ alert }) => alert)).not.toContain('EtcdSurvivesNoFailure');
  });

  it('read nothing that a healthy cluster does not have', () => {
    const groups = ruleGroups(spec);
    const recorded = groups.flatMap(({ rules }) => rules.flatMap((rule) => ('record' in rule ? [rule.record] : [])));
    const exposed = Object.keys(HEALTHY).map((series) => series.replace(/\{.*/, ''));
    const onlyOnFailure = [MACHINE_METRICS.fenceCheckFailed, MACHINE_METRICS.fenceImpossible];
    expect(missingMetrics(ruleExpressions(groups), [...exposed, ...recorded, ...onlyOnFailure])).toEqual([]);
  });

  it('inhibit only alerts that exist', () => {
    const named = inhibitions(spec).flatMap(({ source_matchers, target_matchers }) =>
      [...source_matchers, ...target_matchers].flatMap(
        (matcher) => /^alertname=~?"(.*)"/.exec(matcher)?.[1]?.split('|') ?? [],
      ),
    );
    expect(named.filter((name) => !names.includes(name))).toEqual([]);
  });
});

describe('metricNames', () => {
  it.each([
    ['up{job="etcd"} == 0', ['up']],
    ['sum by (instance, le) (rate(a_bucket{verb!~"WATCH|x{y}"}[5m]))', ['a_bucket']],
    ['sum(rate(b[$__rate_interval])) without (pod) / on () group_left () c offset 5m', ['b', 'c']],
    [
      'label_replace(up == 1, "server", "$1", "instance", "(.+)") unless on (instance) instance:up:max == 0',
      ['instance:up:max', 'up'],
    ],
    ['time() - (max(m) or vector(0)) > 1e9', ['m']],
    ['histogram_quantile(0.99, x) > 0x1F or -Inf', ['x']],
  ])('of %s', (expr, metrics) => {
    expect(metricNames(expr)).toEqual(metrics);
  });
});
