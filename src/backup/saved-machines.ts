// What the machines in the backup of a kubeadm cluster say about the cluster.
import { type SavedMachine, savedFile } from '../backup-archive/machine-files.ts';
import type { OpenArchive } from '../backup-archive/open.ts';
import { QuorateError } from '../core/errors.ts';
import { count } from '../core/terminal/format.ts';
import { machinesWithOwnFiles } from '../node/components/machine-files.ts';
import { flagOf } from '../node/layout.ts';
import type { ClusterSpec } from '../spec/types.ts';

type Backup = Pick<OpenArchive, 'meta' | 'machines'>;

export const DEFAULT_ETCD_PREFIX = '/registry';

/** The control plane that made the backup: its files are as old as the snapshot. Throws ARCHIVE_DAMAGED. */
export function makerOf({ meta, machines = [] }: Backup): SavedMachine {
  const maker = machines.find(({ name }) => name === meta.machine);
  if (maker !== undefined) return maker;
  throw new QuorateError('ARCHIVE_DAMAGED', `the archive lacks the files of ${meta.machine}, which made it`);
}

export function etcdPrefixOf(backup: Backup): string {
  const prefix = backup.machines && flagOf(makerOf(backup).layout.components['kube-apiserver'], 'etcd-prefix');
  return prefix === undefined ? DEFAULT_ETCD_PREFIX : `/${prefix.replace(/^\/|\/$/g, '')}`;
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
