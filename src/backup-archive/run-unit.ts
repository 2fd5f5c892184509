// Starts the backup unit of a control plane, as its timer does, and waits for its result.
import type { Observation } from '../cluster/observed.ts';
import { clusterView } from '../cluster/view/view.ts';
import type { Context } from '../core/context.ts';
import { QuorateError } from '../core/errors.ts';
import type { Timeout } from '../core/time/time-factor.ts';
import { sleep, waitFor } from '../core/time/wait.ts';
import type { Machine } from '../machines/machine.ts';
import type { BackupState } from '../node/facts/facts.ts';
import { BACKUP_DEADLINE_S, BACKUP_SERVICE } from '../node/jobs/backup-units.ts';
import { renderScript, runScript } from '../node/scripts/script.ts';
import { type ClusterSpec, controlPlanes } from '../spec/types.ts';
import backupStatusScript from './backup-status.sh';

const DEADLINE_MS = (BACKUP_DEADLINE_S + 60) * 1000;
const POLL_MS = 500;
/** systemd knows that the unit has started a moment before the script writes its state. */
const SETTLE_MS = 1_000;

/** Reachable control planes that can make a backup. With stacked etcd, the local member must be a healthy voter. */
export function healthyMachines(spec: ClusterSpec, observed: Observation): readonly string[] {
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

/** Joins a backup that is already in progress, unless it is a retry. Throws BACKUP_FAILED, WAIT_TIMED_OUT. */
export async function runBackupUnit(
  ctx: Context,
  machine: Machine,
  deadlineMs: Timeout = DEADLINE_MS,
): Promise<BackupState> {
  const before = await readUnitStatus(ctx, machine);
  await machine.exec(ctx, ['systemctl', 'start', '--no-block', BACKUP_SERVICE]);
  await sleep(SETTLE_MS, ctx);
  let state: BackupState | undefined;
  const condition = `the backup on ${machine.name} is complete`;
  await waitFor(ctx, { condition, deadlineMs, intervalMs: POLL_MS }, async () => {
    const now = await readUnitStatus(ctx, machine);
    if (isRunning(now)) return 'in progress';
    state = now.state;
    return state?.outcome === 'running' ? 'its result is not recorded yet' : true;
  });
  // The state of an earlier backup means that the unit failed before it could write its own.
  const isNew = isRunning(before) || state?.lastAttempt !== before.state?.lastAttempt;
  // A retry may only have uploaded an older snapshot.
  if (isNew && state?.isRetry) return runBackupUnit(ctx, machine, deadlineMs);
  if (state?.outcome === 'ok' && state.archive !== undefined && isNew) return state;
  const why = state?.error ?? 'no reason was recorded; is the unit installed?';
  throw new QuorateError('BACKUP_FAILED', `the backup on ${machine.name} failed: ${why}`, {
    hint: `run: quorate machine exec ${machine.name} -- journalctl -u ${BACKUP_SERVICE}`,
    data: { machine: machine.name },
  });
}

interface UnitStatus {
  /** systemd's ActiveState. */
  readonly unit: string;
  /** What the script has written; absent before the first backup. */
  readonly state?: BackupState;
}

function isRunning({ unit }: UnitStatus): boolean {
  return unit === 'activating' || unit === 'deactivating';
}

const STATUS_SCRIPT = renderScript(backupStatusScript, { BACKUP_SERVICE });

async function readUnitStatus(ctx: Context, machine: Machine): Promise<UnitStatus> {
  const { stdout } = await runScript(ctx, machine, STATUS_SCRIPT);
  const [unit = '', ...json] = stdout.split('\n');
  try {
    return { unit, state: JSON.parse(json.join('\n')) as BackupState };
  } catch {
    return { unit };
  }
}
