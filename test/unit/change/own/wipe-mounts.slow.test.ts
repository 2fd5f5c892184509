// The wipe on machines with links, disks and volumes, with real mounts.
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { wipeMachine } from '../../../../src/change/own/wipe-machine.ts';
import { type Context, silentContext } from '../../../../src/core/context.ts';
import type { Fleet } from '../../../../src/machines/fleet.ts';
import * as paths from '../../../../src/node/paths.ts';
import { deleteCommand } from '../../../../src/node/scripts/delete.ts';
import { ChrootMachine, canChroot } from '../../../helpers/machines/chroot-machine.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';

const spec = makeSpec({ workers: 1 });
const ORDERS = '/data/orders/orders.db';
const DATABASE = '/var/lib/etcd/member/snap/db';
const CLUSTER = ['/etc/quorate/cluster', '/etc/kubernetes/pki/ca.key', paths.FORMED_PATH];
const isPossible = canChroot();

let host: ChrootMachine;
beforeEach(() => {
  host = new ChrootMachine();
  for (const path of CLUSTER) host.put(path, `${spec.name}\n`);
  for (const path of [ORDERS, '/var/lib/dpkg/status', '/etc/systemd/system/own.service']) host.put(path);
});
afterEach(() => host.remove());

const bind = (from: string, to: string) => `mkdir -p '${from}' '${to}'; mount --bind '${from}' '${to}'\n`;

/** Returns the warnings. */
async function wipe({ directory = '/var/lib/quorate/backups', isForeign = false } = {}): Promise<readonly string[]> {
  const machine = spec.machines[0] ?? expect.fail();
  const etcd = { ...spec.etcd, snapshots: { ...spec.etcd.snapshots, directory } };
  const fleet = { spec: { ...spec, etcd }, wipeForeign: isForeign ? [machine.name] : [], machine: () => host.machine };
  const warnings: string[] = [];
  const emit = (_code: string, { text }: { text?: string }) => text !== undefined && warnings.push(text);
  await wipeMachine({ ...silentContext(), emit } as Context, fleet as unknown as Fleet, machine);
  return warnings;
}

async function expectRefusal(reason: string): Promise<void> {
  host.put(DATABASE);
  await expect(wipe()).rejects.toMatchObject({ code: 'DELETE_REFUSED', message: expect.stringContaining(reason) });
  expect(host.existing([ORDERS, DATABASE, ...CLUSTER])).toEqual([ORDERS, DATABASE, ...CLUSTER]);
}

