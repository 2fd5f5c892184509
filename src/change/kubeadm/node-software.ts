// Gives a new host kubeadm, the kubelet and a runtime the way an existing node has them.

import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import { dnfInstall } from '../../core/package-hints.ts';
import { KUBERNETES_REPOSITORY } from '../../machines/apt/repositories.ts';
import type { Fleet } from '../../machines/fleet.ts';
import type { Machine } from '../../machines/machine.ts';
import type { MachineFacts } from '../../node/facts/facts.ts';
import runInShellScript from '../../node/scripts/run-in-shell.sh';
import { runScript } from '../../node/scripts/script.ts';
import { copyProgram } from '../software/transfer/programs.ts';
import {
  describeSoftware,
  type Group,
  installCommand,
  installWithApt,
  runtimeUnitOf,
  type Software,
  whyNotInstallable,
} from './apt.ts';
import { forHost } from './for-host.ts';
import { readFiles, type TextFile, writeFiles } from './host.ts';
import type { Model } from './machines.ts';
import { socketOf } from './render.ts';
import startScript from './scripts/start-software.sh';

export interface SoftwareWork {
  /** As apt.sh takes them. */
  readonly packages: readonly string[];
  readonly held: readonly string[];
  readonly sources: readonly TextFile[];
  /** Paths to copy from the model. */
  readonly programs: readonly string[];
  readonly settings: readonly TextFile[];
  readonly hasNewRuntime: boolean;
}

/** `v1.37.3`, or undefined if the program is missing. */
export async function programVersion(
  ctx: Context,
  host: Machine,
  path: string | undefined,
): Promise<string | undefined> {
  if (path === undefined) return undefined;
  const args = path.endsWith('kubelet')
    ? ['--version']
    : path.endsWith('kubectl')
      ? ['version', '--client']
      : ['version', '-o', 'short'];
  const options = { allowFailure: true };
  const { stdout } = await runScript(ctx, host, runInShellScript, [path, ...args], options);
  return /v\d+\.\d+\.\d+\S*/.exec(stdout)?.[0];
}

function unfit(host: Machine, text: string, command: string, hint?: string): QuorateError {
  return new QuorateError('KUBEADM_UNFIT', `${host.name} cannot join: ${text}`, {
    hint: hint ?? `on ${host.name}: ${command}`,
  });
}

/** Changes nothing. Throws KUBEADM_UNFIT if the host cannot get its software. */
export async function planSoftware(
  ctx: Context,
  fleet: Fleet,
  name: string,
  facts: MachineFacts,
  model: Model,
): Promise<SoftwareWork> {
  const [host, source] = [fleet.machine(name), fleet.machine(model.machine.name)];
  const unit = runtimeUnitOf(model.facts.layout);
  const [wanted, present, hasKubernetes] = await Promise.all([
    describeSoftware(ctx, source, unit, model.facts.layout),
    describeSoftware(ctx, host, unit, facts.layout),
    hasSameKubernetes(ctx, host, facts, source, model.facts),
  ]);
  const has = (group: Group) =>
    present.packages.some((one) => one.group === group && !/^(runc|crun)$/.test(one.name)) ||
    present.paths.some((one) => one.group === group && one.kind === 'program' && !/\/(runc|crun)$/.test(one.path));
  const hasNewRuntime = unit !== '' && !has('runtime');
  const lacks = (group: Group) =>
    group === 'kubernetes' ? !hasKubernetes : group === 'runtime' ? hasNewRuntime : true;
  const isThere = (path: string) => present.paths.some((one) => one.path === path);
  const packages = wanted.packages.filter(
    ({ group, name: own }) =>
      lacks(group) && (group === 'kubernetes' || !present.packages.some((one) => one.name === own)),
  );
  const programs = wanted.paths.flatMap(({ kind, group, path }) =>
    kind === 'program' && lacks(group) && (group === 'kubernetes' || !isThere(path)) ? [path] : [],
  );
  refuseCopying(host, facts, model, programs);
  // The host's own files stay. A run that was killed may have left these unwritten, so they do not depend on `lacks`.
  const paths = wanted.paths.flatMap(({ kind, group, path }) =>
    kind === 'config' && (group !== 'runtime' || hasNewRuntime) && !isThere(path) ? [path] : [],
  );
  const installed = [...packages, ...present.packages].map((one) => one.name);
  const work = {
    packages: [...new Set(packages.map((one) => `${one.name}=${one.version}${one.group === 'kubernetes' ? '' : '~'}`))],
    held: [
      ...new Set(wanted.packages.flatMap((one) => (one.isHeld && installed.includes(one.name) ? [one.name] : []))),
    ],
    programs,
    settings: (await readFiles(ctx, source, paths)).map((file) => ({
      ...file,
      content: forHost(file.content, source, host),
    })),
    hasNewRuntime,
  };
  return { ...work, sources: await sourcesFor(ctx, host, work, wanted) };
}

