// Lets a pod run the machine's own `nft` and `iptables`, with their libraries and loader. An image's nft reads all
// tables of the machine, and crashes on sets that a newer nft has written (kubernetes #136786).

interface HostDirectory {
  readonly name: string;
  readonly path: string;
  readonly mountPath: string;
}

export const LIBRARY_DIRS: readonly HostDirectory[] = [
  { name: 'lib', path: '/usr/lib', mountPath: '/lib' },
  { name: 'lib64', path: '/usr/lib64', mountPath: '/lib64' },
];

export const NFT_DIRS: readonly HostDirectory[] = [
  { name: 'sbin', path: '/usr/sbin', mountPath: '/usr/sbin' },
  ...LIBRARY_DIRS,
];

/** Debian's iptables is a link to one of two programs, which load extensions from their own directory. */
export const NFT_AND_IPTABLES_DIRS: readonly HostDirectory[] = [
  ...NFT_DIRS,
  { name: 'alternatives', path: '/etc/alternatives', mountPath: '/etc/alternatives' },
  { name: 'usr-lib', path: '/usr/lib', mountPath: '/usr/lib' },
];

export function programMounts(directories: readonly HostDirectory[]): readonly object[] {
  return directories.map(({ name, mountPath }) => ({ name, mountPath, readOnly: true }));
}

export function programVolumes(directories: readonly HostDirectory[]): readonly object[] {
  return directories.map(({ name, path }) => ({ name, hostPath: { path } }));
}
