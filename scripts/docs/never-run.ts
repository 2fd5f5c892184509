// The section of docs/reference/tested.md on what no test runs. A new test removes its item here.
import { table } from './markdown.ts';

const ANYWHERE = `- Physical servers, and real fence devices: a BMC, a PDU or a hypervisor. A real UPS.
- Ubuntu itself, for which a modified Debian stands in. Debian 12's own kernel.
- A cluster on arm64, and builds of Cilium, Traefik and monitoring for it.
- quorate on macOS, Windows or WSL.
- Upstream's release servers, and so their binaries, images and signatures.
- A real cloud. The AWS module and the cloud controller manager have run against an emulator.
- RKE2 itself.
- NFS, iSCSI, Longhorn, Rook and the EBS driver. A CSI driver other than the tests' own.
- GPUs, gVisor and Kata. A service mesh.
- Argo CD, Flux, Kyverno, Gatekeeper and NVIDIA's GPU Operator.
- A broken drive. An upgrade of the operating system in place.`;

const BY_ENVIRONMENT: Readonly<Record<string, string>> = {
  'hosts over SSH':
    'a host that runs Docker; a worker that becomes a control plane; blocked connections before a change; patches of runc, containerd and etcd; `machine restart`; etcd maintenance; a split etcd; external etcd; rotation of CAs and keys; access for people and join tokens; `backup restore` and `upgrade --rehearse`; deleted volumes and Velero; DNS zones; a setting that breaks a new machine; the dashboard; a change from flannel to Cilium; ClusterMesh; charts and manifests; broken add-ons; FIPS; downloads; `assess`; conformance',
  'adopted clusters':
    'CRI-O, cri-dockerd, RPM systems and dual stack; real kubespray, Cilium, kube-vip and Cluster API; Kubernetes v1.31 and v1.32, kubeadm v1.35 and pkgs.k8s.io; upgrades of plain files or with `--runtime`; the rollback of a control plane; joins and restores with external etcd; copies of the static pod of keepalived; a shutdown, a repair, `machine restart`, fencing and moves; preflight refusals; all drills but `etcd-follower-kill`, and any drill before v1.34; the patch release of etcd with three members before v1.34',
  'a stock kernel':
    'several control planes; Cilium on a control plane; all operations but building, checking and removing a cluster, backups, retries of Service connections and network policies',
};

const BY_FEATURE: Readonly<Record<string, string>> = {
  'Preflight checks': 'the fix for a Raspberry Pi; firewalld; security groups',
  'Patches of runc, containerd and etcd': 'workers; external etcd',
  'Saved plans, own DNS configuration': 'an upgrade with either; NodeLocal DNSCache',
  'Host settings': 'loading a kernel module',
  'A changed endpoint': "Calico; Cilium's kube-proxy replacement, for which a DaemonSet with its variables stands in",
  'A move to new addresses': 'Cilium, dual stack or external etcd',
  'Moves of local volumes': 'CloudNativePG or a replicated database',
  Reboots: 'a reboot into a new kernel',
  'Power cuts': 'during a restore or a CA rotation; file systems other than ext4; a drive that loses its cache',
  Fencing: 'a real `powerOffCommand`; a suspended VM',
  'Application failover':
    'requests to the gateway during a failure, with Cilium; HTTP/2 backends of the gateway; retry rules with IPv6 Services or ClusterMesh',
  'Open connections to a dead node': 'dual stack with Cilium; `kubeProxyReplacement`; more than five nodes',
  Certificates: 'rotation of an expired CA; `up` on a control plane with another CA or encryption key',
  Backups: "the manual's systemd units for rehearsals",
  '`backup restore`': 'CSI volumes and snapshots; operators other than CloudNativePG; `--on`',
  Velero:
    'its images and chart, for which v1.18.3 with newer Kubernetes libraries stands in; Amazon S3, Ceph and Backblaze, for which versitygw does; pods with `runAsNonRoot`',
  Drills: 'wrong clocks',
  'Node-local load balancers': 'more than five nodes; a node that was joined by hand',
  'The gateway': 'across subnets without BGP; on a single machine; the redirect to HTTPS, except with Traefik alone',
  BGP: 'other routers than BIRD; iBGP; two routers for a node; with Cilium, nodes in several subnets',
  Cilium: '[features that need Envoy or further settings](../guides/pod-networks.md#ciliums-features)',
  ClusterMesh: "more than two clusters; a peer's return; a replaced CA",
  'Pods that are closed to outsiders': 'a mesh; an interface that appears while a node runs',
  'Dual stack': 'router advertisements; an IPv6 uplink',
  'HTTPS with cert-manager':
    "Let's Encrypt, for which Pebble stands in; cert-manager's images, for which v1.21.3 with a test's main function and newer Kubernetes libraries does; renewals; DNS-01",
  OIDC: 'a real provider or browser; refresh tokens',
  '`assess`': 'running clusters of kubespray, K3s, RKE2, k0s, Talos and EKS; model-written recordings stand in',
  AWS: "a pull of the controllers' image tags; credentials and settings from the metadata service",
  "RKE2's boot scripts": "cloud-init; mounting the data disk; installing the AWS CLI; AWS's load balancer and IAM",
};

export const NEVER_RUN: readonly string[] = [
  '## Never run',
  ANYWHERE,
  table(['on', 'never run'], Object.entries(BY_ENVIRONMENT)),
  table(['feature', 'never run'], Object.entries(BY_FEATURE)),
];
