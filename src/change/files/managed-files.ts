// Compares files on machines by digest, writes those that differ, and restarts the units that read them, even if an
// earlier run was killed before it could.
import { createHash } from 'node:crypto';
import type { Context } from '../../core/context.ts';
import { memoizeByObject } from '../../core/per-object.ts';
import type { Machine } from '../../machines/machine.ts';
import type { Drift, WatchedFile } from '../../node/component.ts';
import type { MachineFacts } from '../../node/facts/facts.ts';
import type { RenderedFile } from '../../node/file.ts';
import { UNITS_DIR } from '../../node/paths.ts';
import { runScript } from '../../node/scripts/script.ts';
import type { MachineSpec } from '../../spec/types.ts';
import type { Step, Target } from '../plan/step.ts';
import { validateCandidates } from './candidates.ts';
import changeUnits from './change-units.sh';
import { explainFiles } from './changed-lines.ts';
import retireUnits from './retire-units.sh';
import { isChangedByHand, writeManagedFiles, writtenCopyPath } from './written.ts';

/** Files of one machine, and the units that must run with them. */
export interface ManagedFiles {
  /** The end of the step's id: `kubelet`. */
  readonly id: string;
  readonly what: string;
  readonly files: readonly RenderedFile[];
  /** Units that are enabled and active afterwards, in starting order. */
  readonly units: readonly string[];
  /** Files managed elsewhere that the units read only when they start or reload. */
  readonly watches?: readonly WatchedFile[];
  readonly drift?: readonly Drift[];
  /** Obsolete files and units to remove from the machine. */
  readonly retired?: ObsoleteFiles;
}

export interface ObsoleteFiles {
  readonly units: readonly string[];
  /** Files and directories. */
  readonly paths: readonly string[];
}

/** At most one step: writes what differs, then starts, restarts or reloads units. */
export function managedFilesStep(
  machine: MachineSpec,
  facts: MachineFacts,
  group: ManagedFiles,
  lane: string = machine.name,
): readonly Step[] {
  const work = diffFileGroup(facts, group);
  if (work === undefined) return [];
  return [
    {
      id: `${machine.name}/${group.id}`,
      lane,
      machine: machine.name,
      title: work.title,
      why: work.why,
      targets: targetsOf(facts, work),
      ...(work.changed.some(({ path }) => facts.files[path] !== undefined)
        ? { explain: (ctx, { fleet }) => explainFiles(ctx, fleet.machine(machine.name), facts, work.changed) }
        : {}),
      run: (ctx, { fleet }) => applyFileGroupDiff(ctx, fleet.machine(machine.name), work),
    },
  ];
}

export function targetsOf(facts: MachineFacts, { changed, idle, restarts, reloads, retired }: Changes): Target[] {
  const ofFile = (name: string, to?: string): Target => {
    const from = facts.files[name]?.sha256;
    return { name, from, to, byHand: isChangedByHand(facts, name) ? from : undefined };
  };
  return [
    ...changed.map((file) => ofFile(file.path, sha256Of(file))),
    ...(retired?.paths ?? []).map((path) => ofFile(path)),
    ...[...idle, ...restarts, ...reloads].map((name) => ({ name, from: undefined })),
  ];
}

/** Merges groups, so that systemd reloads only once. If only one group has work, it keeps its name. */
export function mergeFileGroups(
  facts: MachineFacts,
  groups: readonly ManagedFiles[],
  about: Pick<ManagedFiles, 'id' | 'what'>,
): ManagedFiles {
  const needed = groups.filter((group) => diffFileGroup(facts, group) !== undefined);
  const [only] = needed;
  if (only !== undefined && needed.length === 1) return only;
  const retired = needed.flatMap((group) => group.retired ?? []);
  return {
    ...about,
    files: needed.flatMap(({ files }) => files),
    units: needed.flatMap(({ units }) => units),
    watches: needed.flatMap(({ watches = [] }) => watches),
    drift: needed.flatMap(({ drift = [] }) => drift),
    ...(retired.length > 0 && {
      retired: { units: retired.flatMap(({ units }) => units), paths: retired.flatMap(({ paths }) => paths) },
    }),
  };
}

export interface FileGroupDiff extends Changes {
  /** For the plan: `write kubelet configuration (1 file), restart kubelet`. */
  readonly title: string;
  readonly why: string;
}

/** Undefined when nothing differs. Pure. */
export function diffFileGroup(facts: MachineFacts, group: ManagedFiles): FileGroupDiff | undefined {
  const work = findWork(facts, group);
  const count = work.changed.length + work.idle.length + work.restarts.length + work.reloads.length;
  if (count === 0 && work.retired === undefined) return undefined;
  return { ...work, title: titleOf(group, work), why: whyOf(facts, work, group.drift) };
}

interface Changes {
  readonly changed: readonly RenderedFile[];
  readonly idle: readonly string[];
  readonly restarts: readonly string[];
  readonly reloads: readonly string[];
  /** A unit's file is newer than its start, so systemd may not have read it. */
  readonly hasUnreadUnits?: true;
  readonly retired?: ObsoleteFiles;
}

