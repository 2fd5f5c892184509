// The mode and the owner of a host file whose entry sets none. write_file of host-settings.sh applies them. Pure.
import type { Observation } from '../../../cluster/observed.ts';
import type { HostFacts, HostPath } from '../../../node/facts/host-facts.ts';
import { ORIGINALS_DIR } from '../../../node/paths.ts';
import { modeRisk } from '../../../spec/checks/hosts/host-file-modes.ts';
import { type HostFile, hostFilesOn } from '../../../spec/settings/host-settings.ts';
import type { ClusterSpec, MachineSpec } from '../../../spec/types.ts';
import { refused } from './run.ts';

export type Permissions = Required<Pick<HostFile, 'mode' | 'owner'>>;

interface Place {
  readonly spec: ClusterSpec;
  readonly observed: Observation;
  readonly machine: MachineSpec;
}

const PRIVATE: Permissions = { mode: '0600', owner: 'root:root' };

export const keptPermissionsPath = (path: string): string => `${ORIGINALS_DIR}/permissions${path}`;

const hostOf = ({ observed }: Place, { name }: MachineSpec) => observed.machines[name]?.facts?.host;

/** Undefined unless the path leads to a regular file. */
export function permissionsOf(seen?: HostPath): Permissions | undefined {
  if (seen?.mode === undefined) return undefined;
  return { mode: seen.mode.toString(8).padStart(4, '0'), owner: `${seen.user.at(-1)}:${seen.group.at(-1)}` };
}

/** A written file without kept permissions is new, or from a version that made every file private. */
function defaultsOn(host: HostFacts | undefined, path: string): Permissions {
  const isTakenOver = host?.originals[path] !== undefined;
  return permissionsOf(host?.paths[isTakenOver ? keptPermissionsPath(path) : path]) ?? PRIVATE;
}

/** A file that has replaced its original as a private one may hold a secret, so further machines keep it private. */
export function withPrivacy(place: Place, entry: HostFile): HostFile {
  const { spec, machine } = place;
  if ((entry.mode && entry.owner) || hostOf(place, machine)?.originals[entry.path] !== undefined) return entry;
  const isPrivate = spec.machines.some((other) => {
    const host = hostOf(place, other);
    if (host?.originals[entry.path] !== 'kept' || !hostFilesOn(spec, other).includes(entry)) return false;
    const { mode, owner } = defaultsOn(host, entry.path);
    return mode === PRIVATE.mode && owner === PRIVATE.owner;
  });
  return isPrivate ? { ...entry, mode: entry.mode ?? PRIVATE.mode, owner: entry.owner ?? PRIVATE.owner } : entry;
}

export function wantedPermissions(place: Place, entry: HostFile): Permissions {
  const defaults = defaultsOn(hostOf(place, place.machine), entry.path);
  const { mode = defaults.mode, owner = defaults.owner } = withPrivacy(place, entry);
  return { mode: mode.padStart(4, '0'), owner };
}

/** The cases that only a machine shows; `validate` has the others. Throws HOST_SETTING_REFUSED. */
export function refuseUnreadableHostFiles(spec: ClusterSpec, observed: Observation): void {
  for (const machine of spec.machines) {
    const place = { spec, observed, machine };
    const host = hostOf(place, machine);
    for (const entry of hostFilesOn(spec, machine)) {
      const seen = host?.paths[entry.path];
      // A package may yet bring the original.
      const mayCome = !seen?.type && host?.originals[entry.path] === undefined && spec.hostPackages !== undefined;
      if (entry.mode !== undefined || seen === undefined || mayCome) continue;
      const { mode, owner } = wantedPermissions(place, entry);
      const risk = modeRisk({ path: entry.path, owner }, mode);
      if (risk) throw refused(machine.name, `write ${entry.path}`, risk.why, `in its entry of hostFiles, ${risk.fix}`);
    }
  }
}
