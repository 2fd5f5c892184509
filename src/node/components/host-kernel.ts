// The files from which systemd applies spec.hostSysctls and spec.hostModules at boot.
import { hostModulesOn } from '../../spec/host-settings.ts';
import type { ClusterSpec, MachineSpec } from '../../spec/types.ts';
import { type Component, type NodeInput, PLACEMENTS } from '../component.ts';
import type { MachineFacts } from '../facts.ts';
import { textFile } from '../file.ts';
import { NO_HOST_FACTS } from '../host-facts.ts';
import { listedSysctls } from '../host-kernel.ts';

/** The last file wins, and many hosts have a 99-sysctl.conf. */
const SYSCTLS_PATH = '/etc/sysctl.d/99-zz-quorate-host.conf';
const MODULES_PATH = '/etc/modules-load.d/quorate-host.conf';

export const hostKernel: Component = {
  id: 'host-kernel',
  part: 'host',
  what: 'kernel settings for the next boot',
  about: 'The sysctls and kernel modules that cluster.yaml lists.',
  runsOn: {
    name: `${PLACEMENTS.all.name} that hostSysctls or hostModules select`,
    has: (spec, machine) => listedSysctls(spec, machine).length + hostModulesOn(spec, machine).length > 0,
  },
  files: [
    textFile(SYSCTLS_PATH, sysctlsFile),
    textFile(MODULES_PATH, ({ spec, machine }) => fileOf('hostModules', hostModulesOn(spec, machine))),
  ],
  drift,
  change: 'in place',
};

function sysctlsFile({ spec, machine }: NodeInput): string | undefined {
  const lines = listedSysctls(spec, machine).map(([key, value]) => `${key} = ${value}`);
  return fileOf('hostSysctls', lines);
}

function fileOf(field: string, lines: readonly string[]): string | undefined {
  return lines.length === 0 ? undefined : `# Written by quorate from ${field} in cluster.yaml.\n${lines.join('\n')}\n`;
}

/** Settings that `up` has never applied are no fault of the machine. */
function drift(spec: ClusterSpec, machine: MachineSpec, facts: MachineFacts): readonly string[] {
  const { sysctls, formerSysctls, loadedModules } = facts.host ?? NO_HOST_FACTS;
  const changed = listedSysctls(spec, machine).filter(([key, value]) => key in formerSysctls && sysctls[key] !== value);
  const modules = MODULES_PATH in facts.files ? hostModulesOn(spec, machine) : [];
  return [
    ...changed.map(([key, value]) => `${key} is ${sysctls[key] ?? 'missing'} instead of ${value}`),
    ...modules.filter((name) => !loadedModules.includes(name)).map((name) => `kernel module ${name} is not loaded`),
  ];
}
