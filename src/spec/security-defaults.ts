// The security settings of every new cluster.yaml. A file without them keeps upstream's defaults, as released.
import { writeYaml } from '../core/yaml.ts';
import type { ClusterSpec } from './types.ts';

/** Fields of `spec`. */
export const SECURITY_DEFAULTS = {
  security: { podSecurity: { enforce: 'baseline' }, longLivedTokens: false },
  kubelet: { seccompDefault: true, podPidsLimit: 4096 },
} as const satisfies Pick<ClusterSpec, 'security' | 'kubelet'>;

const inline = (value: unknown): string => writeYaml(value, { flow: true }).trim();

/** SECURITY_DEFAULTS as YAML lines for below `spec:`, indented by two spaces and with a final newline. */
export const SECURITY_DEFAULTS_YAML: string = `  # Pods cannot take over their machine. A namespace can have a level of its own (docs/guides/hardening.md).
  security:
${Object.entries(SECURITY_DEFAULTS.security)
  .map(([name, value]) => `    ${name}: ${inline(value)}\n`)
  .join('')}  # Flags and fields of Kubernetes' own components, with upstream's names (docs/guides/settings.md).
  # apiServer: { extraArgs: { event-ttl: 2h } }
  kubelet: ${inline(SECURITY_DEFAULTS.kubelet)}
`;
