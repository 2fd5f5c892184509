// How soon a pod's TCP connection to a dead machine fails. docs/adr/0027-node-timings.md derives the values.

/** Of a resolved or of a written cluster.yaml. */
export interface TcpTimeoutSettings {
  readonly applicationFailover?: string | null;
  readonly tcpTimeouts?: string | null;
  readonly networking?: { readonly cni?: string | null } | null;
}

/** Kubernetes counts the keepalive sysctls as safe, but not this one. */
export const RETRIES_SYSCTL = 'net.ipv4.tcp_retries2';

/** tcp_keepalive_probes keeps its 9, because programs that set only an interval rely on it. */
export const SHORT_TCP_SYSCTLS: Readonly<Record<string, string>> = {
  [RETRIES_SYSCTL]: '6',
  'net.ipv4.tcp_keepalive_time': '10',
  'net.ipv4.tcp_keepalive_intvl': '2',
};

export function wantsShortTcpTimeouts({ applicationFailover, tcpTimeouts }: TcpTimeoutSettings): boolean {
  return tcpTimeouts ? tcpTimeouts === 'short' : applicationFailover === 'fast';
}

/** quorate does not change the configuration of the user's own CNI. */
export function setsPodSysctls(settings: TcpTimeoutSettings): boolean {
  return wantsShortTcpTimeouts(settings) && settings.networking?.cni !== 'none';
}
