// Reads the TOML of containerd's configuration, also after another program has saved it.
import { isDeepStrictEqual } from 'node:util';
import { parse } from 'smol-toml';
import { isMap, ownValue } from '../../spec/yaml/values.ts';

/** Ignores comments, order, quoting and empty tables. Invalid TOML differs. */
export function haveSameSettings(written: string, current: string): boolean {
  const [ours, theirs] = [parseToml(written), parseToml(current)];
  return theirs !== undefined && isDeepStrictEqual(new Map(settingsOf(ours)), new Map(settingsOf(theirs)));
}

/** The string at a path of keys, in the output of `containerd config dump`. */
export function stringSetting(text: string, ...path: readonly string[]): string | undefined {
  const value = ownValue(parseToml(text), path);
  return typeof value === 'string' ? value : undefined;
}

function parseToml(text: string): unknown {
  try {
    return parse(text, { integersAsBigInt: true });
  } catch {
    return undefined;
  }
}

function settingsOf(value: unknown, path = ''): (readonly [path: string, value: unknown])[] {
  if (!isMap(value)) return [[path, value]];
  return Object.entries(value).flatMap(([key, child]) => settingsOf(child, path + JSON.stringify(key)));
}
