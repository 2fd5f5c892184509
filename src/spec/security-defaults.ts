// The security settings of every new cluster.yaml. A file without them keeps upstream's defaults, as released.
import { writeYaml } from '../core/yaml.ts';
import type { ClusterSpec } from './types.ts';

/** Fields of `spec`. */
export const SECURITY_DEFAULTS = {
  // The components of a listed release never change, so only a pin gives new clusters a later fix.
  versions: { runc: 'v1.5.4' },
  security: { podSecurity: { enforce: 'baseline' }, longLivedTokens: false },
  kubelet: { seccompDefault: true, podPidsLimit: 4096 },
} as const satisfies Pick<ClusterSpec, 'versions' | 'security' | 'kubelet'>;

const inline = (value: unknown): string => writeYaml(value, { flow: true }).trim();

/** SECURITY_DEFAULTS as YAML lines for below `spec:`, indented by two spaces and with a final newline. */
export const SECURITY_DEFAULTS_YAML: string = `  # Patch releases with security fixes. Each is a minimum; quorate upgrade shows newer ones.
  versions: ${inline(SECURITY_DEFAULTS.versions)}
  # Pods cannot take over their machine. A namespace can have a level of its own (docs/guides/hardening.md).
  security:
${Object.entries(SECURITY_DEFAULTS.security)
  .map(([name, value]) => `    ${name}: ${inline(value)}\n`)
  .join('')}  # Flags and fields of Kubernetes' own components, with upstream's names (docs/guides/settings.md).
  # apiServer: { extraArgs: { event-ttl: 2h } }
  kubelet: ${inline(SECURITY_DEFAULTS.kubelet)}
`;
