// MetalLB announces the addresses of Services of type LoadBalancer: one node by ARP, or all nodes by BGP.
import { ADDON_FILES, imageReference } from '../../../artifacts/catalog.ts';
import { nodeEndpointEnv } from '../../../spec/network/node-api.ts';
import { MEMBERLIST_PORT, METALLB_METRICS_PORT } from '../../../spec/network/ports.ts';
import { type ClusterSpec, workloadMachines } from '../../../spec/types.ts';
import { http2KeepaliveEnv } from '../../failover.ts';
import type { KubeObject } from '../../object.ts';
import { scaleTimeoutFor } from '../../slow-machines.ts';
import {
  type Addon,
  type AddonInput,
  KINDS,
  NAME_ANNOTATION,
  type ObjectName,
  seed,
  upstreamObjects,
} from '../addon.ts';
import { configMap } from '../rbac.ts';
import { addonTolerations, PROMPT_PROBES, restartOn } from '../replicated.ts';
import awaitService from './await-service.sh';
import { BGP_SECRET_NAME, PEER_PREFIX, peerName, peerSpec } from './bgp.ts';

export const METALLB_NAMESPACE = 'metallb-system';
const API = 'metallb.io/v1beta1';
const PEER_API = 'metallb.io/v1beta2';
export const METALLB_POOL = 'default';
/** After this, a speaker starts anyway: broken DNS must not take the addresses down too. */
const POD_NETWORK_SECONDS = 120;
const DEFINITIONS = [
  ...['bfdprofiles', 'bgpadvertisements', 'bgppeers', 'communities', 'configurationstates'],
  ...['ipaddresspools', 'l2advertisements', 'servicebgpstatuses', 'servicel2statuses'],
];

export const metallb: Addon = {
  id: 'metallb',
  about: 'MetalLB in layer 2 or BGP mode',
  setting: 'services.addresses',
  part: 'addons',
  ...ADDON_FILES.metallb,
  objects,
  step: { id: 'metallb-objects', lane: 'metallb' },
  canWait: () => true,
  removable,
  whenRemoved: 'without MetalLB, no node answers for the addresses of Services of type LoadBalancer',
  customKinds: [
    [API, 'IPAddressPool'],
    [API, 'L2Advertisement'],
    [API, 'BGPAdvertisement'],
    [PEER_API, 'BGPPeer'],
  ],
  mayBeForeign: true,
  namespace: METALLB_NAMESPACE,
  ports: { tcp: [MEMBERLIST_PORT, METALLB_METRICS_PORT], udp: [MEMBERLIST_PORT] },
};

const named = (name: string) => ({ name, namespace: METALLB_NAMESPACE });

/** Without its data, which only the step that stores the password reads. */
export const BGP_SECRET: KubeObject = {
  apiVersion: 'v1',
  kind: 'Secret',
  metadata: named(BGP_SECRET_NAME),
  type: 'kubernetes.io/basic-auth',
};

/** Once a BGPPeer exists, API servers would keep calling the absent webhook to cache its deprecated version. */
const WITHOUT_CONVERSION = { spec: { conversion: { strategy: 'None', webhook: null } } };

function objects(spec: ClusterSpec): readonly KubeObject[] {
  const bgp = spec.services?.bgp;
  const upstream = upstreamObjects(spec, 'metallb-manifest');
  const addresses = (spec.services?.addresses ?? []).map((range) => (/[-/]/.test(range) ? range : `${range}/32`));
  const memberlist = JSON.stringify(memberlistConfig(spec), null, 1);
  return [
    upstream(KINDS.namespace, { name: METALLB_NAMESPACE }),
    ...DEFINITIONS.map((name) =>
      upstream(KINDS.definition, { name: `${name}.metallb.io` }, bgp && name === 'bgppeers' ? WITHOUT_CONVERSION : {}),
    ),
    upstream(KINDS.deployment, named('controller'), { spec: { template: { spec: controllerPod(spec) } } }),
    upstream(KINDS.daemonSet, named('speaker'), {
      spec: {
        template: { metadata: restartOn(memberlist), spec: speakerPod(spec) },
        // A speaker is ready before its sessions are up.
        ...(bgp && { minReadySeconds: scaleTimeoutFor(spec, 5) }),
      },
    }),
    ...['controller', 'speaker'].flatMap((name) => [
      upstream(KINDS.serviceAccount, named(name)),
      ...[KINDS.clusterRole, KINDS.clusterRoleBinding].map((kind) =>
        upstream(kind, { name: `metallb-system:${name}` }),
      ),
    ]),
    ...['controller', 'pod-lister'].flatMap((name) =>
      [KINDS.role, KINDS.roleBinding].map((kind) => upstream(kind, named(name))),
    ),
    seed(upstream(KINDS.configMap, named('metallb-excludel2'))),
    configMap(METALLB_NAMESPACE, 'metallb-memberlist-config', { 'config.json': memberlist }),
    // The controller would create it too, but only once the pod network runs, and speakers cannot start without it.
    seed({ apiVersion: 'v1', kind: 'Secret', metadata: named('memberlist') }, { randomKey: 'secretkey' }),
    { apiVersion: API, kind: 'IPAddressPool', metadata: named(METALLB_POOL), spec: { addresses, avoidBuggyIPs: true } },
    advertisement(bgp ? 'BGPAdvertisement' : 'L2Advertisement'),
    ...peers(spec),
  ];
}

