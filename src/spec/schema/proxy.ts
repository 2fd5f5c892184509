// spec.proxy: HTTP proxies for the machines.
import * as z from 'zod';
import * as syntax from '../syntax.ts';
import { fieldDocs, patternString } from './field.ts';

const url = () =>
  patternString(
    syntax.PROXY_URL,
    'is not the URL of a proxy (http://HOST:PORT; special characters of a password as %40)',
  ).optional();

const direct = patternString(syntax.NO_PROXY, 'is not a host name, a .domain, an IPv4 address or an IPv4 network');

export const proxy = z.strictObject({
  http: fieldDocs(url(), 'Proxy for http:// addresses, such as package sources.', 'http://proxy.example.com:3128'),
  https: fieldDocs(
    url(),
    'Proxy for https:// addresses, such as registries. Its own URL usually begins with http://.',
    'http://proxy.example.com:3128',
  ),
  noProxy: fieldDocs(
    z.array(fieldDocs(direct, 'A host, domain or network.', '.example.com')).optional(),
    "Hosts that the machines reach directly, in addition to the cluster's networks, machines, endpoint and DNS domain. " +
      '.example.com means all names below it.',
    ['.example.com'],
  ),
});
