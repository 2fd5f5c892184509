import type { CommandGroup } from '../../command.ts';

export const artifacts: CommandGroup = {
  name: 'artifacts',
  summary: 'list, download and check the files that clusters are made of',
  description:
    'Upstream binaries and container images, in a cache on this host. Their versions are pinned, and so is the source code of the listed releases. A download is pinned by digest only if the lock file has an entry for it. Any other is compared with the checksum or digest that its server publishes, and with its signature if its project makes one. `quorate up` gets what it needs; use these commands to do it beforehand, or for a host without network access.',
  examples: [
    ['quorate artifacts list', 'what is cached and what is missing'],
    ['quorate artifacts bundle /mnt/usb --for debian-12', 'everything for hosts without network access'],
  ],
  commands: [
    { name: 'list', summary: 'show every artifact and whether it is cached', load: () => import('./list.ts') },
    { name: 'pull', summary: 'get every artifact that is missing', load: () => import('./pull.ts') },
    {
      name: 'bundle',
      summary: 'write everything for a cluster to a directory, for hosts without network access',
      load: () => import('./bundle.ts'),
    },
    { name: 'create-key', summary: 'make a key that signs bundles', load: () => import('./create-key.ts') },
    { name: 'verify', summary: 'compare every cached file with its checksum', load: () => import('./verify.ts') },
  ],
};
