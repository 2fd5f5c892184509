// Merges the settings of cluster.yaml over quorate's defaults.
import type { ExtraArgs } from '../../spec/settings/component-settings.ts';
import type { Flags } from './static-pod.ts';

type Gates = Readonly<Record<string, boolean>>;

/** The flags of a component. Feature gates add to those that quorate sets. */
export function withExtraArgs(own: Flags, extraArgs: ExtraArgs = {}, gates: Gates = {}): Flags {
  const named = Object.entries(gates).map(([name, value]) => `${name}=${value}`);
  const all = [own['feature-gates'], named, extraArgs['feature-gates']].flatMap(listFlagValues);
  // The last value of a gate counts.
  const byName = new Map(all.map((text) => [text.replace(/=.*/, ''), text]));
  return { ...own, ...extraArgs, ...(all.length === 0 ? {} : { 'feature-gates': [...byName.values()].join(',') }) };
}

/** The words of a flag that takes a list: `A,B`, or repeated. */
export function listFlagValues(value: string | readonly string[] | undefined): readonly string[] {
  return [value ?? []].flat().flatMap((text) => text.split(',').map((word) => word.trim()));
}

/** Joins quorate's values and the user's, without duplicates. */
export function mergeFlagValues(own: readonly string[], ...more: readonly (readonly string[])[]): string {
  return [...new Set([...own, ...more.flat()])].join(',');
}
