// docs/development/test-record.md: which tests run each feature, with their results from test/results.json.

import { type TestRecord, UNKNOWN_COMMIT } from '../test/record.ts';
import { type STEPS, stepKey } from '../test/steps.ts';
import { page, table } from './markdown.ts';
import { networksOf } from './tested-networks.ts';

const ENVIRONMENTS = { local: 'local machines', ssh: 'over SSH', adopted: 'adopted', vm: 'stock kernel' } as const;
type Environment = keyof typeof ENVIRONMENTS;

/** For each environment the names of tests, or `NO`. An environment that is left out has never been run. */
export type Feature = { readonly [key in Environment]?: string } & { readonly never?: string };

/** The feature does not exist there. */
export const NO = 'n/a';
const ELSEWHERE = { ssh: NO, adopted: NO, vm: NO };
const SSH = 'clusters/ssh';
const stepsIn = (test: keyof typeof STEPS) => (names: string) => names.replace(/\S+/g, (step) => stepKey(test, step));
const life = stepsIn('life/life');
const extras = stepsIn('life/extras');
const years = stepsIn('life/years');
const changes = stepsIn('operations/changes');
const outages = stepsIn('operations/outages');
const faults = stepsIn('operations/faults');

export const FEATURES: Readonly<Record<string, Feature>> = {
  '`up`, `health`, `down`': {
    local: 'main/main clusters/cilium',
    ssh: `${SSH} clusters/ssh-cilium`,
    adopted: NO,
    vm: 'vm/laptop vm/control-plane vm/balancer',
    never: "physical servers; Ubuntu itself; Debian 12's own kernel; several control planes on a stock kernel",
  },
  'a host that runs Docker': { local: NO, adopted: NO, vm: 'vm/laptop-docker' },
  'preflight refusals': { local: 'contract/preflight', ssh: 'contract/preflight', never: 'the fix for a Raspberry Pi' },
  '`adopt`, `release`': {
    local: NO,
    ssh: NO,
    adopted: 'adopt/life adopt/adopt',
    never: 'CRI-O, RPM systems, dual stack; real kubespray, Cilium, kube-vip and Cluster API',
  },
  'changed settings': { local: 'clusters/settings', ssh: SSH, adopted: 'adopt/joins' },
  'minor upgrade': {
    local: 'upgrades/minor upgrades/tested-set',
    ssh: `clusters/offline ${years('first-stage last-stage')}`,
    adopted: 'adopt/life adopt/upgrade',
    never: 'adopted: kubeadm v1.35, upgrades of plain files',
  },
  'an upgrade in stages': {
    ssh: years('first-stage between-stages worker-back last-stage'),
    adopted: 'adopt/stages',
  },
  'Kubernetes v1.30 to v1.33': {
    local: NO,
    ssh: NO,
    vm: NO,
    adopted: 'adopt/old adopt/oldest',
    never: 'v1.31 to v1.32, the patch release of etcd with three members, drills, pkgs.k8s.io itself',
  },
  'blocked connections before a change': {
    local: 'clusters/promote',
    adopted: 'adopt/tutorial',
    never: 'firewalld, security groups',
  },
  'a worker becomes a control plane': { local: 'clusters/promote', adopted: 'adopt/old adopt/oldest' },
  'an etcd member on a worker': { local: NO, ssh: NO, vm: NO, adopted: 'adopt/kubespray' },
  'patch upgrade': { local: 'upgrades/patch', ssh: life('upgrade') },
  'a power cut that loses unsynced data': {
    local: NO,
    ssh: `power/cuts ${life('blackout')}`,
    never: 'during a restore or a CA rotation; XFS; a drive that loses its cache',
  },
  'patch of runc, containerd and etcd': {
    local: 'clusters/patches',
    never: 'workers, external etcd; adopted: `--runtime`',
  },
  'automatic rollback of a patch upgrade': { local: 'upgrades/patch' },
  'automatic rollback of a minor upgrade': {
    local: 'upgrades/minor',
    ssh: years('minor-rollback'),
    adopted: 'adopt/upgrade',
    never: 'adopted: of a control plane',
  },
  '`upgrade --rollback`': { local: 'upgrades/minor upgrades/patch', ssh: years('minor-rollback') },
  'a running cluster of an earlier quorate': {
    local: 'upgrades/takeover upgrades/first-release upgrades/grown',
    ssh: `${years('takeover')} upgrades/bare-file`,
  },
  'added and removed machines': {
    local: 'histories/walk',
    ssh: `${years('add-workers remove-worker machines')} ${changes('worker')} clusters/terraform`,
    adopted: 'adopt/life adopt/joins',
    never: "adopted: cri-dockerd, joins with external etcd, copies of keepalived's static pod",
  },
  'local volumes that move': {
    ssh: 'clusters/volume-moves',
    never: 'adopted clusters; with CloudNativePG or a replicated database',
  },
  '`machine replace`': {
    local: 'clusters/settings',
    ssh: `${life('replace')} ${changes('replace-holder')} clusters/subnets clusters/cut-off-worker`,
    adopted: 'adopt/joins adopt/restore',
  },
  'node-local load balancers': {
    local: 'clusters/node-local clusters/rotate upgrades/minor',
    ssh: `${years('machines')} ${changes('worker')} clusters/subnets`,
    adopted: NO,
    never: 'more than five nodes; a node that was joined by hand',
  },
  'several subnets without a load balancer': { local: NO, ssh: 'clusters/subnets', adopted: NO },
  'the gateway across subnets': { local: NO, ssh: 'clusters/bgp', adopted: NO, never: 'without BGP' },
  'addresses by BGP': {
    local: NO,
    ssh: `clusters/bgp ${years('bgp')}`,
    adopted: NO,
    never: 'other routers than BIRD; iBGP; two routers for a node; with Cilium, nodes in several subnets',
  },
  'a changed endpoint': {
    local: 'change/endpoint',
    ssh: `${SSH} ${years('endpoint')}`,
    adopted: 'adopt/life',
    never: "Calico; Cilium's kube-proxy replacement, for which a DaemonSet with its variables stands in",
  },
  '`machine reboot`': {
    local: 'clusters/reboot',
    ssh: `${life('reboot')} ${changes('reboot-leader')} ${SSH}`,
    adopted: 'adopt/joins',
    never: 'a reboot into a new kernel',
  },
  '`machine reboot --repair`': {
    local: 'clusters/repair',
    ssh: `${years('reboot-repair')} ${faults('node-repair')}`,
    never: 'an adopted cluster',
  },
  '`machine restart`; `up` with a wrong peer URL or key': {
    local: 'reports/foreign-etcd',
    never: 'an adopted cluster; another CA or encryption key',
  },
  '`applicationFailover`': {
    local: 'clusters/failover',
    ssh: `${life('power-cut')} ${outages('zone')}`,
    adopted: NO,
    vm: 'vm/service-retry',
    never: 'requests to the gateway during a failure, with Cilium; HTTP/2 backends of the gateway',
  },
  'open connections to a dead node, and to outside peers': {
    ssh: extras('dead-peer outside-peers'),
    adopted: NO,
    never: "dual stack with Cilium; `kubeProxyReplacement`; more than five nodes; Ubuntu's kernel",
  },
  '`init --workers 0`': { local: 'clusters/no-workers', ssh: life('reboot') },
  '`node drain`': { ssh: changes('drain') },
  '`node fence`': { local: 'clusters/reboot', ssh: SSH, never: 'a real `powerOffCommand`' },
  '`machine stop` of a whole cluster': { ssh: `${life('shutdown')} ${outages('shutdown-late')}`, never: 'a real UPS' },
  'a move to another subnet': { ssh: `${outages('move-site')} clusters/move`, never: 'Cilium, or dual stack' },
  '`node fence --watch`': {
    ssh: `${life('power-cut')} clusters/fast-fence ${outages('fence-disk')} ${faults('fence-lie fence-pdu fence-all-disks')}`,
    never: 'a real BMC, PDU or hypervisor',
  },
  'refusals with the API down, or a blocked etcd port': { ssh: changes('forbidden-edit reboot-leader') },
  '`diagnose` on a bad disk or link': { ssh: faults('cp1-disk-slow cp1-disk-fails w1-disk-hangs w1-lossy') },
  'operations with an attached volume and an admission webhook': {
    ssh: life('reboot replace restore upgrade'),
    never: "a CSI driver other than the tests' own; Kyverno, Gatekeeper",
  },
  'saved plans, own DNS configuration': {
    ssh: 'clusters/pipeline',
    never: 'an upgrade with either; NodeLocal DNSCache',
  },
  'transfers between hosts': { local: NO, ssh: 'clusters/transfers' },
  'etcd maintenance': { local: 'change/etcd', adopted: 'adopt/operate' },
  'external etcd and load balancers': {
    local: 'clusters/external',
    adopted: 'adopt/operate',
    never: 'adopted: a restore with external etcd',
  },
  'certificate renewal': {
    local: 'histories/walk',
    ssh: `${years('certificates')} power/cuts`,
    adopted: 'adopt/restore',
  },
  'rotation of CAs and keys': { local: 'clusters/rotate', adopted: NO },
  'access for people, join tokens': { local: 'look/access look/kubeadm clusters/revocations' },
  backups: {
    local: 'loss/backups loss/snapshots',
    ssh: SSH,
    adopted: 'adopt/restore',
    vm: 'vm/control-plane',
    never: "the manual's systemd units for rehearsals",
  },
  '`restore`': {
    local: 'main/main clusters/total-loss loss/interrupted',
    ssh: `${life('restore')} ${SSH} clusters/second-writer clusters/same-name`,
    adopted: 'adopt/restore adopt/oldest adopt/second-writer',
  },
  '`backup restore`, `upgrade --rehearse`': {
    local: 'clusters/objects clusters/deleted-namespace',
    adopted: 'adopt/upgrade',
    never: 'CSI volumes and snapshots, operators other than CloudNativePG, `--on`',
  },
  'deleted volumes, Velero': {
    local: 'clusters/volumes',
    never:
      "Velero's images and chart, for which v1.18.3 with newer Kubernetes libraries stands in; Amazon S3, Ceph and Backblaze, for which versitygw does; pods with `runAsNonRoot`; Longhorn, Rook",
  },
  'host files and sysctls': {
    local: 'clusters/host-files',
    ssh: `${life('replace')} ${extras('host-settings')}`,
    adopted: NO,
    never: 'loading a kernel module',
  },
  'a setting that breaks a new machine': { local: 'clusters/corrections clusters/host-files', adopted: NO },
  'drop-ins of containerd': {
    local: 'clusters/host-files',
    ssh: extras('drop-in nvidia'),
    adopted: NO,
    never: "a GPU, and NVIDIA's operator",
  },
  'a lost zone, and two': { ssh: outages('zone two-zones') },
  'a lost quorum': {
    local: 'histories/walk loss/interrupted',
    ssh: `${years('quorum')} clusters/second-writer`,
    adopted: 'adopt/restore',
  },
  'a split etcd': { local: 'reports/split-brain' },
  drills: {
    local: 'drills/heal monitoring/alerts',
    ssh: `${extras('drills')} ${SSH}`,
    adopted: 'adopt/operate',
    never: 'wrong clocks; adopted: all but `etcd-follower-kill`',
  },
  'the dashboard, runs in progress': { local: 'clusters/dashboard' },
  'monitoring and alerts': { local: 'monitoring/alerts', ssh: `${years('monitoring')} ${outages('shutdown-late')}` },
  'a change from flannel to Cilium': { local: 'change/pod-network', adopted: NO },
  ClusterMesh: { local: 'clusters/mesh', never: "more than two clusters, a peer's return, a replaced CA" },
  'Cilium and network policies': {
    local: 'clusters/cilium clusters/cilium-alone policies/guide',
    ssh: life('reboot'),
    vm: 'vm/cilium',
    never:
      "upstream's image; [features that need Envoy or further settings](../guides/pod-networks.md#ciliums-features)",
  },
  'Cilium without kube-proxy': { local: 'clusters/cilium-alone', ssh: 'clusters/ssh-cilium' },
  'pods and volumes that are closed to outsiders': {
    local: 'clusters/leaks',
    adopted: NO,
    never: 'a mesh; an interface that appears while a node runs',
  },
  'dual stack': {
    local: 'clusters/dual-stack',
    ssh: 'clusters/portable',
    never: 'router advertisements, an IPv6 uplink',
  },
  'addresses for Services, the gateway': {
    local: 'manual/applications clusters/reboot',
    ssh: life('reboot'),
    adopted: NO,
    never: "upstream's images; on a single machine",
  },
  'local volumes, DNS zones, runtimes': { local: 'manual/applications', adopted: NO, never: 'a GPU, gVisor, Kata' },
  'HTTPS with cert-manager': {
    ssh: extras('https'),
    adopted: NO,
    never:
      "Let's Encrypt, for which Pebble stands in; cert-manager's images, for which v1.21.3 with a test's main function and newer Kubernetes libraries does; renewals, DNS-01",
  },
  'OIDC with kubelogin': { ssh: extras('oidc'), adopted: NO, never: 'a real provider or browser; refresh tokens' },
  'charts and manifests': { local: 'clusters/addons' },
  'add-ons that run, but do not do their job': { local: 'clusters/jobs' },
  FIPS: { local: 'clusters/fips', adopted: NO },
  'offline bundles': { ssh: 'clusters/offline' },
  'downloads, from a replica of upstream': {
    local: 'clusters/online',
    never: "upstream's real servers, and so their binaries, images and signatures",
  },
  '`assess`': {
    local: 'clusters/prediction clusters/prediction-quorum',
    never: 'running clusters of kubespray, K3s, RKE2, k0s, Talos and EKS; model-written recordings stand in',
  },
  labs: { local: 'clusters/labs', ...ELSEWHERE },
  'an operator without `/proc` and GNU tools': { local: NO, ssh: 'clusters/portable', never: 'macOS, WSL' },
  'arm64 binaries, under qemu-user': {
    local: 'arm64/received',
    never: 'a cluster on arm64; builds of Cilium, Traefik and monitoring for it',
  },
  'the AWS module, against moto': {
    local: 'aws/life-cycle',
    ...ELSEWHERE,
    never: "an AWS account or any other cloud; the EBS driver; a pull of the controllers' image tags",
  },
  'the AWS cloud controller manager, against moto': {
    local: 'aws/cloud-controller',
    ...ELSEWHERE,
    never: "upstream's image; credentials and settings from the metadata service",
  },
  "Kubernetes' conformance tests": { local: 'conformance/conformance', never: "upstream's images" },
  "RKE2's boot scripts, with a test double": {
    local: 'aws/rke2-boot',
    ...ELSEWHERE,
    never: "RKE2 itself, cloud-init, mounting the data disk, installing the AWS CLI, AWS's load balancer and IAM",
  },
};

