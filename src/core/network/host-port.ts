/** 192.0.2.1:443, example.org:443, [2001:db8::1]:443. The host may have its brackets already, as in a URL. */
export function hostPort(host: string, port: number | string): string {
  return [host.includes(':') && !host.startsWith('[') ? `[${host}]` : host, port].join(':');
}

/** A URL's host without port and brackets. */
export function bareHost(url: URL): string {
  return url.hostname.replace(/^\[|\]$/g, '');
}
