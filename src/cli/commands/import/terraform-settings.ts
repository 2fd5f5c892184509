// The settings in an import from Terraform: what is written, and what is only named.
import type { TerraformChange } from '../../../cloud/machine-changes.ts';
import {
  type MergeOptions,
  mergeSettings,
  type OpenDifference,
  recordIn,
  type SettingDifference,
  type SettingsMerge,
  withSettings,
} from '../../../cloud/settings.ts';
import { hasCode, messageOf } from '../../../core/errors.ts';
import { writeYaml } from '../../../core/formats/yaml.ts';
import { parseSpec } from '../../../spec/load.ts';
import { valueAt } from '../../../spec/yaml/edit.ts';
import { isMap } from '../../../spec/yaml/values.ts';

export interface SettingsOutcome {
  readonly changes: readonly TerraformChange[];
  readonly notes: readonly string[];
  /** Writes the changes and the record into a file that has Terraform's machines. */
  readonly edit: (text: string) => string;
}

interface Options extends MergeOptions {
  /** The command that was typed. */
  readonly same: string;
  /** True if the import writes machines. Otherwise a file without a record gets one only with `prefer`. */
  readonly isWriting: boolean;
}

const only = (...notes: readonly string[]): SettingsOutcome => ({ changes: [], notes, edit: (text) => text });

/** `text`: cluster.yaml with Terraform's machines. */
export function importSettings(text: string, moduleYaml: string | undefined, options: Options): SettingsOutcome {
  const hasRecord = recordIn(text) !== undefined;
  if (moduleYaml === undefined)
    return hasRecord ? only('settings were not compared: the source has no output "cluster_yaml"') : only();
  if (!isMap(valueAt(moduleYaml, ['spec'])))
    return only('settings were not compared: the output "cluster_yaml" is not a cluster.yaml');
  const merge = mergeSettings(text, moduleYaml, options);
  const notes = notesOn(merge.open, options.same);
  const problem = problemOf(text, merge);
  if (problem !== undefined)
    return only(...merge.carried.map(describe), `not written, because the file would be invalid: ${problem}`, ...notes);
  if (!hasRecord && !options.isWriting && options.prefer === undefined) return only(...notes);
  return { changes: merge.carried.map(asChange), notes, edit: (before) => withSettings(before, merge) };
}

function problemOf(text: string, merge: SettingsMerge): string | undefined {
  try {
    parseSpec(withSettings(text, merge), "with Terraform's settings");
    return undefined;
  } catch (error) {
    if (!hasCode(error, 'SPEC_INVALID')) throw error;
    return messageOf(error);
  }
}

function notesOn(open: readonly OpenDifference[], same: string): readonly string[] {
  if (open.length === 0) return [];
  const choosable = open.some(({ manual }) => manual === undefined);
  return [
    'settings that differ, and that this import does not write:',
    ...open.map((one) => `  ${describe(one)}${one.manual === undefined ? '' : `; edit it yourself: ${one.manual}`}`),
    ...(choosable ? [`to take Terraform's values: ${same} --prefer terraform`] : []),
    `to keep yours: ${same} --prefer file`,
  ];
}

function describe({ path, file, terraform }: SettingDifference): string {
  return `${path.join('.')}: ${showValue(terraform)} in Terraform, ${showValue(file)} in the file`;
}

export function showValue(value: unknown): string {
  if (value === undefined) return 'not set';
  return typeof value === 'object' ? writeYaml(value, { flow: true }).trim() : String(value);
}

/** Fields are named as for the endpoint and the machines: without `spec`. */
function asChange({ path, file, terraform: to }: SettingDifference): TerraformChange {
  const [, section, machine, ...rest] = path;
  const isOfMachine = section === 'machines' && machine !== undefined;
  const field = (isOfMachine ? rest : path.slice(path[0] === 'spec' ? 1 : 0)).join('.');
  const fields = [{ field, ...(file === undefined ? {} : { from: file }), to }];
  return { change: 'update', ...(isOfMachine ? { machine } : {}), fields };
}
