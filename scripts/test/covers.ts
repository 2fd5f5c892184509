// Which suites or tests would show a fault in a source folder. The longest matching path counts.
import { isWithin, type Test } from './suites.ts';

/** These inspect a cluster as `up` has left it. */
const NEW_CLUSTER =
  'main/kubeadm main/workload diagnosis/status security/access security/check security/ports assess/default-cluster manual/requirements';
const ROLLS =
  'main/main life power/cuts change/settings upgrades change/endpoint security/ca-rotation diagnosis/reports/kubelet-settings';
const JOINS =
  'life change/etcd change/settings main/external-etcd change/terraform change/promote change/corrections diagnosis/reports/address';
const RESTORES =
  'main/main life backup/interrupted-restore backup/total-loss machines/ssh security/fips backup/large-database artifacts/transfers-in-cluster';
const BACKUPS = `${RESTORES} backup/same-name backup/scheduled backup/on-request adopt/restore adopt/adopt adopt/operate`;
const DRILLS = 'drills life/extras addons/monitoring/fired addons/monitoring/alerts power/reboot assess/prediction';
const CILIUM = 'life network/cilium network/policies';
const DIAGNOSES = 'main/main diagnosis security/expired-certificates life adopt/operate';
const OVER_SSH =
  'machines/ssh machines/portable-operator artifacts/offline machines/drivers/ssh manual/production manual/own-hosts machines/vm';
const DRIVERS = 'machines/drivers machines/local-host machines/host-errors';
const CHANGES = `${ROLLS} ${JOINS} adopt/life change/interrupted-up change/interrupted-operations change/histories`;
const PHASES = 'network/cilium/from-flannel addons/charts diagnosis/changed-by-hand';
const ON_MACHINES = 'power/reboot power/reboot-repair machines/ssh network/bgp network/cilium/from-flannel';
const OWN = 'machines/ssh upgrades/components diagnosis/reports/kept-volume';
const STATE = `${DIAGNOSES} ${NEW_CLUSTER}`;
const API = 'main/main assess/client assess/api-repair life machines/ssh manual/manual machines/vm/laptop';
const NODES = `main/main life ${NEW_CLUSTER} main/conformance machines/os-releases main/debian-13 change/settings main/external-etcd network/load-balancers/external network/subnets change/drift main/memory network/load-balancers/node-local network/load-balancers/node-local-haproxy power/unsynced-data network/early-pods network/tcp-timeouts network/dual-stack security/leaks power/failover machines/vm/service-retry`;
/** These also cover the scripts for machines, in whichever folder they lie. */
const SCRIPTS =
  'main/main machines/os-releases main/debian-13 machines/coreutils machines/jobs power/unsynced-data machines/ssh backup/scheduled life power/cuts adopt/restore machines/vm';
const IS_SCRIPT = /^src\/.*\.(sh|awk|jq|pl|lua)$/;

