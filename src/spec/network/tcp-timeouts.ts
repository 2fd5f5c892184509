/** Of a resolved or of a written cluster.yaml. */
interface TcpTimeoutSettings {
  readonly applicationFailover?: string | null;
  readonly tcpTimeouts?: string | null;
}

/** Whether a pod's TCP connections to a dead node fail early (docs/adr/0027-node-timings.md). */
export function wantsShortTcpTimeouts({ applicationFailover, tcpTimeouts }: TcpTimeoutSettings): boolean {
  return tcpTimeouts ? tcpTimeouts === 'short' : applicationFailover === 'fast';
}
