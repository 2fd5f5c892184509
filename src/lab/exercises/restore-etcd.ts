import { initialCluster } from '../../node/control-plane/etcd.ts';
import { ETCD_DATA_DIR, ETCD_MANIFEST } from '../../node/paths.ts';
import { controlPlanes } from '../../spec/types.ts';
import type { Exercise } from '../exercise.ts';
import { HEALTHY_CLUSTER_GOALS, ORDERS_CONFIG_MAP, ordersPreserved } from '../goals.ts';
import { runOn } from '../kubeadm/machine.ts';

const SNAPSHOT = '/root/etcd-snapshot.db';
const ALL = ['cp1', 'cp2', 'cp3'];

export const restoreEtcd: Exercise = {
  name: 'restore-etcd',
  title: 'Restore etcd from a snapshot',
  minutes: 25,
  begins: 'cluster',
  setUp: async ({ ctx, fleet }) => {
    await runOn(ctx, fleet, 'cp1', `etcdctl snapshot save ${SNAPSHOT}`);
    const content = (await fleet.machine('cp1').readFile(ctx, SNAPSHOT)) ?? '';
    const files = [{ path: SNAPSHOT, content, mode: 0o600 }];
    for (const name of ['cp2', 'cp3']) await fleet.machine(name).writeFiles(ctx, files);
    await runOn(ctx, fleet, 'cp1', `kubectl delete configmap ${ORDERS_CONFIG_MAP}`);
    return {};
  },
  task: () => `Someone has deleted the ConfigMap ${ORDERS_CONFIG_MAP} in the namespace default. The last snapshot of etcd still
has it. All three control planes have a copy: ${SNAPSHOT}

Restore etcd from the snapshot. Afterwards the cluster has three healthy etcd members again.`,
  hints: () => [
    'A snapshot replaces the data of all members. A member that keeps its old data cannot join the restored cluster.',
    'Stop etcd and the API servers on all three machines before you restore the first one. If the kubelet is stopped, it does not restart them.',
    'Run etcdutl snapshot restore on each machine, with its own --name and --initial-advertise-peer-urls, and the same --initial-cluster. --bump-revision 1000000000 --mark-compacted makes controllers read everything again.',
  ],
  solution: ({ spec }) => [
    {
      does: 'Kill the API servers and etcd everywhere. Without etcd, an API server can hang in a graceful shutdown.',
      on: ALL,
      run: `systemctl stop kubelet
pkill -KILL -x 'kube-apiserver|etcd' || true
while pgrep -x 'kube-apiserver|etcd' > /dev/null; do sleep 1; done`,
    },
    {
      does: 'Replace the data of each member. The manifest has the address of the member.',
      on: ALL,
      run: `PEER=$(sed -n 's/.*--initial-advertise-peer-urls=//p' ${ETCD_MANIFEST})
etcdutl snapshot restore ${SNAPSHOT} --data-dir ${ETCD_DATA_DIR}/restored --name "$HOSTNAME" \\
  --initial-advertise-peer-urls "$PEER" \\
  --initial-cluster ${initialCluster(controlPlanes(spec))} \\
  --bump-revision 1000000000 --mark-compacted
rm -rf ${ETCD_DATA_DIR}/member
mv ${ETCD_DATA_DIR}/restored/member ${ETCD_DATA_DIR}/member
rmdir ${ETCD_DATA_DIR}/restored`,
    },
    {
      does: 'Start everything again.',
      on: ALL,
      run: 'systemctl start kubelet',
    },
  ],
  goals: [...HEALTHY_CLUSTER_GOALS, ordersPreserved],
};
