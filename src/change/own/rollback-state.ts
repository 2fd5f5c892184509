// Saves a machine's previous state on the machine until the change proves healthy, so a later run can roll back.

import type { Context } from '../../core/context.ts';
import type { Machine } from '../../machines/machine.ts';
import { pathsOf, ROLLING_UPDATE_COMPONENTS } from '../../node/catalogue.ts';
import { BINARIES_STAMP } from '../../node/facts/facts.ts';
import { LAST_GOOD_DIR, LAST_GOOD_MARK } from '../../node/paths.ts';
import { deleteCommand } from '../../node/scripts/delete.ts';
import { renderScript, runScript } from '../../node/scripts/script.ts';
import { writtenCopyPath } from '../files/written.ts';
import type { HealthyState } from '../machine/await-node.ts';
import { runningApiServer } from '../machine/processes.ts';
import keep from './keep-last-good.sh';
import restore from './restore-last-good.sh';

const WRITTEN = ROLLING_UPDATE_COMPONENTS.flatMap(pathsOf);
/** Every file of quorate that a change of a running machine may write. */
const KEPT = [...WRITTEN, ...WRITTEN.map(writtenCopyPath), BINARIES_STAMP];

const RESTORE_SCRIPT = renderScript(restore, {
  // Only those whose unit file was saved are restarted.
  ROLLED_UNITS: ROLLING_UPDATE_COMPONENTS.flatMap(({ units = [] }) => units).join(' '),
});

/** Saves the current state, unless an earlier run did, and returns the saved state. `binaries`: paths to replace. */
export async function saveRollbackState(
  ctx: Context,
  machine: Machine,
  state: HealthyState,
  binaries: readonly string[],
  otherFiles: readonly string[] = [],
): Promise<HealthyState> {
  const paths = binaries.map((path) => path.slice(1));
  const script = renderScript(keep, { KEPT_PATHS: [...KEPT, ...otherFiles].map((path) => path.slice(1)).join(' ') });
  const { stdout } = await runScript(ctx, machine, script, [JSON.stringify(state), ...paths], { timeoutMs: 120_000 });
  return JSON.parse(stdout) as HealthyState;
}

/** Restores the saved files and restarts their units. Throws COMMAND_FAILED if nothing was saved. */
export async function restoreRollbackState(ctx: Context, machine: Machine): Promise<void> {
  const { delaySeconds = 0 } = (await runningApiServer(ctx, machine)) ?? {};
  await runScript(ctx, machine, RESTORE_SCRIPT, [String(delaySeconds)], { timeoutMs: 180_000 + delaySeconds * 1000 });
}

export async function discardRollbackState(ctx: Context, machine: Machine): Promise<void> {
  // The mark goes first, because it promises a complete copy.
  await machine.exec(ctx, deleteCommand(LAST_GOOD_MARK, LAST_GOOD_DIR));
}
