// Which suites or tests would show a fault in a source folder. The longest matching path counts.
import type { Test } from './suites.ts';

const ROLLS =
  'main life operations power clusters/settings upgrades change/endpoint clusters/rotate reports/kubelet-settings';
const JOINS =
  'life operations change/etcd clusters/settings clusters/external clusters/terraform clusters/promote clusters/corrections reports/address';
const RESTORES =
  'main life operations loss/interrupted clusters/total-loss clusters/ssh clusters/fips clusters/large-database clusters/transfers';
const BACKUPS = `${RESTORES} clusters/same-name loss/backups loss/snapshots adopt/restore adopt/adopt adopt/operate`;
const DRILLS = 'drills life/extras alerts monitoring/alerts clusters/reboot clusters/prediction';
const CILIUM =
  'life change/pod-network clusters/cilium clusters/cilium-alone clusters/mesh clusters/ssh-cilium policies';
const DIAGNOSES = 'main usage reports life operations adopt/operate';
const OVER_SSH = 'clusters/ssh clusters/portable clusters/offline contract/ssh manual/production manual/own-hosts vm';
const CHANGES = `${ROLLS} ${JOINS} adopt/life clusters/interrupted histories`;
const PHASES = 'change/pod-network clusters/addons usage/changed-by-hand';
const ON_MACHINES = 'clusters/reboot clusters/repair clusters/ssh clusters/bgp change/pod-network';
const OWN = 'clusters/ssh clusters/patches reports/kept-volume';
const STATE = `${DIAGNOSES} look`;
const API = 'main assess/client assess/api-repair life operations clusters/ssh manual/manual vm/laptop';
const NODES =
  'main life operations look conformance systems clusters/settings clusters/external clusters/external-balancer clusters/subnets clusters/drift clusters/memory clusters/node-local contract/node-balancer contract/power-cut contract/early-pods contract/tcp-timeouts clusters/dual-stack clusters/leaks clusters/failover vm/service-retry';
/** These also cover the scripts for machines, in whichever folder they lie. */
const SCRIPTS =
  'main systems contract/coreutils contract/jobs contract/power-cut clusters/ssh loss/backups life operations power adopt/restore vm';
const IS_SCRIPT = /^src\/.*\.(sh|awk|jq|pl|lua)$/;

