// Describes blocked connections. The dashboard's page uses this file too, so it imports nothing.

export type FlowSide = 'ingress' | 'egress';

/** A connection that is blocked on every attempt, with the details needed to find the cause. */
export interface BlockedConnection {
  /** `shop/web`, a DNS name, an address, or `host`. */
  readonly from: string;
  readonly to: string;
  /** `8080/TCP` */
  readonly port: string;
  /** Where a policy drops the packet: at the source pod or the destination pod. Absent for other drops. */
  readonly side?: FlowSide;
  /** denied: `policies` deny it. closed: `policies` allow only other traffic. dropped: see `reason`. */
  readonly why: 'denied' | 'closed' | 'dropped';
  readonly policies: readonly string[];
  /** Cilium's drop reason, if no policy is the cause. */
  readonly reason?: string;
  readonly nodes: readonly string[];
  /** Packets in each of the last minutes, the newest last. */
  readonly perMinute: readonly number[];
  readonly lastMs: number;
}

export function totalBlocked({ perMinute }: Pick<BlockedConnection, 'perMinute'>): number {
  return perMinute.reduce((sum, number) => sum + number, 0);
}

/** `no rule of shop/web allows it`. For terminals and the page. */
export function whyBlocked({ why, side, policies, reason, from, to }: BlockedConnection): string {
  const names = policies.join(', ');
  if (why === 'dropped') return reason || 'no reason is known';
  if (why === 'denied') return `denied by ${names}`;
  if (policies.length > 0) return `not allowed by ${names}`;
  return side === 'ingress' ? `no policy allows ingress to ${to}` : `no policy allows egress from ${from}`;
}
