// What the components of each Kubernetes minor accept: flags, feature gates and configuration types. table.json is
// generated from their source code (scripts/upstream/generate.ts).
import { parseVersion } from '../versions/versions.ts';
import table from './table.json' with { type: 'json' };

/** Value type by name, with a range of minor versions if not in all: `int`, `int 35-`, `text -35, int 36-`. */
export type Entries = Readonly<Record<string, string>>;

export interface UpstreamTable {
  readonly minors: readonly number[];
  /** By component. */
  readonly flags: Readonly<Record<string, Entries>>;
  /** free: can be switched. on, off: locked. */
  readonly gates: { readonly kubernetes: Entries; readonly etcd: Entries };
  readonly admissionPlugins: Entries;
  /** Fields by type. A kind may be the name of another type or of an enumeration. */
  readonly types: Readonly<Record<string, Entries>>;
  readonly enums: Readonly<Record<string, Entries>>;
}

export const UPSTREAM: UpstreamTable = table;

const OLDEST = Math.min(...UPSTREAM.minors);
export const NEWEST_MINOR: number = Math.max(...UPSTREAM.minors);

/** The minor version whose entries apply. Versions newer than the table use its newest entries. */
export function minorOf(kubernetesVersion: string | null | undefined): number {
  const minor = parseVersion(kubernetesVersion ?? '')?.minor ?? NEWEST_MINOR;
  return Math.min(Math.max(minor, OLDEST), NEWEST_MINOR);
}

/** The entry for a name in a minor version, or the reason why there is no entry. */
export interface LookupResult {
  readonly kind?: string;
  /** `exists since v1.37`, `was removed in v1.36` */
  readonly absence?: string;
}

export function findEntry(entries: Entries | undefined, name: string, minor: number): LookupResult {
  const text = entries !== undefined && Object.hasOwn(entries, name) ? entries[name] : undefined;
  const spans = (text ?? '').split(', ').map(spanOf);
  const current = spans.find(({ from, to }) => from <= minor && minor <= to);
  if (text === undefined || current !== undefined) return current?.kind ? { kind: current.kind } : {};
  const later = spans.find(({ from }) => from > minor);
  if (later !== undefined) return { absence: `exists since v1.${later.from}` };
  return { absence: `was removed in v1.${(spans.at(-1)?.to ?? 0) + 1}` };
}

/** `list int 35-36` */
function spanOf(text: string): { readonly kind: string; readonly from: number; readonly to: number } {
  const [, kind = '', from = '', to = ''] = /^(.*?)(?: (\d*)-(\d*))?$/.exec(text) ?? [];
  return { kind, from: from === '' ? OLDEST : Number(from), to: to === '' ? NEWEST_MINOR : Number(to) };
}

export function namesIn(entries: Entries | undefined, minor: number): readonly string[] {
  return Object.keys(entries ?? {}).filter((name) => findEntry(entries, name, minor).kind !== undefined);
}
