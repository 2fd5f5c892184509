// The files from which systemd applies spec.hostSysctls and spec.hostModules at boot.
import { hostModulesOn } from '../../spec/settings/host-settings.ts';
import type { ClusterSpec, MachineSpec } from '../../spec/types.ts';
import { type Component, type NodeInput, PLACEMENTS, unitPath } from '../component.ts';
import type { MachineFacts } from '../facts/facts.ts';
import { type HostFacts, NO_HOST_FACTS } from '../facts/host-facts.ts';
import { scriptFile, textFile } from '../file.ts';
import { SCRIPTS_DIR } from '../paths.ts';
import { renderScript } from '../scripts/script.ts';
import { hasDrifted, listedSysctls } from './host-kernel.ts';
import lateScript from './late-sysctls.sh';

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

const LATE_UNIT = 'quorate-host-sysctls.service';
const LATE_SCRIPT_PATH = `${SCRIPTS_DIR}/host-sysctls`;

/** No sandbox: which capabilities a key needs is up to the kernel. */
const LATE_SERVICE = `[Unit]
Description=quorate: apply hostSysctls again after the boot

[Service]
ExecStart=${LATE_SCRIPT_PATH}
RemainAfterExit=yes
MemoryMax=32M

[Install]
WantedBy=multi-user.target
`;

export const lateSysctls: Component = {
  id: 'late-sysctls',
  part: 'host',
  what: 'the service that applies sysctls after a boot',
  about: 'Sets the sysctls of cluster.yaml that a service has overwritten during the boot, or that appear only later.',
  runsOn: {
    name: `${PLACEMENTS.all.name} that hostSysctls selects`,
    has: (spec, machine) => listedSysctls(spec, machine).length > 0,
  },
  files: [
    scriptFile(LATE_SCRIPT_PATH, () => renderScript(lateScript, { SYSCTLS_PATH }), { restarts: LATE_UNIT }),
    textFile(unitPath(LATE_UNIT), () => LATE_SERVICE),
  ],
  units: [LATE_UNIT],
  change: 'in place',
  retires: true,
  isAuxiliary: true,
};

function sysctlsFile({ spec, machine }: NodeInput): string | undefined {
  const lines = listedSysctls(spec, machine).map(([key, value]) => `${key} = ${value}`);
  return fileOf('hostSysctls', lines);
}

function fileOf(field: string, lines: readonly string[]): string | undefined {
  return lines.length === 0 ? undefined : `# Written by quorate from ${field} in cluster.yaml.\n${lines.join('\n')}\n`;
}

const OF_APPORT = ['fs.suid_dumpable', 'kernel.core_pattern', 'kernel.core_pipe_limit'];

function causeOf(key: string, sysctls: HostFacts['sysctls']): string {
  if (!(key in sysctls)) return ' (its kernel module is not loaded: list that in spec.hostModules)';
  return OF_APPORT.includes(key) ? ' (apport, if it is installed, sets it whenever it starts)' : '';
}

/** Settings that `up` has never applied are no fault of the machine. */
function drift(spec: ClusterSpec, machine: MachineSpec, facts: MachineFacts): readonly string[] {
  const host = facts.host ?? NO_HOST_FACTS;
  const { sysctls, formerSysctls, loadedModules } = host;
  const changed = listedSysctls(spec, machine).filter((pair) => pair[0] in formerSysctls && hasDrifted(host, ...pair));
  const modules = MODULES_PATH in facts.files ? hostModulesOn(spec, machine) : [];
  return [
    ...changed.map(
      ([key, value]) => `${key} is ${sysctls[key] ?? 'missing'} instead of ${value}${causeOf(key, sysctls)}`,
    ),
    ...modules.filter((name) => !loadedModules.includes(name)).map((name) => `kernel module ${name} is not loaded`),
  ];
}
