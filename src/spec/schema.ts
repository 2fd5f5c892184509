// The shape of cluster.yaml. Descriptions, examples and patterns also go to the JSON Schema and the reference page.
// Rules that need more than one value (overlaps, counts, duplicates) are in checks/.

import * as z from 'zod';
import { MAX_TIME_FACTOR } from '../core/time/time-factor.ts';
import { DEFAULTS } from './defaults.ts';
import { MIN_SHUTDOWN_DELAY_SECONDS } from './network/balancer-timing.ts';
import { IPV4_PATTERN } from './network/cidr.ts';
import { NODE_BALANCER } from './network/node-api.ts';
import { adopted } from './schema/adopted.ts';
import { applications } from './schema/applications.ts';
import { addon } from './schema/charts.ts';
import { cilium } from './schema/cilium.ts';
import { cloud } from './schema/cloud.ts';
import { components } from './schema/components.ts';
import { etcd } from './schema/etcd.ts';
import { fencing } from './schema/fencing.ts';
import { cidr, fieldDocs, label, patternString, text } from './schema/field.ts';
import { hostSettings } from './schema/host-settings.ts';
import { machine } from './schema/machine.ts';
import { maintenance } from './schema/maintenance.ts';
import { type Elsewhere, IN_KUBEADM, IN_PROVISIONING, IN_RUNTIME } from './schema/notes.ts';
import { pki } from './schema/pki.ts';
import { previousEndpoints } from './schema/previous-endpoints.ts';
import { proxy } from './schema/proxy.ts';
import { registries } from './schema/registries.ts';
import { security } from './schema/security.ts';
import { versions } from './schema/versions.ts';
import * as syntax from './syntax.ts';

const KEEP_POD_NETWORK: Elsewhere = { instead: 'the pod network stays yours' };

const networking = z.strictObject({
  podSubnet: fieldDocs(
    cidr().default(DEFAULTS.podSubnet),
    'Pod CIDR. Each node gets a /24 of this network. For dual stack, add a comma and an IPv6 network, of which each node gets a /64.',
    '10.42.0.0/16',
    { adopted: 'allowed', rke2: 'rendered' },
  ),
  serviceSubnet: fieldDocs(
    cidr().default(DEFAULTS.serviceSubnet),
    'Service CIDR, from /12 to /28. The first address is the API, and the tenth is the cluster DNS. For dual stack, add a comma and an IPv6 network from /108 to /124.',
    '10.43.0.0/16',
    { adopted: 'allowed', rke2: 'rendered' },
  ),
  dnsDomain: fieldDocs(z.string().default(DEFAULTS.dnsDomain), 'DNS domain of Services and pods.', 'cluster.local', {
    adopted: 'allowed',
    rke2: 'rendered',
  }),
  /** Which pod network quorate brings: node/addons/cni.ts. */
  cni: fieldDocs(
    // `none` comes first, so that it is suggested for the names of other CNI plugins.
    z.enum(['none', 'flannel', 'cilium']).optional(),
    'Pod network. flannel: small, does not enforce NetworkPolicy. cilium: enforces it, and shows connections. none: you ' +
      'install one, such as Calico, and configure it to use podSubnet. A running cluster can only change from ' +
      'flannel to cilium. Default: the one that the cluster has; in a new cluster, cilium over SSH and flannel on local machines.',
    'flannel',
    { neutral: 'none', adopted: KEEP_POD_NETWORK, rke2: 'rendered' },
  ),
  allowedSources: fieldDocs(
    z.array(fieldDocs(text(), 'An IPv4 or IPv6 network.', '192.0.2.0/24')).optional(),
    'Networks that may connect to pod IPs and ClusterIPs through a route, besides the cluster and its mesh. NodePorts, ' +
      'Service addresses and hostPorts need no entry. Default: none. See docs/guides/pod-networks.md#who-reaches-pods.',
    ['192.0.2.0/24'],
    { adopted: { instead: 'the firewall stays yours' }, rke2: 'ignored' },
  ),
  unenforcedPolicies: fieldDocs(
    z.enum(['refuse', 'accept']).optional(),
    'What the API does with a new or changed NetworkPolicy while the pod network is flannel, and nothing else enforces policies. ' +
      'accept: it stores the policy, which isolates nothing. Default: refuse. See docs/guides/network-policies.md#with-flannel.',
    'accept',
    { neutral: 'accept', adopted: KEEP_POD_NETWORK, rke2: 'ignored' },
  ),
  /** Ask vxlanPortOf what applies. */
  vxlanPort: fieldDocs(
    // Above are the NodePorts, and the ports that Linux gives to clients.
    z.number().int().min(1024).max(29_999).optional(),
    'UDP port of the tunnels of flannel or Cilium, from 1024 to 29999. Default: 8472, which VMware NSX can drop. It cannot ' +
      'change in a running cluster. See docs/guides/pod-networks.md.',
    8423,
    { adopted: KEEP_POD_NETWORK, rke2: { instead: 'a HelmChartConfig for the pod network' } },
  ),
  cilium: fieldDocs(
    cilium.optional(),
    'Settings of Cilium, with cni: cilium.',
    { kubeProxyReplacement: true },
    { adopted: KEEP_POD_NETWORK, rke2: { instead: 'a HelmChartConfig for rke2-cilium' } },
  ),
});

