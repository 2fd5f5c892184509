// Gives a node another version of kubeadm, the kubelet and kubectl, the way that it got the present one.
import { dirname } from 'node:path/posix';
import { requiredArtifacts } from '../../artifacts/catalog.ts';
import { forArch } from '../../artifacts/platform.ts';
import { discoverRelease } from '../../artifacts/releases/learn.ts';
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import { readArch } from '../../machines/commands.ts';
import type { Machine } from '../../machines/machine.ts';
import type { MachineFacts } from '../../node/facts/facts.ts';
import type { InstalledProgram, Layout } from '../../node/facts/layout.ts';
import { KUBEADM_STAGE_DIR, UPGRADING_PATH } from '../../node/paths.ts';
import { deleteCommand } from '../../node/scripts/delete.ts';
import { runScript } from '../../node/scripts/script.ts';
import type { Toolbox } from '../plan/toolbox.ts';
import { putProgram } from '../software/transfer/programs.ts';
import { type Need, requireRoom } from '../software/transfer/room.ts';
import {
  describeSoftware,
  downloadWithApt,
  installWithApt,
  STAGED_KUBEADM,
  STAGED_PACKAGES,
  stageKubeadm,
  whyNotInstallable,
} from './apt.ts';
import type { Obstacle } from './compare.ts';
import { type TextFile, writeFiles } from './host.ts';
import { programVersion, withMinor } from './node-software.ts';
import replaceBinaryScript from './scripts/replace-binary.sh';

export interface Program extends InstalledProgram {
  readonly name: string;
}

/** A kubectl that came another way than kubeadm is the owner's own tool. Pure. */
export function programsOf({ programs }: Layout): readonly Program[] {
  const isPackaged = programs.kubeadm?.package !== undefined;
  return Object.entries(programs).flatMap(([name, program]) =>
    name === 'kubectl' && (program.package !== undefined) !== isPackaged ? [] : [{ ...program, name }],
  );
}

function packagesAt(programs: readonly Program[], version: string): readonly string[] {
  return programs.flatMap((program) => (program.package ? `${program.package.name}=${version.slice(1)}-*` : []));
}

/** The apt sources that name another minor version, as they are. */
export async function outdatedSources(
  ctx: Context,
  host: Machine,
  layout: Layout,
  version: string,
): Promise<readonly TextFile[]> {
  const { sources } = await describeSoftware(ctx, host, '', layout);
  return sources.filter((file) => withMinor(file, version).content !== file.content);
}

export async function newSources(
  ctx: Context,
  host: Machine,
  layout: Layout,
  version: string,
): Promise<readonly TextFile[]> {
  return (await outdatedSources(ctx, host, layout, version)).map((file) => withMinor(file, version));
}

/** Changes nothing. */
export async function softwareObstacles(
  ctx: Context,
  host: Machine,
  layout: Layout,
  version: string,
): Promise<readonly Obstacle[]> {
  const programs = programsOf(layout);
  if (programs.some((program) => program.package?.manager === 'rpm')) {
    const hint = `upgrade with kubeadm and dnf, then set spec.kubernetesVersion to ${version}`;
    return [{ text: `${host.name}: quorate installs no RPM packages`, hint }];
  }
  const wanted = packagesAt(programs, version);
  if (wanted.length === 0) return [];
  const why = await whyNotInstallable(ctx, host, wanted, await newSources(ctx, host, layout, version));
  if (why === undefined) return [];
  const hint = `give ${host.name} an apt source with ${version}, so that this lists it: apt-get update && apt-cache madison kubeadm`;
  return [{ text: `${host.name} cannot install ${version}: ${why.text}`, hint: why.hint ?? hint }];
}

function stagedPath(name: string, version: string): string {
  return `${KUBEADM_STAGE_DIR}/${version}/${name}`;
}

