// Finds configuration that works now but will break at the machine's next reboot.

import { join, relative } from 'node:path/posix';
import { abbreviateNames, shellJoin, shellQuote } from '../../../core/text.ts';
import { componentsOn, pathsOf } from '../../../node/catalogue.ts';
import { damagedBinaries, type MachineFacts } from '../../../node/facts/facts.ts';
import { kernelModules, SYSCTL_PATH, wantedSysctls } from '../../../node/host/kernel-settings.ts';
import { appliesIn, type OfPart } from '../../../spec/owners.ts';
import { type ClusterSpec, isNode, type MachineSpec } from '../../../spec/types.ts';
import { type NextStep, onMachines } from '../../advice/next-step.ts';
import type { Finding } from '../../findings/finding.ts';
import { alteredFiles } from '../../findings/machine.ts';
import { WORKING_DIRECTORIES } from '../../machines/kernel-facts.ts';
import type { ConfigLine, FstabEntry, Mount, NextBoot } from '../../machines/next-boot.ts';
import type { Observation } from '../../observed.ts';

export interface BootRisk {
  readonly what: string;
  /** A command of quorate, or argv for the machine. Absent where a person has to decide. */
  readonly fix?: string | readonly string[];
  readonly fixKind?: NextStep['kind'];
}

export interface BootRiskInput {
  readonly spec: ClusterSpec;
  readonly machine: MachineSpec;
  readonly facts: MachineFacts;
  readonly boot: NextBoot;
}

type BootCheck = (machine: BootRiskInput) => readonly BootRisk[];

const commentOut = ({ file, number }: ConfigLine) => ['sed', '-i', '--follow-symlinks', `${number}s/^/#/`, file];

/** Components read their files only at startup, so a change takes effect at the next boot. */
const changedFiles: BootCheck = ({ spec, machine, facts }) => {
  const { files } = facts;
  const hostFiles = Object.keys(facts.host?.originals ?? {});
  const changed = alteredFiles(facts, [...componentsOn(spec, machine).flatMap(pathsOf), ...hostFiles]);
  return [...damagedBinaries(facts), ...changed].map((path) =>
    path in files
      ? { what: `${path} was changed by hand, and the next boot uses it`, fix: 'quorate plan', fixKind: 'inspect' }
      : { what: `${path} was deleted, and the next boot needs it`, fix: 'quorate up' },
  );
};

/** These need no line of quorate's until another file sets them. */
const KERNEL_DEFAULTS: Readonly<Record<string, string>> = { 'net.ipv4.conf.all.rp_filter': '0' };

/** quorate-network.service sets sysctls last at boot, but a package upgrade can apply all files again. */
const overriddenSysctls: BootCheck = ({ spec, machine, boot }) => {
  const last = new Map(
    boot.sysctls.map((line) => {
      const [key = '', value = ''] = line.text.split('=').map((part) => part.trim());
      return [key.replace(/^-/, '').replaceAll('/', '.'), { line, value }];
    }),
  );
  const wanted = Object.entries(wantedSysctls(spec, machine));
  const own = boot.sysctls.filter(({ file }) => file === SYSCTL_PATH);
  const unset = wanted
    .filter(([key, value]) => last.has(key) || KERNEL_DEFAULTS[key] !== value)
    .filter(([key, value]) => !own.some(({ text }) => text.endsWith(`${key} = ${value}`)));
  if (unset.length > 0)
    return [{ what: `the next boot does not set ${unset.map(([key]) => key).join(', ')}`, fix: 'quorate up' }];
  return wanted.flatMap(([key, needed]) => {
    const { line, value } = last.get(key) ?? {};
    if (line === undefined || value === needed) return [];
    return [{ what: `${line.file} overrides ${key} = ${needed} with ${value}`, fix: commentOut(line) }];
  });
};

const blockedModules: BootCheck = ({ spec, machine, boot }) =>
  boot.modprobe.flatMap((line) => {
    const [verb, name = '', command = ''] = line.text.split(' ');
    const isBlocked = verb === 'blacklist' || /(^|\/)(true|false)$/.test(command);
    if (!isBlocked || !kernelModules(spec, machine).includes(name.replaceAll('-', '_'))) return [];
    return [{ what: `${line.file} keeps the kernel module ${name} from loading at boot`, fix: commentOut(line) }];
  });

