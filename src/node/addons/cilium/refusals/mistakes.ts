// Rules that Cilium's CRDs accept and that no agent loads (pkg/policy/api/rule_validation.go). The agents ignore the
// whole policy, so its pods stay open.
import {
  anyEntry,
  anyHttpRule,
  anyPort,
  anyPortRule,
  anyRule,
  EGRESS,
  HAS_DNS,
  HAS_HTTP,
  HAS_L7,
  hasItems,
  INGRESS,
  IS_NAMESPACED,
  listOf,
  type Refusal,
  SECTIONS,
} from './cel.ts';

const PEERS = ['Endpoints', 'CIDR', 'CIDRSet', 'Entities', 'Nodes', 'Groups'];
const FROM = PEERS.map((peer) => `from${peer}`);
const TO = [...PEERS, 'Services', 'FQDNs'].map((peer) => `to${peer}`);

function mixesPeers(fields: readonly string[]): string {
  return `${fields.map((field) => `(${hasItems('entry', field)} ? 1 : 0)`).join(' + ')} > 1`;
}

const STRUCTURE: readonly Refusal[] = [
  {
    when: anyRule(`!(${hasItems('rule', ...SECTIONS)})`),
    message:
      'a rule needs an entry in ingress, egress, ingressDeny or egressDeny: to allow nothing, write ingress: [{}]',
  },
  {
    when: `${IS_NAMESPACED} && ${anyRule('has(rule.nodeSelector)')}`,
    message: 'a nodeSelector needs a CiliumClusterwideNetworkPolicy',
  },
  {
    when: `${anyEntry(mixesPeers(FROM), INGRESS)} || ${anyEntry(mixesPeers(TO), EGRESS)}`,
    message: 'an entry can have only one kind of peer, such as toEndpoints or toFQDNs: write an entry for each kind',
  },
  {
    when: anyEntry(`${hasItems('entry', 'icmps')} && ${hasItems('entry', 'toPorts')}`),
    message: 'an entry cannot have both icmps and toPorts: write an entry for each',
  },
];

const NUMBER = "port.port.matches('^(0|[1-9][0-9]{0,4})$')";
const NAME =
  "size(port.port) <= 15 && port.port.matches('^[a-zA-Z0-9](-?[a-zA-Z0-9])*$') && port.port.matches('[a-zA-Z]')";
const HAS_NUMBER = `has(port.port) && ${NUMBER}`;
const PROTOCOL = "port.?protocol.orValue('ANY')";

const PORTS: readonly Refusal[] = [
  {
    when: anyPort(`has(port.port) && !(${NUMBER} ? int(port.port) <= 65535 : ${NAME})`),
    message: 'a port must be a number up to 65535, or a name of up to 15 characters: for a range, add endPort',
  },
  {
    when: anyPort(`!(${PROTOCOL} in ['TCP', 'UDP', 'SCTP', 'ANY']) && ${HAS_NUMBER} && port.port != '0'`),
    message: 'only TCP, UDP and SCTP have ports: write port: "0"',
  },
];

const LAYER_7: readonly Refusal[] = [
  {
    when: anyPortRule(`${HAS_DNS} || has(to.listener)`, ['ingress']),
    message: 'DNS rules and listeners work only in egress',
  },
  {
    when: anyPortRule(`has(rule.nodeSelector) && ${HAS_HTTP}`),
    message: 'a rule with a nodeSelector cannot have HTTP rules',
  },
  {
    when: anyPortRule(`${HAS_DNS} && !(${hasItems('to', 'ports')})`),
    message: 'DNS rules need a port: write ports: [{ port: "53" }]',
  },
  {
    when: anyPort(`has(port.endPort) && ${HAS_DNS} && ${HAS_NUMBER} && port.endPort > int(port.port)`),
    message: 'DNS rules cannot have a range of ports: remove endPort',
  },
  {
    when: anyPort(`port.?port.orValue('') == '0' && ${HAS_L7}`),
    message: 'DNS and HTTP rules need a port other than 0',
  },
  { when: anyPort(`${PROTOCOL} != 'TCP' && ${HAS_HTTP}`), message: 'HTTP rules need protocol: TCP' },
  {
    when: anyPortRule(`has(to.serverNames) && !has(to.terminatingTLS) && ${HAS_L7}`),
    message: 'serverNames need terminatingTLS if the port also has DNS or HTTP rules',
  },
  {
    when: anyPortRule(`has(to.listener) && ${HAS_L7}`),
    message: 'a port with a listener cannot have DNS or HTTP rules',
  },
  {
    when: `!(${IS_NAMESPACED}) && ${anyPortRule("to.?listener.?envoyConfig.?kind.orValue('') == 'CiliumEnvoyConfig'")}`,
    message: 'the listener of a CiliumClusterwideNetworkPolicy needs kind: CiliumClusterwideEnvoyConfig',
  },
  {
    // Never true. CEL compiles the patterns as Cilium does, and the API refuses the policy with the error.
    when: anyHttpRule("size([''.matches(http.?path.orValue('')), ''.matches(http.?method.orValue(''))]) == 0"),
    message: 'path and method must be regular expressions',
  },
];

