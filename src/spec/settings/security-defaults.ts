// The security settings of every new cluster.yaml. A file without them keeps upstream's defaults, as released.
import { writeYaml } from '../../core/formats/yaml.ts';
import type { ClusterSpec } from '../types.ts';

/** The runc of new clusters. If you raise it, change/open/default-runc.ts must leave clusters of this one alone. */
export const FIXED_RUNC = 'v1.5.4';

/** Fields of `spec`. */
export const SECURITY_DEFAULTS = {
  // With the pin, commands that contact no machine know the cluster's runc, and fetch no other.
  versions: { runc: FIXED_RUNC },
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
