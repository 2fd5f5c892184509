import type { CommandGroup } from '../../command.ts';

export const artifacts: CommandGroup = {
  name: 'artifacts',
  summary: 'list, download and check binaries and container images',
  description:
    'Upstream binaries and container images, in a cache on this host. Their versions are pinned, and so is the source code of the listed releases. A download is pinned by digest only if the lock file has an entry for it. Any other is compared with the checksum or digest that its server publishes, and with its signature if upstream publishes one. `quorate up` downloads what it needs; use these commands to do it beforehand, or for a host without network access.',
  examples: [
    ['quorate artifacts list', 'what is cached and what is missing'],
    ['quorate artifacts bundle /mnt/usb --for debian-12', 'everything for hosts without network access'],
  ],
  commands: [
    { name: 'list', summary: 'show every artifact and whether it is cached', load: () => import('./list.ts') },
    { name: 'pull', summary: 'download or build missing artifacts', load: () => import('./pull.ts') },
    {
      name: 'bundle',
      summary: 'write everything for a cluster to a directory, for hosts without network access',
      load: () => import('./bundle.ts'),
    },
    { name: 'create-key', summary: 'create a key for signing bundles', load: () => import('./create-key.ts') },
    { name: 'verify', summary: 'compare every cached file with its checksum', load: () => import('./verify.ts') },
  ],
};
