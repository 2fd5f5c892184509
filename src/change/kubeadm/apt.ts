// Packages of Kubernetes and its runtime on Debian and Ubuntu hosts.

import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import { aptInstall } from '../../core/package-hints.ts';
import { parseRows } from '../../core/processes/script.ts';
import { type AptProblem, repositoryProblem } from '../../machines/apt/repositories.ts';
import type { Machine } from '../../machines/machine.ts';
import type { Layout } from '../../node/facts/layout.ts';
import { KUBEADM_STAGE_DIR } from '../../node/paths.ts';
import { renderScript, runScript, scriptArgv } from '../../node/scripts/script.ts';
import { readFiles, runWithFiles, type TextFile } from './host.ts';
import aptScript from './scripts/apt.sh';
import describeScript from './scripts/describe-software.sh';
import reportAptExitScript from './scripts/report-apt-exit.sh';

/** The next version's kubeadm, which upgrades a machine before the packages change. */
export const STAGED_KUBEADM = `${KUBEADM_STAGE_DIR}/kubeadm`;
export const STAGED_PACKAGES = `${KUBEADM_STAGE_DIR}/packages`;
const APT_SCRIPT = renderScript(aptScript, { STAGED_PACKAGES, LOCK_DEADLINE_SECONDS: 300 });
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
  const { stdout } = await runScript(ctx, host, describeScript, [unit, ...paths]);
  const rows = parseRows([...new Set(stdout.split('\n'))].join('\n'));
  const of = (...kinds: readonly string[]) => rows.filter(([kind = '']) => kinds.includes(kind));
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

/** What apt says of a package whose repository it could not read, too. */
const NOT_LISTED =
  /^E: (Version .* was not found|Unable to locate|Can't (find a source|select)|.* no installation cand)/m;

/** `lacks`: whether the output shows that something is not in the package lists. */
async function runApt(
  ctx: Context,
  host: Machine,
  args: readonly string[],
  sources: readonly TextFile[],
  { hold = '', target = '', lacks = (output: string): boolean => NOT_LISTED.test(output) } = {},
): Promise<{ readonly output: string; readonly problem?: AptProblem }> {
  const files = sources.map((file) => ({ ...file, path: `root${file.path}` }));
  const apt = ['env', `HOLD=${hold}`, `TARGET=${target}`, ...scriptArgv(APT_SCRIPT, args)];
  // Of a command that fails, runWithFiles keeps only the last lines.
  const argv = scriptArgv(reportAptExitScript, apt);
  const whole = ctx.redactor.redact(await runWithFiles(ctx, host, 'apt-get', argv, files));
  const output = whole.replace(/^update: .*\n?/gm, '').trim();
  const hint = `fix apt's error, then run the same command again: quorate machine shell ${host.name}`;
  if (lacks(output)) {
    const problem = await repositoryProblem(
      ctx,
      host,
      whole,
      sources.map(({ content }) => content),
    );
    const [, error] = /^update: E: (.*)/m.exec(whole) ?? [];
    if (problem || error) return { output, problem: problem ?? { text: `apt-get update failed: ${error}`, hint } };
  }
  if (!/apt exited with \d+$/.test(output)) return { output };
  const text = output.split('\n').slice(-9, -1).join('\n    ') || output;
  return { output, problem: NOT_LISTED.test(output) ? { text } : { text, hint } };
}

/** Throws COMMAND_FAILED. */
async function mustRunApt(...call: Parameters<typeof runApt>): Promise<string> {
  const { output, problem } = await runApt(...call);
  if (problem === undefined) return output;
  const [, { name }] = call;
  throw new QuorateError('COMMAND_FAILED', `${name}: ${problem.text}`, { hint: problem.hint, data: { machine: name } });
}

/** With these additional sources. No hint: every repository was read, and none has the packages. Changes nothing. */
export async function whyNotInstallable(
  ctx: Context,
  host: Machine,
  wanted: readonly string[],
  sources: readonly TextFile[],
): Promise<AptProblem | undefined> {
  return (await runApt(ctx, host, ['check', ...wanted], sources)).problem;
}

/** The releases of a minor version that these sources would offer. Changes nothing. Throws COMMAND_FAILED. */
export async function releasesIn(
  ctx: Context,
  host: Machine,
  name: string,
  minor: string,
  sources: readonly TextFile[],
): Promise<string[]> {
  const listed = (output: string): string[] =>
    [...output.matchAll(/\| *(\d+\.\d+\.\d+)-/g)]
      .map(([, version]) => `v${version}`)
      .filter((one) => one.startsWith(`${minor}.`));
  return listed(
    await mustRunApt(ctx, host, ['versions', name], sources, { lacks: (text) => listed(text).length === 0 }),
  );
}

export async function stageKubeadm(
  ctx: Context,
  host: Machine,
  wanted: string,
  sources: readonly TextFile[],
  target: string = STAGED_KUBEADM,
): Promise<void> {
  await mustRunApt(ctx, host, ['kubeadm', wanted], sources, { target });
}

/** For a later installWithApt. The host's sources and packages stay as they are. */
export async function downloadWithApt(
  ctx: Context,
  host: Machine,
  wanted: readonly string[],
  sources: readonly TextFile[],
): Promise<void> {
  await mustRunApt(ctx, host, ['download', ...wanted], sources);
}

export async function installWithApt(
  ctx: Context,
  host: Machine,
  wanted: readonly string[],
  held: readonly string[],
): Promise<void> {
  await mustRunApt(ctx, host, ['install', ...wanted], [], { hold: held.join(' ') });
}

/** What a user would type. */
export function installCommand(wanted: readonly string[], held: readonly string[]): string {
  return aptInstall(
    wanted.map((one) => one.replace(/=.*~$/, '')),
    { isUnattended: true, held },
  );
}