/** Throws KUBEADM_UNFIT if another version is in the way. */
async function hasSameKubernetes(
  ctx: Context,
  host: Machine,
  { layout: { programs: own } }: MachineFacts,
  source: Machine,
  { layout: { programs } }: MachineFacts,
): Promise<boolean> {
  let isSame = true;
  for (const name of ['kubeadm', 'kubelet'] as const) {
    const [mine, theirs] = [own[name], programs[name]];
    const [has, wanted] = await Promise.all([
      programVersion(ctx, host, mine?.path),
      programVersion(ctx, source, theirs?.path),
    ]);
    if (has !== undefined && has === wanted) continue;
    isSame = false;
    if (theirs?.package?.manager === 'rpm') {
      const packages = Object.values(programs).flatMap((one) =>
        one.package ? `${one.package.name}-${one.package.version}` : [],
      );
      const command = dnfInstall(packages, { flags: ['--disableexcludes=all'] });
      throw unfit(host, `it lacks ${name} ${wanted}, and quorate installs no RPM packages`, command);
    }
    if (mine !== undefined && (mine.path !== theirs?.path || mine.package?.name !== theirs.package?.name)) {
      const command = mine.package ? `apt-get remove ${mine.package.name}` : `rm ${mine.path}`;
      throw unfit(
        host,
        `${mine.path} is ${has ?? 'broken'}, and ${source.name} has ${theirs?.path} ${wanted}`,
        command,
      );
    }
  }
  return isSame;
}

function refuseCopying(host: Machine, facts: MachineFacts, model: Model, programs: readonly string[]): void {
  const { arch, layout } = model.facts;
  const isRpm = layout.programs.kubelet?.package?.manager === 'rpm';
  if (programs.length === 0 || (arch === facts.arch && !isRpm)) return;
  const why = isRpm ? 'quorate installs no RPM packages' : `those of ${model.machine.name} are for ${arch}`;
  throw unfit(host, `it lacks programs, and ${why}`, `install ${programs.join(', ')}`);
}

/** None if the host's own sources have the packages. */
async function sourcesFor(
  ctx: Context,
  host: Machine,
  { packages, held }: Pick<SoftwareWork, 'packages' | 'held'>,
  { sources }: Software,
): Promise<readonly TextFile[]> {
  if (packages.length === 0) return [];
  const own = await whyNotInstallable(ctx, host, packages, []);
  if (own === undefined) return [];
  // The distribution's sources are the host's own business.
  const foreign = sources.filter(({ path }) => !/\/(sources\.list|(debian|ubuntu)\.sources)$/.test(path));
  const there = await readFiles(
    ctx,
    host,
    foreign.map(({ path }) => path),
  );
  const added = foreign.filter((file) => {
    const present = there.find(({ path }) => path === file.path);
    return present === undefined || (present.content !== file.content && withoutMinor(present) === withoutMinor(file));
  });
  const why = added.length === 0 ? own : await whyNotInstallable(ctx, host, packages, added);
  if (why === undefined) return added;
  throw unfit(host, `it cannot install its packages: ${why.text}`, installCommand(packages, held), why.hint);
}

export function withMinor(file: TextFile, version: string): TextFile {
  const minor = version.split('.').slice(0, 2).join('.');
  return { ...file, content: file.content.replace(new RegExp(KUBERNETES_REPOSITORY, 'g'), `$1${minor}`) };
}

function withoutMinor(file: TextFile): string {
  return withMinor(file, 'v0.0').content;
}

export async function installSoftware(
  ctx: Context,
  fleet: Fleet,
  name: string,
  model: Model,
  work: SoftwareWork,
): Promise<void> {
  const [host, source] = [fleet.machine(name), fleet.machine(model.machine.name)];
  // Settings first: once the runtime is there, a resumed run takes its settings for the owner's.
  await writeFiles(ctx, host, [...work.sources, ...work.settings]);
  if (work.packages.length + work.held.length > 0) await installWithApt(ctx, host, work.packages, work.held);
  // The runtime and kubeadm come first in the list, and show a resumed run that their group is complete.
  for (const path of work.programs.toReversed()) await copyProgram(ctx, fleet, source, host, path);
  const { layout } = model.facts;
  const kernel = work.settings.map(({ path }) => path).sort();
  const args = [
    runtimeUnitOf(layout),
    socketOf(layout).replace('unix://', ''),
    work.hasNewRuntime ? 'restart' : 'start',
  ];
  await runScript(ctx, host, startScript, [...args, ...kernel], { timeoutMs: 180_000 });
}
