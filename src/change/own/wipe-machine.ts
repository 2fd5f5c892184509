// Removes a cluster from a machine. Disks that quorate made are deleted; other hosts keep their packages.

import { dirname } from 'node:path';
import type { Context } from '../../core/context.ts';
import { hasCode, QuorateError } from '../../core/errors.ts';
import { commandError } from '../../core/processes/command.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { allUnitsOf, CATALOGUE, extraPathsOf, pathsOf } from '../../node/catalogue.ts';
import { containerd } from '../../node/containerd/containerd.ts';
import { KNOWN_DIRECTORY_ENTRIES } from '../../node/host/known-entries.ts';
import { CLUSTER_PATH } from '../../node/paths.ts';
import { renderScript, runScript } from '../../node/scripts/script.ts';
import { requireLevel } from '../../spec/owners.ts';
import type { ClusterSpec, MachineSpec } from '../../spec/types.ts';
import wipe from './wipe-machine.sh';

const WIPE_DEADLINE_MS = 600_000;
/** Exit code: the data belongs to another cluster, and nothing was changed. */
const FOREIGN = 46;
/** Exit code: something still runs or is still mounted, and no data was deleted. */
const UNSAFE = 47;

/**
 * The operator's own directories in /var/lib/quorate (core/files/paths.ts), kept because quorate may run on a cluster
 * machine.
 */
export const OPERATOR_STATE_ENTRIES = [
  'backup-copies',
  'keys',
  'host-id',
  'clusters',
  'images',
  'runs',
  'work',
  'host-sysctls',
  'host-sysctls.json',
];

/** The files that mark a machine as part of a cluster are in this directory, and are deleted last. */
const MARKS = `${dirname(CLUSTER_PATH)}/`;

const WIPE_SCRIPT = renderScript(wipe, {
  // containerd stops last: it has to end the containers.
  UNITS: [...CATALOGUE]
    .reverse()
    .filter((component) => component !== containerd)
    .flatMap(allUnitsOf)
    .join(' '),
  COMPONENT_PATHS: CATALOGUE.map((component) =>
    [...pathsOf(component), ...extraPathsOf(component)].filter((path) => !`${path}/`.startsWith(MARKS)).join(' '),
  ).join('\n'),
  DATA_PATHS: [...new Set(CATALOGUE.flatMap(({ data = [] }) => data))].join(' '),
  KNOWN_ENTRIES: Object.entries(KNOWN_DIRECTORY_ENTRIES)
    .map((words) => words.join(' '))
    .join('\n'),
  // The default backup directory is kept even if cluster.yaml now names another one. Its backups need the revocations.
  KEPT_STATE: [...OPERATOR_STATE_ENTRIES, 'backups', 'revocations'].join(' '),
});

/**
 * Removes another cluster's data only if the fleet allows it (wipeForeign). Throws FOREIGN_MACHINE, DELETE_REFUSED.
 * Returns false, with a warning, if the machine does not answer.
 */
export async function wipeMachine(ctx: Context, fleet: Fleet, machine: MachineSpec): Promise<boolean> {
  // The script deletes the runtime's and the kubelet's files, which an adopted cluster's owner installed.
  requireLevel(fleet.spec, 'built', `wiping ${machine.name}`, 'to remove what quorate added: quorate release');
  if (fleet.provider) {
    await fleet.provider.destroy(ctx, fleet.spec, machine);
    ctx.emit('machine.changed', { machine: machine.name, state: 'destroyed' });
    return true;
  }
  const { name, etcd } = fleet.spec;
  const permission = fleet.wipeForeign.includes(machine.name) ? 'foreign' : 'own';
  const args = [name, permission, etcd.snapshots.directory];
  try {
    const remote = fleet.machine(machine.name);
    const result = await runScript(ctx, remote, WIPE_SCRIPT, args, { timeoutMs: WIPE_DEADLINE_MS, allowFailure: true });
    if (result.exitCode === FOREIGN) throw foreignMachine(fleet.spec, machine, result.stdout);
    if (result.exitCode === UNSAFE) throw refused(machine, result.stderr);
    if (result.exitCode !== 0) throw commandError(ctx, 'COMMAND_FAILED', result, `exited with code ${result.exitCode}`);
    for (const text of keptWarnings(machine, result.stdout)) ctx.emit('warning', { text });
    ctx.emit('machine.changed', { machine: machine.name, state: 'wiped' });
    return true;
  } catch (error) {
    if (!hasCode(error, 'MACHINE_UNREACHABLE')) throw error;
    const text = `${machine.name} is unreachable, so its disk was not wiped; once it is back, run quorate reset ${machine.name} with a cluster file that names it`;
    ctx.emit('warning', { text });
    return false;
  }
}

function refused({ name }: MachineSpec, reasons: string): QuorateError {
  return new QuorateError('DELETE_REFUSED', `the data on ${name} was not deleted:\n${reasons.trim()}`, {
    hint: `on ${name}, unmount the path (umount PATH), stop the process, or reboot; then run the same command again`,
    data: { machine: name },
  });
}

function keptWarnings({ name }: MachineSpec, output: string): readonly string[] {
  return [...output.matchAll(/^kept\t([^\t]+)\t(.+)$/gm)].map(
    ([, directory, names = '']) =>
      `${name}: kept files in ${directory} that may not be the cluster's, such as ${names.replaceAll('\t', ', ')}`,
  );
}

function foreignMachine({ name }: ClusterSpec, machine: MachineSpec, found: string): QuorateError {
  const what = found.trim().replaceAll('\n', ', ');
  return new QuorateError(
    'FOREIGN_MACHINE',
    `this machine does not belong to cluster ${name}: ${machine.name} has data of ${what}`,
  );
}
