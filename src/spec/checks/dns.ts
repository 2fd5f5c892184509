// Checks of spec.dns.
import { isIP } from 'node:net';
import { DEFAULTS } from '../defaults.ts';
import { nthAddress, parseCidr, parseIPv4 } from '../network/cidr.ts';
import { invalid, type SpecFinding, type SpecPath } from '../problem.ts';
import { canonicalZone } from '../settings/applications.ts';
import type { SpecView } from './view.ts';

export function* checkDns(view: SpecView): Iterable<SpecFinding> {
  yield* checkForwarding(view);
  yield* checkHosts(view);
  yield* checkOwnText(view, 'extraPlugins');
  yield* checkOwnText(view, 'extraServers');
}

const ZONE = /^(?:\.|(?=.{1,253}$)[a-z0-9_-]{1,63}(?:\.[a-z0-9_-]{1,63})*)$/;
/** The limit of CoreDNS's forward plugin. */
const MAX_SERVERS = 15;

function* checkForwarding(view: SpecView): Iterable<SpecFinding> {
  const domain = view.spec.networking?.dnsDomain ?? DEFAULTS.dnsDomain;
  const seen = new Set<string>();
  for (const [written, servers] of Object.entries(view.spec.dns?.forward ?? {})) {
    const path = ['spec', 'dns', 'forward', written];
    const zone = canonicalZone(written);
    const refuse = (message: string, fix: string) => invalid(path, message, fix, { at: 'key' });
    if (!ZONE.test(zone)) {
      yield refuse(
        `"${written}" is not a DNS zone`,
        'write a name such as corp.example.com; it includes all names below it',
      );
    } else if (`.${zone}`.endsWith(`.${domain}`)) {
      yield refuse(`zone ${zone} is inside ${domain}, which the cluster DNS answers itself`, 'remove it');
    } else if (seen.has(zone)) {
      yield refuse(`zone ${zone} is listed twice`, 'list all its servers in one entry');
    } else if (servers && (servers.length === 0 || servers.length > MAX_SERVERS)) {
      yield refuse(`zone ${zone} has ${servers.length} servers`, `list 1 to ${MAX_SERVERS} addresses`);
    }
    seen.add(zone);
    for (const [index, server] of (servers ?? []).entries())
      if (typeof server === 'string') yield* checkServer(view, [...path, index], server);
  }
}

function* checkServer({ spec }: SpecView, path: SpecPath, server: string): Iterable<SpecFinding> {
  const [, host = '', port = '53'] = /^([0-9.]+)(?::([1-9][0-9]{0,4}))?$/.exec(server) ?? [];
  const services = parseCidr(spec.networking?.serviceSubnet ?? DEFAULTS.serviceSubnet);
  if (parseIPv4(host) === undefined || Number(port) > 65535) {
    yield invalid(
      path,
      `"${server}" is not the IPv4 address of a DNS server`,
      'write, for example: 192.0.2.53 or 192.0.2.53:5353',
    );
  } else if (/^(127|0)\./.test(host) || host === (services && nthAddress(services, 10))) {
    yield invalid(path, `${server} is CoreDNS itself, so queries would loop`, 'write an address that pods can reach');
  }
}

function* checkHosts({ spec }: SpecView): Iterable<SpecFinding> {
  const domain = spec.networking?.dnsDomain ?? DEFAULTS.dnsDomain;
  const seen = new Set<string>();
  for (const [written, addresses] of Object.entries(spec.dns?.hosts ?? {})) {
    const path = ['spec', 'dns', 'hosts', written];
    const name = canonicalZone(written);
    const refuse = (message: string, fix: string) => invalid(path, message, fix, { at: 'key' });
    if (isIP(name)) {
      yield refuse(`${written} is an address, not a name`, `write the name first: db.example.com: [${written}]`);
    } else if (name.startsWith('*.')) {
      yield refuse(`"${written}" is a wildcard`, 'use the plugin template in dns.extraPlugins');
    } else if (name === '.' || !ZONE.test(name)) {
      yield refuse(`"${written}" is not a DNS name`, 'write one name, such as db.corp.example.com');
    } else if (`.${name}`.endsWith(`.${domain}`)) {
      yield refuse(`${name} is inside ${domain}, where Services have their names`, 'create a Service instead');
    } else if (seen.has(name)) {
      yield refuse(`${name} is listed twice`, 'list all its addresses in one entry');
    } else if (addresses?.length === 0) {
      yield refuse(`${name} has no address`, 'write, for example: [192.0.2.10]');
    }
    seen.add(name);
    for (const [index, address] of (addresses ?? []).entries()) {
      if (typeof address !== 'string' || (isIP(address) && !address.includes('%'))) continue;
      const fix = 'write, for example: 192.0.2.10; for an alias, use the plugin rewrite in dns.extraPlugins';
      yield invalid([...path, index], `"${address}" is not an IP address`, fix);
    }
  }
}

/** As CoreDNS splits a Corefile: a quoted value, a comment, a word, or the end of a line. */
const TOKEN = /"(?:\\.|[^"\\])*"?|#.*|[^\s#]+|\n/g;

interface Outline {
  /** The words of each line that is in no block. */
  readonly lines: readonly (readonly string[])[];
  readonly problem?: string;
}

function outlineOf(text: string): Outline {
  const lines: string[][] = [[]];
  let depth = 0;
  for (const [token] of text.matchAll(TOKEN)) {
    if (token.startsWith('"') && !/^"(?:\\.|[^"\\])*"$/.test(token)) return { lines, problem: 'a quote is not closed' };
    if (token === '}' && depth === 0) return { lines, problem: 'a } closes no block' };
    if (token === '{' || token === '}') depth += token === '{' ? 1 : -1;
    else if (token === '\n') lines.push([]);
    else if (depth === 0 && !token.startsWith('#')) lines.at(-1)?.push(token);
  }
  return { lines, problem: depth > 0 ? 'a { is not closed' : undefined };
}

const ROOT_SERVER = /^(dns:\/\/)?\.(:53)?,?$/;

/** Only what would reach into quorate's part of the Corefile. `up` lets CoreDNS check the rest. */
function* checkOwnText({ spec }: SpecView, field: 'extraPlugins' | 'extraServers'): Iterable<SpecFinding> {
  const path = ['spec', 'dns', field];
  const { lines, problem } = outlineOf(spec.dns?.[field] ?? '');
  const hasNames = Object.keys(spec.dns?.hosts ?? {}).length > 0;
  if (problem !== undefined) {
    yield invalid(path, `in dns.${field}, ${problem}`, 'pair each brace and quote, and put spaces around braces');
  } else if (lines.some(([first = '']) => ROOT_SERVER.test(first))) {
    const fix = 'write only its further plugins, in dns.extraPlugins; dns.forward sets its DNS servers';
    yield invalid(path, 'quorate writes the server block .:53', fix);
  } else if (field === 'extraPlugins' && hasNames && lines.some(([first]) => first === 'hosts')) {
    yield invalid(path, 'CoreDNS allows the plugin hosts once, and dns.hosts uses it', 'move these names to dns.hosts');
  }
}
