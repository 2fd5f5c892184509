// Traits of nftables and iptables, without the rules that follow from pods and Services.
import { clusterPorts, type Host, inTurn, type Trait, type TraitSource, wordsOf } from './trait.ts';

const DROPS = /\b(drop|reject|queue|tproxy|redirect|dnat|notrack|tcpmss)\b/i;
/** quorate's tables differ by role, and a health condition checks them. CNI plugins add theirs for single pods. */
const GENERATED_TABLE = /^(quorate|cni_|calico$)/;
/** kube-proxy names a chain after each Service, and fills cluster-ips-check only with its next full sync. */
const GENERATED_CHAIN =
  /^[^\s/]+\/|^cluster-ips-check|\b(CNI-|cali-|f2b-|KUBE-(SVC|SEP|EXT|FW|SVL|XLB|HP|POD|NWPLCY)-)/;
/** Rules for single Services, which depend on where their pods are. */
const SERVICE_RULE = /^-A KUBE-(SERVICES|EXTERNAL-SERVICES|NODEPORTS|PROXY-FIREWALL) .*--comment "[\w.-]+\/[\w.-]+/;

export const firewall: TraitSource = {
  area: 'firewall',
  // Without `programs`, an unreadable nft would pass for a machine without rules.
  sections: ['links', 'nftables', 'iptables', 'programs'],
  place: 'host',
  isNetwork: true,
  read: (host) => {
    const { traits, tables } = iptablesTraits(host);
    return [...traits, ...nftTraits(host, tables)];
  },
};

/** Tables and chains whose rules come and go with a component's start, its pods or the virtual IP. */
const OF_COMPONENT = /^(kube-|(old_)?cilium|flannel|keepalived)/i;

/** `owner`: the name of an nftables table, or of an iptables chain. */
function severityOf(host: Host, owner: string, rule: string): Pick<Trait, 'weight' | 'hazardIf' | 'breaks'> {
  const blocks = /(^|\s)(drop|reject)(;|\s|$)/i.test(rule.replace(/"[^"]*"/g, ''));
  const isOwners = !OF_COMPONENT.test(owner);
  return {
    weight: DROPS.test(rule) ? 9 : 4,
    hazardIf: blocks && isOwners ? 'extra' : undefined,
    breaks: isOwners && !isForOtherPorts(host, rule) ? 'network' : 'nothing',
  };
}

/** True if the rule names single ports, and the cluster uses none of them. */
function isForOtherPorts({ spec }: Host, rule: string): boolean {
  const ports = /(?<!! --)\bdports? (\{[\d, ]+\}|[\d,]+)(?:\s|$)/.exec(rule)?.[1]?.match(/\d+/g)?.map(Number) ?? [];
  const used = [...clusterPorts(spec), 53, 443];
  return ports.length > 0 && !ports.some((port) => used.includes(port));
}

const FORWARDING_UNIT = 'forward-pods.service';

/** Rules outlast a policy that Docker sets at boot, and leave that policy in force for other traffic. */
function closedForwarding(host: Host, program: string, rules: readonly string[]): Partial<Trait> | undefined {
  const { podSubnet, podSubnetV6 } = host.spec.networking;
  const subnet = program.startsWith('ip6') ? podSubnetV6 : podSubnet;
  if (subnet === undefined) return { breaks: 'nothing' };
  const accepts = ['-s', '-d'].map((end) => `-A FORWARD ${end} ${subnet} -j ACCEPT`);
  if (accepts.every((rule) => rules.includes(rule))) return undefined;
  // Cilium and Calico accept their own traffic.
  if (rules.some((rule) => /^-A FORWARD .*-j (CILIUM_FORWARD|cali-FORWARD|FLANNEL-FWD)$/.test(rule)))
    return { breaks: 'nothing' };
  const name = program.startsWith('ip6') ? `ipv6-${FORWARDING_UNIT}` : FORWARDING_UNIT;
  const unit = [
    ...['[Unit]', 'After=netfilter-persistent.service nftables.service', '[Service]', 'Type=oneshot'],
    ...accepts.map((rule) => `ExecStart=${program} -w ${rule}`),
    ...['[Install]', 'WantedBy=multi-user.target'],
  ];
  return {
    fault: { text: `the policy of the FORWARD chain of ${program} is DROP` },
    undoes: `installs ${name}, which accepts the pods' packets at once and at every boot. The policy stays for other traffic, such as Docker's`,
    undo: () => [
      'sh',
      '-c',
      `printf "${unit.join('\\n')}\\n" >/etc/systemd/system/${name} && systemctl enable --now ${name}`,
    ],
  };
}

const ADMITS =
  "accepts the cluster's own traffic, and keeps the firewall for all other. Add the same to the firewall's configuration";

/** What a chain that drops by default must accept: the addresses, and the ends of a packet that have them. */
function clusterTraffic(
  { spec }: Host,
  hook: string,
): { readonly ends: readonly ('s' | 'd')[]; readonly addresses: string } {
  const { podSubnet, serviceSubnet } = spec.networking;
  if (hook === 'forward') return { ends: ['s', 'd'], addresses: podSubnet };
  const machines = [...spec.machines.map(({ address }) => address), ...(spec.endpoint.vip ? [spec.endpoint.vip] : [])];
  return {
    ends: [hook === 'output' ? 'd' : 's'],
    addresses: ['127.0.0.0/8', podSubnet, serviceSubnet, ...machines].join(','),
  };
}

/** Undefined if the chain accepts the cluster's traffic. */
function closedChain(host: Host, program: string, table: string, chain: string): Partial<Trait> | undefined {
  const rules = rulesOf(host, program);
  if (table !== 'filter') return {};
  if (chain === 'FORWARD') return closedForwarding(host, program, rules);
  if (program.startsWith('ip6')) return { breaks: 'nothing' };
  const {
    ends: [end],
    addresses,
  } = clusterTraffic(host, chain.toLowerCase());
  if (rules.includes(`-A ${chain} -${end} ${host.spec.networking.podSubnet} -j ACCEPT`)) return undefined;
  return { undoes: ADMITS, undo: () => [program, '-I', chain, `-${end}`, addresses, '-j', 'ACCEPT'] };
}

/** The words of a line of iptables-save, which quotes comments. */
function argumentsOf(line: string): readonly string[] {
  return (line.match(/"(\\.|[^"\\])*"|\S+/g) ?? []).map((word) =>
    word.replace(/^"(.*)"$/, '$1').replace(/\\(.)/g, '$1'),
  );
}

