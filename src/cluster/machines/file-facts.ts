// Parses the facts of facts.sh about files, directories, drop-ins and installed programs.
import type { Records } from '../../core/processes/script.ts';
import { fromBase64 } from '../../core/text.ts';
import { haveSameSettings } from '../../node/containerd/toml-settings.ts';
import type { FileState, MachineFacts, Permissions } from '../../node/facts/facts.ts';
import { CONTAINERD_CONFIG_PATH, WRITTEN_DIR } from '../../node/paths.ts';

type BinaryFacts = Pick<MachineFacts, 'binaries' | 'deletedBinaries' | 'alteredBinaries'>;

export function parseFileFacts(
  of: Records,
): Pick<MachineFacts, 'files' | 'openDirectories' | 'hasOpenVolumes' | 'dropIns'> & BinaryFacts {
  const sums = new Map(of('sum').map(([sum = '', path = '']) => [path, sum]));
  const files = of('stat').map(([mode, mtime = '0', path = '', uid]): [string, FileState] => [
    path,
    { sha256: sums.get(path) ?? '', ...permissionsOf(mode, uid), mtimeMs: Math.round(Number(mtime) * 1000) },
  ]);
  const directories = of('directory').map(([mode, uid, path = '']) => [path, permissionsOf(mode, uid)] as const);
  const dropIns: Record<string, string[]> = {};
  for (const [path = '', key = ''] of of('drop-in')) dropIns[path] = [...new Set([...(dropIns[path] ?? []), key])];
  return {
    files: ignoringFormat(Object.fromEntries(files), of),
    ...(directories.length > 0 && { openDirectories: Object.fromEntries(directories) }),
    ...(of('open-volumes').length > 0 && { hasOpenVolumes: true }),
    ...(of('drop-in').length > 0 && { dropIns }),
    ...parseBinaries(of, sums),
  };
}

/** NVIDIA's toolkit saves containerd's configuration in its own format whenever it adds its drop-in. */
function ignoringFormat(files: MachineFacts['files'], of: Records): MachineFacts['files'] {
  const [written, current] = of('containerd-config').map(([data = '']) => fromBase64(data));
  const [copy, seen] = [files[WRITTEN_DIR + CONTAINERD_CONFIG_PATH], files[CONTAINERD_CONFIG_PATH]];
  if (!(written && current && copy && seen && haveSameSettings(written, current))) return files;
  const { sha256, mtimeMs } = copy;
  return { ...files, [CONTAINERD_CONFIG_PATH]: { ...seen, sha256, mtimeMs, isReformatted: true } };
}

function permissionsOf(mode = '0', uid = '0'): Permissions {
  return { mode: Number.parseInt(mode, 8), ...(Number(uid) > 0 && { owner: Number(uid) }) };
}

/** A deleted binary may still be running. It is reported as not installed, so that it gets reinstalled. */
function parseBinaries(of: Records, sums: ReadonlyMap<string, string>): BinaryFacts {
  const stamp = JSON.parse(fromBase64(of('binaries')[0]?.[0] ?? '') || '{}') as MachineFacts['binaries'];
  const deleted = of('deleted').flat();
  const present = Object.entries(stamp).filter(([path]) => !deleted.includes(path));
  // An interrupted installation has recorded no checksum.
  const altered = present.filter(([path, { sha256 }]) => sha256 && (sums.get(path) ?? sha256) !== sha256);
  return {
    binaries: Object.fromEntries(present),
    ...(deleted.length > 0 && { deletedBinaries: deleted }),
    ...(altered.length > 0 && { alteredBinaries: altered.map(([path]) => path) }),
  };
}
