// Each field of the schema survives the export into backups, and `render rke2` uses it or names it.
import { expect, it } from 'vitest';
import { rke2Config, rke2Machines } from '../../../src/rke2/config.ts';
import { installSteps } from '../../../src/rke2/steps.ts';
import { unrenderedSettings } from '../../../src/rke2/unrendered-settings.ts';
import { clusterFileText } from '../../../src/spec/export.ts';
import { type JsonSchema, schemaAt } from '../../../src/spec/json-schema.ts';
import { parseSpec } from '../../../src/spec/load.ts';
import { formerValuesOf, withFields } from '../../../src/spec/omitted-fields.ts';
import { machine as machineSchema } from '../../../src/spec/schema/machine.ts';
import { fieldsWith } from '../../../src/spec/schema/notes.ts';
import { specSchema } from '../../../src/spec/schema.ts';
import type { ClusterSpec } from '../../../src/spec/types.ts';
import { type Fields, nestAtPath } from '../../../src/spec/yaml/values.ts';
import { clusterWith, problemsOf } from '../../helpers/spec/follow-fix.ts';

function examplesOf(schema: JsonSchema | undefined, path: readonly string[]): readonly (readonly [string, Fields])[] {
  return Object.entries(schema?.properties ?? {}).flatMap(([name, field]) => [
    ...(field.examples ?? []).map(
      (example) => [[...path, name].join('.'), nestAtPath([...path, name], example)] as const,
    ),
    ...examplesOf(field, [...path, name]),
  ]);
}

/** With the newer defaults off, as for RKE2, so that their examples make a difference. */
const specOf = (file: Fields) => parseSpec(JSON.stringify(withFields(file, formerValuesOf(file)))).spec;
const plain = specOf(clusterWith({}));
/** Those examples that are valid alone, and differ from the default. */
const CHANGED = [
  ...examplesOf(schemaAt(['spec']), []).map(([name, fields]) => [name, clusterWith(fields)] as const),
  ...examplesOf(schemaAt(['spec', 'machines', 0]), []).map(
    ([name, own]) => [`machines[].${name}`, clusterWith({}, own)] as const,
  ),
]
  .filter(([, file]) => problemsOf(file).every(({ kind }) => kind === 'warning'))
  .map(([name, file]) => [name, specOf(file)] as const)
  .filter(([, spec]) => JSON.stringify(spec) !== JSON.stringify(plain));

it("the export has every field, but the command and the fence devices for the operator's host", () => {
  expect(CHANGED.length).toBeGreaterThan(40);
  for (const [name, spec] of CHANGED)
    expect(parseSpec(clusterFileText(spec)).spec, name).toEqual({
      ...spec,
      powerOffCommand: undefined,
      fencing: spec.fencing?.devices ? undefined : spec.fencing,
    });
});

it('render rke2 uses or names every field, but those whose note says that it ignores them', () => {
  const rendered = (spec: ClusterSpec) => {
    const machines = rke2Machines(spec, []);
    const steps = installSteps(spec, machines, { directory: 'out', isNew: true });
    return JSON.stringify([machines.map((machine) => rke2Config(spec, machine)), steps, unrenderedSettings(spec)]);
  };
  const ignored = CHANGED.filter(([, spec]) => rendered(spec) === rendered(plain)).map(([name]) => name);
  const noted = [
    ...fieldsWith('rke2', specSchema),
    ...fieldsWith('rke2', machineSchema).map((field) => ({ ...field, path: ['machines[]', ...field.path] })),
  ].flatMap(({ path, rke2 }) => (rke2 === 'ignored' ? [path.join('.')] : []));
  expect(ignored.filter((name) => !noted.some((path) => `${name}.`.startsWith(`${path}.`)))).toEqual([]);
});
