// Waits until nodes have unmounted and detached the volumes of the pods that have left. A pod is gone before that.
import { ACCEPT_ANNOTATION } from '../../assess/recording.ts';
import { listOf } from '../../assess/report/words.ts';
import { claimOf } from '../../cluster/volumes/volumes.ts';
import type { Context } from '../../core/context.ts';
import { amended, DeadlineError, hasCode, messageOf, QuorateError } from '../../core/errors.ts';
import { escapeControlCharacters } from '../../core/terminal/escape.ts';
import { firstLine } from '../../core/text.ts';
import { scaled, type Timeout } from '../../core/time/time-factor.ts';
import { formatDuration, throwIfAborted, waitFor } from '../../core/time/wait.ts';
import { pauseFor } from '../../machines/fleet.ts';
import type { Toolbox } from '../plan/toolbox.ts';
import type { HeldVolume } from './held.ts';
import { heldVolumeReader, type ObservedVolume } from './read-held.ts';

/** The time that the kubelet gives one call of a CSI driver. */
const UNMOUNT_MS = 120_000;
const SHOWN = 3;

/** `best-effort` is for work that must go on, such as a repair: it warns after the time of one unmount. */
export type ReleaseLimit = Timeout | 'best-effort';

/** Throws DRAIN_BLOCKED, ABORTED, and WAIT_TIMED_OUT if the API or --timeout is the problem. */
export async function awaitVolumesReleased(
  ctx: Context,
  tools: Pick<Toolbox, 'kube' | 'fleet'>,
  nodes: readonly string[],
  limit: ReleaseLimit,
): Promise<void> {
  const read = heldVolumeReader(ctx, tools, nodes);
  const startMs = Date.now();
  let held: readonly ObservedVolume[] = [];
  const awaited = () => held.filter(({ excuse }) => excuse === undefined);
  const probe = async (): Promise<true | string> => {
    held = (await read()).map((one) => excusingLeak(one, Date.now() - startMs));
    return awaited().length === 0 || listOf(awaited().map(describe), 'and', SHOWN);
  };
  const wait = {
    condition: `the volumes of ${listOf(nodes, 'and', SHOWN)} are unmounted and detached`,
    deadlineMs: limit === 'best-effort' ? UNMOUNT_MS : limit,
    intervalMs: pauseFor(tools.fleet, 1_000),
  };
  try {
    // Most nodes have no such volume, and show no wait. The wait repeats a read that has failed.
    if ((await probe().catch(messageOf)) !== true) await waitFor(ctx, wait, probe);
  } catch (error) {
    if (limit !== 'best-effort') throw blocked(error, awaited(), Date.now() - startMs);
    if (awaited().length === 0 && !ctx.signal.aborted) ctx.emit('warning', { text: firstLine(messageOf(error)) });
  }
  for (const one of held) {
    const why = one.excuse ?? `gave up after ${formatDuration(Date.now() - startMs)}`;
    ctx.emit('warning', { text: `${describe(one)}; not waiting: ${why}` });
  }
  throwIfAborted(ctx);
}

/** A kubelet that restarts before it has unstaged a volume forgets it. Only a reboot ends that mount. */
function excusingLeak(held: ObservedVolume, waitedMs: number): ObservedVolume {
  const isLeaked = held.state === 'staged' && waitedMs > scaled(UNMOUNT_MS);
  return isLeaked ? { ...held, excuse: 'the kubelet may have lost track of it' } : held;
}

function describe({ name, volume, state, node, attachment }: HeldVolume): string {
  const claim = claimOf(volume);
  const what = claim === undefined ? name : `${name} (claim ${claim})`;
  const where = state === 'attached' ? `attached to ${node}` : `mounted on ${node}`;
  const failure = attachment?.status?.detachError?.message;
  return escapeControlCharacters(`volume ${what} is still ${where}${failure ? `: ${firstLine(failure)}` : ''}`);
}

function blocked(error: unknown, held: readonly HeldVolume[], waitedMs: number): unknown {
  const [first] = held;
  if (first === undefined || !hasCode(error, 'WAIT_TIMED_OUT')) return error;
  const lines = held.map((one) => `\n  ${describe(one)}`).join('');
  const volumes = held.map(({ name, volume, state }) => ({ name, claim: claimOf(volume), state }));
  const about = { hint: hintFor(held), data: { node: first.node, pods: [], volumes } };
  if (error instanceof DeadlineError) return amended(error, { ...about, message: error.message + lines });
  const message = `node ${first.node} still has volumes after ${formatDuration(waitedMs)}${lines}`;
  return new QuorateError('DRAIN_BLOCKED', message, { ...about, cause: error });
}

function hintFor(held: readonly HeldVolume[]): string {
  const shown = held.slice(0, SHOWN);
  const inspect = shown.map(({ state, node, attachment }) =>
    state === 'attached'
      ? `check the CSI driver's attacher: quorate kubectl describe volumeattachment ${attachment?.metadata?.name}`
      : `check why the unmount fails: quorate machine logs ${node} --component kubelet`,
  );
  const objects = new Set(shown.map(({ volume, name, node }) => (volume ? `pv/${name}` : `node/${node}`)));
  const accept = `quorate kubectl annotate --overwrite ${[...objects].join(' ')} ${ACCEPT_ANNOTATION}=true`;
  return [...new Set(inspect), 'then run the same command again', `to go on, and risk the last writes: ${accept}`].join(
    '\n',
  );
}
