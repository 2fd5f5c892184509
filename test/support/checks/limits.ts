import { DEFAULTS } from '../../../src/spec/defaults.ts';

/** The defaults for pods. */
export const LIMITS = {
  security: { podSecurity: DEFAULTS.podSecurity, longLivedTokens: false },
  kubelet: { seccompDefault: true, podPidsLimit: DEFAULTS.podPidsLimit },
} as const;

/** The lines that keep upstream's values. */
export const NO_LIMITS = {
  security: { podSecurity: { enforce: 'privileged', audit: 'privileged' }, longLivedTokens: true },
  kubelet: { seccompDefault: false, podPidsLimit: -1 },
} as const;
