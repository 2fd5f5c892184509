import { join } from 'node:path';
import { Argument, Option } from 'commander';
import { count } from '../../../core/terminal/format.ts';
import type { Theme } from '../../../core/terminal/theme.ts';
import { PROFILES, type Rke2Profile, rke2Config, rke2Machines, type Service, serviceOf } from '../../../rke2/config.ts';
import { installSteps, type Rke2Step } from '../../../rke2/steps.ts';
import { type UnrenderedSetting, unrenderedSettings } from '../../../rke2/unrendered-settings.ts';
import { storedValuesOf, withStoredValues } from '../../../spec/omitted-fields.ts';
import type { ClusterSpec } from '../../../spec/types.ts';
import type { CommandDefinition, Invocation, Result, Session } from '../../command.ts';
import { writeOutputFile } from '../../options/output-file.ts';

export const command: CommandDefinition = {
  kind: 'Rke2Configuration',
  description:
    'For people who run RKE2 on the machines of a cluster file. Prints the files, or writes them into a directory and shows the commands to install RKE2 and to join the machines. None of the files can start a second cluster, not even on a reinstalled machine. Contacts no machine.',
  examples: [
    ['quorate render rke2 --dir rke2', 'rke2/cp1/config.yaml and so on, and the commands'],
    ['quorate render rke2 --dir rke2 --profile cis', 'hardened for the CIS benchmark'],
    ['quorate render rke2 --dir rke2 worker3', 'for a machine that joins later'],
    ['quorate render rke2 cp1', 'only print the file of cp1'],
  ],
  takes: ['cluster'],
  arguments: [new Argument('[machine...]', 'names of machines (default: all)')],
  options: [
    new Option('--dir <directory>', 'write one subdirectory per machine into this directory'),
    new Option('--profile <profile>', 'harden RKE2; the printed commands include the required host settings').choices(
      PROFILES,
    ),
  ],
};

export interface Rke2Configuration {
  readonly cluster: string;
  readonly machines: readonly {
    readonly name: string;
    readonly service: Service;
    readonly config: string;
    /** Absent when it was not written to a file. */
    readonly path?: string;
  }[];
  /** Absent without a directory. */
  readonly steps?: readonly Rke2Step[];
  readonly left: readonly UnrenderedSetting[];
}

interface RenderOptions {
  readonly dir?: string;
  readonly profile?: Rke2Profile;
}

/**
 * Writes files if `dir` is given. The steps start the cluster only if no names are given. Throws rke2Machines' errors,
 * and USAGE if a file cannot be written.
 */
export async function renderRke2(
  spec: ClusterSpec,
  names: readonly string[],
  { dir, profile }: RenderOptions,
): Promise<Rke2Configuration> {
  const chosen = rke2Machines(spec, names);
  const files = chosen.map((machine) => ({
    name: machine.name,
    service: serviceOf(machine),
    config: rke2Config(spec, machine, profile),
  }));
  const result = { cluster: spec.name, machines: files, left: unrenderedSettings(spec) };
  if (dir === undefined) return result;
  const machines = await Promise.all(
    files.map(async (file) => ({
      ...file,
      path: await writeOutputFile(dir, join(file.name, 'config.yaml'), file.config, 0o600),
    })),
  );
  return {
    ...result,
    machines,
    steps: installSteps(spec, chosen, { directory: dir, isNew: names.length === 0, profile }),
  };
}

export async function run(
  session: Session,
  { args: [names], options }: Invocation<RenderOptions, [readonly string[]]>,
): Promise<Result> {
  // RKE2 has defaults of its own. A cluster without workers still needs a place for its pods.
  const { allowSchedulingOnControlPlanes: _open, 'loadBalancer.nodeLocal': _ignored, ...unset } = storedValuesOf({});
  const spec = withStoredValues(await session.spec({ isStrict: true, isOffline: true }), unset);
  const made = await renderRke2(spec, names, options);
  for (const { setting, instead } of made.left)
    session.ctx.emit('warning', { text: `${setting} is not in these files: RKE2 configures it in ${instead}` });
  return { data: made, text: (theme) => renderResult(made, theme, options.dir) };
}

function renderResult({ machines, steps = [] }: Rke2Configuration, theme: Theme, directory?: string): string {
  if (directory === undefined) return machines.map(({ config }) => config).join('---\n');
  const { style, glyphs } = theme;
  return [
    `${style.green(glyphs.ok)} wrote the configuration of ${count(machines.length, 'machine')} to ${directory}`,
    ...steps.flatMap(({ title, commands }, index) => [
      '',
      style.cyan(`${index + 1}. ${title}`),
      ...commands.map((line) => `   ${line}`),
    ]),
  ].join('\n');
}
