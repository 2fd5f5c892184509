import type { CommandGroup } from '../../command.ts';

export const certs: CommandGroup = {
  name: 'certs',
  summary: 'list, check, renew and rotate certificates and keys',
  description:
    'Covers every certificate of every machine: on disk, embedded in kubeconfigs, and as its port presents it. Renews certificates, and rotates CAs and keys in stages while the cluster keeps serving.',
  examples: [
    ['quorate certs check', 'what expires soon, and what is not in use yet'],
    ['quorate certs renew', 'all certificates, one control plane at a time'],
  ],
  commands: [
    {
      name: 'list',
      alias: 'ls',
      summary: 'list the certificates of every machine, on disk and as served',
      load: () => import('./list.ts'),
    },
    { name: 'check', summary: 'show problems with certificates, now or soon', load: () => import('./check.ts') },
    { name: 'renew', summary: 'renew certificates, one machine at a time', load: () => import('./renew.ts') },
    {
      name: 'rotate-ca',
      summary: 'rotate the three CAs in stages, while the cluster keeps serving',
      load: () => import('./rotate-ca.ts'),
    },
    {
      name: 'rotate-sa-key',
      summary: 'rotate the key that signs service account tokens',
      load: () => import('./rotate-sa-key.ts'),
    },
    {
      name: 'rotate-encryption-key',
      summary: 'rotate the key that encrypts Secrets in etcd, and re-encrypt them',
      load: () => import('./rotate-encryption-key.ts'),
    },
  ],
};
