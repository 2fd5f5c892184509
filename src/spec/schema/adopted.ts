// spec.adopted, which `quorate adopt` writes.
import * as z from 'zod';
import { DEFAULTS } from '../defaults.ts';
import { fieldDocs, patternString } from './field.ts';

const ID = '0b6f3c1e-5a52-4c0e-9d57-2f1f6f0c8a11';
const CA = `sha256:${'3f9a'.repeat(16)}`;

const fields = z.strictObject({
  id: fieldDocs(
    patternString(/^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/, 'is not a UID'),
    'UID of the namespace kube-system. quorate changes no cluster that has another one.',
    ID,
  ),
  /** The public key stays when the CA certificate is renewed. */
  ca: fieldDocs(
    patternString(/^sha256:[0-9a-f]{64}$/, 'is not a hash (sha256: and 64 hexadecimal digits)'),
    "Hash of the CA's public key, as in kubeadm's --discovery-token-ca-cert-hash. quorate changes no machine that has another CA.",
    CA,
  ),
  level: fieldDocs(
    z.enum(['operate', 'manage']),
    'operate: status, backups, restores, certificate renewal, etcd maintenance and drills. manage: also upgrades, ' +
      'machines and the endpoint, through kubeadm.',
    'manage',
  ),
  apiServerPort: fieldDocs(
    z.int().min(1).max(65535).optional(),
    `Port of the API servers on the control planes. Default: ${DEFAULTS.port}.`,
    443,
  ),
});

export const adopted = fieldDocs(
  fields.optional(),
  'Written by quorate adopt for a cluster that kubeadm built. Machine names can then have dots, subnets can be dual-stack, ' +
    'and controlPlaneEndpoint can be absent. Settings of components are refused. See docs/guides/adopt.md.',
  { id: ID, ca: CA, level: 'manage' },
  { adopted: 'allowed', rke2: 'ignored' },
);
