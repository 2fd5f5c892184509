// What the cluster creates in its directories. In a symlink, a mount point or beside backups, a wipe deletes only this.
import { KUBERNETES_DIR } from '../../pki/names.ts';
import { ETCD_DATA_DIR } from '../paths.ts';

/** What a repair clears in the kubelet's directory, besides `pods`. Storage drivers need their state in `plugins`. */
export const KUBELET_STATE: string =
  'pods-api plugins_registry device-plugins pod-resources checkpoints image_manager ' +
  '*_manager_state actuated_pods_state allocated_pods_state graceful_node_shutdown_state';

/** Shell globs, by directory. The files of the catalogue need no entry. */
export const KNOWN_DIRECTORY_ENTRIES: Readonly<Record<string, string>> = {
  [ETCD_DATA_DIR]:
    'member first-start* restoring restore-unproved removed-[0-9]* before-restore-[0-9]* before-move-[0-9]*',
  [`${ETCD_DATA_DIR}/member`]: 'snap wal',
  [KUBERNETES_DIR]:
    'manifests pki enc parked .renewal kube-apiserver kube-scheduler admin.conf super-admin.conf ' +
    'kubelet.conf bootstrap-kubelet.conf controller-manager.conf scheduler.conf kube-proxy.conf',
  '/var/lib/kubelet': `pods plugins ${KUBELET_STATE} instance-config.yaml`,
  '/var/lib/containerd':
    'io.containerd.* tmpmounts quorate-saved-images quorate-store-disposable quorate-repair-renewed',
  '/var/lib/cni': 'networks results',
  '/var/log/pods': '*_*_????????-????-????-????-???????????? *_*_????????????????????????????????',
  '/var/log/containers': `*_*_*-${'[0-9a-f]'.repeat(12)}*.log`,
  '/var/log/kubernetes': 'audit/audit*.log',
  '/etc/cni/net.d': '00-hold.conflist 05-cilium.conflist 10-flannel.conflist .quorate-reload .quorate-pod-retry',
  '/etc/quorate':
    'cluster cluster.yaml machines formed proxy.env renewal.env stand-in nftables/firewall.nft nftables/masquerade.nft ' +
    'node-balancer.cfg stopped-*.yaml backup/config backup/recipients backup/identity.* backup/rclone.conf backup/s3-*',
  '/var/lib/quorate':
    'written originals last-good stand-in drills rehearsal restored.json kernel-settings* endpoint/pending ' +
    'endpoint/saved renewal/state.json* restore/snapshot.db restore/etcdutl snapshots/before-v*.db* ' +
    'backup/state.json backup/.state.json.new backup/rehearsal.json backup/copy.json backup/lock backup/unsent ' +
    'unfinished.json deleted-volumes jobs transfer',
  '/var/lib/quorate/metrics': '*.prom',
};