/** Without braces: Prometheus expands annotations as templates. */
const RUNBOOK_BASE_URL = /^https?:\/\/[A-Za-z0-9.-]+(:[0-9]{1,5})?(\/[A-Za-z0-9._~%@+-]*)*$/;

const monitoring = z.strictObject({
  enabled: fieldDocs(
    z.boolean().default(false),
    'Runs two copies of Prometheus and Alertmanager in the cluster, and a node exporter on every machine. Switching it off ' +
      'removes them with all recorded data.',
    true,
    { neutral: false, adopted: { instead: 'monitoring stays yours' } },
  ),
  alertmanagerConfig: fieldDocs(
    text().optional(),
    "File on the operator's host that says where alerts go: an alertmanager.yml. It becomes a Secret of the cluster. " +
      'Without it, alerts are only displayed.',
    '~/alertmanager.yml',
    { adopted: { instead: 'configure your own Alertmanager', isTolerated: true } },
  ),
  runbookBaseURL: fieldDocs(
    patternString(RUNBOOK_BASE_URL, 'is not the URL of a directory (https://HOST[:PORT][/PATH])').optional(),
    'URL of your copy of docs/runbooks. Each alert links to a page below it. Without it, alerts have only the path of the page.',
    'https://git.example.com/ops/quorate/blob/main/docs/runbooks',
    { adopted: 'allowed' },
  ),
});