export function testsIn(feature: Feature): readonly string[] {
  const cells = Object.keys(ENVIRONMENTS).map((key) => feature[key as Environment] ?? NO);
  return cells.flatMap((names) => (names === NO ? [] : names.split(' ')));
}

export function cellOf(names: string | undefined, { tests }: TestRecord): string {
  if (names === undefined || names === NO) return names ?? 'never';
  const results = names.split(' ').map((name) => {
    const entry = tests[name];
    if (entry === undefined || entry.outcome === 'skipped') return `${name}: no record`;
    const commit = entry.commit === UNKNOWN_COMMIT ? 'an unknown commit' : `\`${entry.commit}\``;
    const networks = networksOf(name).join(', ');
    const title = networks === '' ? name : `${name} (${networks})`;
    const gaps = entry.skipped === undefined ? '' : `, skipping ${entry.skipped} of its cases`;
    return `${title}: **${entry.outcome}** at ${commit}${gaps}`;
  });
  return results.join('; ');
}

const INTRO = `Everything here ran on an amd64 host with Debian 12, cgroup v1 and no systemd. Its components and images are
built from source.

- **Local machines** are containers with Debian 12 or 13. They share the host's kernel, clock and disk.
- Hosts **over SSH** are such containers with sshd, and with a disk of their own that loses unsynced data in a
  power cut. \`clusters/ssh\` uses a
  [stand-in for Ubuntu Server](../development/testing.md#the-stand-in-for-ubuntu).
- **Adopted** clusters are [built by the real kubeadm](../development/suites.md#adoption) on such hosts.
- The **stock kernel** is Debian 13's, in [an emulated VM](../development/suites.md#virtual-machines) with systemd, cgroup v2, AppArmor
  and swap. Its clusters have one machine.

Each cell names its tests or steps, and their pod networks, with the latest result in the
[record of tests](../development/testing.md#the-record) and the
commit that was checked out. **A result says nothing about later commits.** In a clone, \`make test-status\` shows which
results are outdated.

"No record" means that the test exists, but the record has no result for it. "Never" means that no test runs the feature
there.`;

export function renderRecordPage(record: TestRecord): string {
  const rows = Object.entries(FEATURES).map(([name, feature]) => [
    name,
    ...Object.keys(ENVIRONMENTS).map((key) => cellOf(feature[key as Environment], record)),
    feature.never ?? '',
  ]);
  return page('Test record', INTRO, [table(['feature', ...Object.values(ENVIRONMENTS), 'never run'], rows)]);
}
