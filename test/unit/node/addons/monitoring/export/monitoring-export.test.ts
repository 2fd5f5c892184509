import { describe, expect, it } from 'vitest';
import { parse, parseAllDocuments } from 'yaml';
import { EXPORT_FORMATS, exportMonitoring } from '../../../../../../src/node/addons/monitoring/export/index.ts';
import { operatorObjects } from '../../../../../../src/node/addons/monitoring/export/operator.ts';
import { grafanaDashboard } from '../../../../../../src/node/addons/monitoring/grafana/dashboard.ts';
import { MACHINE_UP } from '../../../../../../src/node/addons/monitoring/rules/machines.ts';
import { toYaml } from '../../../../../../src/node/object.ts';
import { HEALTHY } from '../../../../../helpers/alerts/healthy.ts';
import { dashboardExpressions, missingMetrics } from '../../../../../helpers/alerts/metric-names.ts';
import { makeSpec } from '../../../../../helpers/spec/spec.ts';

const options = { release: 'kps', namespace: 'monitoring' };
const spec = { ...makeSpec(), monitoring: { enabled: true } };
const GOLDEN = '../../../../../golden/monitoring';

describe('monitoring export', () => {
  it('matches the golden file for the Prometheus operator', async () => {
    const { content } = exportMonitoring(spec, 'prometheus-operator', options);
    const objects = operatorObjects(spec, options);
    expect(parseAllDocuments(content).map((document) => document.toJS())).toEqual(JSON.parse(JSON.stringify(objects)));
    // Rules and dashboard are looked at by themselves.
    const scraping = objects.filter(({ kind }) => !['PrometheusRule', 'ConfigMap'].includes(kind));
    await expect(scraping.map(toYaml).join('---\n')).toMatchFileSnapshot(`${GOLDEN}/operator.yaml`);
  });

  it('matches the golden files for Prometheus', async () => {
    await expect(exportMonitoring(spec, 'prometheus', options).content).toMatchFileSnapshot(`${GOLDEN}/rules.yaml`);
  });

  it('gives a plain Prometheus the targets of this cluster that are there', async () => {
    await expect(exportMonitoring(spec, 'prometheus-scrape', options).content).toMatchFileSnapshot(
      `${GOLDEN}/scrape.yaml`,
    );
    const without = { ...spec, monitoring: { enabled: false } };
    const { scrape_configs } = parse(exportMonitoring(without, 'prometheus-scrape', options).content);
    expect(scrape_configs.map(({ job_name }: { job_name: string }) => job_name)).toEqual([
      'etcd',
      'apiserver',
      'kube-controller-manager',
      'kube-scheduler',
      'kubelet',
    ]);
  });

  it('has one document, the same each time', () => {
    for (const format of EXPORT_FORMATS) {
      expect(exportMonitoring(spec, format, options)).toEqual(exportMonitoring(spec, format, options));
    }
    expect(JSON.parse(exportMonitoring(spec, 'grafana', options).content)).toHaveProperty('panels');
  });

  it('omits what kube-prometheus-stack provides', () => {
    expect(JSON.stringify(operatorObjects(spec, options))).not.toContain('Watchdog');
  });

  it('asks machines only where they run exporters', () => {
    const jobs = (of: typeof spec) =>
      operatorObjects(of, options).flatMap(({ kind, metadata }) => (kind === 'ServiceMonitor' ? [metadata.name] : []));
    expect(jobs(spec)).toEqual(expect.arrayContaining(['quorate-node-exporter', 'quorate-haproxy', 'quorate-etcd']));
    const without = jobs({ ...spec, monitoring: { enabled: false } });
    expect(without).toEqual(jobs(spec).filter((name) => !/node-exporter|haproxy/.test(name)));
  });

  it('names the machines of external etcd, which are not nodes', () => {
    const endpoints = operatorObjects(makeSpec({ etcdMachines: 3 }), options).find(({ kind }) => kind === 'Endpoints');
    expect(endpoints?.subsets).toMatchObject([
      { addresses: [{ hostname: 'etcd1', ip: '10.88.0.31' }, { hostname: 'etcd2' }, { hostname: 'etcd3' }] },
    ]);
  });
});

interface Placed {
  readonly id: number;
  readonly title: string;
  readonly gridPos: { readonly x: number; readonly y: number; readonly w: number; readonly h: number };
}

describe('the dashboard', () => {
  const { panels } = grafanaDashboard(spec) as { readonly panels: readonly Placed[] };

  it('has panels that neither overlap nor leave the page', () => {
    const cells = panels.flatMap(({ gridPos: { x, y, w, h } }) =>
      Array.from({ length: w * h }, (_, index) => `${x + (index % w)},${y + Math.floor(index / w)}`),
    );
    expect(new Set(cells).size).toBe(cells.length);
    expect(panels.filter(({ gridPos: { x, w } }) => x + w > 24)).toEqual([]);
    expect(new Set(panels.map(({ id }) => id)).size).toBe(panels.length);
  });

  it('reads what a cluster has', () => {
    const exposed = Object.keys(HEALTHY).map((series) => series.replace(/\{.*/, ''));
    const beyond = [MACHINE_UP, 'etcd_server_is_leader', 'haproxy_server_current_sessions'];
    expect(missingMetrics(dashboardExpressions(spec), [...exposed, ...beyond])).toEqual([]);
  });

  it('says nothing of load balancers that are not the cluster’s', () => {
    const external = makeSpec({ overrides: { loadBalancer: { type: 'external' } } });
    const titles = (grafanaDashboard(external) as { panels: readonly Placed[] }).panels.map(({ title }) => title);
    expect(titles.filter((title) => /virtual IP|balancer/i.test(title))).toEqual([]);
  });
});