const loadBalancer = z.strictObject({
  type: fieldDocs(
    z.enum(['haproxy', 'nginx', 'external', 'none']).default('haproxy'),
    'haproxy: HAProxy, and keepalived for the virtual IP, on machines of role loadbalancer or else on the control planes. It ' +
      'checks whether every API server is ready. nginx: NGINX instead, which notices a dead API server only when connections ' +
      'fail. external: your own load balancer at controlPlaneEndpoint, which can then be a name. none: ' +
      'controlPlaneEndpoint is a DNS name with the addresses of all control planes, and nodes balance for themselves.',
    'haproxy',
    { adopted: 'allowed', rke2: 'combined' },
  ),
  /** See network/node-api.ts. */
  nodeLocal: fieldDocs(
    z.boolean().optional(),
    `Each node runs HAProxy at ${NODE_BALANCER.authority} for its kubelet, kube-proxy and pod network, so nodes stay Ready ` +
      'while the endpoint is down. Changing it drains no node. Default: true.',
    true,
    // RKE2's agents always balance on their node.
    { neutral: false, adopted: { instead: 'how nodes reach the API stays yours' }, rke2: 'ignored' },
  ),
  virtualIP: fieldDocs(
    patternString(IPV4_PATTERN, 'is not an IPv4 address').optional(),
    'The virtual IP, if controlPlaneEndpoint is a DNS name. Machines use the address, so they need no DNS for it.',
    '10.87.0.10',
    { adopted: 'allowed', rke2: 'combined' },
  ),
  preferLocal: fieldDocs(
    z.boolean().optional(),
    'With type external: control planes use their own API server while it is ready, and your load balancer otherwise. For ' +
      'load balancers that cannot send a client back to itself, such as one of AWS that keeps client addresses.',
    true,
    { neutral: false, adopted: { instead: "kubeadm's control planes use their own API server" }, rke2: 'combined' },
  ),
  /** Read it through network/balancer-timing.ts. */
  detectionSeconds: fieldDocs(
    z.int().min(MIN_SHUTDOWN_DELAY_SECONDS).max(900).optional(),
    'With type external: how long your load balancer needs to notice that an API server is no longer ready, or ready again. ' +
      'An API server that stops keeps serving for this long, and changes wait as long before the next control plane. ' +
      `Default: ${DEFAULTS.detectionSeconds}.`,
    60,
    {
      adopted: 'allowed',
      rke2: { instead: 'shutdown-delay-duration in kube-apiserver-arg, which only a health check of /readyz notices' },
    },
  ),
});

const packageName = patternString(
  syntax.PACKAGE_NAME,
  'is not a package name: lower-case letters, digits, +, - and ., without a version or an architecture',
);