function advertisement(kind: 'L2Advertisement' | 'BGPAdvertisement'): KubeObject {
  return seed({ apiVersion: API, kind, metadata: named(METALLB_POOL), spec: { ipAddressPools: [METALLB_POOL] } });
}

function peers(spec: ClusterSpec): readonly KubeObject[] {
  const bgp = spec.services?.bgp;
  if (bgp === undefined) return [];
  return bgp.peers.map((peer) => ({
    apiVersion: PEER_API,
    kind: 'BGPPeer',
    metadata: { ...named(peerName(peer)), annotations: { [NAME_ANNOTATION]: peerName(peer) } },
    spec: peerSpec(spec, bgp, peer),
  }));
}

/** The Secret goes after the peers that name it. */
function removable(spec: ClusterSpec, { applied = [] }: AddonInput): readonly ObjectName[] {
  const bgp = spec.services?.bgp;
  return [
    ...objects(spec),
    advertisement(bgp ? 'L2Advertisement' : 'BGPAdvertisement'),
    ...applied.filter(({ kind, metadata }) => kind === 'BGPPeer' && metadata.name.startsWith(PEER_PREFIX)),
    ...(bgp?.passwordFile === undefined ? [BGP_SECRET] : []),
  ];
}

/** Without upstream's webhook, which would reject every pool until its only replica runs. */
function controllerPod(spec: ClusterSpec): object {
  const args = [`--port=${METALLB_METRICS_PORT}`, '--log-level=info', '--webhook-mode=disabled'];
  return {
    containers: [{ name: 'controller', args, env: http2KeepaliveEnv(), volumeMounts: null, ...PROMPT_PROBES }],
    priorityClassName: 'system-cluster-critical',
    tolerations: addonTolerations(spec),
    volumes: null,
  };
}

/**
 * Speakers run wherever applications can, because only they answer for `externalTrafficPolicy: Local`. Reserved control
 * planes keep them off with a NoExecute taint, unless the cluster has no other node.
 */
function speakerPod(spec: ClusterSpec): object {
  const machines = workloadMachines(spec);
  const isAlone = machines.length === 0;
  const keys = machines.flatMap(({ taints }) =>
    taints.flatMap(({ key, effect }) => (effect === 'NoExecute' ? key : [])),
  );
  const args = [`--port=${METALLB_METRICS_PORT}`, '--log-level=info', ...(isAlone ? ['--ignore-exclude-lb'] : [])];
  const env = [...nodeEndpointEnv(spec), ...http2KeepaliveEnv()];
  // Without a share of the CPU, a busy node would delay keepalives beyond the hold time.
  const share = spec.services?.bgp && { resources: { requests: { cpu: '50m' } } };
  return {
    ...(spec.networking.cni === 'cilium' && { initContainers: [podNetworkGate(spec)] }),
    containers: [{ name: 'speaker', args, env, ...PROMPT_PROBES, ...share }],
    priorityClassName: 'system-node-critical',
    tolerations: isAlone
      ? [{ operator: 'Exists' }]
      : [
          { operator: 'Exists', effect: 'NoSchedule' },
          ...[...new Set(keys)].sort().map((key) => ({ key, operator: 'Exists', effect: 'NoExecute' })),
        ],
  };
}

/** A node that has booted is Ready long before Cilium forwards. Its speaker would attract traffic that it drops. */
function podNetworkGate(spec: ClusterSpec): object {
  const name = 'await-pod-network';
  const seconds = scaleTimeoutFor(spec, POD_NETWORK_SECONDS);
  return {
    name,
    // The speaker's image has no shell.
    image: imageReference('cilium', spec.kubernetesVersion),
    imagePullPolicy: 'IfNotPresent',
    command: ['bash', '-c', awaitService, name, spec.networking.dnsServiceIP, '53', String(seconds)],
    securityContext: { allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: { drop: ['ALL'] } },
  };
}

/**
 * A node counts as dead after a failed probe and three probe intervals of suspicion. With memberlist's defaults that
 * takes more than five seconds. MetalLB needs every field; the last group has the defaults.
 */
function memberlistConfig(spec: ClusterSpec): object {
  return {
    ProbeInterval: `${scaleTimeoutFor(spec, 500)}ms`,
    ProbeTimeout: `${scaleTimeoutFor(spec, 250)}ms`,
    SuspicionMult: 3,
    SuspicionMaxTimeoutMult: 2,
    // With two speakers, the survivor's failed probe would count against its own health and slow it down eightfold.
    AwarenessMaxMultiplier: 2,
    TCPTimeout: '10s',
    IndirectChecks: 3,
    RetransmitMult: 4,
    PushPullInterval: '30s',
    DisableTcpPings: false,
    GossipNodes: 3,
    GossipInterval: '200ms',
    GossipToTheDeadTime: '30s',
    GossipVerifyIncoming: true,
    GossipVerifyOutgoing: true,
    EnableCompression: true,
    HandoffQueueDepth: 1024,
    UDPBufferSize: 1400,
    QueueCheckInterval: '30s',
  };
}
