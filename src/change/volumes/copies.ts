// Asks nodes for every copy that they have of a local volume. It needs no API.
import { basename, dirname } from 'node:path/posix';
import type { Observation } from '../../cluster/observed.ts';
import { MACHINES_AT_ONCE, mapLimit } from '../../core/concurrency.ts';
import type { Context } from '../../core/context.ts';
import { messageOf } from '../../core/errors.ts';
import { findByName } from '../../core/per-object.ts';
import { firstLine } from '../../core/text.ts';
import { throwIfAborted } from '../../core/time/wait.ts';
import type { Fleet } from '../../machines/fleet.ts';
import type { Machine } from '../../machines/machine.ts';
import { runScript } from '../../node/scripts/script.ts';
import { isNode } from '../../spec/types.ts';
import script from './list-copies.sh';

export interface Copy {
  readonly machine: string;
  /**
   * live: at a volume's path. kept: it expires. aside: a move has renamed it at its source. partial: a move was writing
   * it at its target.
   */
  readonly state: 'live' | 'kept' | 'aside' | 'partial';
  /** The PersistentVolume's name. Empty for a live copy whose path does not tell, as with a pathPattern. */
  readonly volume: string;
  /** `namespace/name`. From the path, so an unusual pathPattern gives other words. Empty for a partial copy. */
  readonly claim: string;
  /** Where pods have used the data. Of a partial copy, only the parent directory is right. */
  readonly path: string;
  /** Where the data is. */
  readonly directory: string;
  readonly inode: string;
  /** `uid:mode` of that directory. */
  readonly access: string;
  /** By the node's clock. 0 if its file system does not tell. */
  readonly createdMs: number;
  /** Of a kept copy, by the node's clock. */
  readonly deletedAt?: string;
  /** Absent if it was not counted, or counting took too long. */
  readonly bytes?: number;
  /** A move has put a newer copy on this node. */
  readonly movedTo?: string;
}

export interface MachineProblem {
  readonly machine: string;
  readonly problem: string;
}

export interface Survey {
  readonly copies: readonly Copy[];
  /** The machines that may have more. */
  readonly problems: readonly MachineProblem[];
}

export interface SurveyOptions {
  /** Default: all nodes of cluster.yaml. */
  readonly machines?: readonly string[];
  /** Machines that are known not to respond. */
  readonly unreachable?: readonly string[];
  /** Paths that volumes may have outside the default directory. */
  readonly paths?: readonly string[];
  readonly countsBytes?: boolean;
}

const LINE = /^([^\t\n]*)\t(\d*)\t([^\t\n]*)\t(\d+)\t(\d+:\d+)\t([^\t\n]*)\t(\/.+)$/gm;
const ENTRY = /^(?:([1-9]\d{9})|(leaving)|arriving)_(.+)$/;

/** Throws MACHINE_UNREACHABLE, COMMAND_FAILED. */
export async function listCopies(ctx: Context, host: Machine, options: SurveyOptions = {}): Promise<readonly Copy[]> {
  const stdin = (options.paths ?? []).flatMap((path) => (path.includes('\n') ? [] : `${path}\n`)).join('');
  const { stdout } = await runScript(ctx, host, script, options.countsBytes ? ['sizes'] : [], { stdin });
  return [...stdout.matchAll(LINE)].flatMap(
    ([, entry = '', kib, created, inode = '', access = '', movedTo, directory = '']) => {
      const identity = identify(entry, directory);
      if (identity === undefined) return [];
      const about = { machine: host.name, directory, inode, access, createdMs: (Number(created) || 0) * 1000 };
      return { ...about, ...identity, ...(kib && { bytes: Number(kib) * 1024 }), ...(movedTo && { movedTo }) };
    },
  );
}

type Identity = Pick<Copy, 'state' | 'volume' | 'claim' | 'path' | 'deletedAt'>;

/** `entry`: the directory in the store that holds the copy. Undefined if quorate has not made it. */
function identify(entry: string, directory: string): Identity | undefined {
  if (entry === '') {
    // local-path-provisioner names a directory after its volume, namespace and claim.
    const volume = /^(pvc-[^_]+)_.+_.+$/.exec(basename(directory))?.[1] ?? '';
    return { state: 'live', volume, claim: claimAt(directory, volume), path: directory };
  }
  const [, seconds, leaving, volume] = ENTRY.exec(entry) ?? [];
  if (volume === undefined) return undefined;
  const path = `${dirname(dirname(dirname(directory)))}/${basename(directory)}`;
  if (seconds === undefined && leaving === undefined) return { state: 'partial', volume, claim: '', path };
  const claim = claimAt(path, volume);
  if (seconds === undefined) return { state: 'aside', volume, claim, path };
  return { state: 'kept', volume, claim, path, deletedAt: new Date(Number(seconds) * 1000).toISOString() };
}

function claimAt(path: string, volume: string): string {
  const name = basename(path);
  const parts = name.startsWith(`${volume}_`) ? name.split('_') : path.split('/').filter((part) => part !== volume);
  return parts.slice(-2).join('/');
}

/** Throws MACHINE_NOT_FOUND, ABORTED. */
export async function surveyCopies(ctx: Context, fleet: Fleet, options: SurveyOptions = {}): Promise<Survey> {
  const { machines = fleet.spec.machines.filter(isNode).map(({ name }) => name), unreachable = [] } = options;
  const results = await mapLimit(machines, MACHINES_AT_ONCE, async (machine): Promise<Survey> => {
    const host = fleet.machine(machine);
    if (unreachable.includes(machine)) return { copies: [], problems: [{ machine, problem: 'it is unreachable' }] };
    try {
      return { copies: await listCopies(ctx, host, options), problems: [] };
    } catch (error) {
      throwIfAborted(ctx);
      return { copies: [], problems: [{ machine, problem: firstLine(messageOf(error)) }] };
    }
  });
  const problems = results.flatMap((one) => one.problems);
  // A local machine that has yet to be created has no disk.
  const states = (problems.length > 0 && (await fleet.provider?.status(ctx, fleet.spec))) || [];
  return {
    copies: results.flatMap(({ copies }) => copies),
    problems: problems.filter(({ machine }) => findByName(states, machine)?.state !== 'absent'),
  };
}

/** The machines that the observation did not reach, for the option `unreachable`. */
export function unreachableMachines({ machines }: Pick<Observation, 'machines'>): readonly string[] {
  return Object.values(machines).flatMap(({ name, facts }) => (facts === undefined ? name : []));
}

/** Whether the copy belongs to a move that is in progress or was interrupted. Such a copy never expires. */
export const isOfMove = ({ state }: Copy): boolean => state === 'aside' || state === 'partial';