export const specSchema = z.strictObject({
  adopted,
  kubernetesVersion: fieldDocs(
    patternString(syntax.KUBERNETES_VERSION, 'is not a Kubernetes release (vMAJOR.MINOR.PATCH)'),
    'Version of Kubernetes on all machines.',
    'v1.37.3',
    { adopted: 'allowed', rke2: 'rendered' },
  ),
  versions,
  controlPlaneEndpoint: fieldDocs(
    patternString(syntax.ENDPOINT, 'is not host:port'),
    'The address for all clients, as host:port: the virtual IP, the name of your own load balancer, or a DNS name for ' +
      'loadBalancer.virtualIP or for all control planes. Default port: ' +
      `${DEFAULTS.port}. Local machines are in the /24 of the virtual IP, and this host is its .1.`,
    '10.87.0.10:6443',
    { adopted: 'allowed', rke2: 'combined' },
  ),
  previousEndpoints,
  certSANs: fieldDocs(
    z.array(z.string()).default([...DEFAULTS.certSANs]),
    "More DNS names and IP addresses for the API servers' certificates.",
    ['localhost', '127.0.0.1'],
    { adopted: 'allowed', rke2: 'rendered' },
  ),
  pki,
  networking: fieldDocs(networking.prefault({}), 'Networks inside the cluster.', { podSubnet: '10.42.0.0/16' }),
  loadBalancer: fieldDocs(loadBalancer.prefault({}), 'Distributes clients over the API servers.', { type: 'haproxy' }),
  etcd: fieldDocs(etcd.prefault({}), 'Where etcd runs, and its backups.', { topology: 'stacked' }),
  cloud: fieldDocs(
    cloud.optional(),
    'The cloud that the machines are in. Default: none.',
    { provider: 'aws' },
    {
      adopted: { instead: 'cloud controllers stay yours' },
      rke2: { instead: "cloud-provider-name, and your cloud provider's charts" },
    },
  ),
  failover: fieldDocs(
    z.enum(['default', 'fast']).default('default'),
    'How quickly failures are detected. default: leader leases of 15s/10s/1s, and nodes are lost after 50s; ' +
      'load balancers drop an unresponsive API server after 3.3s. fast: 6s/4s/1s, 20s and 1.4s; etcd elects a leader after half a ' +
      'second, and pods are evicted from a lost node after 30s. For machines on one LAN with their own disks. applicationFailover: fast replaces the timings of nodes. See docs/concepts/high-availability.md#faster-failover.',
    'fast',
    {
      neutral: 'default',
      adopted: IN_KUBEADM,
      rke2: { instead: 'kube-controller-manager-arg, kube-scheduler-arg and etcd-arg' },
    },
  ),
  applicationFailover: fieldDocs(
    z.enum(['default', 'fast']).optional(),
    'How quickly applications get over a dead node. fast: the node is NotReady after 17s, and its pods are evicted 20s later; ' +
      'Services and the gateway retry at another pod; every node runs CoreDNS. Nothing is evicted while all workers are ' +
      'unreachable. default: the node timings of failover. Default: fast, unless the file has node timings of its own, or ' +
      'nodeLocal: false. See docs/guides/applications.md.',
    'fast',
    {
      neutral: 'default',
      adopted: IN_KUBEADM,
      rke2: { instead: 'kube-controller-manager-arg, kube-apiserver-arg and kubelet-arg' },
    },
  ),
  /** Ask network/tcp-timeouts.ts what applies. */
  tcpTimeouts: fieldDocs(
    z.enum(['kernel', 'short']).optional(),
    "short: a pod's TCP connections to a dead node and its pods fail within 30s, not after 15 minutes or more. Connections to " +
      "peers outside the cluster keep the kernel's timeouts. Default: short with applicationFailover fast, else kernel. See docs/guides/connections.md.",
    'short',
    {
      neutral: 'kernel',
      adopted: { instead: 'give clients timeouts of their own' },
      rke2: { instead: "the clients' own timeouts" },
    },
  ),
  timeFactor: fieldDocs(
    z.number().min(1).max(MAX_TIME_FACTOR).optional(),
    'For slow machines: multiplies the timeouts of commands, of timers on the machines, and of the probes of pods. Default: 1. ' +
      'A change restarts the control planes one at a time, and the add-ons. See docs/troubleshooting/slow-machines.md.',
    3,
    { adopted: 'allowed', rke2: { instead: 'control-plane-probe-configuration' } },
  ),
  ...maintenance,
  fencing,
  monitoring: fieldDocs(
    monitoring.prefault({}),
    'Metrics and alerts of the cluster.',
    { enabled: true },
    { rke2: 'combined' },
  ),
  ...applications,
  ...components,
  security: fieldDocs(
    security.optional(),
    'What pods may do.',
    { podSecurity: { enforce: 'baseline' } },
    {
      adopted: { instead: 'list what to harden by hand: quorate security check' },
      rke2: { instead: 'pod-security-admission-config-file, and kube-apiserver-arg for tokens' },
    },
  ),
  allowSchedulingOnControlPlanes: fieldDocs(
    z.boolean().optional(),
    'true: control planes also run ordinary pods, as small sites and single machines need. Pods and etcd then share ' +
      'memory and disks. A change restarts nothing. Default: what the cluster has; in a new cluster, true if it has no worker.',
    true,
    { adopted: 'allowed', rke2: 'rendered' },
  ),
  fips: fieldDocs(
    z.boolean().optional(),
    'true: builds all cluster components from source with the Go FIPS 140-3 module, which takes much longer than a ' +
      'download, and encrypts Secrets and backups with AES. For new clusters. docs/guides/fips.md says what it does not cover.',
    true,
    {
      neutral: false,
      adopted: { instead: 'it needs a cluster that quorate builds' },
      rke2: { instead: "the cryptographic module of RKE2's own builds" },
    },
  ),
  registries: fieldDocs(
    registries.optional(),
    'Mirrors, credentials and CA certificates of container registries.',
    {
      mirrors: { 'docker.io': ['https://mirror.example.com'] },
    },
    { adopted: IN_RUNTIME, rke2: { instead: '/etc/rancher/rke2/registries.yaml' } },
  ),
  proxy: fieldDocs(
    proxy.optional(),
    'Proxies through which the machines pull images and install packages.',
    {
      http: 'http://proxy.example.com:3128',
      https: 'http://proxy.example.com:3128',
    },
    {
      adopted: { instead: 'configure the container runtime and the package manager on the machines' },
      rke2: { instead: '/etc/default/rke2-server and /etc/default/rke2-agent' },
    },
  ),
  hostPackages: fieldDocs(
    z.array(fieldDocs(packageName, 'The name of a Debian or Ubuntu package.', 'nfs-common')).optional(),
    'More packages for every machine, such as storage clients. A new machine gets them before it runs pods. Adding a ' +
      'name restarts nothing, and removing a name uninstalls nothing. See docs/guides/ssh-hosts.md#more-packages.',
    ['nfs-common', 'open-iscsi'],
    { adopted: { instead: 'install the packages when you provision the machines' }, rke2: IN_PROVISIONING },
  ),
  ...hostSettings,
  addons: fieldDocs(
    z.array(addon).optional(),
    'Helm charts and manifests that up applies in this order, each after the one before it is ready. An entry that is ' +
      'taken out is removed from the cluster, but a file without the field removes nothing. See docs/guides/addons.md.',
    [{ name: 'shop', chart: './charts/shop' }],
    {
      adopted: 'allowed',
      rke2: { instead: 'HelmChart objects and manifests in /var/lib/rancher/rke2/server/manifests' },
    },
  ),
  machines: fieldDocs(
    z.array(machine),
    'The machines. An odd number of control planes, at most 7; 3 survive the loss of any one.',
    [{ name: 'cp1', role: 'control-plane', local: {} }],
  ),
});

