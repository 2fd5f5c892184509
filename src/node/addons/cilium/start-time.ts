/** An agent compiles BPF programs before its first pod starts. Local machines all compile at once on shared cores. */
export const CILIUM_START_MS = 600_000;
