// How a machine differs from spec.hostFiles. No text here has a file's content or digest. Pure.
import { dirname } from 'node:path/posix';
import type { HostFileContent } from '../../../cluster/named-files/host-files.ts';
import { isContainerdDropIn } from '../../../node/containerd/containerd.ts';
import { registries } from '../../../node/containerd/registries.ts';
import { isUnitUnread, type MachineFacts } from '../../../node/facts/facts.ts';
import type { HostPath } from '../../../node/facts/host-facts.ts';
import { CONTAINERD_CONFIG_PATH } from '../../../node/paths.ts';
import { type HostFile, hostFilesOn } from '../../../spec/settings/host-settings.ts';
import type { FileGroupInput } from '../node-groups.ts';
import { writtenCopyPath } from '../written.ts';
import { type Permissions, permissionsOf, wantedPermissions, withPrivacy } from './permissions.ts';

/** `holder`: the machine whose copy stands in for content that this host lacks. */
export type Content = HostFileContent | { readonly holder: string; readonly sha256: string };

export type MachineInCluster = Pick<FileGroupInput, 'spec' | 'observed' | 'machine'>;

export interface HostFileChange {
  readonly path: string;
  readonly why: string;
  /** Absent: the original returns. */
  readonly wanted?: { readonly entry: HostFile; readonly content: Content };
  readonly isChangedByHand?: boolean;
  /** It replaces a file that everyone can read by one that only its owner can. */
  readonly hidesOriginal?: boolean;
}

/** Removals come first, because a new file may need the path of an old one as its directory. */
export function hostFileChanges(input: FileGroupInput): readonly HostFileChange[] {
  const entries = hostFilesOn(input.spec, input.machine);
  const removals = Object.entries(input.facts.host?.originals ?? {})
    .filter(([path]) => !entries.some((entry) => entry.path === path))
    .map(([path, original]) => ({
      path,
      why: `no longer in cluster.yaml; ${original === 'kept' ? 'the original returns' : 'it is deleted'}`,
    }));
  return [...removals, ...entries.flatMap((entry) => changeOf(input, entry) ?? [])];
}

/** True for a drop-in of a running containerd: it changes one drained node at a time, with a rollback. */
export function isRolled({ units, files }: MachineFacts, { path }: HostFileChange): boolean {
  const unit = units['containerd.service'];
  const isRunning = unit?.active === true || isUnitUnread(unit);
  return isContainerdDropIn(path) && isRunning && writtenCopyPath(CONTAINERD_CONFIG_PATH) in files;
}

/** Why the file cannot be written. */
export function obstacleTo({ spec, facts }: FileGroupInput, { path, wanted }: HostFileChange): string | undefined {
  const { host, files } = facts;
  if (wanted && registries.chosen?.files(spec).some((file) => file.path === path))
    return 'quorate writes it for spec.registries';
  const isOfRegistry = registries.chosen?.places.some((place) => path.startsWith(place));
  // quorate's file would be kept as the original, with its credentials.
  if (isOfRegistry && writtenCopyPath(path) in files && host?.originals[path] === undefined)
    return 'quorate has written it for spec.registries; first run quorate up without this entry, which deletes the file';
  const seen = host?.paths[path];
  if (seen === undefined) return undefined;
  if (seen.directory !== dirname(path))
    return `a symbolic link leads from ${dirname(path)} to ${seen.directory}; name that directory instead`;
  return ['', 'f', 'l'].includes(seen.type) ? undefined : 'it is not a regular file';
}

function changeOf(input: FileGroupInput, entry: HostFile): HostFileChange | undefined {
  const { path } = entry;
  const { files, host } = input.facts;
  const content = contentOf(input, entry);
  const change = { path, wanted: { entry: withPrivacy(input, entry), content } };
  const [seen, written] = [files[path], files[writtenCopyPath(path)]];
  const present = host?.paths[path];
  const wanted = wantedPermissions(input, entry);
  const permissions = present ? permissionChanges(present, wanted) : [];
  const why = (...reasons: readonly string[]) => [...reasons, ...permissions].join('; ');
  if (written === undefined || host?.originals[path] === undefined) {
    if (!present?.type) return { ...change, why: 'not present yet' };
    const hidesOriginal = ((present.mode ?? 0) & 0o004) !== 0 && (Number.parseInt(wanted.mode, 8) & 0o044) === 0;
    return { ...change, why: why('replaces a file; the original is kept'), hidesOriginal };
  }
  const sha256 = 'sha256' in content ? content.sha256 : undefined;
  if (seen === undefined || ![written.sha256, sha256].includes(seen.sha256))
    return { ...change, why: why('changed by hand, and reverted'), isChangedByHand: true };
  if (written.sha256 !== sha256) return { ...change, why: why('has new content') };
  return permissions.length === 0 ? undefined : { ...change, why: why() };
}

function permissionChanges(present: HostPath, wanted: Permissions): readonly string[] {
  const now = permissionsOf(present);
  if (now === undefined) return [];
  return [
    ...(now.mode === wanted.mode ? [] : [`mode changes from ${now.mode} to ${wanted.mode}`]),
    ...(hasOwner(present, wanted) ? [] : [`owner changes from ${now.owner} to ${wanted.owner}`]),
  ];
}

/** True without an owner: the machine has the one that the file keeps. */
export function hasOwner({ user, group }: HostPath, { owner }: Pick<HostFile, 'owner'>): boolean {
  if (owner === undefined) return true;
  const [wantedUser = '', wantedGroup = ''] = owner.split(':');
  return user.includes(wantedUser) && group.includes(wantedGroup);
}

/** Without the content, a machine keeps its own. A new one gets that of the entry's other machines, if they agree. */
export function contentOf({ spec, observed, machine }: MachineInCluster, entry: HostFile): Content {
  const content = observed.hostFiles?.get(spec.hostFiles?.indexOf(entry) ?? -1) ?? { problem: 'it was not read' };
  if (!('problem' in content)) return content;
  const copies = spec.machines.flatMap((other) => {
    const copy = observed.machines[other.name]?.facts?.files[writtenCopyPath(entry.path)];
    return copy && hostFilesOn(spec, other).includes(entry) ? { holder: other.name, sha256: copy.sha256 } : [];
  });
  const own = copies.find(({ holder }) => holder === machine.name);
  if (own !== undefined) return own;
  const [first] = copies;
  if (first === undefined) return { problem: `${content.problem}, and no machine has a copy` };
  const isAgreed = copies.every(({ sha256 }) => sha256 === first.sha256);
  return isAgreed ? first : { problem: `${content.problem}, and the copies on other machines differ` };
}