/** `tables`: those that nft lists as well, such as `ip filter`. */
function iptablesTraits(host: Host): { readonly traits: readonly Trait[]; readonly tables: readonly string[] } {
  const [traits, tables]: [Trait[], string[]] = [[], []];
  let [program, table] = ['', ''];
  for (const line of host.lines('iptables')) {
    if (line.startsWith('program ')) program = wordsOf(line)[1] ?? '';
    if (line.startsWith('*')) {
      table = line.slice(1);
      if (program.endsWith('-nft')) tables.push(`${program.startsWith('ip6') ? 'ip6' : 'ip'} ${table}`);
    }
    const [partOf, command] = [`${program} table ${table}`, [program, '-t', table]];
    const closed = /^:(\S+) DROP/.exec(line)?.[1];
    const opening = closed === undefined ? undefined : closedChain(host, program, table, closed);
    if (closed !== undefined && opening !== undefined) {
      const undo = () => [...command, '-P', closed, 'ACCEPT'];
      traits.push({
        key: `${partOf} ${closed}`,
        text: `policy DROP in chain ${closed} of ${partOf}`,
        weight: 9,
        hazardIf: 'extra',
        undo,
        ...opening,
      });
    }
    if (!line.startsWith('-A ') || GENERATED_CHAIN.test(line) || SERVICE_RULE.test(line)) continue;
    const undo = () => [...command, '-D', ...argumentsOf(line).slice(1)];
    traits.push({
      key: `${partOf} ${host.neutral(line)}`,
      text: line,
      partOf,
      ...severityOf(host, wordsOf(line)[1] ?? '', line),
      undo,
    });
  }
  return { traits, tables };
}

function rulesOf(host: Host, program: string): readonly string[] {
  const [, own = ''] = host.lines('iptables').join('\n').split(`program ${program}\n`);
  return (own.split(/^program /m)[0] ?? '').split('\n');
}

interface NftRule {
  /** `inet filter` */
  readonly table: string;
  readonly chain: string;
  readonly rule: string;
  readonly handle?: string;
}

function nftRules(host: Host): readonly NftRule[] {
  const rules: NftRule[] = [];
  let [table, chain] = ['', ''];
  for (const line of host.lines('nftables')) {
    table = /^table (\S+ \S+) \{/.exec(line)?.[1] ?? table;
    if (/^\t\S/.test(line)) chain = /^\tchain (\S+)/.exec(line)?.[1] ?? '';
    const [rule = '', handle] = line.trim().split(/ # handle (?=\d+$)/);
    const isRule = line.startsWith('\t\t') && chain !== '' && !/^(type .* policy accept;|comment .*)$/.test(rule);
    if (isRule) rules.push({ table, chain, rule, handle });
  }
  return rules;
}

function nftTraits(host: Host, known: readonly string[]): readonly Trait[] {
  const rules = nftRules(host);
  return rules.flatMap((one): Trait[] => {
    const { table, chain, rule } = one;
    const [family = '', name = ''] = wordsOf(table);
    if (known.includes(table) || GENERATED_TABLE.test(name) || GENERATED_CHAIN.test(`${chain} ${rule}`)) return [];
    const partOf = `nftables table ${table}`;
    const key = `${partOf} ${chain} ${host.neutral(rule)}`;
    return [
      { key: partOf, text: partOf, weight: 4, breaks: 'nothing', undo: () => ['nft', 'delete', 'table', family, name] },
      { key, text: rule, partOf, ...severityOf(host, name, rule), ...nftUndo(host, one, rules) },
    ];
  });
}

const RULE_COMMENT = 'cluster-traffic';

function nftUndo(host: Host, { table, chain, rule, handle }: NftRule, all: readonly NftRule[]): Partial<Trait> {
  const at = [...wordsOf(table), chain];
  if (handle !== undefined) return { undo: () => ['nft', 'delete', 'rule', ...at, 'handle', handle] };
  const hook = /^type .*hook (input|output|forward) .*policy drop;/.exec(rule)?.[1];
  if (hook === undefined || !/^(ip|inet) /.test(table)) return {};
  // nft merges adjacent networks, so only the comment identifies the rule.
  const isOpen = all.some((one) => one.table === table && one.chain === chain && one.rule.includes(RULE_COMMENT));
  if (isOpen) return { hazardIf: undefined, breaks: 'nothing' };
  const { ends, addresses } = clusterTraffic(host, hook);
  const accepts = ends.map((end) => [
    'nft',
    'insert',
    'rule',
    ...at,
    'ip',
    `${end}addr`,
    `{ ${addresses} }`,
    'accept',
    'comment',
    RULE_COMMENT,
  ]);
  return { undoes: ADMITS, undo: () => inTurn(...accepts) };
}
