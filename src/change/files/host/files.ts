// Writes the files of spec.hostFiles, and restores the originals of removed entries.
import type { Context } from '../../../core/context.ts';
import { count } from '../../../core/terminal/format.ts';
import { throwIfAborted } from '../../../core/time/wait.ts';
import type { Fleet } from '../../../machines/fleet.ts';
import { CHECK_CONTAINERD_CONFIG, isContainerdDropIn } from '../../../node/containerd/containerd.ts';
import { rootFile } from '../../../node/file.ts';
import { ORIGINALS_DIR, STAGED_HOST_FILE } from '../../../node/paths.ts';
import { hostFilesOn } from '../../../spec/settings/host-settings.ts';
import type { Step, Target } from '../../plan/step.ts';
import { validateCandidates } from '../candidates.ts';
import type { FileGroupInput } from '../node-groups.ts';
import { writtenCopyPath } from '../written.ts';
import {
  type Content,
  contentOf,
  type HostFileChange,
  hasOwner,
  hostFileChanges,
  isRolled,
  type MachineInCluster,
  obstacleTo,
} from './file-changes.ts';
import { keptPermissionsPath } from './permissions.ts';
import { changeHost, refused } from './run.ts';

/** Needs no facts, so that `machine replace` refuses before it wipes the last copy. Throws HOST_SETTING_REFUSED. */
export function requireHostFileContents(input: MachineInCluster): void {
  const { spec, observed, machine } = input;
  if (!['running', 'absent'].includes(observed.machines[machine.name]?.state ?? '')) return;
  for (const entry of hostFilesOn(spec, machine)) {
    const content = contentOf(input, entry);
    if ('problem' in content) throw refused(machine.name, `write ${entry.path}`, content.problem);
  }
}

/**
 * A new file comes after `packages`, because packages create its owner and its original. What packages may need, or
 * may have failed on, comes before them. Throws HOST_SETTING_REFUSED.
 */
export function withHostFileSteps(input: FileGroupInput, packages: readonly Step[]): readonly Step[] {
  const { machine, facts } = input;
  const changes = hostFileChanges(input);
  for (const change of changes) {
    const obstacle = obstacleTo(input, change);
    if (obstacle !== undefined) throw refused(machine.name, `write ${change.path}`, obstacle);
  }
  const due = changes.filter((change) => !isRolled(facts, change));
  const isEarly = (change: HostFileChange) =>
    packages.length > 0 && (isReadByApt(input, change.path) || isCorrection(input, change));
  const [early, late] = [due.filter(isEarly), due.filter((change) => !isEarly(change))];
  return [...stepsFor(input, 'apt-files', early), ...packages, ...stepsFor(input, 'host-files', late)];
}

