// Removes what quorate has added to one host of an adopted cluster.
import { dirname } from 'node:path';
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import { commandError } from '../../core/processes/command.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { allUnitsOf, CATALOGUE, extraPathsOf, pathsOf } from '../../node/catalogue.ts';
import { ADDED_PACKAGES_PATH } from '../../node/host/adoption.ts';
import {
  ADOPTED_PATH,
  BACKUP_CONFIG_DIR,
  ENDPOINT_PENDING_DIR,
  SCRIPTS_DIR,
  STOPPED_MANIFEST_PREFIX,
  TEXTFILE_METRICS_DIR,
  TOOLS_DIR,
} from '../../node/paths.ts';
import { renderScript, runScript } from '../../node/scripts/script.ts';
import { identityOf, type Part } from '../../spec/owners.ts';
import { loadBalancers } from '../../spec/types.ts';
import script from './scripts/release-machine.sh';

/** The load balancer is not among them: every kubelet uses it. */
const RELEASED_PARTS: readonly Part[] = ['tools', 'backups', 'renewal', 'defragmentation'];
const COMPONENTS = CATALOGUE.filter(({ part }) => RELEASED_PARTS.includes(part));
const MARKS_DIR = dirname(ADOPTED_PATH);

export const RELEASE_CONSTANTS = {
  UNITS: COMPONENTS.flatMap(allUnitsOf).join(' '),
  ADDED_PACKAGES: ADDED_PACKAGES_PATH,
  ADDED_PATHS: [
    ...COMPONENTS.flatMap((one) => [...pathsOf(one), ...extraPathsOf(one), ...(one.data ?? [])]),
    ...[TOOLS_DIR, BACKUP_CONFIG_DIR, '/var/cache/quorate/packages'],
  ]
    .filter((path) => path !== ADOPTED_PATH)
    .join(' '),
  // Named one by one: the operator's own state can be in the same directory.
  ADDED_STATE:
    'added-packages backup endpoint kubeadm last-good metrics rehearsal renewal restore restored.json revocations unfinished.json written',
  ADDED_DIRECTORIES: [SCRIPTS_DIR, TEXTFILE_METRICS_DIR, dirname(TEXTFILE_METRICS_DIR), '/var/cache/quorate'].join(' '),
  UNFINISHED_MARKS: `${MARKS_DIR}/joining ${MARKS_DIR}/upgrading* ${STOPPED_MANIFEST_PREFIX}* ${ENDPOINT_PENDING_DIR}/*`,
} as const;

const SCRIPT = renderScript(script, RELEASE_CONSTANTS);
const [FOREIGN, UNFINISHED] = [46, 47];
const DEADLINE_MS = 900_000;

/** `check` changes nothing. Throws like releaseMachine. */
export async function stopTimers(ctx: Context, fleet: Fleet, name: string, mode: 'check' | 'stop'): Promise<void> {
  await run(ctx, fleet, name, mode);
}

/** Returns what stays on the machine. Does nothing without a mark. Throws FOREIGN_MACHINE, DELETE_REFUSED. */
export async function releaseMachine(ctx: Context, fleet: Fleet, name: string): Promise<readonly string[]> {
  const output = await run(ctx, fleet, name, 'remove');
  return [...output.matchAll(/^kept\t(.+)$/gm)].map(([, what = '']) => what);
}

async function run(ctx: Context, fleet: Fleet, name: string, mode: 'check' | 'stop' | 'remove'): Promise<string> {
  const { spec } = fleet;
  // keepalived asks HAProxy through socat.
  const kept = loadBalancers(spec).some((one) => one.name === name) ? 'socat' : '';
  const args = [mode, identityOf(spec)?.id ?? '', spec.etcd.snapshots.directory, kept];
  const options = { timeoutMs: DEADLINE_MS, allowFailure: true };
  const result = await runScript(ctx, fleet.machine(name), SCRIPT, args, options);
  if (result.exitCode === 0) return result.stdout;
  if (result.exitCode === FOREIGN) {
    const hint = 'check its address in cluster.yaml';
    throw new QuorateError('FOREIGN_MACHINE', `${name} belongs to another cluster than ${spec.name}`, { hint });
  }
  if (result.exitCode === UNFINISHED) {
    const text = `${name} has an unfinished change (${result.stdout.trim()})`;
    throw new QuorateError('DELETE_REFUSED', text, {
      hint: 'finish it: quorate up; to abandon it and repair the machine by hand, delete that file',
    });
  }
  throw commandError(ctx, 'COMMAND_FAILED', result, `exited with code ${result.exitCode}`);
}
