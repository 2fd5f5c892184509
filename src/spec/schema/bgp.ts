// The routers to which nodes announce the addresses of Services.
import * as z from 'zod';
import { fieldDocs, labelValue, text } from './field.ts';

/** RFC 7300 reserves the last number. */
const asNumber = () => z.int().min(1).max(4_294_967_294);

const EXAMPLE_PEER = { address: '192.0.2.1', asn: 64500 };

const peer = z.strictObject({
  address: fieldDocs(text(), "The router's IPv4 address.", EXAMPLE_PEER.address),
  asn: fieldDocs(asNumber(), "The router's AS number. If the nodes have the same, the session is iBGP.", 64500),
  localASN: fieldDocs(
    asNumber().optional(),
    "The nodes' AS number towards this router. Default: services.bgp.localASN.",
    64513,
  ),
  zones: fieldDocs(
    z
      .array(fieldDocs(labelValue('zone'), 'The zone of some machines.', 'a'))
      .min(1)
      .optional(),
    'Only nodes in these zones connect to the router. Default: all nodes.',
    ['a'],
  ),
});

const settings = z.strictObject({
  localASN: fieldDocs(asNumber(), "The nodes' AS number.", 64512),
  peers: fieldDocs(z.array(fieldDocs(peer, 'A router.', EXAMPLE_PEER)).min(1), 'The routers.', [EXAMPLE_PEER]),
  passwordFile: fieldDocs(
    text().optional(),
    'A file on this host whose first line is the TCP MD5 password of all sessions. The path is relative to cluster.yaml.',
    '~/.bgp-password',
  ),
  holdSeconds: fieldDocs(
    z.int().min(3).max(65_535).optional(),
    'The hold time: how long a router keeps sending traffic to a dead node. Default: 6, times timeFactor.',
    9,
  ),
});

export const bgp = fieldDocs(
  settings.optional(),
  'Announces the addresses to routers by BGP, instead of by ARP. See docs/guides/bgp.md.',
  { localASN: 64512, peers: [EXAMPLE_PEER] },
  { adopted: { instead: 'configure BGP in your own MetalLB', isTolerated: true } },
);
