// Traits of name resolution, on the machine and for its pods.
import { isIP } from 'node:net';
import { shellJoin } from '../../core/text.ts';
import { flagOf } from '../../node/facts/layout.ts';
import { type Host, inTurn, naming, type Trait, type TraitSource, wordsOf } from './trait.ts';

const RESOLV_CONF = '/etc/resolv.conf';
const RESOLVED_CONF = '/run/systemd/resolve/resolv.conf';
const LOOKUP_FAILS = /\blookup \S+( on \S+)?: |Temporary failure in name resolution/;

function recordsOf(host: Host, path: string): readonly (readonly string[])[] {
  return host
    .lines('resolvers')
    .flatMap((line) => (line.startsWith(`${path}:`) ? line.slice(path.length + 1).replace(/[#;].*/, '') : []))
    .map(wordsOf);
}

function valuesOf(host: Host, path: string, name: string): readonly string[] {
  return recordsOf(host, path).flatMap(([first, ...rest]) => (first === name ? rest : []));
}

export const resolvers: TraitSource = {
  area: 'resolvers',
  sections: ['resolvers'],
  place: 'host',
  isNetwork: true,
  read: (host) => {
    const setting = (path: string, name: string, weight: number): Trait => {
      const values = valuesOf(host, path, name);
      const value = values.map((one) => (host.facts.addresses.includes(one) ? 'its own address' : one)).join(' ');
      return {
        key: `${path} ${name}`,
        text: `${name.replace(':', '')} in ${path}`,
        value: value || 'none',
        weight,
        hazardIf: name === 'nameserver' && value === '' ? 'changed' : undefined,
        breaks: 'nothing',
        signs: name === 'nameserver' ? LOOKUP_FAILS : undefined,
      };
    };
    return [
      ...[RESOLV_CONF, RESOLVED_CONF].flatMap((path) =>
        path === RESOLVED_CONF && recordsOf(host, path).length === 0
          ? []
          : [setting(path, 'nameserver', 7), setting(path, 'search', 4), setting(path, 'options', 3)],
      ),
      setting('/etc/nsswitch.conf', 'hosts:', 4),
      ...recordsOf(host, '/etc/hosts').flatMap(([address = '', ...names]) => hostsTraits(host, address, names)),
      ...podResolvers(host),
    ];
  },
};

/** The file that the kubelet copies into each pod. Undefined without a kubelet, or if it is another file. */
function kubeletsFile({ facts: { layout }, lines }: Host): string | undefined {
  const config = lines('files').filter((line) => line.startsWith(`${layout.node?.configFile ?? KUBELET_CONFIG}\t`));
  if (config.length === 0) return undefined;
  const configured = config
    .map((line) => /\tresolvConf: *["']?([^"'\s]*)/.exec(line)?.[1])
    .find((one) => one !== undefined);
  const path = flagOf(layout.components.kubelet, 'resolv-conf') ?? configured ?? RESOLV_CONF;
  return [RESOLV_CONF, RESOLVED_CONF].includes(path) ? path : undefined;
}

const KUBELET_CONFIG = '/var/lib/kubelet/config.yaml';
const isUsable = (server: string): boolean => isIP(server) !== 0 && !/^(127\.|::1$)/.test(server);

function podResolvers(host: Host): readonly Trait[] {
  const path = kubeletsFile(host);
  if (path === undefined || host.lines('directories').length === 0) return [];
  const servers = valuesOf(host, path, 'nameserver');
  const usable = servers.filter((one) => isUsable(one) && !host.facts.addresses.includes(one));
  // Only its fault counts: the traits above compare the servers.
  const trait = {
    key: 'pods',
    text: path,
    value: usable.join(' '),
    weight: 9,
    only: 'extra',
    breaks: 'nothing',
  } as const;
  const type = host
    .lines('directories')
    .find((line) => line.startsWith(`${path}\t`))
    ?.split('\t')[1];
  if (type !== 'f' && type !== 'c') {
    const what = type === undefined ? 'is missing' : type === 'l' ? 'is a broken link' : 'is not a file';
    const fault = { text: `${path} ${what}`, stopsPods: true } as const;
    const signs = naming(path);
    if (path === RESOLV_CONF) return [{ ...trait, signs, fault, undoes: REWRITES, undo: rewrite(type) }];
    const undoes = 'starts systemd-resolved, which writes the file that the kubelet copies into pods';
    const undo = () => inTurn(['systemctl', 'enable', RESOLVED], ['systemctl', 'restart', RESOLVED]);
    return [{ ...trait, signs, fault, undoes, undo }];
  }
  if (servers.some(isUsable)) return [trait];
  const fault = { text: `${path} has no DNS server that pods can reach` };
  const undoes = `${REWRITES}. Then replace the CoreDNS pods there`;
  const signs = /plugin\/loop|Loop \(|no nameservers found/;
  return [{ ...trait, signs, fault, undoes, ...(path === RESOLV_CONF && { undo: rewrite(type) }) }];
}

const RESOLVED = 'systemd-resolved.service';
const REWRITES = `writes the DNS servers of its peers into a new ${RESOLV_CONF}, and keeps the old one beside it; no pod stops`;

const rewrite =
  (type: string | undefined): Trait['undo'] =>
  (servers) => {
    if (servers === '') return undefined;
    const keep = type === undefined ? '' : `mv --backup=numbered ${RESOLV_CONF} ${RESOLV_CONF}.old && `;
    return ['sh', '-c', `${keep}printf "nameserver %s\\n" ${shellJoin(wordsOf(servers))} >${RESOLV_CONF}`];
  };

function hostsTraits({ spec, facts }: Host, address: string, names: readonly string[]): readonly Trait[] {
  const isOwn = address.startsWith('127.') || address.includes(':') || facts.addresses.includes(address);
  const isRight = (name: string) =>
    (isOwn && name.split('.')[0] === facts.hostname.split('.')[0]) ||
    spec.machines.some((one) => one.address === address && one.name.split('.')[0] === name.split('.')[0]);
  // A line for a machine may add any alias.
  return (names.some(isRight) ? names.filter((name) => name === 'localhost') : names).map((name) => ({
    key: `hosts ${name} ${address}`,
    text: `${address} ${name} in /etc/hosts`,
    weight: name.startsWith('ip6-') ? 1 : 7,
    signs: naming(name, { before: '(lookup |https?://)' }),
    restore: ['sh', '-c', `printf "\\n%s %s\\n" ${shellJoin([address, name])} >>/etc/hosts`],
  }));
}
