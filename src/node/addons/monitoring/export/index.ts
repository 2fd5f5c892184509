// Rules, targets and dashboard for an existing Prometheus and Grafana.
import type { ClusterSpec } from '../../../../spec/types.ts';
import { toYaml } from '../../../object.ts';
import { grafanaDashboard } from '../grafana/dashboard.ts';
import { JOBS } from '../names.ts';
import { ruleFile } from '../rules.ts';
import { machineJobs, SCRAPE_INTERVAL } from '../scrape.ts';
import { type OperatorOptions, operatorObjects } from './operator.ts';

export const EXPORT_FORMATS = ['prometheus', 'prometheus-scrape', 'prometheus-operator', 'grafana'] as const;

export type ExportFormat = (typeof EXPORT_FORMATS)[number];

interface ExportedFile {
  readonly name: string;
  readonly content: string;
}

/** The same specification gives the same text. */
export function exportMonitoring(spec: ClusterSpec, format: ExportFormat, options: OperatorOptions): ExportedFile {
  switch (format) {
    case 'prometheus':
      return { name: 'quorate-rules.yaml', content: `${headOf(spec)}${ruleFile(spec)}` };
    case 'prometheus-scrape':
      return { name: 'quorate-scrape.yaml', content: `${headOf(spec)}${scrapeFile(spec)}` };
    case 'prometheus-operator': {
      const objects = operatorObjects(spec, options).map(toYaml);
      return { name: 'quorate-monitoring.yaml', content: `${headOf(spec)}${objects.join('---\n')}` };
    }
    case 'grafana':
      return { name: 'quorate-dashboard.json', content: `${JSON.stringify(grafanaDashboard(spec), null, 2)}\n` };
  }
}

function headOf({ name }: ClusterSpec): string {
  return `# Written by quorate for the cluster ${name}.
# Use a Prometheus that scrapes only this cluster: with etcd members of two clusters, a lost quorum goes unnoticed.
`;
}

/** For `scrape_config_files`, with the targets of the cluster's own Prometheus. */
function scrapeFile(spec: ClusterSpec): string {
  const absent: readonly string[] = spec.monitoring.enabled ? [] : [JOBS.node, JOBS.haproxy];
  const jobs = machineJobs(spec).filter(({ job_name }) => !absent.includes(job_name));
  return toYaml({ scrape_configs: jobs.map((job) => ({ ...job, scrape_interval: SCRAPE_INTERVAL })) });
}
