// Packages of Kubernetes and its runtime on Debian and Ubuntu hosts.
import type { Context } from '../../core/context.ts';
import { hasCode } from '../../core/errors.ts';
import { aptInstall } from '../../core/package-hints.ts';
import type { Machine } from '../../machines/machine.ts';
import type { Layout } from '../../node/layout.ts';
import { KUBEADM_STATE_DIR } from '../../node/paths.ts';
import { renderScript } from '../../node/script.ts';
import aptScript from '../../node/scripts/kubeadm/apt.sh';
import describeScript from '../../node/scripts/kubeadm/describe-software.sh';
import { readFiles, runWithFiles, type TextFile } from './host.ts';

/** The next version's kubeadm, which upgrades a machine before the packages change. */
export const STAGED_KUBEADM = `${KUBEADM_STATE_DIR}/new/kubeadm`;
const APT_SCRIPT = renderScript(aptScript, { STAGED_KUBEADM });
const RUNTIME_UNITS: Readonly<Record<string, string>> = {
  containerd: 'containerd',
  'cri-o': 'crio',
  'cri-dockerd': 'cri-docker',
};

/** helpers: crictl and CNI plugins. kernel: modules and sysctls. */
export type Group = 'kubernetes' | 'runtime' | 'helpers' | 'kernel';

export interface Package {
  readonly group: Group;
  readonly name: string;
  readonly version: string;
  readonly isHeld: boolean;
}

export interface Software {
  readonly packages: readonly Package[];
  /** Programs and settings that no package has. */
  readonly paths: readonly { readonly kind: 'program' | 'config'; readonly group: Group; readonly path: string }[];
  /** The files that name the packages' repositories, and their keys. */
  readonly sources: readonly TextFile[];
}

/** Empty for an unknown runtime. */
export function runtimeUnitOf({ runtime }: Layout): string {
  return RUNTIME_UNITS[runtime?.name ?? ''] ?? '';
}

export async function describeSoftware(
  ctx: Context,
  host: Machine,
  unit: string,
  { programs }: Layout,
): Promise<Software> {
  const paths = Object.values(programs).map(({ path }) => path);
  const { stdout } = await host.exec(ctx, ['sh', '-c', describeScript, 'describe', unit, ...paths]);
  const records = [...new Set(stdout.split('\n'))].map((line) => line.split('\t'));
  const of = (...kinds: readonly string[]) => records.filter(([kind = '']) => kinds.includes(kind));
  return {
    packages: of('package').map(([, group, name = '', version = '', want]) => ({
      group: group as Group,
      name,
      version,
      isHeld: want === 'hold',
    })),
    paths: of('program', 'config').map(([kind, group, path = '']) => ({
      kind: kind as 'program' | 'config',
      group: group as Group,
      path,
    })),
    sources: await readFiles(
      ctx,
      host,
      of('source', 'key').map(([, , path = '']) => path),
    ),
  };
}

function runApt(
  ctx: Context,
  host: Machine,
  args: readonly string[],
  sources: readonly TextFile[],
  hold = '',
): Promise<string> {
  const files = sources.map((file) => ({ ...file, path: `root${file.path}` }));
  return runWithFiles(ctx, host, 'apt-get', ['env', `HOLD=${hold}`, 'sh', '-c', APT_SCRIPT, 'apt', ...args], files);
}

/** apt's reason if the host could not install the packages with these additional sources. Changes nothing. */
export async function whyNotInstallable(
  ctx: Context,
  host: Machine,
  wanted: readonly string[],
  sources: readonly TextFile[],
): Promise<string | undefined> {
  try {
    await runApt(ctx, host, ['check', ...wanted], sources);
    return undefined;
  } catch (error) {
    if (!hasCode(error, 'COMMAND_FAILED')) throw error;
    return error.message.replace(/^.*?: /, '').replaceAll('\n', '\n    ');
  }
}

/** The releases of a package that these sources would offer, such as v1.33.4. Changes nothing. */
export async function releasesIn(
  ctx: Context,
  host: Machine,
  name: string,
  sources: readonly TextFile[],
): Promise<string[]> {
  const listed = await runApt(ctx, host, ['versions', name], sources);
  return [...listed.matchAll(/\| *(\d+\.\d+\.\d+)-/g)].map(([, version]) => `v${version}`);
}

export async function stageKubeadm(
  ctx: Context,
  host: Machine,
  wanted: string,
  sources: readonly TextFile[],
): Promise<void> {
  await runApt(ctx, host, ['kubeadm', wanted], sources);
}

export async function installWithApt(
  ctx: Context,
  host: Machine,
  wanted: readonly string[],
  held: readonly string[],
): Promise<void> {
  await runApt(ctx, host, ['install', ...wanted], [], held.join(' '));
}

/** What a user would type. */
export function installCommand(wanted: readonly string[], held: readonly string[]): string {
  return aptInstall(
    wanted.map((one) => one.replace(/=.*~$/, '')),
    { isUnattended: true, held },
  );
}