function findWork(facts: MachineFacts, group: ManagedFiles): Changes {
  const changed = group.files.filter((file) => hasOtherContent(facts, file));
  const idle = group.units.filter((unit) => !(facts.units[unit]?.active && facts.units[unit]?.enabled));
  const concerned = (effect: 'restarts' | 'reloads') => {
    const stale = group.files.filter((file) => changed.includes(file) || isNewerThan(facts, file, file[effect]));
    const behind = (group.watches ?? []).filter((file) => isNewerThan(facts, file, file[effect]));
    const units = new Set([...stale, ...behind].flatMap((file) => file[effect] ?? []));
    return [...units].filter((unit) => !idle.includes(unit));
  };
  const drifted = (group.drift ?? []).flatMap(({ units }) => units).filter((unit) => !idle.includes(unit));
  const restarts = [...new Set([...concerned('restarts'), ...drifted])];
  const reloads = concerned('reloads').filter((unit) => !restarts.includes(unit));
  const { retired } = group;
  const isUnread = (file: RenderedFile) => isUnitFile(file) && isNewerThan(facts, file, file.restarts ?? file.reloads);
  return { changed, idle, restarts, reloads, retired, ...(group.files.some(isUnread) && { hasUnreadUnits: true }) };
}

const isUnitFile = ({ path }: RenderedFile): boolean => path.startsWith(`${UNITS_DIR}/`);

/** True when the file was written after the unit started: a run ended between writing and restarting. */
function isNewerThan(facts: MachineFacts, file: WatchedFile, unit: string | undefined): boolean {
  const state = unit === undefined ? undefined : facts.units[unit];
  return state?.active === true && (facts.files[file.path]?.mtimeMs ?? 0) > state.activeSinceMs;
}

/** Also true for a missing file. software/permissions.ts sets modes and owners. */
export function hasOtherContent(facts: MachineFacts, file: RenderedFile): boolean {
  return facts.files[file.path]?.sha256 !== sha256Of(file);
}

export function isFileOutdated(facts: MachineFacts, file: RenderedFile): boolean {
  return hasOtherContent(facts, file) || facts.files[file.path]?.mode !== file.mode;
}

/** True if the file is up to date but quorate's copy of it is not. */
export function lacksWrittenCopy(facts: MachineFacts, file: RenderedFile): boolean {
  return !hasOtherContent(facts, file) && facts.files[writtenCopyPath(file.path)]?.sha256 !== sha256Of(file);
}

export async function applyFileGroupDiff(ctx: Context, machine: Machine, work: Changes): Promise<void> {
  const { changed, idle, restarts, reloads } = work;
  await validateCandidates(ctx, machine, changed);
  if (changed.length > 0) await writeManagedFiles(ctx, machine, changed);
  const hasUnits = work.hasUnreadUnits ?? changed.some(isUnitFile);
  const lists = [restarts, reloads, idle].map((units) => units.join(' '));
  if (hasUnits || lists.some((list) => list !== '')) {
    await runScript(ctx, machine, changeUnits, [hasUnits ? 'yes' : 'no', ...lists], { timeoutMs: 180_000 });
  }
  // Last, because the units above may have used the retired files until now.
  if (work.retired) await removeObsoleteFiles(ctx, machine, work.retired);
}

export async function removeObsoleteFiles(
  ctx: Context,
  machine: Machine,
  { units, paths }: ObsoleteFiles,
): Promise<void> {
  const args = [units.join(' '), ...paths, ...paths.map(writtenCopyPath)];
  await runScript(ctx, machine, retireUnits, args, { timeoutMs: 60_000 });
}

function titleOf(group: ManagedFiles, { changed, idle, restarts, reloads, retired }: Changes): string {
  const files = `${changed.length} ${changed.length === 1 ? 'file' : 'files'}`;
  const parts = [
    ...(changed.length > 0 ? [`write ${group.what} (${files})`] : []),
    ...(restarts.length > 0 ? [`restart ${shortUnits(restarts)}`] : []),
    ...(reloads.length > 0 ? [`reload ${shortUnits(reloads)}`] : []),
    ...(idle.length > 0 ? [`start ${shortUnits(idle)}`] : []),
    ...(retired ? [`remove ${retired.units.length > 0 ? shortUnits(retired.units) : retired.paths.join(', ')}`] : []),
  ];
  return parts.join(', ');
}

function whyOf(
  facts: MachineFacts,
  { changed, idle, restarts, reloads }: Changes,
  drift: readonly Drift[] = [],
): string {
  const isNew = changed.every(({ path }) => facts.files[path] === undefined);
  const state = idle.every((unit) => facts.units[unit]?.active) ? 'enabled' : 'running';
  // On a new machine, and below a unit that has not run, the drift says nothing new.
  const drifted = drift.filter(({ units }) => units.some((unit) => restarts.includes(unit))).map(({ what }) => what);
  const stopped = idle.filter((unit) => !changed.some(({ restarts, reloads }) => unit === (restarts ?? reloads)));
  const reasons = [
    changed.length > 0 && (isNew ? 'not present yet' : `differs: ${changed.map(({ path }) => path).join(', ')}`),
    stopped.length > 0 && !(isNew && changed.length > 0) && `${shortUnits(stopped)} not ${state}`,
    drifted.join(', '),
  ].filter(Boolean);
  if (reasons.length > 0) return reasons.join('; ');
  if (restarts.length + reloads.length === 0) return 'no longer in cluster.yaml';
  return `${shortUnits([...restarts, ...reloads])} older than its configuration`;
}

/** `kubelet, 3 timers` */
function shortUnits(units: readonly string[]): string {
  const timers = units.filter((unit) => unit.endsWith('.timer'));
  const named = timers.length > 1 ? units.filter((unit) => !timers.includes(unit)) : units;
  const names = named.map((unit) => unit.replace(/\.service$/, ''));
  return [...names, ...(timers.length > 1 ? [`${timers.length} timers`] : [])].join(', ');
}

const sha256Of = memoizeByObject(({ content }: RenderedFile) => createHash('sha256').update(content).digest('hex'));
