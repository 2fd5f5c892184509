// What the machines in the backup of a kubeadm cluster say about the cluster.
import { parse } from 'yaml';
import { type SavedMachine, savedFile } from '../backup-archive/machine-files.ts';
import type { OpenArchive } from '../backup-archive/open.ts';
import { etcdPrefixIn } from '../change/recovery/rewind/older-api.ts';
import type { V1Pod } from '../cluster/kube/api-types.ts';
import { QuorateError } from '../core/errors.ts';
import { count } from '../core/terminal/format.ts';
import { machinesWithOwnFiles } from '../node/jobs/machine-files.ts';
import type { ClusterSpec } from '../spec/types.ts';

type Backup = Pick<OpenArchive, 'meta' | 'machines'>;

export const API_SERVER_MANIFEST = 'etc/kubernetes/manifests/kube-apiserver.yaml';

/** The control plane that made the backup: its files are as old as the snapshot. Throws ARCHIVE_DAMAGED. */
export function makerOf({ meta, machines = [] }: Backup): SavedMachine {
  const maker = machines.find(({ name }) => name === meta.machine);
  if (maker !== undefined) return maker;
  throw new QuorateError('ARCHIVE_DAMAGED', `the archive lacks the files of ${meta.machine}, which made it`);
}

export function etcdPrefixOf(backup: Backup): string {
  return etcdPrefixIn(backup.machines && makerOf(backup).layout.components['kube-apiserver']);
}

/** The flags of the backup's API server that decide which kinds and fields it has. */
export function apiSettingsOf(backup: Backup & Pick<OpenArchive, 'files'>): readonly string[] {
  const flags = backup.machines && makerOf(backup).layout.components['kube-apiserver']?.flags;
  const all = flags
    ? [...flags].flatMap(([name, values]) => values.map((value) => `--${name}=${value}`))
    : ownApiServerFlags(backup);
  return all.filter((flag) => /^--(feature-gates|runtime-config.*?|emulat.*?|min-compatibility-version)=/.test(flag));
}

/** Of a cluster that quorate built. */
export function ownApiServerFlags({ files }: Pick<OpenArchive, 'files'>): readonly string[] {
  const pod = parse(Buffer.from(files.get(API_SERVER_MANIFEST) ?? '').toString()) as V1Pod | null;
  return pod?.spec?.containers[0]?.command ?? [];
}

export function usesKms(backup: Backup): boolean {
  const maker = backup.machines && makerOf(backup);
  const text = maker && savedFile(maker, maker.layout.apiServer?.encryptionFile)?.content.toString();
  return /^[^#\n]*\bkms"?\s*:/m.test(text ?? '');
}

/** Files that a component names and that existed, but that the backup lacks. */
export function unsavedFiles(machine: SavedMachine): readonly string[] {
  return machine.layout.files
    .filter(({ kind, path }) => kind === 'file' && savedFile(machine, path) === undefined)
    .map(({ path }) => path);
}

/** Returns the evidence. Throws if the backup lacks a machine of cluster.yaml. */
export function checkSavedMachines(spec: ClusterSpec, { machines = [] }: Backup): string {
  const absent = machinesWithOwnFiles(spec).filter(({ name }) => !machines.some((saved) => saved.name === name));
  if (absent.length > 0) {
    const names = absent.map(({ name }) => name).join(', ');
    throw new Error(`it has none of ${names}; while that machine runs, make a backup: quorate backup save`);
  }
  return machines
    .map((machine) => {
      const files = [...machine.files.values()].filter(({ type }) => type === 'file');
      const left = [...new Set([...machine.skipped, ...unsavedFiles(machine)])];
      const without = left.length === 0 ? '' : `, without ${left.join(', ')}`;
      return `${machine.name}: ${count(files.length, 'file')} of ${machine.savedAt}${without}`;
    })
    .join('; ');
}
