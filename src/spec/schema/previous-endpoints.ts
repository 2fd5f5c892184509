import * as z from 'zod';
import * as syntax from '../syntax.ts';
import { fieldDocs, patternString } from './field.ts';

const address = () => patternString(syntax.ENDPOINT, 'is not host:port');

const entry = z.union(
  [address(), z.strictObject({ endpoint: address(), type: z.enum(['haproxy', 'nginx', 'external']) })],
  { error: 'is neither host:port nor { endpoint: host:port, type: haproxy, nginx or external }' },
);

export const previousEndpoints = fieldDocs(
  z.array(entry).optional(),
  'Old values of controlPlaneEndpoint, as host:port. They keep working, and stay in the certificates, until you remove ' +
    'them. If another kind of load balancer serves one, write `{ endpoint: host:port, type: external }`, or the type ' +
    "of quorate's. See docs/guides/change-the-endpoint.md.",
  ['10.87.0.9:6443'],
  { adopted: 'allowed', rke2: 'rendered' },
);
