// The kubelet's directory is a link to a data disk that also has a volume with the policy Retain.
import { expect, it } from 'vitest';
import { openFleet } from '../../../src/change/open/open-fleet.ts';
import { wipeMachine } from '../../../src/change/own/wipe-machine.ts';
import { silentContext } from '../../../src/core/context.ts';
import type { Fleet } from '../../../src/machines/fleet.ts';
import { loadSpec } from '../../../src/spec/load.ts';
import { useSharedCluster } from '../../support/checks/health.ts';
import { CLUSTER_FILE, mustOnMachine, onCluster } from '../../support/cli.ts';
import { apply, kubectl } from '../../support/kubectl.ts';

useSharedCluster();

const MOVE_KUBELET = `set -e
systemctl stop kubelet
awk '$2 ~ "^/var/lib/kubelet/" { print $2 }' /proc/mounts | sort -r | xargs -r umount -l
mkdir /data; mount --bind /var/lib/kubelet /data; umount -l /var/lib/kubelet; rmdir /var/lib/kubelet
cd /data; set -- *; mkdir kubelet; mv "$@" kubelet/
ln -s /data/kubelet /var/lib/kubelet
mkdir /data/orders; echo 'one order' > /data/orders/orders.db
systemctl start kubelet`;

function orders(node: string, image: string): readonly object[] {
  const about = { apiVersion: 'v1', metadata: { name: 'orders' } };
  const storage = { accessModes: ['ReadWriteOnce'], storageClassName: 'orders' };
  const terms = [{ matchExpressions: [{ key: 'kubernetes.io/hostname', operator: 'In', values: [node] }] }];
  const volume = {
    capacity: { storage: '1Gi' },
    persistentVolumeReclaimPolicy: 'Retain',
    local: { path: '/data/orders' },
    nodeAffinity: { required: { nodeSelectorTerms: terms } },
  };
  const containers = [{ name: 'main', image, volumeMounts: [{ name: 'data', mountPath: '/data' }] }];
  const volumes = [{ name: 'data', persistentVolumeClaim: { claimName: 'orders' } }];
  return [
    { ...about, kind: 'PersistentVolume', spec: { ...storage, ...volume } },
    { ...about, kind: 'PersistentVolumeClaim', spec: { ...storage, resources: { requests: { storage: '1Gi' } } } },
    { ...about, kind: 'Pod', spec: { containers, volumes } },
  ];
}

it('a wipe keeps the data of a mounted volume', async () => {
  const ctx = silentContext();
  const { spec } = await loadSpec(CLUSTER_FILE);
  const worker = spec.machines.findLast(({ role }) => role === 'worker') ?? expect.fail();
  const on = async (command: string) => (await mustOnMachine(worker.name, command)).trim();
  try {
    await on(MOVE_KUBELET);
    await apply(...orders(worker.name, await on('ctr -n k8s.io images ls -q | grep -m 1 /pause:')));
    await kubectl(['wait', '--for=condition=Ready', '--timeout=10m', 'pod/orders']);
    // As on a host over SSH: a local machine would be destroyed with its disk.
    const fleet = openFleet(ctx, spec);
    const hosts = { spec, wipeForeign: [], machine: (name: string) => fleet.machine(name) };
    expect(await wipeMachine(ctx, hosts as unknown as Fleet, worker)).toBe(true);
    expect(await on('cat /data/orders/orders.db || true')).toBe('one order');
    expect(await on('ls -A /data/kubelet /var/lib/containerd/ | grep -v ^/ || true')).toBe('');
    expect(await on('pgrep -x pause || true')).toBe('');
  } finally {
    await kubectl(['delete', 'pod,pvc,pv', 'orders', '--force', '--ignore-not-found', '--wait=false']);
    await kubectl(['delete', 'node', worker.name]);
    // Its PersistentVolume may still exist, bound or released.
    await onCluster('reset', worker.name, '--yes', '--confirm', 'default/orders,default/orders@orders');
  }
});
