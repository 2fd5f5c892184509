// Blocked connections for people. The dashboard's page uses this file too, so it imports nothing.

export type FlowSide = 'ingress' | 'egress';

/** A connection that does not come about, however often it is tried. Only what people need to find the cause. */
export interface Blocked {
  /** `shop/web`, a DNS name, an address, or `host`. */
  readonly from: string;
  readonly to: string;
  /** `8080/TCP` */
  readonly port: string;
  /** Where a policy stops it: as it leaves its pod, or as it reaches the other one. Absent for other reasons. */
  readonly side?: FlowSide;
  /** denied: these policies forbid it. closed: these policies allow others only. dropped: it has another reason. */
  readonly why: 'denied' | 'closed' | 'dropped';
  readonly policies: readonly string[];
  /** Cilium's words for another reason. */
  readonly reason?: string;
  readonly nodes: readonly string[];
  /** Packets in each of the last minutes, the newest last. */
  readonly perMinute: readonly number[];
  readonly lastMs: number;
}

export function total({ perMinute }: Pick<Blocked, 'perMinute'>): number {
  return perMinute.reduce((sum, number) => sum + number, 0);
}

/** `no rule of shop/web allows it`. For terminals and the page. */
export function whyBlocked({ why, side, policies, reason, from, to }: Blocked): string {
  const names = policies.join(', ');
  if (why === 'dropped') return reason || 'no reason is known';
  if (why === 'denied') return `denied by ${names}`;
  if (policies.length > 0) return `not allowed by ${names}`;
  return side === 'ingress' ? `no policy lets it into ${to}` : `no policy lets it out of ${from}`;
}