/** Every object refuses unknown keys. */
export const clusterSchema = z.strictObject({
  apiVersion: fieldDocs(z.literal('quorate/v1alpha1'), 'Version of this format.', 'quorate/v1alpha1'),
  kind: fieldDocs(z.literal('Cluster'), 'Kind of the document.', 'Cluster'),
  metadata: fieldDocs(
    z.strictObject({ name: fieldDocs(label(), 'Name of the cluster, at most 32 characters.', 'demo') }),
    'Identity of the cluster.',
    { name: 'demo' },
  ),
  spec: fieldDocs(specSchema, 'Specification of the cluster.', { kubernetesVersion: 'v1.37.3' }),
});

/** For files with spec.adopted: it accepts what kubeadm accepts. */
export const adoptedSchema = clusterSchema.extend({
  spec: specSchema.extend({
    controlPlaneEndpoint: specSchema.shape.controlPlaneEndpoint.optional(),
    certSANs: specSchema.shape.certSANs.unwrap().default([]),
    networking: networking
      .extend({
        // A pod network can assign addresses without it.
        podSubnet: cidr().optional(),
        serviceSubnet: cidr().default(DEFAULTS.adoptedServiceSubnet),
        cni: networking.shape.cni.unwrap().default('none').optional(),
      })
      .prefault({}),
    machines: z.array(machine.extend({ name: patternString(syntax.SUBDOMAIN, 'is not a valid node name').max(253) })),
  }),
});

/** cluster.yaml as written, without defaults. */
export type ClusterInput = z.input<typeof adoptedSchema>;
/** cluster.yaml with its defaults. */
export type ClusterFile = z.output<typeof adoptedSchema>;
export type MachineFile = ClusterFile['spec']['machines'][number];

type DeepReadonly<T> = T extends object ? { readonly [Key in keyof T]: DeepReadonly<T[Key]> } : T;

/** The types of the fields, from which those of the resolved specification derive. */
export type SpecFields = DeepReadonly<ClusterFile['spec']>;
export type SpecField<Name extends keyof SpecFields> = NonNullable<SpecFields[Name]>;
