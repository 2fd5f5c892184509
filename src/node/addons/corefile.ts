// kubeadm's Corefile, with spec.dns.
import { canonicalZone } from '../../spec/settings/applications.ts';
import type { ClusterSpec } from '../../spec/types.ts';

export function corefile(spec: ClusterSpec): string {
  const domain = spec.networking.dnsDomain;
  return `.:53 {
    errors
    health {
       lameduck 5s
    }
    ready
    kubernetes ${domain} in-addr.arpa ip6.arpa {
       pods insecure
       fallthrough in-addr.arpa ip6.arpa
       ttl 30
    }
    prometheus :9153
${forwarding(spec)}
    cache 30 {
       disable success ${domain}
       disable denial ${domain}
    }
    loop
    reload
    loadbalance
${ownPlugins(spec)}}
${ownServers(spec)}`;
}

/** The parts that come from spec.dns. */
export function dnsSettings(spec: ClusterSpec): string {
  return forwarding(spec) + ownPlugins(spec) + ownServers(spec);
}

/** Only CoreDNS can check such text. */
export function hasOwnDnsConfig({ dns }: ClusterSpec): boolean {
  return Boolean(dns?.extraPlugins?.trim() || dns?.extraServers?.trim());
}

/** The first matching zone wins, so longer ones come first. In one server block, the cluster's own names stay ahead. */
function forwarding({ dns }: ClusterSpec): string {
  const zones = Object.entries(dns?.forward ?? {}).map(([zone, servers]) => [canonicalZone(zone), servers] as const);
  const depth = (zone: string) => (zone === '.' ? 0 : zone.length);
  return [...new Map([['.', ['/etc/resolv.conf']], ...zones])]
    .sort(([a], [b]) => depth(b) - depth(a) || (a < b ? -1 : 1))
    .map(([zone, servers]) => `    forward ${zone} ${servers.join(' ')} {\n       max_concurrent 1000\n    }`)
    .join('\n');
}

function ownPlugins({ dns }: ClusterSpec): string {
  return staticNames(dns?.hosts ?? {}) + indented(asLines(dns?.extraPlugins));
}

const ownServers = ({ dns }: ClusterSpec): string => asLines(dns?.extraServers);

/** Without a file, the plugin would also serve the pod's /etc/hosts. Without fallthrough, no other name resolves. */
function staticNames(hosts: Readonly<Record<string, readonly string[]>>): string {
  const lines = Object.keys(hosts)
    .sort()
    .flatMap((name) => (hosts[name] ?? []).map((address) => `       ${address} ${canonicalZone(name)}\n`));
  return lines.length === 0 ? '' : `    hosts /dev/null {\n${lines.join('')}       ttl 30\n       fallthrough\n    }\n`;
}

const asLines = (text = ''): string => (text.trim() === '' ? '' : `${text.trimEnd()}\n`);

/** A quoted value can span lines, and indentation would change it. */
function indented(text: string): string {
  const hasOpenQuote = text.split('\n').some((line) => line.replaceAll('\\"', '').split('"').length % 2 === 0);
  return hasOpenQuote ? text : text.replace(/^(?=.)/gm, '    ');
}