/** quorate's kubelets accept swap unless cluster.yaml says otherwise. */
const refusedSwap: BootCheck = ({ spec, machine, boot }) => {
  if (!isNode(machine) || (machine.kubelet?.failSwapOn ?? spec.kubelet?.failSwapOn) !== true) return [];
  const what = 'turns swap on at boot, and with failSwapOn the kubelet then exits';
  return [
    ...boot.fstab.flatMap((line) =>
      line.type === 'swap' ? { what: `/etc/fstab ${what}`, fix: commentOut(line) } : [],
    ),
    ...boot.swapUnits.map((unit) => ({ what: `${unit} ${what}`, fix: ['systemctl', 'disable', unit] })),
  ];
};

const isWithin = (path: string, directory: string): boolean => !relative(directory, path).startsWith('..');

/** The cluster's directories on a disk, except logs and working directories, whose loss does no harm. */
function dataOn({ path, otherPaths = [] }: MachineFacts['disks'][number]): readonly string[] {
  return [path, ...otherPaths].filter((one) => !isWithin(one, '/var/log') && !WORKING_DIRECTORIES.includes(one));
}

const transientMounts: BootCheck = ({ facts, boot }) =>
  facts.disks.flatMap((disk): readonly BootRisk[] => {
    const data = dataOn(disk);
    const mount = boot.mounts.findLast(({ target }) => target === disk.mountPoint);
    if (mount === undefined || data.length === 0) return [];
    if (['tmpfs', 'ramfs'].includes(mount.type))
      return [{ what: `${data.join(', ')} is in memory (${mount.type}), and a reboot empties it` }];
    const origin = originOf(mount, boot);
    // fstab may name a link to the mount point.
    const lost = [
      ...(origin && !isMountedAtBoot(origin, [], boot) ? [origin] : []),
      ...(isMountedAtBoot(mount, [disk.path], boot) ? [] : [mount]),
    ];
    return lost.map((one) => ({
      what: `${one.target} is mounted, but not in /etc/fstab: after the next boot, data is missing from ${data.join(', ')}`,
      ...addToFstab(one, originOf(one, boot)),
    }));
  });

/** For a bind mount, the mount that contains its source. */
function originOf(mount: Mount, { mounts }: NextBoot): Mount | undefined {
  const earlier = mounts.slice(0, mounts.indexOf(mount));
  return earlier.find(({ device, root }) => device === mount.device && isWithin(mount.root, root));
}

function isMountedAtBoot(mount: Mount, aliases: readonly string[], boot: NextBoot): boolean {
  const { target, type } = mount;
  const isAlone = boot.mounts.filter((other) => other.target === target).length === 1;
  // A container's manager mounts its disks, and ZFS mounts its own datasets.
  const isGiven = boot.isContainer && isAlone && originOf(mount, boot) === undefined;
  const listed = [...boot.fstab.map((entry) => entry.target), ...boot.mountUnits];
  return target === '/' || type === 'zfs' || isGiven || [target, ...aliases].some((path) => listed.includes(path));
}

/** A missing disk does not stop the boot, and a present disk is mounted before services start. */
const OPTIONS = 'nofail,x-systemd.before=local-fs.target';

/** Only for disks and bind mounts: others need options that their mount does not show. */
function addToFstab({ source, root, target, type }: Mount, origin: Mount | undefined): Pick<BootRisk, 'fix'> {
  const escaped = (path: string) => path.replaceAll(' ', '\\040');
  const append = (words: string) => ({ fix: ['sh', '-c', `printf '\\n%s\\n' ${words} >> /etc/fstab`] });
  if (origin !== undefined) {
    const directory = join(origin.target, relative(origin.root, root));
    return append(shellQuote(`${escaped(directory)} ${escaped(target)} none bind,${OPTIONS} 0 0`));
  }
  if (!/^\/dev\/(?!loop|z?ram)/.test(source) || root !== '/') return {};
  const uuid = `"UUID=$(${shellJoin(['blkid', '-s', 'UUID', '-o', 'value', source])})"`;
  return append(`${uuid}${shellQuote(` ${escaped(target)} ${type} ${OPTIONS} 0 2`)}`);
}