export const COVERS: Readonly<Record<string, string>> = {
  'src/adopt': 'adopt',
  'src/artifacts': 'main contract arm64 clusters/online clusters/offline clusters/patches',
  'src/assess': 'assess look/assess clusters/prediction clusters/prediction-quorum',
  'src/backup': `${BACKUPS} adopt/settings`,
  'src/backup/objects':
    'clusters/objects clusters/revocations clusters/deleted-namespace contract/restore adopt/upgrade',
  'src/backup/restore-kubeadm': 'adopt/restore adopt/adopt adopt/operate',
  'src/backup-archive': `${BACKUPS} contract/snapshot-keys`,
  'src/certificates': 'operations power clusters/rotate usage/expired adopt/restore adopt/adopt adopt/operate',
  'src/change': CHANGES,
  'src/change/addons': `${CHANGES} ${PHASES} clusters/pipeline`,
  'src/change/applications': `${CHANGES} ${PHASES} clusters/failover clusters/reboot adopt/joins`,
  'src/change/backups': `${CHANGES} ${PHASES} ${ON_MACHINES}`,
  'src/change/certificates': `${CHANGES} ${PHASES} ${ON_MACHINES}`,
  'src/change/endpoint': 'change/endpoint clusters/node-local clusters/ssh adopt/life adopt/adopt adopt/tutorial',
  'src/change/engine/saved': 'clusters/pipeline',
  'src/change/etcd': `${CHANGES} ${PHASES} ${ON_MACHINES}`,
  'src/fence-watcher': `life operations contract/fence-agents contract/fence-memory contract/fence-watcher clusters/fence-watcher clusters/fast-fence main ${ON_MACHINES}`,
  'src/change/fencing': `clusters/cut-off-worker life operations contract/fence-agents contract/fence-memory contract/fence-watcher clusters/fence-watcher clusters/fast-fence main ${ON_MACHINES}`,
  'src/change/files/by-hand': 'usage/changed-by-hand reports/kubelet-settings',
  'src/change/files/host': 'life clusters/host-files',
  'src/change/kubeadm':
    'adopt/life adopt/joins adopt/upgrade adopt/restore adopt/adopt adopt/old adopt/oldest adopt/tutorial',
  'src/change/lifecycle': `${CHANGES} clusters/reboot clusters/repair clusters/failover change/pod-network adopt/joins adopt/upgrade`,
  'src/change/load-balancers': `${CHANGES} ${PHASES} ${ON_MACHINES} clusters/node-local adopt/adopt adopt/tutorial`,
  'src/change/machine': `${CHANGES} ${ON_MACHINES}`,
  'src/change/move': 'operations contract/move clusters/move reports/address',
  'src/change/own': `${CHANGES} ${PHASES} ${OWN}`,
  'src/change/plan': `${CHANGES} clusters/failover clusters/reboot clusters/volumes adopt/joins`,
  'src/change/pod-network': `${CHANGES} ${PHASES} ${OWN}`,
  'src/change/power/reboot': `${CHANGES} ${PHASES} ${ON_MACHINES} adopt/joins adopt/upgrade`,
  'src/change/recovery': `${RESTORES} reports/split-brain adopt/restore histories`,
  'src/change/recovery/rewind': `${RESTORES} clusters/revocations clusters/cut-off-worker clusters/second-writer adopt/second-writer reports/split-brain adopt/restore`,
  'src/change/software': `${CHANGES} ${OWN}`,
  'src/change/software/transfer': `contract/transfers clusters/transfers ${OVER_SSH}`,
  'src/change/up': `${CHANGES} ${PHASES}`,
  'src/change/upgrade/stage': 'life/years adopt/stages',
  'src/change/volumes': `${CHANGES} ${PHASES} clusters/reboot clusters/volumes`,
  'src/change/volumes/move': 'clusters/volume-moves contract/volume-copy main',
  'src/charts': 'clusters/addons clusters/volumes contract/helm',
  'src/cli': 'main manual install look',
  'src/cloud': 'clusters/terraform aws',
  'src/cluster': STATE,
  'src/cluster/addons': `${STATE} ${API} clusters/jobs clusters/bgp`,
  'src/cluster/addons/charts': 'clusters/addons',
  'src/cluster/addons/checks': 'clusters/jobs clusters/bgp',
  'src/cluster/addons/edits': 'assess/api-repair operations usage/addon-broken',
  'src/cluster/addons/metallb': 'clusters/bgp clusters/jobs',
  'src/cluster/admission': `${STATE} ${API} policies`,
  'src/cluster/cilium': `${STATE} policies contract/cilium-operator`,
  'src/cluster/cilium/hubble': 'clusters/cilium-alone policies/guide',
  'src/cluster/cilium/mesh': 'clusters/mesh',
  'src/cluster/connections': 'adopt/tutorial contract/connections clusters/ssh clusters/promote',
  'src/cluster/etcd': `${JOINS} ${STATE}`,
  'src/cluster/failover': `main life operations clusters/external adopt/adopt adopt/operate ${STATE}`,
  'src/cluster/fencing': `${STATE} ${API}`,
  'src/cluster/findings': `${STATE} policies`,
  'src/cluster/health/startup': 'main life operations',
  'src/cluster/kube': API,
  'src/cluster/named-files': `${STATE} clusters/addons policies`,
  'src/cluster/network': `${STATE} policies`,
  'src/cluster/nodes': `${STATE} ${API}`,
  'src/cluster/observe': `${STATE} ${API}`,
  'src/cluster/pods': `${STATE} ${API}`,
  'src/cluster/volumes': `${STATE} ${API}`,
  'src/core': 'main contract install',
  'src/dashboard': 'clusters/dashboard monitoring/alerts monitoring/large',
  'src/diagnosis': DIAGNOSES,
  'src/doctor': 'adopt/tutorial contract/connections contract/preflight contract/host-errors clusters/ssh vm',
  'src/drills': `${DRILLS} contract/porcupine`,
  'src/lab': 'clusters/labs',
  'src/machines': 'main contract clusters/ssh',
  'src/machines/local': 'main contract loss/cold-start clusters/reboot systems/main vm/laptop vm/laptop-docker',
  'src/machines/ssh': `${OVER_SSH} life operations power`,
  'src/node': NODES,
  'src/node/addons': `main manual/applications clusters/reboot clusters/failover clusters/no-workers clusters/jobs clusters/bgp contract/refused-policies contract/cilium-operator ${CILIUM}`,
  'src/node/addons/aws': 'aws/cloud-controller',
  'src/node/addons/monitoring': `monitoring alerts operations main life`,
  'src/node/containerd': `${NODES} contract/apparmor`,
  'src/node/scripts': `${NODES} ${SCRIPTS}`,
  'src/pki': 'main life operations clusters/rotate look/access',
  'src/rke2': 'aws/rke2-boot',
  'src/security': 'look/security reports/verdicts upgrades/first-release',
  'src/spec': 'main clusters/settings upgrades/first-release',
  'src/support': 'clusters/addons',
  'deploy/aws': 'aws',
  'scripts/ci': 'install clusters/ssh clusters/online drills/weekly',
  'scripts/release': 'install clusters/ssh',
  'test/adopt/support': 'adopt',
  'test/life': 'life operations power',
  'test/operations': 'operations power',
  'test/vm/support': 'vm',
};

export function folderOf(path: string): string | undefined {
  const folders = Object.keys(COVERS).filter((folder) => path.startsWith(`${folder}/`));
  return folders.sort((a, b) => b.length - a.length)[0];
}

/** A test also covers its own file. */
export function covers(test: Test, path: string): boolean {
  const ofFolder = COVERS[folderOf(path) ?? '']?.split(' ') ?? [];
  const names = IS_SCRIPT.test(path) ? [...ofFolder, ...SCRIPTS.split(' ')] : ofFolder;
  return path === test.path || names.includes(test.suite) || names.includes(test.name);
}
