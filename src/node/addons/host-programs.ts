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

const SBIN: HostDirectory = { name: 'sbin', path: '/usr/sbin', mountPath: '/usr/sbin' };
/** Hides the image's own C library, which a loader that searches /usr/lib first would take. */
const USR_LIB: HostDirectory = { name: 'usr-lib', path: '/usr/lib', mountPath: '/usr/lib' };

export const NFT_DIRS: readonly HostDirectory[] = [SBIN, ...LIBRARY_DIRS, USR_LIB];

/** Debian's iptables is a link to one of two programs. */
export const NFT_AND_IPTABLES_DIRS: readonly HostDirectory[] = [
  SBIN,
  ...LIBRARY_DIRS,
  { name: 'alternatives', path: '/etc/alternatives', mountPath: '/etc/alternatives' },
  USR_LIB,
];

export function programMounts(directories: readonly HostDirectory[]): readonly object[] {
  return directories.map(({ name, mountPath }) => ({ name, mountPath, readOnly: true }));
}

export function programVolumes(directories: readonly HostDirectory[]): readonly object[] {
  return directories.map(({ name, path }) => ({ name, hostPath: { path } }));
}