describe.skipIf(!isPossible)('a wipe (needs user namespaces)', () => {
  const VOLUME = '/var/lib/kubelet/pods/1/volumes/kubernetes.io~local-volume/orders';

  it.each([
    ['a link to a data disk', 'ln -s /data/kubelet /var/lib/kubelet\n', '/data/kubelet'],
    ['a link to a directory with a space', 'ln -s "/data/my 1 disk" /var/lib/kubelet\n', '/data/my 1 disk'],
    ['a link to the directory that has the volume too', 'ln -s /data /var/lib/kubelet\n', '/data'],
    ['a link to the root directory', 'ln -s / /var/lib/kubelet\n', ''],
    ['a mount of the directory that has the volume too', bind('/data', '/var/lib/kubelet'), '/data'],
    ['below a link', 'rm -r /var/lib; ln -s /data/lib /var/lib\n', '/data/lib/kubelet'],
    ['a plain directory', '', '/var/lib/kubelet'],
  ])('keeps the data of a volume when the kubelet’s directory is %s', async (_what, setup, real) => {
    const own = [`${real}/pods/1/etc-hosts`, `${real}/pki/kubelet.key`, `${real}/config.yaml`];
    for (const path of own) host.put(path);
    host.boot = setup + bind('/data/orders', VOLUME);
    await wipe();
    expect(host.existing([ORDERS, ...own, ...CLUSTER])).toEqual([ORDERS]);
  });

  it('names what it has kept in a shared directory', async () => {
    host.put('/data/member/snap/db');
    host.boot = 'ln -s /data /var/lib/etcd';
    expect(await wipe()).toEqual(["cp1: kept files in /data that may not be the cluster's, such as orders"]);
    expect(host.existing([ORDERS, '/data/member'])).toEqual([ORDERS]);
  });

  it('empties the kubelet’s own disk of every state file that the kubelet writes', async () => {
    const states = 'actuated_pods allocated_pods cpu_manager dra_manager graceful_node_shutdown memory_manager';
    const files = states.split(' ').map((name) => `/disk/${name}_state`);
    for (const path of files) host.put(path);
    host.boot = bind('/disk', '/var/lib/kubelet');
    expect(await wipe()).toEqual([]);
    expect(host.existing(files)).toEqual([]);
  });

  it('empties etcd’s own disk', async () => {
    const data = ['/disk/member/snap/db', '/disk/removed-1/snap/db', '/disk/before-restore-1/member/snap/db'];
    for (const path of [...data, '/disk/lost+found/1']) host.put(path);
    host.boot = bind('/disk', '/var/lib/etcd');
    expect(await wipe()).toEqual([]);
    expect(host.existing([...data, ...CLUSTER, '/disk/lost+found/1'])).toEqual(['/disk/lost+found/1']);
  });

  it('deletes etcd’s data behind a link in its directory', async () => {
    host.put('/data/snap/db');
    host.boot = 'mkdir /var/lib/etcd; ln -s /data /var/lib/etcd/member';
    await wipe();
    expect(host.existing([ORDERS, '/data/snap'])).toEqual([ORDERS]);
  });

  it('deletes the keys behind a link at /etc/kubernetes', async () => {
    host.boot = 'mv /etc/kubernetes/* /data; rmdir /etc/kubernetes; ln -s /data /etc/kubernetes';
    await wipe();
    expect(host.existing([ORDERS, '/data/pki'])).toEqual([ORDERS]);
  });

  it.each(['/var/lib/etcd/backups', '/var/lib/quorate/own/backups', '/var/lib/quorate'])(
    'keeps backups in %s, and those in the default directory',
    async (directory) => {
      const backups = [`${directory}/a.tar.age`, '/var/lib/quorate/backups/b.tar.age'];
      const gone = [DATABASE, '/var/lib/quorate/last-good/state'];
      for (const path of [...backups, ...gone]) host.put(path);
      await wipe({ directory });
      expect(host.existing([...backups, ...gone])).toEqual(backups);
    },
  );

  it('leaves none of its state beside the backups', async () => {
    const state = '/var/lib/quorate';
    // Only adopted clusters have the first two; the third is listed by its files.
    const apart: readonly string[] = [paths.KUBEADM_STATE_DIR, paths.KUBEADM_STAGE_DIR, paths.BACKUP_STATE_DIR];
    const own = Object.entries(paths)
      .flatMap(([name, value]) =>
        String(value)
          .split(' ')
          .map((path) => ({ name, path })),
      )
      .filter(({ path }) => path.startsWith(`${state}/`) && !apart.includes(path))
      .map(({ name, path }) => (name.endsWith('_DIR') ? `${path}/file` : path));
    expect(own).toContain(`${paths.ENDPOINT_SAVED_DIR}/file`);
    const others = ['backup/state.json', 'backup/lock', 'restore/etcdutl', 'backups/a.tar.age', 'copies/a.tar.age'];
    for (const path of [...own, ...others.map((name) => `${state}/${name}`)]) host.put(path);
    await wipe();
    expect(host.run(['ls', '-A', state]).stdout).toBe('backups\ncopies\nrevocations\n');
  });

  it('deletes nothing when a volume cannot be unmounted', async () => {
    host.fake('umount', 'exit 32');
    host.boot = bind('/data/orders', '/var/lib/kubelet/pods/1/my 1 volume');
    await expectRefusal('/var/lib/kubelet/pods/1/my 1 volume is still mounted');
  });

  it.each(['/var/lib/etcd/old', '/etc/kubernetes/own', '/var/log/pods/own', '/var/lib/quorate/written/own'])(
    'deletes nothing while the owner has mounted something at %s',
    async (path) => {
      host.boot = bind('/data/orders', path);
      await expectRefusal(`${path} is still mounted`);
    },
  );

  it('deletes nothing while a unit has not stopped', async () => {
    host.put('/etc/systemd/system/kubelet.service');
    host.fake('systemctl', '[ "$1" != is-active ] || [ "$3" = kubelet.service ]');
    await expectRefusal('kubelet.service is still running');
  });

  it('deletes nothing while etcd runs', async () => {
    host.boot = 'cp /bin/perl /etcd; /etcd -e "sleep 600" & until pgrep -x etcd >/dev/null; do :; done';
    await expectRefusal('etcd is still running');
  });

  it('waits for a disk of etcd that is not mounted', async () => {
    host.put('/etc/fstab', 'LABEL=etcd /var/lib/etcd ext4 nofail 0 2\n');
    await expect(wipe()).rejects.toThrow('the disk of /var/lib/etcd is not mounted');
    expect(host.existing(CLUSTER)).toEqual(CLUSTER);
    host.put('/etc/fstab', '# LABEL=etcd /var/lib/etcd ext4 nofail 0 2\n');
    await wipe();
    expect(host.existing(CLUSTER)).toEqual([]);
  });

  it('keeps the mark of the member until etcd’s data is gone', async () => {
    host.put(DATABASE);
    host.fake('rm', 'case "$*" in */var/lib/etcd*) exit 1 ;; esac; exec /bin/rm "$@"');
    await expect(wipe()).rejects.toMatchObject({ code: 'COMMAND_FAILED' });
    expect(host.existing(CLUSTER)).toEqual(CLUSTER);
  });

  it('keeps Docker’s data when containerd does not respond', async () => {
    const docker = '/var/lib/containerd/io.containerd.runtime.v2.task/moby/1';
    host.put(docker);
    await wipe();
    expect(host.existing([docker, ...CLUSTER])).toEqual([docker]);
  });

  it('unmounts volumes before the uninstaller of another cluster runs', async () => {
    host.put('/var/lib/rancher/k3s/server/token');
    host.fake('k3s-uninstall.sh', 'rm -rf /var/lib/kubelet');
    host.boot = `rm -r /etc/quorate\n${bind('/data/orders', VOLUME)}`;
    await wipe({ isForeign: true });
    expect(host.existing([ORDERS, '/var/lib/rancher/k3s', ...CLUSTER])).toEqual([ORDERS]);
  });
});