/** The names that the CRDs allow, and that the family lacks (pkg/policy/api/icmp.go). */
const NOT_IPV4 =
  '^(Packet|Multicast|RouterSolicitation|RouterRenumbering|Neighbor|RedirectMessage|ICMP|Inverse|Home|Mobile|Duplicate)| ';
const NOT_IPV6 = '^(Redirect|Echo|RouterSelection|Timestamp|TimestampReply|Photuris)$| ';
const WRONG_TYPE = `string(field.type).matches(field.?family.orValue('') == 'IPv6' ? '${NOT_IPV6}' : '${NOT_IPV4}')`;

const ICMP: Refusal = {
  // An agent cannot even decode the list of policies that has such a name.
  when: anyEntry(`${listOf('entry', 'icmps')}.exists(icmp, ${listOf('icmp', 'fields')}.exists(field, ${WRONG_TYPE}))`),
  message: 'the ICMP family has no type of this name: write the right family, or the number of the type',
};

const CIDR_SETS = listOf('entry', 'fromCIDRSet', 'toCIDRSet');
/** The CRDs allow leading zeros in IPv4. CEL knows no IPv4-mapped addresses. */
const isBadCidr = (text: string): string => `!${text}.contains(':') && !isCIDR(${text})`;
const IS_OUTSIDE = 'isCIDR(set.cidr) && isCIDR(hole) && !cidr(set.cidr).containsCIDR(cidr(hole))';

const NETWORKS: readonly Refusal[] = [
  {
    // Without a loop, whose time would grow with the square of the list's length.
    when: anyEntry(`${listOf('entry', 'fromCIDR', 'toCIDR')}.join(' ').matches('(^|[ .])0[0-9]+[./]')`),
    message: 'a CIDR cannot have leading zeros',
  },
  {
    when: anyEntry(
      `${CIDR_SETS}.exists(set, has(set.cidr) && (${isBadCidr('set.cidr')} || ` +
        `${listOf('set', 'except')}.exists(hole, ${isBadCidr('hole')} || ${IS_OUTSIDE})))`,
    ),
    message: 'each network in except must lie within its cidr, and a CIDR cannot have leading zeros',
  },
];

/** Cilium's keys may begin with a source, such as `k8s:`. */
const isBadKey = (key: string): string =>
  `format.qualifiedName().validate(${key}.matches('^[A-Za-z0-9]+:') ? ${key}.split(':', 2)[1] : ${key}).hasValue()`;
const isBadValue = (value: string): string => `format.labelValue().validate(${value}).hasValue()`;

const BAD_LABEL = `${isBadKey('key')} || ${isBadValue('selector.matchLabels[key]')}`;
const BAD_TERM = [
  isBadKey('term.key'),
  `(term.operator in ['In', 'NotIn']) != (${hasItems('term', 'values')})`,
  `${listOf('term', 'values')}.exists(value, ${isBadValue('value')})`,
].join(' || ');

const anyBadSelector = (selectors: string): string =>
  `${selectors}.exists(selector, selector.?matchLabels.orValue({}).exists(key, ${BAD_LABEL}) || ` +
  `${listOf('selector', 'matchExpressions')}.exists(term, ${BAD_TERM}))`;

const SELECTORS: readonly Refusal[] = [
  anyRule(anyBadSelector('[has(rule.nodeSelector) ? rule.nodeSelector : rule.endpointSelector]')),
  anyEntry(anyBadSelector(listOf('entry', 'fromEndpoints', 'toEndpoints', 'fromNodes', 'toNodes'))),
  anyEntry(anyBadSelector(`${CIDR_SETS}.map(set, has(set.cidrGroupSelector), set.cidrGroupSelector)`)),
].map((when) => ({
  when,
  message: 'a selector needs valid label keys and values, and has values with In and NotIn, but with no other operator',
}));

export const MISTAKES: readonly Refusal[] = [...STRUCTURE, ...PORTS, ...LAYER_7, ICMP, ...NETWORKS, ...SELECTORS];
