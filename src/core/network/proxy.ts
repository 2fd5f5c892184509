// HTTP_PROXY, HTTPS_PROXY and NO_PROXY with the rules of Go's httpproxy package, which go, rclone and kubectl follow.
import { BlockList, isIP } from 'node:net';

type Environment = Readonly<Record<string, string | undefined>>;

/** Upper case wins, as in Go. */
function read(env: Environment, name: string): string {
  return env[name] || env[name.toLowerCase()] || '';
}

/**
 * Undefined for a direct connection, e.g. to localhost. Errors omit the value, which may contain a password.
 */
export function proxyFor(url: URL, env: Environment = process.env): URL | undefined {
  const name = url.protocol === 'https:' ? 'HTTPS_PROXY' : 'HTTP_PROXY';
  const value = read(env, name).trim();
  if (value === '' || isDirect(url, read(env, 'NO_PROXY'))) return undefined;
  const text = value.includes('://') ? value : `http://${value}`;
  const proxy = URL.canParse(text) ? new URL(text) : undefined;
  if (proxy?.protocol === 'http:' || proxy?.protocol === 'https:') return proxy;
  throw new Error(`${name} is not an http:// or https:// address`);
}

function isDirect(url: URL, exceptions: string): boolean {
  const host = url.hostname.replace(/^\[|\]$/g, '').toLowerCase();
  const port = url.port || (url.protocol === 'https:' ? '443' : '80');
  if (host === 'localhost' || isIn(host, '127.0.0.0/8') || host === '::1') return true;
  return exceptions.split(',').some((entry) => covers(entry.trim().toLowerCase(), host, port));
}

/** One entry of NO_PROXY: `*`, a network, or a name or address with an optional port. */
function covers(entry: string, host: string, port: string): boolean {
  if (entry === '*') return true;
  if (entry.includes('/')) return isIn(host, entry);
  const [, bracketed, plain, entryPort] = /^(?:\[(.+)\]|([^:]+))(?::(\d+))?$/.exec(entry) ?? [];
  const name = bracketed ?? plain ?? entry;
  if (name === '' || (entryPort !== undefined && entryPort !== port)) return false;
  if (isIP(host) !== 0) return isIP(name) !== 0 && isIn(host, `${name}/${isIP(name) === 4 ? 32 : 128}`);
  const domain = name.replace(/^\*\./, '.');
  return domain.startsWith('.') ? host.endsWith(domain) : host === domain || host.endsWith(`.${domain}`);
}

function isIn(host: string, network: string): boolean {
  const [address = '', bits = ''] = network.split('/');
  const family = isIP(address) === 6 ? 'ipv6' : 'ipv4';
  if (isIP(host) === 0 || isIP(address) === 0 || !/^\d+$/.test(bits) || Number(bits) > (family === 'ipv4' ? 32 : 128)) {
    return false;
  }
  const list = new BlockList();
  list.addSubnet(address, Number(bits), family);
  return list.check(host, isIP(host) === 6 ? 'ipv6' : 'ipv4');
}

/** The header with the credentials of a proxy's address (RFC 7617); undefined without any. */
export function proxyAuthorization({ username, password }: URL): string | undefined {
  if (username === '' && password === '') return undefined;
  return `Basic ${Buffer.from(`${decoded(username)}:${decoded(password)}`).toString('base64')}`;
}

function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    // A literal percent sign.
    return text;
  }
}

/** Passwords in proxy URLs, including Go module proxies: other programs may print these URLs. */
export function proxyPasswords(env: Environment = process.env): readonly string[] {
  const addresses = [
    ...['HTTP_PROXY', 'HTTPS_PROXY'].map((name) => read(env, name)),
    ...(env.GOPROXY ?? '').split(/[,|]/),
  ];
  const encoded = addresses.flatMap((address) => /^(?:\w+:\/\/)?[^/@:]*:([^/@]+)@/.exec(address.trim())?.[1] ?? []);
  return encoded.flatMap((password) => [password, decoded(password)]);
}

/** For programs that read only lower-case variables, such as apt. */
export function lowerCaseProxies(env: Environment = process.env): Readonly<Record<string, string>> {
  const names = ['HTTP_PROXY', 'HTTPS_PROXY', 'NO_PROXY'].filter((name) => read(env, name) !== '');
  return Object.fromEntries(names.map((name) => [name.toLowerCase(), read(env, name)]));
}

/** For programs that talk to a cluster: proxies cannot reach its hosts. */
export function withoutProxy(hosts: readonly string[], env: Environment = process.env): { readonly NO_PROXY: string } {
  return { NO_PROXY: [read(env, 'NO_PROXY'), ...hosts].filter((entry) => entry !== '').join(',') };
}
