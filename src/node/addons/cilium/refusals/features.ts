// Rules that need a feature which the agents lack. The API would accept them. The agents then ignore the policy, block
// its connections, or stop building the selected pods' networks.
import {
  anyEntry,
  anyHttpRule,
  anyPort,
  anyPortRule,
  anyRule,
  HAS_L7,
  hasItems,
  IS_NAMESPACED,
  listOf,
  type Refusal,
} from './cel.ts';

export type CiliumConfig = Readonly<Record<string, string>>;

/** Fields of toPorts that Cilium hands to Envoy (pkg/policy/api/l4.go). Its own proxy serves DNS. */
const ENVOY_FIELDS = ['rules.?http', 'serverNames', 'terminatingTLS', 'originatingTLS', 'listener'];
const USES_ENVOY = ENVOY_FIELDS.map((field) => `to.?${field}.hasValue()`).join(' || ');

export const WITHOUT_ENVOY: Refusal = {
  when: anyPortRule(USES_ENVOY),
  message: "HTTP and TLS rules need Envoy, which this cluster's Cilium image lacks",
};

interface Feature {
  /** The subject of the message. */
  readonly rules: string;
  /** Keys of cilium-config, which must all be on. */
  readonly keys: readonly string[];
  readonly when: string;
}

const TLS_SECRETS = anyPortRule('has(to.terminatingTLS) || has(to.originatingTLS)');
const HEADER_SECRETS = anyHttpRule(`${listOf('http', 'headerMatches')}.exists(header, has(header.secret))`);

const FEATURES: readonly Feature[] = [
  {
    // Without the sync, the agent reads the Secret itself, and it may not (pkg/crypto/certificatemanager).
    rules: 'terminatingTLS, originatingTLS and headers from Secrets',
    keys: ['enable-policy-secrets-sync', 'policy-secrets-only-from-secrets-namespace', 'policy-secrets-namespace'],
    when: `${TLS_SECRETS} || ${HEADER_SECRETS}`,
  },
  { rules: 'DNS, HTTP and TLS rules', keys: ['enable-l7-proxy'], when: anyPortRule(`${HAS_L7} || ${USES_ENVOY}`) },
  { rules: 'rules with a listener', keys: ['enable-envoy-config'], when: anyPortRule('has(to.listener)') },
  { rules: 'ICMP rules', keys: ['enable-icmp-rules'], when: anyEntry(hasItems('entry', 'icmps')) },
  {
    rules: 'fromNodes and toNodes',
    keys: ['enable-node-selector-labels'],
    when: anyEntry(hasItems('entry', 'fromNodes', 'toNodes')),
  },
  {
    rules: 'rules with a nodeSelector',
    keys: ['enable-host-firewall'],
    when: `!(${IS_NAMESPACED}) && ${anyRule('has(rule.nodeSelector)')}`,
  },
  { rules: 'protocols without a port', keys: ['enable-extended-ip-protocols'], when: anyPort('!has(port.port)') },
  {
    rules: 'rules that require authentication',
    keys: ['mesh-auth-enabled'],
    when: anyEntry("entry.?authentication.?mode.orValue('') == 'required'"),
  },
];

/** The other keys of FEATURES are off unless they are set. */
const DEFAULTS: CiliumConfig = { 'enable-icmp-rules': 'true' };

const GROUPS: Refusal = {
  when: anyEntry(hasItems('entry', 'fromGroups', 'toGroups')),
  message:
    "fromGroups and toGroups need Cilium's operator for AWS, which quorate does not install: use a CiliumCIDRGroup",
};

export function missingFeatures(config: CiliumConfig): readonly Refusal[] {
  const isOff = (key: string): boolean => /^(false|f|0|)$/i.test(config[key] ?? DEFAULTS[key] ?? '');
  const missing = FEATURES.filter(({ keys }) => keys.some(isOff)).map(({ rules, keys, when }) => ({
    when,
    message: `${rules} need ${keys.join(', ')} in networking.cilium.extraConfig`,
  }));
  return [...missing, GROUPS];
}
