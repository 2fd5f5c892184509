// `quorate etcd snapshot save`: starts the backup unit of a control plane, as its timer does, and waits for its result.

import { changeCluster } from '../change/change-cluster.ts';
import { type DriverOptions, openFleet } from '../change/open-cluster.ts';
import { observe } from '../cluster/observe/observe.ts';
import type { Observed } from '../cluster/observe/observed.ts';
import { clusterView } from '../cluster/view.ts';
import type { Context } from '../core/context.ts';
import { QuorateError } from '../core/errors.ts';
import type { Timeout } from '../core/time-factor.ts';
import { sleep, waitFor } from '../core/wait.ts';
import type { Fleet } from '../machines/fleet.ts';
import type { Machine } from '../machines/machine.ts';
import { BACKUP_DEADLINE_S, BACKUP_SERVICE } from '../node/backup-units.ts';
import type { BackupState } from '../node/facts.ts';
import { BACKUP_STATE_DIR } from '../node/paths.ts';
import { type ClusterSpec, controlPlanes } from '../spec/types.ts';
import { fetchBackup } from './backups.ts';

export interface SaveOptions extends DriverOptions {
  /** The control plane that makes it; default: the first healthy one. */
  readonly machine?: string;
  /** A directory of this host for a copy. */
  readonly outputDir?: string;
  /** Default: what the unit itself may take, and a minute. */
  readonly deadlineMs?: Timeout;
}

export interface SaveReport {
  readonly cluster: string;
  readonly machine: string;
  /** Its file name. */
  readonly archive: string;
  /** When its snapshot was taken, ISO 8601. */
  readonly takenAt: string;
  readonly sizeBytes: number;
  /** The copy on this host. */
  readonly path?: string;
  readonly durationMs: number;
}

const DEADLINE_MS = (BACKUP_DEADLINE_S + 60) * 1000;
const POLL_MS = 500;
/** systemd knows that the unit has started a moment before the script writes its state. */
const SETTLE_MS = 1_000;

/**
 * A backup that the machine is making already counts. Throws BACKUP_FAILED with the script's reason, MACHINE_NOT_FOUND,
 * MACHINE_UNREACHABLE, ETCD_UNAVAILABLE when no control plane can make one, WAIT_TIMED_OUT.
 */
export async function saveBackup(ctx: Context, spec: ClusterSpec, options: SaveOptions = {}): Promise<SaveReport> {
  const start = Date.now();
  const fleet = openFleet(ctx, spec, options);
  const machine = await chooseMachine(ctx, fleet, options.machine);
  const settings = { verb: 'etcd snapshot save', isMinor: true };
  const state = await changeCluster(ctx, spec, settings, () =>
    runUnit(ctx, machine, options.deadlineMs ?? DEADLINE_MS),
  );
  const { archive = '', lastSuccess = '', sizeBytes = 0 } = state;
  const { outputDir } = options;
  const copy = outputDir === undefined ? undefined : await fetchBackup(ctx, spec, archive, outputDir, options);
  return {
    cluster: spec.name,
    machine: machine.name,
    archive,
    takenAt: lastSuccess,
    sizeBytes,
    ...(copy === undefined ? {} : { path: copy.path }),
    durationMs: Date.now() - start,
  };
}

async function chooseMachine(ctx: Context, fleet: Fleet, wanted: string | undefined): Promise<Machine> {
  if (wanted === undefined) {
    const [name] = healthyMachines(fleet.spec, await observe(ctx, fleet, { parts: ['etcd'] }));
    if (name !== undefined) return fleet.machine(name);
    throw new QuorateError('ETCD_UNAVAILABLE', 'no control plane with a healthy etcd member answers');
  }
  const machine = fleet.machine(wanted);
  const names = controlPlanes(fleet.spec).map(({ name }) => name);
  if (names.includes(wanted)) return machine;
  throw new QuorateError('USAGE', `${wanted} is not a control plane; only those make backups`, {
    hint: `name one of ${names.join(', ')}`,
  });
}

/** Control planes that answer. With stacked etcd their own member must vote and answer: it is the one that is read. */
export function healthyMachines(spec: ClusterSpec, observed: Observed): readonly string[] {
  const view = clusterView(spec, observed);
  const canSave = (name: string) => {
    const { facts, member } = view.machine(name);
    if (facts === undefined) return false;
    return spec.etcd.topology === 'external' ? view.quorum.up > 0 : member?.isUp === true && !member.isLearner;
  };
  return controlPlanes(spec)
    .map(({ name }) => name)
    .filter(canSave);
}

async function runUnit(ctx: Context, machine: Machine, deadlineMs: Timeout): Promise<BackupState> {
  const before = await look(ctx, machine);
  await machine.exec(ctx, ['systemctl', 'start', '--no-block', BACKUP_SERVICE]);
  await sleep(SETTLE_MS, ctx);
  let state: BackupState | undefined;
  const condition = `the backup on ${machine.name} is complete`;
  await waitFor(ctx, { condition, deadlineMs, intervalMs: POLL_MS }, async () => {
    const now = await look(ctx, machine);
    if (isRunning(now)) return 'it is being made';
    state = now.state;
    return state?.outcome === 'running' ? 'its result is not recorded yet' : true;
  });
  // The state of an earlier backup means that the unit failed before it could write its own.
  const isNew = isRunning(before) || state?.lastAttempt !== before.state?.lastAttempt;
  if (state?.outcome === 'ok' && state.archive !== undefined && isNew) return state;
  const why = state?.error ?? 'it gave no reason; is the unit installed?';
  throw new QuorateError('BACKUP_FAILED', `the backup on ${machine.name} failed: ${why}`, {
    hint: `run: quorate machine exec ${machine.name} -- journalctl -u ${BACKUP_SERVICE}`,
    data: { machine: machine.name },
  });
}

interface Look {
  /** systemd's ActiveState. */
  readonly unit: string;
  /** What the script has written; absent before the first backup. */
  readonly state?: BackupState;
}

function isRunning({ unit }: Look): boolean {
  return unit === 'activating' || unit === 'deactivating';
}

async function look(ctx: Context, machine: Machine): Promise<Look> {
  const script = `systemctl show ${BACKUP_SERVICE} --property=ActiveState --value
cat ${BACKUP_STATE_DIR}/state.json 2> /dev/null || true`;
  const { stdout } = await machine.exec(ctx, ['sh', '-c', script]);
  const [unit = '', ...json] = stdout.split('\n');
  try {
    return { unit, state: JSON.parse(json.join('\n')) as BackupState };
  } catch {
    return { unit };
  }
}
