// Which credentials were revoked. The machines remember it, because a restore takes the API back in time.
import type { Context } from '../../../core/context.ts';
import { throwIfAborted } from '../../../core/time/wait.ts';
import type { Fleet } from '../../../machines/fleet.ts';
import { runScript } from '../../../node/scripts/script.ts';
import { machinesOf } from '../../../spec/types.ts';
import marksScript from './revocation-marks.sh';

/** Credentials go by the name of their objects: quorate:access:alice-3f9a12bc, bootstrap-token-abcdef. */
export interface Revocations {
  readonly revoked: readonly string[];
  /** A restore found no trace of them in the old cluster, as after a revocation by an older quorate. */
  readonly missing: readonly string[];
}

export interface StoredRevocations extends Revocations {
  /** The machines that responded. */
  readonly holders: readonly string[];
}

/** These keep the marks through the loss of all control planes. */
const HOLDING_WORKERS = 3;
const TIMEOUT_MS = 15_000;
const KINDS = ['revoked', 'missing'] as const;
/** A name from a backup or a machine becomes a file name. */
const MARK = /^[a-z0-9][a-z0-9:-]*\.(revoked|missing)$/;

/** Asks the machines that `isUp` accepts, and skips those that fail. Throws only ABORTED. */
export function readRevocations(
  ctx: Context,
  fleet: Fleet,
  isUp?: (name: string) => boolean,
): Promise<StoredRevocations> {
  return exchange(ctx, fleet, [], isUp);
}

/** Also gives the earlier marks to machines that lack them, such as replaced ones. Throws only ABORTED. */
export async function addRevocations(
  ctx: Context,
  fleet: Fleet,
  added: Partial<Revocations>,
  isUp?: (name: string) => boolean,
): Promise<StoredRevocations> {
  const all = await exchange(ctx, fleet, marksOf(added), isUp);
  await exchange(ctx, fleet, marksOf(all), (name) => all.holders.includes(name));
  return all;
}

/** For a command that has revoked these credentials. Throws only ABORTED. */
export async function rememberRevoked(ctx: Context, fleet: Fleet, revoked: readonly string[]): Promise<void> {
  const { holders } = await addRevocations(ctx, fleet, { revoked });
  if (holders.length > 0) return;
  const text = 'no machine has stored the revocation, so a restore may undo it; to see why: quorate doctor';
  ctx.emit('warning', { text, isLeftUndone: true });
}

function marksOf(revocations: Partial<Revocations>): readonly string[] {
  return KINDS.flatMap((kind) => (revocations[kind] ?? []).map((name) => `${name}.${kind}`));
}

async function exchange(
  ctx: Context,
  fleet: Fleet,
  marks: readonly string[],
  isUp: (name: string) => boolean = () => true,
): Promise<StoredRevocations> {
  const others = machinesOf(fleet.spec, 'worker').slice(HOLDING_WORKERS);
  const names = fleet.spec.machines.flatMap((one) => (others.includes(one) || !isUp(one.name) ? [] : one.name));
  const args = marks.filter((mark) => MARK.test(mark));
  const results = await Promise.allSettled(
    names.map((name) => runScript(ctx, fleet.machine(name), marksScript, args, { timeoutMs: TIMEOUT_MS })),
  );
  throwIfAborted(ctx);
  const found = new Set(results.flatMap((one) => (one.status === 'fulfilled' ? one.value.stdout.split('\n') : [])));
  const ofKind = (kind: string) =>
    [...found].flatMap((mark) => (MARK.exec(mark)?.[1] === kind ? mark.slice(0, -kind.length - 1) : []));
  const holders = names.filter((_, at) => results[at]?.status === 'fulfilled');
  return { revoked: ofKind('revoked'), missing: ofKind('missing'), holders };
}
