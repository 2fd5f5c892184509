// Upgrades the packages of a machine's operating system.
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import { lowerCaseProxies } from '../../core/proxy.ts';
import { waitFor } from '../../core/wait.ts';
import { envAssignments, proxyVariables } from '../../node/proxy.ts';
import { renderScript } from '../../node/script.ts';
import script from '../../node/scripts/upgrade-packages.sh';
import type { ClusterSpec } from '../../spec/types.ts';
import type { Machine } from '../machine.ts';

/** A new kernel may rebuild modules and the initramfs. */
const UPGRADE_DEADLINE_MS = 3_600_000;

export function upgradeScript(directory = '/run/quorate'): string {
  return renderScript(script, { LOCK_DEADLINE_SECONDS: 300, UPGRADE_DIR: directory });
}

/** Installs nothing. Returns the packages that `installUpgrades` would change. Throws PACKAGE_UPGRADE_FAILED. */
export async function downloadUpgrades(ctx: Context, spec: ClusterSpec, remote: Machine): Promise<readonly string[]> {
  await awaitDpkg(ctx, remote);
  const proxies = envAssignments(lowerCaseProxies(proxyVariables(spec) ?? {}));
  return (await run(ctx, remote, 'download', proxies)).split('\n').filter((name) => name !== '');
}

/** Throws PACKAGE_UPGRADE_FAILED. */
export async function installUpgrades(ctx: Context, remote: Machine): Promise<void> {
  await run(ctx, remote, 'install', '');
}

async function run(ctx: Context, remote: Machine, mode: 'download' | 'install', stdin: string): Promise<string> {
  const argv = ['sh', '-c', upgradeScript(), 'upgrade-packages', mode];
  const result = await remote.exec(ctx, argv, { stdin, allowFailure: true, timeoutMs: UPGRADE_DEADLINE_MS });
  if (result.exitCode === 0) return result.stdout;
  const text = `${remote.name} cannot ${mode} package upgrades, and was not rebooted:\n${ctx.redactor.redact(result.stderr.trim())}`;
  throw new QuorateError('PACKAGE_UPGRADE_FAILED', text, {
    hint: `fix apt's error, then run the same command again: quorate machine shell ${remote.name}`,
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
