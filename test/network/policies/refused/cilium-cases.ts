// Rules of Cilium's policies, in YAML. Each passes the CRDs.

export const POD = 'endpointSelector: { matchLabels: { app: web } }';
export const NODE = 'nodeSelector: {}';

const HTTPS = 'ports: [{ port: "443", protocol: TCP }]';
const DNS = 'rules: { dns: [{ matchPattern: "*" }] }';
const HTTP = 'rules: { http: [{ method: GET, path: "/v[12]/.*" }] }';
const SECRET = 'secret: { name: tls }';
const LISTENER = 'listener: { name: l, envoyConfig: { name: c, kind: CiliumClusterwideEnvoyConfig } }';

const ALL = ['ingress', 'ingressDeny', 'egress', 'egressDeny'];
const ALLOWING = ['ingress', 'egress'];

/** `PEER` becomes `from` or `to`. */
const entries = (entry: string, sections: readonly string[] = ALL, selector = POD): readonly string[] =>
  sections.map((name) => {
    const text = entry.replaceAll('PEER', name.startsWith('ingress') ? 'from' : 'to');
    return `{ ${selector}, ${name}: [{}, { ${text} }] }`;
  });
const toPorts = (fields: string, sections: readonly string[] = ALLOWING, selector = POD): readonly string[] =>
  entries(`toPorts: [{ ports: [{ port: "1" }] }, { ${fields} }]`, sections, selector);
const port = (fields: string): readonly string[] => toPorts(`ports: [{ ${fields} }]`, ALL);
const icmp = (fields: string): readonly string[] => entries(`icmps: [{ fields: [{ ${fields} }] }]`);
const selectors = (selector: string): readonly string[] => [
  `{ endpointSelector: ${selector}, ingress: [{}] }`,
  ...entries(`PEEREndpoints: [${selector}]`),
  ...entries(`PEERCIDRSet: [{ cidr: 192.0.2.0/24 }, { cidrGroupSelector: ${selector} }]`),
];
const term = (fields: string): readonly string[] => selectors(`{ matchExpressions: [{ ${fields} }] }`);

/** Every agent loads these. */
export const PLAIN: readonly string[] = [
  `{ ${POD}, ingress: [{}], egress: [] }`,
  ...['port: "65535"', 'port: "0"', 'port: Web-2', 'port: "80", endPort: 90', 'port: "0", protocol: VRRP'].flatMap(
    port,
  ),
  ...toPorts(`ports: [{ port: "53", protocol: ANY }], ${DNS}`, ['egress']),
  ...entries(`toFQDNs: [{ matchName: example.com }], toEndpoints: [], toPorts: [{ ${HTTPS} }]`, ['egress']),
  ...entries('toServices: [{ k8sService: { serviceName: db } }]', ['egress', 'egressDeny']),
  ...entries('PEEREntities: [world]'),
  ...entries('PEERCIDR: [192.0.2.1/24, "2001:db8::/32", "::ffff:192.0.2.0/120"]'),
  ...entries('PEERCIDRSet: [{ cidr: 0.0.0.0/0, except: [10.0.0.0/8] }, { cidrGroupRef: offices }]'),
  ...entries('PEERCIDRSet: [{ cidr: "::/0", except: ["2001:db8::/32"] }, { cidr: 10.0.0.0/8, except: [10.0.0.0/8] }]'),
  ...['type: 8', 'type: EchoRequest', 'type: Redirect', 'type: RedirectMessage, family: IPv6'].flatMap(icmp),
  ...entries('authentication: { mode: disabled }', ALLOWING),
  ...selectors('{}'),
  ...selectors('{ matchLabels: { "k8s:io.kubernetes.pod.namespace": shop, "reserved:host": "", example.com/a: b } }'),
  ...['key: "any:app", operator: NotIn, values: [a, ""]', 'key: app, operator: Exists, values: []'].flatMap(term),
];

export const WITH_ENVOY: readonly string[] = [
  ...toPorts(`${HTTPS}, ${HTTP}`),
  ...toPorts(`${HTTPS}, rules: { http: [{ headerMatches: [{ name: a, value: b }] }] }`),
  ...toPorts(`${HTTPS}, serverNames: [example.com]`),
];

