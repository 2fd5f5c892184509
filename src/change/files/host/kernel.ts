// Applies spec.hostModules and spec.hostSysctls to the running kernel and to the next boot.
import { count } from '../../../core/terminal/format.ts';
import { pathsOf } from '../../../node/catalogue.ts';
import { NO_HOST_FACTS, swapSeparators } from '../../../node/facts/host-facts.ts';
import { hasDrifted, listedSysctls, sysctlConflicts } from '../../../node/host/host-kernel.ts';
import { hostKernel, lateSysctls } from '../../../node/host/kernel-files.ts';
import { reservedSysctls } from '../../../node/host/kernel-settings.ts';
import { hostModulesOn, hostSysctlsOn } from '../../../spec/settings/host-settings.ts';
import type { Step } from '../../plan/step.ts';
import { managedFilesStep } from '../managed-files.ts';
import { componentSteps, type FileGroupInput, fileGroupOf } from '../node-groups.ts';
import { writtenCopyPath } from '../written.ts';
import { changeHost, refused } from './run.ts';

/**
 * The kernel's settings follow `others`: packages bring modules, and a removed key must return to a value that suits
 * the cluster. Later changes come first, because `others` may have failed on the old value. The next boot gets only
 * what the running kernel has accepted. Throws HOST_SETTING_REFUSED.
 */
export function withHostKernelSteps(input: FileGroupInput, others: readonly Step[]): readonly Step[] {
  const conflicts = sysctlConflicts(input.spec, input.machine, input.facts);
  if (conflicts.length > 0) throw refused(input.machine.name, 'apply spec.hostSysctls', conflicts.join('; '));
  const { sysctls, formerSysctls } = input.facts.host ?? NO_HOST_FACTS;
  const modules = moduleSteps(input);
  const lacksNothing = modules.length === 0 && dueSysctls(input).every(([key]) => key in sysctls);
  const steps = [
    ...modules,
    ...sysctlSteps(input),
    ...bootSteps(input),
    ...componentSteps(input, [lateSysctls]),
    ...restoreSteps(input),
  ];
  return lacksNothing && Object.keys(formerSysctls).length > 0 ? [...steps, ...others] : [...others, ...steps];
}

function dueSysctls({ spec, machine, facts }: FileGroupInput): ReturnType<typeof listedSysctls> {
  const host = facts.host ?? NO_HOST_FACTS;
  return listedSysctls(spec, machine).filter((pair) => !(pair[0] in host.formerSysctls) || hasDrifted(host, ...pair));
}

function moduleSteps({ spec, machine, facts }: FileGroupInput): readonly Step[] {
  const missing = hostModulesOn(spec, machine).filter((module) => !facts.host?.loadedModules.includes(module));
  if (missing.length === 0) return [];
  const { name } = machine;
  return [
    {
      id: `${name}/host-modules`,
      lane: name,
      machine: name,
      title: `load ${count(missing.length, 'kernel module')} (${missing.join(', ')})`,
      why: 'in spec.hostModules, and not loaded',
      run: async (ctx, { fleet }) => {
        for (const module of missing)
          await changeHost(ctx, fleet.machine(name), `load the kernel module ${module}`, ['load_module', module]);
      },
    },
  ];
}

function sysctlSteps(input: FileGroupInput): readonly Step[] {
  const { machine, facts } = input;
  const { sysctls } = facts.host ?? NO_HOST_FACTS;
  const due = dueSysctls(input);
  if (due.length === 0) return [];
  const { name } = machine;
  return [
    {
      id: `${name}/host-sysctls`,
      lane: name,
      machine: name,
      title: `set ${count(due.length, 'sysctl')}`,
      why: 'in spec.hostSysctls',
      targets: due.map(([key]) => ({ name: `sysctl ${key}`, from: sysctls[key] })),
      details: due.map(([key, value]) => `${key} = ${value}${sysctls[key] ? ` (running: ${sysctls[key]})` : ''}`),
      run: async (ctx, { fleet }) => {
        const remote = fleet.machine(name);
        for (const [key, value] of due)
          await changeHost(ctx, remote, `set ${key} = ${value}`, ['set_sysctl', swapSeparators(key), value]);
      },
    },
  ];
}

function bootSteps(input: FileGroupInput): readonly Step[] {
  const { machine, facts } = input;
  const group = fileGroupOf(hostKernel, input);
  const paths = pathsOf(hostKernel)
    .filter((path) => path in facts.files || writtenCopyPath(path) in facts.files)
    .filter((path) => !group.files.some((file) => file.path === path));
  return managedFilesStep(machine, facts, paths.length === 0 ? group : { ...group, retired: { units: [], paths } });
}

function restoreSteps({ spec, machine, facts }: FileGroupInput): readonly Step[] {
  const former = Object.entries(facts.host?.formerSysctls ?? {}).filter(
    ([key]) => !hostSysctlsOn(spec, machine).has(key) && !reservedSysctls(spec, machine).has(key),
  );
  if (former.length === 0) return [];
  const { name } = machine;
  return [
    {
      id: `${name}/former-sysctls`,
      lane: name,
      machine: name,
      title: `restore ${count(former.length, 'sysctl')}`,
      why: 'no longer in cluster.yaml',
      details: former.map(([key, value]) => `${key} = ${value}`),
      run: async (ctx, { fleet }) => {
        const remote = fleet.machine(name);
        for (const [key, value] of former) {
          const output = await changeHost(ctx, remote, `restore ${key}`, ['restore_sysctl', swapSeparators(key)]);
          if (!output.startsWith('unrestored')) continue;
          const text = `${name}: the running kernel refuses the former ${key} = ${value}; run: quorate machine reboot ${name}`;
          ctx.emit('warning', { text, isLeftUndone: true });
        }
      },
    },
  ];
}