/** All that the host needs for these versions, so that it fetches nothing after its drain. Throws DISK_FULL. */
export async function stageVersions(
  ctx: Context,
  tools: Toolbox,
  name: string,
  facts: MachineFacts,
  versions: readonly string[],
): Promise<void> {
  const host = tools.fleet.machine(name);
  const { layout } = facts;
  const programs = programsOf(layout);
  const hasPackages = programs.some((program) => program.package !== undefined);
  // apt does not verify a package that it already has, and a power cut may have damaged one.
  if (hasPackages) await host.exec(ctx, deleteCommand(STAGED_PACKAGES));
  // A node that is half changed must come back.
  if (host.isDistant && facts.files[UPGRADING_PATH] === undefined)
    await requireRoom(ctx, host, facts, await needsOf(ctx, host, programs, versions.length));
  // The first version comes last, so that its kubeadm stays selected.
  for (const version of versions.toReversed()) {
    await stageSoftware(ctx, tools, name, layout, version);
    if (!hasPackages) continue;
    await downloadWithApt(ctx, host, packagesAt(programs, version), await newSources(ctx, host, layout, version));
  }
}

/** Each program is staged for each version, saved for a rollback, and written beside the one that runs. */
async function needsOf(ctx: Context, host: Machine, programs: readonly Program[], versions: number): Promise<Need[]> {
  const paths = programs.map(({ path }) => path);
  const sizes = (await host.exec(ctx, ['stat', '-L', '-c', '%s', ...paths])).stdout.split('\n').map(Number);
  return paths.flatMap((path, index) => [
    { directory: dirname(path), sizeBytes: sizes[index] ?? 0 },
    { directory: KUBEADM_STAGE_DIR, sizeBytes: (versions + 1) * (sizes[index] ?? 0) },
  ]);
}

/** Fetches kubeadm, also as STAGED_KUBEADM, and the programs that are plain files. Throws KUBEADM_UNFIT. */
export async function stageSoftware(
  ctx: Context,
  tools: Toolbox,
  name: string,
  layout: Layout,
  version: string = tools.fleet.spec.kubernetesVersion,
): Promise<void> {
  const spec = { ...tools.fleet.spec, kubernetesVersion: version };
  const host = tools.fleet.machine(name);
  for (const program of programsOf(layout)) {
    const path = stagedPath(program.name, version);
    if ((program.package && program.name !== 'kubeadm') || (await programVersion(ctx, host, path)) === version)
      continue;
    const [wanted] = packagesAt([program], version);
    if (wanted !== undefined) await stageKubeadm(ctx, host, wanted, await newSources(ctx, host, layout, version), path);
    else {
      await discoverRelease(ctx, version, { bundle: tools.bundle });
      const artifact = requiredArtifacts(spec).filter((one) => one.kind === 'binary' && one.name === program.name);
      for (const cached of await tools.artifacts(ctx, forArch(artifact, await readArch(ctx, host))))
        await putProgram(ctx, tools.fleet, host, cached, path);
    }
    const has = await programVersion(ctx, host, path);
    if (has !== version)
      throw new QuorateError(
        'KUBEADM_UNFIT',
        `${name}: the new ${program.name} ${has ? `is ${has}, not ${version}` : 'does not run'}`,
      );
  }
  if ((await programVersion(ctx, host, STAGED_KUBEADM)) !== version)
    await runScript(ctx, host, replaceBinaryScript, [stagedPath('kubeadm', version), STAGED_KUBEADM]);
}

/** The kubelet keeps its version until it restarts. */
export async function installVersion(
  ctx: Context,
  host: Machine,
  layout: Layout,
  version: string,
  held: readonly string[],
): Promise<void> {
  const programs = programsOf(layout);
  const packages = packagesAt(programs, version);
  if (packages.length > 0) {
    await writeFiles(ctx, host, await newSources(ctx, host, layout, version));
    await installWithApt(ctx, host, packages, held);
  }
  for (const { name, path } of programs.filter((program) => program.package === undefined))
    await runScript(ctx, host, replaceBinaryScript, [stagedPath(name, version), path]);
}
