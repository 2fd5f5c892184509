import { FAMILIES } from '../../core/error-codes.ts';
import { count } from '../../core/terminal/format.ts';
import type { Theme } from '../../core/terminal/theme.ts';
import { formatDuration } from '../../core/time/wait.ts';
import type { CommandDefinition, Invocation, Result, Session } from '../command.ts';
import { type DownOptions, type DownReport, down, removeKubeconfigContext } from '../operations/down.ts';
import { wipeForeignOption } from '../options/global-options.ts';
import { volumeClause, volumeResults, volumeTexts } from '../screens/volumes.ts';

export const command: CommandDefinition = {
  kind: 'Down',
  description:
    'Destroys every machine that quorate created for the cluster, with its disk, and undoes the changes on this host: processes, mounts, network, kernel settings, copies of their backups. From hosts over SSH it removes all cluster files and data; Debian packages and local volumes stay. The question names the volumes. The backup key, reports, logs and download cache stay on this host. A host that belongs to another cluster is refused, and so is an adopted cluster.',
  examples: [
    ['quorate down', 'the demo, or the cluster of ./cluster.yaml; asks first'],
    ['quorate down --cluster demo --yes', 'by name, without asking'],
  ],
  takes: ['cluster', 'act'],
  diagnosesWaits: false,
  options: [wipeForeignOption()],
};

export async function run(
  session: Session,
  { options }: Invocation<{ readonly wipeForeign?: readonly string[] }>,
): Promise<Result> {
  const { ctx } = session;
  const spec = await session.spec();
  const confirm: DownOptions['confirm'] = (machines, volumes, warning) => {
    const question =
      spec.machines[0]?.driver === 'ssh'
        ? `Remove cluster ${spec.name} with all data from ${count(machines.length, 'host')} (${machines.join(', ')})`
        : `Destroy ${count(machines.length, 'machine')} of cluster ${spec.name} with all data (${machines.join(', ')})`;
    const warnings = [...volumeTexts(volumes), ...(warning === undefined ? [] : [warning])];
    const details = () => '';
    return session.confirm(`${question}${volumeClause(volumes)}?`, warnings.length === 0 ? {} : { warnings, details });
  };
  const report = await down(ctx, spec, { ...options, confirm });
  await removeKubeconfigContext(ctx, spec.name);
  const exitCode = report.skipped.length === 0 ? 0 : FAMILIES.incomplete;
  return {
    data: report,
    exitCode,
    text: (theme) => [render(report, theme), ...volumeResults(report.volumes, theme, false)].join('\n'),
  };
}

function render({ cluster, destroyed, skipped, durationMs }: DownReport, { style, glyphs, waitedMs }: Theme): string {
  if (skipped.length > 0) {
    const clean = destroyed.length === 0 ? '' : `; clean: ${destroyed.join(', ')}`;
    return `${style.yellow(glyphs.warning)} cluster ${cluster}: ${skipped.join(', ')} could not be reached, so cluster data is still on disk there${clean}`;
  }
  if (destroyed.length === 0) return `cluster ${cluster}: there is nothing to destroy`;
  return `${style.green(glyphs.ok)} removed cluster ${cluster}: ${destroyed.join(', ')}  ${style.dim(formatDuration(waitedMs ?? durationMs))}`;
}