describe.skipIf(!isPossible)('deleting directories (needs user namespaces)', () => {
  it.each(['a b', 'a\tb', 'a\\040b', 'a\nb', '[a]*', 'a=b', 'größe'])('stops at a mount in %j', (name) => {
    host.put('/tmp/other/file');
    host.boot = bind('/data/orders', `/tmp/${name}/1 1`);
    const outcome = host.run(deleteCommand('/tmp/other', `/tmp/${name}`));
    expect(outcome).toMatchObject({ exitCode: 1, stderr: `/tmp/${name}/1 1 is still mounted\n` });
    expect(host.existing([ORDERS, '/tmp/other/file'])).toHaveLength(2);
  });

  it('deletes a link but not its target, and a directory whose name begins like a mount', () => {
    host.put('/tmp/a/file');
    host.boot = `ln -s /data /tmp/link\n${bind('/data', '/tmp/ab')}`;
    expect(host.run(deleteCommand('/tmp/a', '/tmp/link', '/tmp/missing'))).toMatchObject({ exitCode: 0, stderr: '' });
    expect(host.existing([ORDERS, '/tmp/a'])).toEqual([ORDERS]);
  });

  it.each(['', '/', '/data', 'data/orders', '/data/orders/', '/tmp/../data', '/data/.'])('refuses %j', (path) => {
    expect(host.run(deleteCommand(path))).toMatchObject({ exitCode: 1, stderr: `refusing to delete "${path}"\n` });
    expect(host.existing([ORDERS])).toEqual([ORDERS]);
  });

  it('refuses when it cannot read the mounts', () => {
    host.boot = 'mount -t tmpfs none /proc';
    expect(host.run(deleteCommand('/data/orders')).stderr).toContain('cannot read the list of mounts');
    expect(host.existing([ORDERS])).toEqual([ORDERS]);
  });
});
