// `quorate backup save`: makes a backup on a control plane, and copies it to a second place.

import { LABEL_SUFFIX, parseLabel, withoutSuffix } from '../backup-archive/format.ts';
import { healthyMachines, runBackupUnit } from '../backup-archive/run-unit.ts';
import { copyBackup } from '../change/backups/copy-backup.ts';
import { refreshMachineFiles } from '../change/backups/share-files.ts';
import { changeCluster } from '../change/engine/change-cluster.ts';
import { MACHINES_ONLY } from '../change/engine/pass.ts';
import { observeAfterBoot } from '../change/open/await-boot.ts';
import { type DriverOptions, openFleet } from '../change/open/open-fleet.ts';
import { refuseSplit } from '../cluster/etcd/split.ts';
import { refuseUnfinished } from '../cluster/health/unfinished/guard.ts';
import { earlyRemoval } from '../cluster/machines/backup-attempts.ts';
import { observe } from '../cluster/observe/observe.ts';
import type { Observation } from '../cluster/observed.ts';
import type { Context } from '../core/context.ts';
import { QuorateError } from '../core/errors.ts';
import type { Timeout } from '../core/time/time-factor.ts';
import type { Fleet } from '../machines/fleet.ts';
import type { Machine } from '../machines/machine.ts';
import { machinesWithOwnFiles } from '../node/jobs/machine-files.ts';
import { type ClusterSpec, controlPlanes } from '../spec/types.ts';
import { fetchBackup } from './backups.ts';

export interface SaveOptions extends DriverOptions {
  /** The control plane that makes the backup; default: the first healthy control plane. */
  readonly machine?: string;
  /** A directory of this host for a copy. */
  readonly outputDir?: string;
  /** Default: the backup unit's timeout plus one minute. */
  readonly deadlineMs?: Timeout;
}

export interface SaveReport {
  readonly cluster: string;
  readonly machine: string;
  /** The backup's file name. */
  readonly archive: string;
  /** When its snapshot was taken, ISO 8601. */
  readonly takenAt: string;
  readonly sizeBytes: number;
  /** Where it is stored, as `backup list` names places. The bucket is named only if it has the only other copy. */
  readonly places: readonly string[];
  /** The copy in `outputDir`. */
  readonly path?: string;
  readonly durationMs: number;
}

/**
 * Joins a backup that is already in progress. Throws BACKUP_FAILED with the script's reason, MACHINE_NOT_FOUND,
 * MACHINE_UNREACHABLE, ETCD_UNAVAILABLE when no control plane can make one, WAIT_TIMED_OUT.
 */
export async function saveBackup(ctx: Context, spec: ClusterSpec, options: SaveOptions = {}): Promise<SaveReport> {
  const start = Date.now();
  const fleet = openFleet(ctx, spec, options);
  const observed = await observeAfterBoot(ctx, spec, 'etcd', async () => {
    const first = await observe(ctx, fleet, MACHINES_ONLY);
    refuseUnfinished(spec, first, 'backup');
    return observe(ctx, fleet, { parts: ['etcd'], machines: first.machines });
  });
  const machine = chooseMachine(fleet, observed, options.machine);
  const settings = { verb: 'backup save', isMinor: true };
  const { state, places } = await changeCluster(ctx, spec, settings, async () => {
    await refreshMachineFiles(ctx, fleet, observed);
    const state = await runBackupUnit(ctx, machine, options.deadlineMs);
    const saved = { name: state.archive ?? '', machine: machine.name };
    return { state, places: await copyBackup(ctx, fleet, observed, saved) };
  });
  const { archive = '', lastSuccess = '', sizeBytes = 0 } = state;
  await warnOfAbsentMachines(ctx, spec, machine, archive);
  const removal = earlyRemoval(spec, machine.name, state, Date.now());
  if (removal !== undefined) ctx.emit('warning', { text: removal });
  const { outputDir } = options;
  const copy = outputDir === undefined ? undefined : await fetchBackup(ctx, spec, archive, outputDir, options);
  return {
    cluster: spec.name,
    machine: machine.name,
    archive,
    takenAt: lastSuccess,
    sizeBytes,
    places,
    ...(copy === undefined ? {} : { path: copy.path }),
    durationMs: Date.now() - start,
  };
}

async function warnOfAbsentMachines(ctx: Context, spec: ClusterSpec, maker: Machine, archive: string): Promise<void> {
  const wanted = machinesWithOwnFiles(spec).map(({ name }) => name);
  if (wanted.length === 0) return;
  const path = `${spec.etcd.snapshots.directory}/${withoutSuffix(archive)}${LABEL_SUFFIX}`;
  const { machines = [] } = parseLabel(Buffer.from((await maker.readFile(ctx, path)) ?? '').toString(), path);
  for (const name of wanted.filter((one) => !machines.includes(one))) {
    ctx.emit('warning', {
      text: `the backup lacks the files of ${name}; while that machine runs, run: quorate up`,
      isLeftUndone: true,
    });
  }
}

function chooseMachine(fleet: Fleet, observed: Observation, wanted: string | undefined): Machine {
  // If etcd is split, a backup of the wrong side would become the newest backup.
  refuseSplit(observed);
  if (wanted === undefined) {
    const [name] = healthyMachines(fleet.spec, observed);
    if (name !== undefined) return fleet.machine(name);
    throw new QuorateError('ETCD_UNAVAILABLE', 'no control plane with a healthy etcd member answers');
  }
  const machine = fleet.machine(wanted);
  const names = controlPlanes(fleet.spec).map(({ name }) => name);
  if (names.includes(wanted)) return machine;
  throw new QuorateError('USAGE', `${wanted} is not a control plane; only control planes make backups`, {
    hint: `name one of ${names.join(', ')}`,
  });
}
