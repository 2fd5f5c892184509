// docs/reference/tested.md: the main rows of the test record as yes or no, for users.
import type { TestRecord } from '../test/record.ts';
import { page, table } from './markdown.ts';
import { FEATURES, NO, renderRecordPage } from './tested.ts';
import { NETWORKS, type Network, networksOf } from './tested-networks.ts';

/** The title of each row, and its key in FEATURES. */
const ROWS: Readonly<Record<string, string>> = {
  'Create and remove a cluster': '`up`, `health`, `down`',
  'Add and remove machines': 'added and removed machines',
  'Replace a machine': '`machine replace`',
  'Upgrade Kubernetes by a minor version': 'minor upgrade',
  'Upgrade in stages': 'an upgrade in stages',
  'Upgrade Kubernetes by a patch release': 'patch upgrade',
  'Roll back a failed minor upgrade': 'automatic rollback of a minor upgrade',
  'Roll back a failed patch upgrade': 'automatic rollback of a patch upgrade',
  'Take over a cluster of an earlier quorate': 'a running cluster of an earlier quorate',
  'Change the endpoint': 'a changed endpoint',
  'Reboot machines': '`machine reboot`',
  'Repair a node': '`machine reboot --repair`',
  'Renew certificates': 'certificate renewal',
  'Restore a backup': '`restore`',
  'Recover a lost quorum': 'a lost quorum',
  'Fail applications over': '`applicationFailover`',
  'Survive a power cut that loses unsynced data': 'a power cut that loses unsynced data',
  'Fence a dead machine automatically': '`node fence --watch`',
  'Run drills': 'drills',
  'Monitor and alert': 'monitoring and alerts',
  'Serve Service addresses and the gateway': 'addresses for Services, the gateway',
  'Span several subnets': 'several subnets without a load balancer',
  'Announce Service addresses by BGP': 'addresses by BGP',
  'Enforce network policies, which needs Cilium': 'Cilium and network policies',
  'Run dual stack': 'dual stack',
  'Install offline': 'offline bundles',
};

const INTRO = `quorate has no production record. Its clusters have run on amd64, with components compiled from source.

In this table, every machine is a Debian container, including the hosts over SSH and those of adopted kubeadm clusters.
An emulated VM with Debian 13's own kernel has also been a whole cluster, a worker with Cilium, and a load balancer. The
adopted clusters have static routes as their pod network.`;

const LEGEND = `"Yes" means that the latest recorded run passed, possibly with an earlier version of quorate. "No" means that no run is
recorded, and "n/a" that the operation does not apply. "Failed" means that the operation's step
failed, or its test if that has no steps. The [test record](../development/test-record.md) has every feature,
with its tests and gaps.`;

const NEVER = `## Never run

- Physical servers, and real fence devices: a BMC, a PDU or a hypervisor.
- Ubuntu itself, for which a modified Debian stands in. A cluster on arm64.
- Cilium on a control plane with a stock kernel.
- quorate on macOS or Windows.
- Upstream's release servers, and so their binaries, images and signatures.
- A real cloud. The AWS module and the cloud controller manager have run against an emulator.
- The gateway across subnets without BGP.
- RKE2 itself.
- NFS, iSCSI, Longhorn, Rook and the EBS driver. GPUs, gVisor and Kata. A service mesh.
- Argo CD, Flux, Kyverno, NVIDIA's GPU Operator, and cert-manager's own images.
- File systems other than ext4 in a power cut. A broken drive. An upgrade of the operating system in place.
- Rotation of an expired CA. Fencing of a suspended VM. Loading a kernel module.
- In adopted clusters: a shutdown, a repair, and dual stack.
- A move to new addresses with Cilium, dual stack or external etcd. Retry rules with IPv6 Services or ClusterMesh.
- The redirect to HTTPS in a cluster; it has run with Traefik alone.`;

/** `names`: a cell of FEATURES. With `network`, only its tests count. */
export function answerOf(names: string | undefined, { tests }: TestRecord, network?: Network): string {
  if (names === NO) return NO;
  const counted = names?.split(' ').filter((name) => network === undefined || networksOf(name).includes(network));
  const outcomes = counted?.map((name) => tests[name]?.outcome) ?? [];
  if (outcomes.includes('failed')) return 'failed';
  return outcomes.includes('passed') ? 'yes' : 'no';
}

function renderSummaryPage(record: TestRecord): string {
  const rows = Object.entries(ROWS).map(([title, key]) => {
    const feature = FEATURES[key];
    if (feature === undefined) throw new RangeError(`FEATURES in scripts/docs/tested.ts has no row "${key}"`);
    const byNetwork = (names?: string) => NETWORKS.map((network) => answerOf(names, record, network));
    return [title, ...byNetwork(feature.ssh), ...byNetwork(feature.local), answerOf(feature.adopted, record)];
  });
  const columns = ['SSH', 'local'].flatMap((transport) => NETWORKS.map((network) => `${transport}, ${network}`));
  const header = ['operation', ...columns, 'adopted'];
  return page('What has been run', INTRO, [table(header, rows), LEGEND, NEVER]);
}

/** The pages that change with the record, by path. */
export function renderTestedPages(record: TestRecord): Readonly<Record<string, string>> {
  return {
    'docs/reference/tested.md': renderSummaryPage(record),
    'docs/development/test-record.md': renderRecordPage(record),
  };
}