/** apt's own files, the usual places of keys, and any file that one of apt's files names, such as a key or a CA. */
function isReadByApt(input: FileGroupInput, path: string): boolean {
  if (/^\/etc\/(apt\/|dpkg\/|hosts$|resolv\.conf$)|\/keyrings\//.test(path)) return true;
  return hostFilesOn(input.spec, input.machine).some((entry) => {
    const content = entry.path.startsWith('/etc/apt/') ? contentOf(input, entry) : undefined;
    return content !== undefined && 'bytes' in content && Buffer.from(content.bytes).includes(path);
  });
}

/** A removal, or a change of a file that an earlier run has written. A new owner may need its package first. */
function isCorrection({ facts: { host } }: FileGroupInput, { path, wanted }: HostFileChange): boolean {
  const present = host?.paths[path];
  return wanted === undefined || (path in (host?.originals ?? {}) && !!present && hasOwner(present, wanted.entry));
}

function stepsFor(
  { machine: { name }, facts }: FileGroupInput,
  id: string,
  changes: readonly HostFileChange[],
): readonly Step[] {
  if (changes.length === 0) return [];
  return [
    {
      id: `${name}/${id}`,
      lane: name,
      machine: name,
      title: `change ${count(changes.length, 'host file')}`,
      why: 'differs from spec.hostFiles',
      targets: changes.map((one) => hostFileTarget(facts, one)),
      details: changes.filter(({ isChangedByHand }) => !isChangedByHand).map(describeChange),
      explain: async () => [
        ...changes
          .filter((one) => one.isChangedByHand)
          .map((one) => ({ text: describeChange(one), reverts: one.path })),
        ...changes.filter((one) => one.hidesOriginal).map((one) => ({ warning: hidingWarning(one) })),
      ],
      run: async (ctx, { fleet }) => {
        await validateDropIns(ctx, fleet, name, changes);
        await applyHostFiles(ctx, fleet, name, changes);
      },
    },
  ];
}

export function hostFileTarget({ files }: FileGroupInput['facts'], change: HostFileChange): Target {
  const { path, wanted, isChangedByHand } = change;
  const from = files[path]?.sha256;
  const to = wanted && 'sha256' in wanted.content ? wanted.content.sha256 : undefined;
  return { name: path, from, to, byHand: isChangedByHand ? (from ?? 'deleted') : undefined };
}

function hidingWarning({ path }: HostFileChange): string {
  return `every user can read ${path}, and afterwards only its owner can; unless it holds a secret, set mode: "0644"`;
}

export function describeChange({ path, why, wanted }: HostFileChange): string {
  const from = wanted && 'holder' in wanted.content ? ` (from the copy on ${wanted.content.holder})` : '';
  return `${path}: ${why}${from}`;
}

/** The files that a rollback needs in order to undo the change. */
export function affectedPaths({ path }: HostFileChange): readonly string[] {
  const originals = [`${ORIGINALS_DIR}/kept${path}`, `${ORIGINALS_DIR}/absent${path}`, keptPermissionsPath(path)];
  return [path, writtenCopyPath(path), ...originals];
}

/** Throws CONFIG_REJECTED. */
export async function validateDropIns(
  ctx: Context,
  fleet: Fleet,
  name: string,
  changes: readonly HostFileChange[],
): Promise<void> {
  for (const { path, wanted } of changes) {
    if (wanted === undefined || !isContainerdDropIn(path)) continue;
    const bytes = await bytesOf(ctx, fleet, name, path, wanted.content);
    await validateCandidates(ctx, fleet.machine(name), [rootFile(path, bytes, { check: CHECK_CONTAINERD_CONFIG })]);
  }
}

/** Throws HOST_SETTING_REFUSED. */
export async function applyHostFiles(
  ctx: Context,
  fleet: Fleet,
  name: string,
  changes: readonly HostFileChange[],
): Promise<void> {
  const remote = fleet.machine(name);
  for (const { path, wanted } of changes) {
    if (wanted === undefined) {
      await changeHost(ctx, remote, `restore ${path}`, ['restore_file', path]);
      continue;
    }
    await remote.writeFiles(ctx, [rootFile(STAGED_HOST_FILE, await bytesOf(ctx, fleet, name, path, wanted.content))]);
    const { mode = '', owner = '' } = wanted.entry;
    await changeHost(ctx, remote, `write ${path}`, ['write_file', path, mode, owner]);
  }
  // A unit that keeps crashing would go on with the drop-in that has just been corrected.
  if (changes.some(({ path }) => path.includes('/systemd/system/')))
    await remote.exec(ctx, ['systemctl', 'daemon-reload'], { timeoutMs: 120_000 });
}

async function bytesOf(ctx: Context, fleet: Fleet, name: string, path: string, content: Content): Promise<Uint8Array> {
  if ('bytes' in content) return content.bytes;
  if ('problem' in content) throw refused(name, `write ${path}`, content.problem);
  const holder = fleet.machine(content.holder);
  // The error of an interrupted read would quote the content.
  const copy = await holder.readFile(ctx, writtenCopyPath(path)).catch(() => undefined);
  throwIfAborted(ctx);
  if (copy === undefined) throw refused(name, `write ${path}`, `the copy on ${content.holder} cannot be read`);
  return copy;
}