export const COVERS: Readonly<Record<string, string>> = {
  'src/adopt': 'adopt',
  'src/artifacts': 'main/main artifacts addons/helm addons/upstream-manifests machines/node-image upgrades/components',
  'src/assess': 'assess assess/default-cluster assess/prediction assess/prediction-quorum',
  'src/backup': `${BACKUPS} adopt/settings`,
  'src/backup/objects':
    'backup/objects backup/revocations backup/deleted-namespace backup/restore-objects backup/restore-revisions adopt/upgrade',
  'src/backup/restore-kubeadm': 'adopt/restore adopt/adopt adopt/operate',
  'src/backup-archive': `${BACKUPS} backup/snapshot-keys`,
  'src/certificates':
    'life/operations power/cuts security/ca-rotation security/expired-certificates adopt/restore adopt/adopt adopt/operate',
  'src/change': CHANGES,
  'src/change/addons': `${CHANGES} ${PHASES} change/saved-plans`,
  'src/change/applications': `${CHANGES} ${PHASES} power/failover power/reboot adopt/joins`,
  'src/change/backups': `${CHANGES} ${PHASES} ${ON_MACHINES}`,
  'src/change/certificates': `${CHANGES} ${PHASES} ${ON_MACHINES}`,
  'src/change/endpoint':
    'change/endpoint network/load-balancers/node-local machines/ssh adopt/life adopt/adopt adopt/tutorial',
  'src/change/engine/saved': 'change/saved-plans',
  'src/change/etcd': `${CHANGES} ${PHASES} ${ON_MACHINES}`,
  'src/fence-watcher': `life fencing main/main ${ON_MACHINES}`,
  'src/change/fencing': `life fencing main/main ${ON_MACHINES}`,
  'src/change/files/by-hand': 'diagnosis/changed-by-hand diagnosis/reports/kubelet-settings',
  'src/change/files/host': 'life change/host-files',
  'src/change/kubeadm':
    'adopt/life adopt/joins adopt/upgrade adopt/restore adopt/adopt adopt/old adopt/oldest adopt/tutorial',
  'src/change/lifecycle': `${CHANGES} power/reboot power/reboot-repair power/failover network/cilium/from-flannel adopt/joins adopt/upgrade`,
  'src/change/load-balancers': `${CHANGES} ${PHASES} ${ON_MACHINES} network/load-balancers/node-local adopt/adopt adopt/tutorial`,
  'src/change/machine': `${CHANGES} ${ON_MACHINES}`,
  'src/change/move': 'life/operations change/move-etcd change/move diagnosis/reports/address',
  'src/change/own': `${CHANGES} ${PHASES} ${OWN}`,
  'src/change/plan': `${CHANGES} power/failover power/reboot change/volumes/lost-data adopt/joins`,
  'src/change/pod-network': `${CHANGES} ${PHASES} ${OWN}`,
  'src/change/power/reboot': `${CHANGES} ${PHASES} ${ON_MACHINES} adopt/joins adopt/upgrade`,
  'src/change/recovery': `${RESTORES} diagnosis/reports/split-brain adopt/restore change/histories`,
  'src/change/recovery/rewind': `${RESTORES} backup/revocations fencing/cut-off-worker backup/second-writer adopt/second-writer diagnosis/reports/split-brain adopt/restore`,
  'src/change/software': `${CHANGES} ${OWN}`,
  'src/change/software/transfer': `artifacts/transfers artifacts/transfers-in-cluster ${OVER_SSH}`,
  'src/change/up': `${CHANGES} ${PHASES}`,
  'src/change/upgrade/stage': 'life/years adopt/stages',
  'src/change/volumes': `${CHANGES} ${PHASES} power/reboot change/volumes/lost-data`,
  'src/change/volumes/move': 'change/volumes/moves change/volumes/copy main/main',
  'src/charts': 'addons/charts change/volumes/lost-data addons/helm',
  'src/cli': `main/main manual install ${NEW_CLUSTER}`,
  'src/cloud': 'change/terraform aws',
  'src/cluster': STATE,
  'src/cluster/addons': `${STATE} ${API} addons/health network/bgp`,
  'src/cluster/addons/charts': 'addons/charts',
  'src/cluster/addons/checks': 'addons/health network/bgp',
  'src/cluster/addons/edits': 'assess/api-repair life/operations diagnosis/addon-broken',
  'src/cluster/addons/metallb': 'network/bgp addons/health',
  'src/cluster/admission': `${STATE} ${API} network/policies`,
  'src/cluster/cilium': `${STATE} network/policies network/cilium/operator`,
  'src/cluster/cilium/hubble': 'network/cilium/without-kube-proxy network/policies/guide',
  'src/cluster/cilium/mesh': 'network/cilium/mesh',
  'src/cluster/connections': 'adopt/tutorial change/blocked-connections machines/ssh change/promote',
  'src/cluster/etcd': `${JOINS} ${STATE}`,
  'src/cluster/failover': `main/main life main/external-etcd adopt/adopt adopt/operate ${STATE}`,
  'src/cluster/fencing': `${STATE} ${API}`,
  'src/cluster/findings': `${STATE} network/policies`,
  'src/cluster/health/startup': 'main/main life',
  'src/cluster/kube': API,
  'src/cluster/named-files': `${STATE} addons/charts network/policies`,
  'src/cluster/network': `${STATE} network/policies`,
  'src/cluster/nodes': `${STATE} ${API}`,
  'src/cluster/observe': `${STATE} ${API}`,
  'src/cluster/pods': `${STATE} ${API}`,
  'src/cluster/volumes': `${STATE} ${API}`,
  'src/core': `main/main install ${DRIVERS} artifacts/downloads power/unsynced-data`,
  'src/dashboard': 'dashboard/cluster addons/monitoring/alerts dashboard/browser/large',
  'src/diagnosis': DIAGNOSES,
  'src/doctor':
    'adopt/tutorial change/blocked-connections machines/preflight machines/host-errors machines/ssh machines/vm',
  'src/drills': `${DRILLS} drills/porcupine`,
  'src/lab': 'manual/labs',
  'src/machines': `main/main machines/ssh machines/apt machines/preflight machines/test-disks ${DRIVERS}`,
  'src/machines/local': `main/main ${DRIVERS} machines/node-image power/cold-start power/reboot main/debian-13 machines/vm/laptop machines/vm/laptop-docker`,
  'src/machines/ssh': `${OVER_SSH} life power/cuts`,
  'src/node': NODES,
  'src/node/addons': `main/main manual/applications power/reboot power/failover power/no-workers addons/health network/bgp network/policies/refused network/cilium/operator ${CILIUM}`,
  'src/node/addons/aws': 'aws/cloud-controller',
  'src/node/addons/monitoring': 'addons/monitoring addons/monitoring/fired main/main life',
  'src/node/containerd': `${NODES} security/apparmor`,
  'src/node/scripts': `${NODES} ${SCRIPTS}`,
  'src/pki': 'main/main life security/ca-rotation security/access',
  'src/rke2': 'aws/rke2-boot',
  'src/security': 'security/check diagnosis/reports/verdicts upgrades/first-release',
  'src/spec': 'main/main change/settings upgrades/first-release',
  'src/support': 'addons/charts',
  'deploy/aws': 'aws',
  'scripts/ci': 'install machines/ssh artifacts/online drills/weekly',
  'scripts/release': 'install machines/ssh',
  'test/adopt/support': 'adopt',
  'test/life': 'life power/cuts',
  'test/main': 'main/debian-13',
  'test/support/san': 'life change/volumes/test-driver',
  'test/life/operations': 'life/operations power/cuts',
  'test/machines/vm/support': 'machines/vm',
};

export function folderOf(path: string): string | undefined {
  const folders = Object.keys(COVERS).filter((folder) => path.startsWith(`${folder}/`));
  return folders.sort((a, b) => b.length - a.length)[0];
}

/** A test also covers its own file. */
export function covers(test: Test, path: string): boolean {
  const ofFolder = COVERS[folderOf(path) ?? '']?.split(' ') ?? [];
  const names = IS_SCRIPT.test(path) ? [...ofFolder, ...SCRIPTS.split(' ')] : ofFolder;
  return path === test.path || names.some((word) => isWithin(test.name, word));
}
