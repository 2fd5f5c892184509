// Traits of nftables and iptables, without the rules that follow from pods and Services.
import { type Host, type Trait, type TraitSource, wordsOf } from './trait.ts';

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
  isNetwork: true,
  read: (host) => {
    const { traits, tables } = iptablesTraits(host);
    return [...traits, ...nftTraits(host, tables)];
  },
};

/** Tables and chains whose rules come and go with a component's start, its pods or the virtual IP. */
const OF_COMPONENT = /^(kube-|(old_)?cilium|flannel|keepalived)/i;

/** `owner`: the name of an nftables table, or of an iptables chain. */
function severityOf(owner: string, rule: string): Pick<Trait, 'weight' | 'hazardIf'> {
  const blocks = /(^|\s)(drop|reject)(;|\s|$)/i.test(rule.replace(/"[^"]*"/g, ''));
  return { weight: DROPS.test(rule) ? 9 : 4, hazardIf: blocks && !OF_COMPONENT.test(owner) ? 'extra' : undefined };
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
    if (closed !== undefined) {
      const undo = () => [...command, '-P', closed, 'ACCEPT'];
      traits.push({
        key: `${partOf} ${closed}`,
        text: `policy DROP in chain ${closed} of ${partOf}`,
        weight: 9,
        hazardIf: 'extra',
        undo,
      });
    }
    if (!line.startsWith('-A ') || GENERATED_CHAIN.test(line) || SERVICE_RULE.test(line)) continue;
    // A quoted comment would not survive the split into words.
    const undo = line.includes('"') ? undefined : () => [...command, '-D', ...wordsOf(line).slice(1)];
    traits.push({
      key: `${partOf} ${host.neutral(line)}`,
      text: line,
      partOf,
      ...severityOf(wordsOf(line)[1] ?? '', line),
      undo,
    });
  }
  return { traits, tables };
}

function nftTraits(host: Host, known: readonly string[]): readonly Trait[] {
  const traits: Trait[] = [];
  let [table, chain] = ['', ''];
  for (const line of host.lines('nftables')) {
    table = /^table (\S+ \S+) \{/.exec(line)?.[1] ?? table;
    if (/^\t\S/.test(line)) chain = /^\tchain (\S+)/.exec(line)?.[1] ?? '';
    const rule = line.trim();
    const isRule = line.startsWith('\t\t') && chain !== '' && !/^(type .* policy accept;|comment .*)$/.test(rule);
    const [family = '', name = ''] = wordsOf(table);
    if (!isRule || known.includes(table) || GENERATED_TABLE.test(name) || GENERATED_CHAIN.test(`${chain} ${rule}`))
      continue;
    const partOf = `nftables table ${table}`;
    const undo = () => ['nft', 'delete', 'table', family, name];
    traits.push(
      { key: partOf, text: partOf, weight: 4, undo },
      { key: `${partOf} ${chain} ${host.neutral(rule)}`, text: rule, partOf, ...severityOf(name, rule) },
    );
  }
  return traits;
}
