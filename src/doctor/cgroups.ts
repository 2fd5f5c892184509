// Why a host lacks cgroup controllers, and the fix. For this host and for machines.
import type { CgroupFacts } from '../node/facts/cgroup-facts.ts';

export interface CgroupProblem {
  /** `cgroup v2 without memory: …` */
  readonly what: string;
  readonly fix: string;
}

/** Recent kernels have some controllers only in v2. */
const FORCES_V1 = /^systemd\.unified_cgroup_hierarchy=(0|false|no|off)$/;

/** `reboot`: how to say that the host must reboot. */
export function cgroupProblem({ cgroup, missingCgroups }: CgroupFacts, reboot = 'reboot'): CgroupProblem | undefined {
  if (missingCgroups === undefined) return undefined;
  const { controllers, inV1, kernelArguments, isContainer, bootFile } = missingCgroups;
  const names = controllers.join(', ');
  const problem = (cause: string, fix: string) => ({ what: `cgroup ${cgroup} without ${names}: ${cause}`, fix });
  if (controllers.every((name) => inV1.includes(name))) {
    if (cgroup === 'v1')
      return problem('not mounted', `run as root: ${controllers.map(mount).join(' && ')}; or ${reboot}`);
    const where = isContainer ? " on the container's host" : '';
    return problem('in use by cgroup v1', `disable what mounts these${where}: findmnt -t cgroup; then ${reboot}`);
  }
  const isPi = bootFile?.endsWith('/cmdline.txt') === true;
  // Only Raspberry Pi's kernel knows cgroup_enable. It overrides the cgroup_disable of the firmware.
  const off = controllers.filter((name) => !(isPi && kernelArguments.some((one) => sets(one, 'cgroup_enable', name))));
  const added = off.map((name) => `cgroup_enable=${name}`);
  const disabling = kernelArguments.filter((one) => off.some((name) => sets(one, 'cgroup_disable', name)));
  const culprits = disabling.length > 0 ? disabling : kernelArguments.filter((one) => FORCES_V1.test(one));
  const cause = culprits.length > 0 ? `the kernel was booted with ${culprits.join(' ')}` : 'not enabled in the kernel';
  if (isContainer && culprits.length > 0)
    return problem(
      cause,
      `boot the container's host without ${culprits.join(' ')}; a Raspberry Pi needs ${added.join(' ')} in cmdline.txt`,
    );
  if (isContainer)
    return problem(
      'not available in the container',
      `make the container's host delegate ${names} (Delegate=yes in the unit that starts it); then restart the container`,
    );
  if (culprits.length > 0 || (isPi && added.length > 0))
    return problem(cause, `${editCommandLine(bootFile, culprits, added)}; then ${reboot}`);
  return problem(cause, `install a current kernel of the distribution; then ${reboot}`);
}

const mount = (name: string): string => `mount -t cgroup -o X-mount.mkdir,${name} cgroup /sys/fs/cgroup/${name}`;

const sets = (argument: string, key: string, controller: string): boolean =>
  argument.startsWith(`${key}=`) && argument.split(/[=,]/).includes(controller);

function editCommandLine(file: string | undefined, removed: readonly string[], added: readonly string[]): string {
  // One argument can be the start of another.
  const removals = [...removed].sort((a, b) => b.length - a.length).map((argument) => `s/ *${argument}//g`);
  if (file?.endsWith('/cmdline.txt')) {
    // The firmware reads only the first line.
    const addition = added.length === 0 ? [] : [`1s/[[:space:]]*$/ ${added.join(' ')}/`];
    return `run as root: sed -i '${[...removals, ...addition].join('; ')}' ${file}`;
  }
  if (file?.endsWith('/grubby')) return `run as root: grubby --update-kernel=ALL --remove-args='${removed.join(' ')}'`;
  if (file?.includes('/grub'))
    return `run as root: grep -rl cgroup_ /etc/default/grub* | xargs sed -i '${removals.join('; ')}' && update-grub`;
  return `remove ${removed.join(' ')} from the kernel command line in ${file ?? 'the boot loader'}`;
}
