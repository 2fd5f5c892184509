import { Option } from 'commander';
import { EXPORT_FORMATS, type ExportFormat, exportMonitoring } from '../../../node/addons/monitoring/export/index.ts';
import type { OperatorOptions } from '../../../node/addons/monitoring/export/operator.ts';
import type { ClusterSpec } from '../../../spec/types.ts';
import type { CommandDefinition, Invocation, Result, Session } from '../../command.ts';
import { writeOutputFile } from '../../options/output-file.ts';

export const command: CommandDefinition = {
  kind: 'MonitoringExport',
  description:
    'Renders alert rules, scrape targets or a dashboard from the cluster file; the cluster need not be running. prometheus: a file for rule_files. prometheus-scrape: a file for scrape_config_files. prometheus-operator: Services, ServiceMonitors, a PrometheusRule and the dashboard, for kube-prometheus-stack (docs/guides/monitoring.md#your-own-prometheus says which of its own monitors to switch off). grafana: a dashboard to import.',
  examples: [
    ['quorate monitoring export --format prometheus > quorate-rules.yaml', ''],
    ['quorate monitoring export --format prometheus-operator | quorate kubectl -- apply -f -', 'into this cluster'],
    ['quorate monitoring export --format grafana --dir dashboards', 'as dashboards/quorate-dashboard.json'],
  ],
  takes: ['cluster'],
  options: [
    new Option('--format <format>', 'what to export').choices(EXPORT_FORMATS).makeOptionMandatory(),
    new Option('--dir <directory>', 'write a file into this directory instead of printing'),
    new Option('--release <name>', 'the Helm release of kube-prometheus-stack, used to select monitors').default(
      'kube-prometheus-stack',
    ),
    new Option('--namespace <name>', 'the namespace for monitors and rules').default('monitoring'),
  ],
};

export interface MonitoringExport {
  readonly format: ExportFormat;
  readonly content: string;
  /** Absent when it was not written to a file. */
  readonly path?: string;
}

/** Writes a file when there is a `directory`. Throws USAGE if that fails. */
export async function writeMonitoring(
  spec: ClusterSpec,
  format: ExportFormat,
  options: OperatorOptions,
  directory?: string,
): Promise<MonitoringExport> {
  const { name, content } = exportMonitoring(spec, format, options);
  if (directory === undefined) return { format, content };
  return { format, content, path: await writeOutputFile(directory, name, content) };
}

interface ExportFlags extends OperatorOptions {
  readonly format: ExportFormat;
  readonly dir?: string;
}

export async function run(
  session: Session,
  { options: { format, dir, ...operator } }: Invocation<ExportFlags>,
): Promise<Result> {
  const made = await writeMonitoring(await session.spec({ isOffline: true }), format, operator, dir);
  const { path, content } = made;
  return {
    data: made,
    text: ({ style, glyphs }) => (path === undefined ? content : `${style.green(glyphs.ok)} written: ${path}`),
  };
}
