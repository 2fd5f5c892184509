// BGP sessions, from the kernel: the speaker has no hold timer, so its metrics call a dead router up for minutes.
import type { Context } from '../../../core/context.ts';
import { QuorateError } from '../../../core/errors.ts';
import { findByName } from '../../../core/per-object.ts';
import { isUnread, type Unread, unread } from '../../../core/reading.ts';
import { sleep } from '../../../core/time/wait.ts';
import type { Fleet } from '../../../machines/fleet.ts';
import { holdSecondsOf } from '../../../node/addons/metallb/bgp.ts';

const LIST_SOCKETS = ['ss', '-HOtinp', 'state', 'established', 'dport', '=', ':179'];
/** A router that rejects the speaker closes each connection at once, and the speaker reconnects without a pause. */
const LASTING_MS = 300;
const TIMEOUT_MS = 10_000;

/** By the peer's address. `expired`: connected, but the peer has sent nothing for the hold time. */
export type Sessions = Readonly<Record<string, 'up' | 'expired'>>;

interface Socket {
  readonly local: string;
  readonly peer: string;
  readonly idleMs: number;
}

/** A pod network or the host may have its own session with the same router. */
function speakerSockets(text: string): readonly Socket[] {
  return [...text.matchAll(/(\S+)\s+([\d.]+):179\s+users:\(\("speaker",.*/g)].map(([line, local = '', peer = '']) => ({
    local,
    peer,
    // ss omits a time of 0.
    idleMs: Number(/\blastrcv:(\d+)/.exec(line)?.[1] ?? 0),
  }));
}

/** Throws only ABORTED. */
export async function readSessions(ctx: Context, fleet: Fleet, node: string): Promise<Sessions | Unread> {
  if (findByName(fleet.machines, node) === undefined)
    return unread(new QuorateError('MACHINE_UNREACHABLE', `${node} is not in cluster.yaml`));
  const list = async (): Promise<readonly Socket[]> =>
    speakerSockets((await fleet.machine(node).exec(ctx, LIST_SOCKETS, { timeoutMs: TIMEOUT_MS })).stdout);
  try {
    const before = await list();
    await sleep(LASTING_MS, ctx);
    const lasting = (await list()).filter(({ local }) => before.some((one) => one.local === local));
    const holdMs = holdSecondsOf(fleet.spec) * 1000;
    return Object.fromEntries(lasting.map(({ peer, idleMs }) => [peer, idleMs > holdMs ? 'expired' : 'up'] as const));
  } catch (error) {
    return unread(error);
  }
}

/** True if a session with one of these addresses is known to be up. */
export function hasSession(sessions: Sessions | Unread | undefined, peers: readonly string[]): boolean {
  return !isUnread(sessions) && peers.some((peer) => sessions?.[peer] === 'up');
}
