// MetalLB in layer 2 mode: one node answers ARP for each address of a Service of type LoadBalancer.
import { ADDON_FILES } from '../../artifacts/catalog.ts';
import { nodeEndpointEnv } from '../../spec/node-api.ts';
import { MEMBERLIST_PORT, METALLB_METRICS_PORT } from '../../spec/ports.ts';
import { type ClusterSpec, workloadMachines } from '../../spec/types.ts';
import { http2KeepaliveEnv } from '../failover.ts';
import type { KubeObject } from '../object.ts';
import { scaleTimeoutFor } from '../slow-machines.ts';
import { type Addon, KINDS, seed, upstreamObjects } from './addon.ts';
import { configMap } from './rbac.ts';
import { addonTolerations, PROMPT_PROBES, restartOn } from './replicated.ts';

export const METALLB_NAMESPACE = 'metallb-system';
const API = 'metallb.io/v1beta1';
export const METALLB_POOL = 'default';
const DEFINITIONS = [
  ...['bfdprofiles', 'bgpadvertisements', 'bgppeers', 'communities', 'configurationstates'],
  ...['ipaddresspools', 'l2advertisements', 'servicebgpstatuses', 'servicel2statuses'],
];

export const metallb: Addon = {
  id: 'metallb',
  about: 'MetalLB in layer 2 mode',
  setting: 'services.addresses',
  part: 'addons',
  ...ADDON_FILES.metallb,
  objects,
  step: { id: 'metallb-objects', lane: 'metallb' },
  canWait: () => true,
  removable: objects,
  whenRemoved: 'without MetalLB, no node answers for the addresses of Services of type LoadBalancer',
  customKinds: [
    [API, 'IPAddressPool'],
    [API, 'L2Advertisement'],
  ],
  mayBeForeign: true,
  namespace: METALLB_NAMESPACE,
  ports: { tcp: [MEMBERLIST_PORT, METALLB_METRICS_PORT], udp: [MEMBERLIST_PORT] },
};

const named = (name: string) => ({ name, namespace: METALLB_NAMESPACE });

function objects(spec: ClusterSpec): readonly KubeObject[] {
  const upstream = upstreamObjects(spec, 'metallb-manifest');
  const addresses = (spec.services?.addresses ?? []).map((range) => (/[-/]/.test(range) ? range : `${range}/32`));
  const memberlist = JSON.stringify(memberlistConfig(spec), null, 1);
  return [
    upstream(KINDS.namespace, { name: METALLB_NAMESPACE }),
    ...DEFINITIONS.map((name) => upstream(KINDS.definition, { name: `${name}.metallb.io` })),
    upstream(KINDS.deployment, named('controller'), { spec: { template: { spec: controllerPod(spec) } } }),
    upstream(KINDS.daemonSet, named('speaker'), {
      spec: { template: { metadata: restartOn(memberlist), spec: speakerPod(spec) } },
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
    seed({
      apiVersion: API,
      kind: 'L2Advertisement',
      metadata: named(METALLB_POOL),
      spec: { ipAddressPools: [METALLB_POOL] },
    }),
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
  return {
    containers: [{ name: 'speaker', args, env, ...PROMPT_PROBES }],
    priorityClassName: 'system-node-critical',
    tolerations: isAlone
      ? [{ operator: 'Exists' }]
      : [
          { operator: 'Exists', effect: 'NoSchedule' },
          ...[...new Set(keys)].sort().map((key) => ({ key, operator: 'Exists', effect: 'NoExecute' })),
        ],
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
