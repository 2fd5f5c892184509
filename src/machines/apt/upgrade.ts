// Upgrades the packages of a machine's operating system.

import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import { lowerCaseProxies } from '../../core/network/proxy.ts';
import { waitFor } from '../../core/time/wait.ts';
import { envAssignments, proxyVariables } from '../../node/containerd/proxy.ts';
import { renderScript, runScript, type ScriptConstants } from '../../node/scripts/script.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import type { Machine } from '../machine.ts';
import { repositoryProblem } from './repositories.ts';
import script from './upgrade-packages.sh';

/** A new kernel may rebuild modules and the initramfs. */
const UPGRADE_DEADLINE_MS = 3_600_000;

/** How far the container runtime's packages may go: within their minor version, or to apt's candidate. */
export const RUNTIME_SCOPES = ['patch', 'latest'] as const;
export type RuntimeScope = (typeof RUNTIME_SCOPES)[number];

/** A component of the runtime that an upgrade leaves behind. */
export interface HeldBack {
  /** A package, or the path of a binary that belongs to none. */
  readonly name: string;
  readonly reason: 'excluded' | 'minor' | 'kubernetes' | 'hold' | 'dependencies' | 'unpackaged';
  readonly version?: string;
  readonly available?: string;
}

export interface Upgrades {
  /** What `installUpgrades` would change. */
  readonly packages: readonly string[];
  readonly heldBack: readonly HeldBack[];
}

export function upgradeScript(paths: ScriptConstants = {}): string {
  return renderScript(script, { LOCK_DEADLINE_SECONDS: 300, UPGRADE_DIR: '/run/quorate', ...paths });
}

/** Installs nothing. Throws PACKAGE_UPGRADE_FAILED. */
export async function downloadUpgrades(
  ctx: Context,
  spec: ClusterSpec,
  remote: Machine,
  runtime?: RuntimeScope,
): Promise<Upgrades> {
  await awaitDpkg(ctx, remote);
  const proxies = envAssignments(lowerCaseProxies(proxyVariables(spec) ?? {}));
  return parseUpgrades(await run(ctx, remote, 'download', proxies, runtime));
}

export function parseUpgrades(output: string): Upgrades {
  const records = output
    .split('\n')
    .filter((line) => line !== '')
    .map((line) => line.split(' '));
  return {
    packages: records.filter((words) => words.length === 1).flat(),
    heldBack: records.flatMap(([kind, name, version, available, reason = kind]) =>
      name === undefined ? [] : { name, reason: reason as HeldBack['reason'], version, available },
    ),
  };
}

/** Throws PACKAGE_UPGRADE_FAILED. */
export async function installUpgrades(ctx: Context, remote: Machine, runtime?: RuntimeScope): Promise<void> {
  await run(ctx, remote, 'install', '', runtime);
}

async function run(
  ctx: Context,
  remote: Machine,
  mode: 'download' | 'install',
  stdin: string,
  runtime?: RuntimeScope,
): Promise<string> {
  const options = { stdin, allowFailure: true, timeoutMs: UPGRADE_DEADLINE_MS };
  const result = await runScript(ctx, remote, upgradeScript(), [mode, runtime ?? ''], options);
  if (result.exitCode === 0) return result.stdout;
  const problem = await repositoryProblem(ctx, remote, result.stderr);
  const text = `${remote.name} cannot ${mode} package upgrades, and was not rebooted:\n${problem?.text ?? ctx.redactor.redact(result.stderr.trim())}`;
  throw new QuorateError('PACKAGE_UPGRADE_FAILED', text, {
    hint: problem?.isKey
      ? problem.hint
      : `fix apt's error, then run the same command again: quorate machine shell ${remote.name}`,
    data: { machine: remote.name },
  });
}

/** A reboot during an installation, ours or the owner's, can leave a machine that does not boot. */
export async function awaitDpkg(ctx: Context, remote: Machine): Promise<void> {
  const isBusy = async () =>
    /^\/var\/lib\/dpkg\/lock/m.test((await remote.exec(ctx, ['lslocks', '-n', '-u', '-o', 'PATH'])).stdout);
  if (!(await isBusy())) return;
  const wait = { condition: `no package is being installed on ${remote.name}`, deadlineMs: UPGRADE_DEADLINE_MS };
  await waitFor(ctx, { ...wait, intervalMs: 2_000 }, async () => !(await isBusy()) || 'dpkg is locked');
}
