/** What `quorate init` writes for pods. The clusters of all suites have it. */
export const LIMITS = {
  security: { podSecurity: { enforce: 'baseline' }, longLivedTokens: false },
  kubelet: { seccompDefault: true, podPidsLimit: 4096 },
} as const;

/** The same for hosts whose disk is that of this host, which may be almost full of other files. */
export const LIMITS_ON_SHARED_DISK = {
  ...LIMITS,
  kubelet: { ...LIMITS.kubelet, evictionHard: { 'nodefs.available': '1Gi', 'imagefs.available': '1Gi' } },
} as const;

/** What `quorate init` writes for failover. */
export const FAILOVER = { loadBalancer: { nodeLocal: true }, applicationFailover: 'fast' } as const;
