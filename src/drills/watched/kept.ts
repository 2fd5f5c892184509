// Connections that stay open to a watched application, as those of a pool do. Their state is the value of a probe that
// always succeeds, so it has no part in outages or in the steady state. Pure.
import type { OperationRecord } from '../history/history.ts';
import type { KeptConnections } from '../judging/report-model.ts';

/**
 * waiting: the peer has stopped responding. failed: the client has found that out. hung: not within HUNG_SECONDS.
 * closed: no connection is open.
 */
export type KeptState = 'open' | 'waiting' | 'failed' | 'hung' | 'closed';

/** Longer than a connection lasts with tcpTimeouts short. */
export const HUNG_SECONDS = 40;

export const keptSeriesOf = (name: string): string => `${name} (kept open)`;

/** Undefined for a history without such probes. */
export function judgeKept(probes: readonly OperationRecord[], faultMs: number): KeptConnections | undefined {
  if (probes.length === 0) return undefined;
  const since = probes.filter(({ invoke }) => invoke >= faultMs);
  const last = (state: KeptState) => since.findLast(({ value }) => value === state);
  const after = (outcome: KeptConnections['outcome'], probe: OperationRecord | undefined) =>
    probe && { outcome, afterMs: probe.invoke - faultMs };
  const before = probes.findLast(({ invoke }) => invoke < faultMs);
  const isKnown = before?.value === 'open' && last('open') !== undefined;
  return (
    after('hung', isWaiting(since) ? since.at(-1) : last('hung')) ??
    after('failed', last('failed')) ??
    after('stalled', last('waiting')) ?? { outcome: isKnown ? 'unaffected' : 'unknown' }
  );
}

export function isWaiting(probes: readonly OperationRecord[]): boolean {
  return probes.at(-1)?.value === 'waiting';
}