/** By the key of extraConfig that they need. */
export const WITH_KEY: Readonly<Record<string, readonly string[]>> = {
  'enable-policy-secrets-sync': [
    ...toPorts(`${HTTPS}, terminatingTLS: { ${SECRET} }, serverNames: [example.com], ${HTTP}`),
    ...toPorts(`${HTTPS}, originatingTLS: { ${SECRET} }`),
    ...toPorts(`${HTTPS}, rules: { http: [{}, { headerMatches: [{ name: a, ${SECRET} }] }] }`),
  ],
  'enable-envoy-config': toPorts(`${HTTPS}, ${LISTENER}`, ['egress']),
  'enable-node-selector-labels': entries('PEERNodes: [{}]'),
  'enable-extended-ip-protocols': port('protocol: VRRP'),
  'mesh-auth-enabled': entries('authentication: { mode: required }', ALLOWING),
};

/** No agent loads these. By a part of the message. */
export const NEVER: Readonly<Record<string, readonly string[]>> = {
  'needs an entry': [`{ ${POD}, ingress: [], egressDeny: [] }`],
  'one kind of peer': [
    ...entries('PEEREndpoints: [{}], PEERCIDR: [192.0.2.0/24]'),
    ...entries('toFQDNs: [{ matchName: example.com }], toEntities: [world]', ['egress']),
  ],
  'icmps and toPorts': entries(`icmps: [{ fields: [{ type: 8 }] }], toPorts: [{ ${HTTPS} }]`),
  'a port must be': ['port: "80-90"', 'port: "65536"', 'port: "080"', 'port: a-very-long-port-name'].flatMap(port),
  'have ports': port('port: "80", protocol: GRE'),
  'only in egress': [DNS, LISTENER].flatMap((field) => toPorts(`${HTTPS}, ${field}`, ['ingress'])),
  'DNS rules need a port': toPorts(DNS, ['egress']),
  'range of ports': toPorts(`ports: [{ port: "53", endPort: 54 }], ${DNS}`, ['egress']),
  'other than 0': toPorts(`ports: [{ port: "0", protocol: TCP }], ${HTTP}`),
  'protocol: TCP': ['', ', protocol: UDP'].flatMap((more) => toPorts(`ports: [{ port: "80"${more} }], ${HTTP}`)),
  'need terminatingTLS': toPorts(`${HTTPS}, serverNames: [example.com], ${HTTP}`),
  'with a listener cannot': toPorts(`${HTTPS}, ${LISTENER}, ${HTTP}`, ['egress']),
  'error parsing regexp': ['path: "*"', 'method: "(GET"'].flatMap((field) =>
    toPorts(`${HTTPS}, rules: { http: [{ ${field} }] }`),
  ),
  'ICMP family': ['type: PacketTooBig', 'type: Echo, family: IPv6', 'type: ExtendedEcho Reply'].flatMap(icmp),
  'leading zeros': ['PEERCIDR: [010.0.0.0/8]', 'PEERCIDRSet: [{ cidr: 010.0.0.0/8 }]'].flatMap((one) => entries(one)),
  'within its cidr': ['192.0.2.0/24', '10.0.0.0/7', '"2001:db8::/32"'].flatMap((network) =>
    entries(`PEERCIDRSet: [{ cidr: 10.0.0.0/8, except: [${network}] }]`),
  ),
  'a selector needs': [
    ...['"a b": c', '"k8s:a:b": c', '":a": b'].flatMap((label) => selectors(`{ matchLabels: { ${label} } }`)),
    ...['key: a, operator: In', 'key: a, operator: Exists, values: [b]', 'key: "", operator: Exists'].flatMap(term),
    ...term('key: a, operator: In, values: ["web-*"]'),
  ],
  'operator for AWS': entries('PEERGroups: [{ aws: { securityGroupsIds: [sg-1] } }]'),
};

export const OF_HOSTS: string = `{ ${NODE}, ingress: [{}] }`;
export const HTTP_OF_HOSTS: readonly string[] = toPorts(`${HTTPS}, ${HTTP}`, ALLOWING, NODE);
export const NAMESPACED_LISTENER: readonly string[] = toPorts(`${HTTPS}, ${LISTENER.replace('Clusterwide', '')}`, [
  'egress',
]);
export const ICMP: readonly string[] = icmp('type: 8');
export const WITH_DNS: readonly string[] = toPorts(`ports: [{ port: "53" }], ${DNS}`, ['egress']);