/** The disk may hold the real data or old data, so no command is safe. */
const pendingMounts: BootCheck = ({ facts, boot }) => {
  const data = facts.disks.flatMap(dataOn);
  const isMounted = (path: string) => boot.mounts.some(({ target }) => target === path);
  const isLink = (path: string) => facts.disks.some((disk) => disk.path === path && !isWithin(path, disk.mountPoint));
  return [...boot.fstab.map(({ target }) => target), ...boot.mountUnits]
    .filter((path) => path.startsWith('/') && !isMounted(path) && !isLink(path))
    .filter((path) => data.some((directory) => isWithin(directory, path)))
    .map((path) => ({ what: `${path} is not mounted, and the next boot mounts it over the existing data` }));
};

/** Undefined if the source is not a block device, and for labels that udev escapes. */
function devicePath({ source }: FstabEntry): string | undefined {
  const [, tag, value] = /^(UUID|PARTUUID|LABEL)="?([\w-]+)"?$/.exec(source) ?? [];
  return tag ? `/dev/disk/by-${tag.toLowerCase()}/${value}` : source.startsWith('/dev/') ? source : undefined;
}

const missingDevices: BootCheck = ({ facts, boot }) =>
  boot.fstab.flatMap((entry) => {
    const { target, type, options, source } = entry;
    const path = devicePath(entry);
    const isNeeded = !boot.isContainer && type !== 'swap' && target !== '/' && !options.includes('nofail');
    if (!isNeeded || path === undefined || boot.devices.includes(path)) return [];
    const what = `/etc/fstab needs ${source} for ${target}, which is missing: the next boot ends in emergency mode`;
    const hasData = facts.disks.flatMap(dataOn).some((directory) => isWithin(directory, target));
    return [{ what, ...(hasData ? {} : { fix: commentOut(entry) }) }];
  });

const stoppedFirewalls: BootCheck = ({ boot }) =>
  boot.stoppedFirewalls.map((unit) => ({
    what: `the rules of ${unit} are not loaded, and the next boot loads them: they may block the cluster's ports`,
    fix: ['systemctl', 'disable', unit],
  }));

const RESOLVED = 'systemd-resolved.service';

/** While systemd-resolved runs, the kubelet is configured to read its resolv.conf. */
const transientResolver: BootCheck = ({ machine, facts: { units } }) =>
  isNode(machine) && units[RESOLVED]?.active && !units[RESOLVED].enabled
    ? [{ what: `${RESOLVED} is not enabled, and no pod starts without it`, fix: ['systemctl', 'enable', RESOLVED] }]
    : [];

const CHECKS: readonly (OfPart & { readonly check: BootCheck })[] = [
  { check: transientMounts },
  { check: pendingMounts },
  { check: missingDevices },
  { check: changedFiles },
  { check: overriddenSysctls, part: 'host' },
  { check: blockedModules },
  { check: refusedSwap },
  { check: stoppedFirewalls },
  { check: transientResolver },
];

export function bootRisks(machine: BootRiskInput): readonly BootRisk[] {
  return CHECKS.filter(appliesIn(machine.spec)).flatMap(({ check }) => check(machine));
}

/** Machines with the same risk share one note, and its command fixes them all. */
export function bootNotes(spec: ClusterSpec, { machines }: Observation): readonly Finding[] {
  const found = spec.machines.flatMap((machine) => {
    const { facts, boot } = machines[machine.name] ?? {};
    if (facts === undefined || (facts.cluster ?? facts.adopted) === undefined || boot === undefined) return [];
    const risks: readonly BootRisk[] =
      boot === null ? [{ what: 'cannot check the boot configuration' }] : bootRisks({ spec, machine, facts, boot });
    return risks.map((risk) => ({ ...risk, name: machine.name }));
  });
  const namesOf = (some: Readonly<typeof found>) => [...new Set(some.map(({ name }) => name))];
  return [...Map.groupBy(found, ({ what }) => what)].map(([what, risks]) => {
    // A line's number or a disk's name can differ between machines.
    const commands = [...Map.groupBy(risks, ({ fix }) => JSON.stringify(fix)).values()].flatMap((same) => {
      const fix = same[0]?.fix ?? [];
      return typeof fix === 'string' ? fix : fix.length === 0 ? [] : onMachines(namesOf(same), ...fix);
    });
    const kind = risks[0]?.fixKind;
    return {
      id: 'next-boot',
      severity: 'risk',
      title: `${abbreviateNames(namesOf(risks))}: ${what}`,
      ...(commands.length > 0 && { command: commands.join(' && ') }),
      ...(kind && { kind }),
      more: 'docs/runbooks/next-boot.md',
    };
  });
}
