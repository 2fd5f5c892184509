// What a machine has of spec.hostFiles, spec.hostSysctls and spec.hostModules (scripts/lib/host-facts.sh).
import { type Rows, recordsOf } from '../../core/processes/script.ts';
import {
  type HostSettings,
  hostFilesOn,
  hostModulesOn,
  hostSysctlsOn,
  sysctlValue,
} from '../../spec/settings/host-settings.ts';
import type { MachineSpec } from '../../spec/types.ts';

export interface HostPath {
  /** As find prints it: f, l, d. Empty if nothing is there. */
  readonly type: string;
  /** Its directory, with links resolved. */
  readonly directory: string;
  /** Both by ID and by name. */
  readonly user: readonly string[];
  readonly group: readonly string[];
  readonly mode?: number;
}

export interface HostFacts {
  /** The files that quorate has taken over: whether an original is kept, or there was none. */
  readonly originals: Readonly<Record<string, 'kept' | 'absent'>>;
  readonly paths: Readonly<Record<string, HostPath>>;
  /** Running values. A key that the kernel lacks is absent. */
  readonly sysctls: Readonly<Record<string, string>>;
  /** The values before quorate first set them. */
  readonly formerSysctls: Readonly<Record<string, string>>;
  readonly loadedModules: readonly string[];
  readonly isContainer: boolean;
}

export const NO_HOST_FACTS: HostFacts = {
  originals: {},
  paths: {},
  sysctls: {},
  formerSysctls: {},
  loadedModules: [],
  isContainer: false,
};

/** Turns a sysctl's key into its path below /proc/sys, and back. */
export function swapSeparators(key: string): string {
  return key.replace(/[./]/g, (separator) => (separator === '.' ? '/' : '.'));
}

/** The variables that tell the script what to read. */
export function hostFactsRequest(spec: HostSettings, machine: MachineSpec): Readonly<Record<string, string>> {
  const lists = Object.entries({
    LISTED_FILES: hostFilesOn(spec, machine).map(({ path }) => path),
    LISTED_SYSCTLS: [...hostSysctlsOn(spec, machine).keys()].map(swapSeparators),
    LISTED_MODULES: hostModulesOn(spec, machine),
  });
  return Object.fromEntries(lists.filter(([, list]) => list.length > 0).map(([name, list]) => [name, list.join(' ')]));
}

export function parseHostFacts(records: Rows): { readonly host?: HostFacts } {
  if (records.length === 0) return {};
  const of = recordsOf(records);
  const values = (kind: string): Record<string, string> =>
    Object.fromEntries(of(kind).map(([path = '', ...words]) => [swapSeparators(path), sysctlValue(words.join(' '))]));
  const paths = of('path').map(([path = '', directory = '', type = '', ...owner]): [string, HostPath] => [
    path,
    {
      type,
      directory,
      user: owner.slice(0, 2),
      group: owner.slice(2, 4),
      ...(owner[4] && { mode: Number.parseInt(owner[4], 8) }),
    },
  ]);
  return {
    host: {
      originals: Object.fromEntries(of('original')),
      paths: Object.fromEntries(paths),
      sysctls: values('sysctl'),
      formerSysctls: values('former'),
      loadedModules: of('module').flat(),
      isContainer: of('container').length > 0,
    },
  };
}
