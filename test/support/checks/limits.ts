import { SECURITY_DEFAULTS } from '../../../src/spec/settings/security-defaults.ts';

/** What `quorate init` writes for pods. */
export const LIMITS = { security: SECURITY_DEFAULTS.security, kubelet: SECURITY_DEFAULTS.kubelet } as const;
