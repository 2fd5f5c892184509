// Settings of Kubernetes' own components, as all other code reads them.
import type { SpecField } from '../schema.ts';

/** Flags by name, without dashes. A list repeats the flag. */
export type ExtraArgs = Readonly<Record<string, string | readonly string[]>>;

/** Fields of a configuration type of Kubernetes, as upstream spells them. */
export type ConfigFields = Readonly<Record<string, unknown>>;

export type ExtraVolume = NonNullable<SpecField<'apiServer'>['extraVolumes']>[number];

export type WithStringArgs<Section> = Omit<Section, 'extraArgs'> & { readonly extraArgs?: ExtraArgs };

/** Absent fields were not written: the component then runs as quorate sets it up. */
export interface ComponentSettings {
  readonly apiServer?: WithStringArgs<SpecField<'apiServer'>>;
  readonly controllerManager?: WithStringArgs<SpecField<'controllerManager'>>;
  readonly scheduler?: WithStringArgs<SpecField<'scheduler'>>;
}

export function withStringArgs<Section extends { readonly extraArgs?: ConfigFields }>(
  section: Section,
): WithStringArgs<Section> {
  return { ...section, extraArgs: stringifyArgs(section.extraArgs) };
}

/** cluster.yaml may have numbers and booleans as values of flags. */
function stringifyArgs(args: Readonly<Record<string, unknown>> | undefined): ExtraArgs | undefined {
  if (args === undefined) return undefined;
  const textOf = (value: unknown) => (Array.isArray(value) ? value.map(String) : String(value));
  return Object.fromEntries(Object.entries(args).map(([name, value]) => [name, textOf(value)]));
}
