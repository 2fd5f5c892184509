import { Argument, Option } from 'commander';
import { findManualChanges } from '../../../change/files/by-hand/find.ts';
import { mergeChanges, type SettingsImport, type UnimportedChange } from '../../../change/files/by-hand/merge.ts';
import { machineNamed, openCluster } from '../../../change/open/open-cluster.ts';
import type { FleetOptions } from '../../../change/open/open-fleet.ts';
import type { Context } from '../../../core/context.ts';
import { QuorateError } from '../../../core/errors.ts';
import { writeYaml } from '../../../core/formats/yaml.ts';
import { hideSecrets } from '../../../core/secrets/secret-patterns.ts';
import { count } from '../../../core/terminal/format.ts';
import type { Theme } from '../../../core/terminal/theme.ts';
import { KUBELET_DEFAULTS_PATH } from '../../../node/kubelet/kubelet.ts';
import { CLUSTER_FILE_PATH } from '../../../node/paths.ts';
import { readSpecFile } from '../../../spec/load.ts';
import { formatPath } from '../../../spec/problem.ts';
import type { ClusterSpec } from '../../../spec/types.ts';
import { editSpecFile } from '../../../spec/yaml/edit.ts';
import type { CommandDefinition, Invocation, Result, Session } from '../../command.ts';

export const command: CommandDefinition = {
  kind: 'SettingsImport',
  description:
    'Finds manual changes to the Kubernetes configuration on the machines: flags and volumes of static pods, kubelet configuration, the audit policy, and authentication. Shows the equivalent cluster.yaml fields, asks for confirmation, and writes them; comments stay. Changes no machine: quorate plan shows what is left to do.',
  examples: [
    ['quorate import settings --dry-run', 'only show what would be written'],
    ['quorate import settings', ''],
    ['quorate import settings cp1', 'only what was changed on cp1'],
  ],
  takes: ['cluster', 'act'],
  arguments: [new Argument('[machine...]', 'names of machines (default: all)')],
  options: [new Option('--dry-run', 'show the settings and write nothing')],
};

export interface SettingsReport extends Pick<SettingsImport, 'left'> {
  readonly cluster: string;
  readonly file: string;
  readonly settings: readonly {
    readonly path: string;
    readonly value: unknown;
    readonly machines: readonly string[];
  }[];
  /** Notes on the imported settings. */
  readonly notes: readonly string[];
  /** Machines that could not be read. */
  readonly skipped: readonly string[];
  /** false: nothing to write, or --dry-run. */
  readonly written: boolean;
}

interface Found extends SettingsReport {
  readonly edits: SettingsImport['settings'];
}

/** Changes nothing. Throws USAGE for a cluster without a file, MACHINE_NOT_FOUND, and openCluster's errors. */
export async function findSettings(
  ctx: Context,
  spec: ClusterSpec,
  machines: readonly string[],
  options: FleetOptions = {},
): Promise<Found> {
  const { name: cluster, file } = spec;
  if (file === undefined) {
    const [{ name = 'cp1' } = {}] = spec.machines;
    throw new QuorateError('USAGE', `${cluster} has no cluster.yaml to write settings into`, {
      hint: `fetch the file that the cluster was built from: quorate machine exec ${name} -- cat ${CLUSTER_FILE_PATH} > cluster.yaml`,
    });
  }
  const opened = await openCluster(ctx, spec, options);
  for (const name of machines) machineNamed(opened.fleet, name);
  const wanted = machines.length === 0 ? spec.machines.map(({ name }) => name) : machines;
  const read = wanted.filter((name) => opened.observed.machines[name]?.facts !== undefined);
  const changes = await findManualChanges(ctx, opened, read);
  const { settings: edits, left, warnings } = mergeChanges(spec, read, changes, await readSpecFile(file));
  const overriding = changes.filter(({ path }) => path === KUBELET_DEFAULTS_PATH).map(({ machine }) => machine);
  const notes = [
    ...warnings.map(({ path, message }) => `${path}: ${message}`),
    ...overriding.map(
      (name) => `${name}: quorate up leaves ${KUBELET_DEFAULTS_PATH}, whose flags override cluster.yaml`,
    ),
  ];
  const settings = edits.map(({ path, value, machines: where }) => ({
    path: formatPath(path),
    value,
    machines: where,
  }));
  return {
    cluster,
    file,
    settings,
    left: left.map((change) => ({ ...change, lines: change.lines.map(hideSecrets) })),
    notes,
    skipped: wanted.filter((name) => !read.includes(name)),
    written: false,
    edits,
  };
}

export async function run(
  session: Session,
  { args: [machines], options }: Invocation<{ readonly dryRun?: boolean }, [readonly string[]]>,
): Promise<Result> {
  const { edits, ...report } = await findSettings(session.ctx, await session.spec(), machines);
  let isShown = false;
  const result = (written: boolean): Result => ({
    data: { ...report, written },
    text: (theme) => renderResult({ ...report, written }, isShown, theme),
  });
  if (options.dryRun || edits.length === 0) return result(false);
  await session.confirm(`Write ${count(edits.length, 'setting')} to ${report.file}?`, {
    details: (theme) => {
      isShown = true;
      return renderSettings(report, theme);
    },
  });
  await editSpecFile(report.file, edits);
  return result(true);
}

/** `isShown`: the settings were already printed before the confirmation. */
function renderResult(report: SettingsReport, isShown: boolean, theme: Theme): string {
  const { style, glyphs } = theme;
  if (!report.written) return renderSettings(report, theme);
  const done = `${style.green(glyphs.ok)} wrote ${count(report.settings.length, 'setting')} to ${report.file}`;
  return `${isShown ? '' : `${renderSettings(report, theme)}\n\n`}${done}\nnext: ${style.bold('quorate plan')}  what is left to do on the machines`;
}

function renderSettings({ settings, left, notes, skipped, file }: SettingsReport, { style, glyphs }: Theme): string {
  const lines = settings.map(({ path, value, machines }) => {
    const text = hideSecrets(`${path}: ${writeYaml(value, { flow: true }).trim()}`);
    return `  ${style.green('+')} ${text}  ${style.dim(`from ${machines.join(', ')}`)}`;
  });
  const head = settings.length === 0 ? 'no setting to write: ' : '';
  const unchanged = `nothing was changed by hand${skipped.length === 0 ? '' : ' on the machines that were read'}`;
  const section = (title: string, isStaying: boolean) => {
    const own = left.filter((change) => (change.file === KUBELET_DEFAULTS_PATH) === isStaying);
    return own.length === 0 ? [] : ['', style.cyan(title), ...own.flatMap(leftLines)];
  };
  const nothing =
    left.length + notes.length === 0 ? unchanged : 'cluster.yaml already has every change that it can express';
  return [
    ...skipped.map((name) => style.yellow(`${glyphs.warning} ${name} could not be read`)),
    ...(settings.length === 0 ? [`${head}${nothing}`] : [style.cyan(`For ${file}`), ...lines]),
    ...notes.map((note) => style.yellow(`${glyphs.warning} ${note}`)),
    ...section('Not kept, and reverted by quorate up', false),
    ...section('Not kept, and lost when the machine is replaced', true),
  ].join('\n');
}

function leftLines({ machine, file, lines, reason }: UnimportedChange): readonly string[] {
  return [`  ${machine}: ${file}: ${reason}`, ...lines.map((line) => `      ${line}`)];
}
