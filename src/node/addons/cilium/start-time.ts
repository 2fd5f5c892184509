/** An agent compiles its programs before its first pod starts. Local machines do that at once, on the same cores. */
export const CILIUM_START_MS = 600_000;
