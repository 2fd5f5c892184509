// Where a node's kernel sends the connections to each Service, from the listings of kube-proxy's three modes.
import { hostPort } from '../../core/network/host-port.ts';

/** The backends as `ADDRESS:PORT`, by the key of a Frontend. */
export type ProxyRules = ReadonlyMap<string, readonly string[]>;

/** The rules of each chain, and the elements of each map. */
type Chains = Map<string, string[]>;

interface Dialect {
  /** The chains that a rule leads to. */
  readonly jump: RegExp;
  /** A rule after which no other is reached. */
  readonly last: RegExp;
}

/** All rules that a packet can reach from a chain. */
function reachable(chains: Chains, dialect: Dialect, start: string, seen = new Set<string>()): readonly string[] {
  if (seen.has(start)) return [];
  seen.add(start);
  const rules = chains.get(start) ?? [];
  const end = rules.findIndex((rule) => dialect.last.test(rule));
  return (end < 0 ? rules : rules.slice(0, end)).flatMap((rule) => [
    rule,
    ...[...rule.matchAll(dialect.jump)].flatMap(([, next = '']) => reachable(chains, dialect, next, seen)),
  ]);
}

const anyAddress = (family: string): string => (family === 'ip6' ? '::' : '0.0.0.0');

const NFTABLES: Dialect = {
  jump: /\b(?:jump|goto) ([^\s,]+)/g,
  last: /^(counter packets \d+ bytes \d+ )?(drop|reject|return|accept)\b/,
};

/** `nft list table FAMILY kube-proxy` */
export function parseNftables(text: string, family: string): ProxyRules {
  const chains: Chains = new Map();
  for (const [, name = '', body = ''] of text.matchAll(/^\t(?:chain|map) (\S+) \{\n(.*?)^\t\}/gms))
    chains.set(
      name,
      body.split('\n').map((line) => line.trim()),
    );
  const isUsed = (map: string) =>
    !text.includes('flags dormant') &&
    ['nat-prerouting', 'nat-output'].every((hook) =>
      reachable(chains, NFTABLES, hook).some((rule) => rule.includes(`vmap @${map}`)),
    );
  const elements = ['service-ips', 'service-nodeports'].filter(isUsed).flatMap((map) => chains.get(map) ?? []);
  const entries = elements.join('\n').matchAll(/(?:([\da-f.:]+) \. )?(tcp|udp|sctp) \. (\d+) : goto ([^\s,]+)/g);
  return new Map(
    [...entries].map(([, address = anyAddress(family), protocol, port = '', chain = '']) => [
      `${hostPort(address, port)}/${protocol}`,
      reachable(chains, NFTABLES, chain).flatMap(nftTargets),
    ]),
  );
}

/** `dnat to 10.42.1.2:80`, or `dnat ip to numgen random mod 2 map { 0 : 10.42.1.2 . 80, 1 : … }` */
function nftTargets(rule: string): readonly string[] {
  const [, to = ''] = /\bdnat .*?to (.*)/.exec(rule) ?? [];
  const targets = to.matchAll(/\[?([\da-f]*[.:][\da-f.:]*[\da-f])\]?(?::| \. )(\d+)(?=$|[\s,])/g);
  return [...targets].map(([, address = '', port = '']) => hostPort(address, port));
}

const IPTABLES: Dialect = { jump: /-[jg] (KUBE-\S+)/g, last: /^-j (RETURN|ACCEPT)$/ };

/** `iptables-save -t nat` */
export function parseIptables(text: string, family: string): ProxyRules {
  const chains: Chains = new Map();
  for (const [, chain = '', rule = ''] of text.matchAll(/^-A (\S+) (.*)/gm))
    (chains.get(chain) ?? chains.set(chain, []).get(chain))?.push(rule);
  const [routed = [], local = []] = ['PREROUTING', 'OUTPUT'].map((hook) => reachable(chains, IPTABLES, hook));
  const shared = new Set(local);
  const rules = new Map<string, string[]>();
  for (const rule of routed.filter((one) => shared.has(one))) {
    const [, protocol, port, chain] =
      /-p (\w+) .*--dport (\d+) .*-j (KUBE-(?:SVC|SVL|EXT|FW|XLB)-\w+)/.exec(rule) ?? [];
    if (port === undefined || chain === undefined) continue;
    const key = `${hostPort(/^-d ([^/]+)\/(?:32|128) /.exec(rule)?.[1] ?? anyAddress(family), port)}/${protocol}`;
    rules.set(
      key,
      reachable(chains, IPTABLES, chain).flatMap((one) => /--to-destination (\S+)/.exec(one)?.[1] ?? []),
    );
  }
  return rules;
}

/** /proc/net/ip_vs, IPv4 only. A backend with weight 0 gets no new connections. */
export function parseIpvs(text: string): ProxyRules {
  const decimal = (address = '', port = '') =>
    hostPort(Buffer.from(address, 'hex').join('.'), Number.parseInt(port, 16));
  const servers = text.matchAll(/^(TCP|UDP|SCTP) +(\w{8}):(\w{4}) .*((?:\n +-> .*)*)/gm);
  return new Map(
    [...servers].map(([, protocol = '', address, port, backends = '']) => [
      `${decimal(address, port)}/${protocol.toLowerCase()}`,
      [...backends.matchAll(/-> (\w{8}):(\w{4}) +\w+ +[1-9]/g)].map(([, ip, to]) => decimal(ip, to)),
    ]),
  );
}
