import { mustRun } from '../cli.ts';

/** What only root and etcd may read: etcd's data, keys, and backups of both. */
const SECRET =
  '/var/lib/etcd /run/quorate/etcd /etc/kubernetes/pki /etc/kubernetes/enc /etc/kubernetes/*.conf /var/lib/kubelet/pki ' +
  '/var/lib/quorate/backups /var/lib/quorate/snapshots';
const NOBODY = 'setpriv --reuid=65534 --regid=65534 --clear-groups';

/** Secret files on a machine: all of them, and those that any user can read. */
export async function secretFiles(
  machine: string,
  file: string,
): Promise<{ readonly all: readonly string[]; readonly open: readonly string[] }> {
  const list = async (command: string) => {
    const argv = ['machine', 'exec', '-f', file, machine, '--', 'sh', '-c', `${command} 2>/dev/null; true`];
    const paths = (await mustRun(argv)).stdout.split('\n').filter(Boolean);
    return paths.filter((path) => !/\.(crt|pub)$/.test(path));
  };
  return {
    all: await list(`find ${SECRET} -type f`),
    open: await list(`${NOBODY} find ${SECRET} -type f -readable`),
  };
}

/** Who etcd runs as, and whom its data belongs to: `etcd etcd:etcd 700`. */
export async function etcdOwner(machine: string, file: string): Promise<string> {
  const command = 'echo $(ps -o user= -C etcd) $(stat -c "%U:%G %a" /var/lib/etcd)';
  return (await mustRun(['machine', 'exec', '-f', file, machine, '--', 'sh', '-c', command])).stdout.trim();
}
