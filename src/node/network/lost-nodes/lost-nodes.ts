// A dead machine sends no reset, so each node closes its connections to a lost node (docs/adr/0027-node-timings.md).
import { certificatePath, KUBELET_CLIENT_LINK, KUBELET_CONF_PATH } from '../../../pki/names.ts';
import {
  API_SERVER_PORT,
  ETCD_CLIENT_PORT,
  KUBE_PROXY_HEALTH_PORT,
  KUBELET_PORT,
} from '../../../spec/network/ports.ts';
import { wantsShortTcpTimeouts } from '../../../spec/network/tcp-timeouts.ts';
import { isNode } from '../../../spec/types.ts';
import { type Component, type NodeInput, PLACEMENTS, unitPath } from '../../component.ts';
import { scriptFile, textFile } from '../../file.ts';
import { SCRIPTS_DIR } from '../../paths.ts';
import { sandbox } from '../../scripts/sandbox.ts';
import { renderScript } from '../../scripts/script.ts';
import closeConnections from './close-connections.sh';
import deadSockets from './dead-sockets.jq';
import nodeEvents from './node-events.jq';
import watchNodes from './watch-nodes.sh';

const UNIT = 'quorate-lost-nodes.service';
const RUNTIME_DIRECTORY = 'quorate-lost-nodes';
const WATCH_NODES_PATH = `${SCRIPTS_DIR}/watch-nodes`;
export const CLOSE_CONNECTIONS_PATH = `${SCRIPTS_DIR}/close-connections`;

/** A round of probes takes a second. */
export const PROBES = {
  PROBE_PORT: KUBE_PROXY_HEALTH_PORT,
  PROBES_PER_ROUND: 5,
  /** An API server dials again without a failed request, so its idle connections can go early. */
  MISSES_FOR_API_SERVER: 3,
  MISSES_FOR_PODS: 18,
  /** Kubernetes has had no heartbeat from such a node for longer than this many seconds. */
  MISSES_OF_UNKNOWN: 12,
} as const;

const yesOrNo = (isSo: boolean): string => (isSo ? 'yes' : 'no');

function watchNodesScript({ spec, machine }: NodeInput): string {
  return renderScript(watchNodes, {
    ...PROBES,
    KUBELET_CONF_PATH,
    CA_PATH: certificatePath('ca'),
    CLIENT_CERTIFICATE_PATH: KUBELET_CLIENT_LINK.path,
    CLOSE_CONNECTIONS_PATH,
    OWN_NODE: machine.name,
    HAS_API_SERVER: yesOrNo(PLACEMENTS.controlPlanes.has(spec, machine)),
    CLOSES_FOR_PODS: yesOrNo(wantsShortTcpTimeouts(spec)),
    NODE_EVENTS_JQ: nodeEvents,
  });
}

function closeConnectionsScript(): string {
  return renderScript(closeConnections, {
    API_SERVER_PORT,
    OWN_PORTS: JSON.stringify([ETCD_CLIENT_PORT, KUBELET_PORT]),
    CLOSE_LOCK_PATH: `/run/${RUNTIME_DIRECTORY}/lock`,
    // Not by the name of a process, which any pod can choose.
    CILIUM_AGENT_FILTER:
      'labels."io.kubernetes.pod.namespace"==kube-system,labels."io.kubernetes.container.name"==cilium-agent',
    DEAD_SOCKETS_JQ: deadSockets,
  });
}

/** It enters the pods' network namespaces, and finds the API server's sockets in /proc. */
const CAPABILITIES = ['NET_ADMIN', 'SYS_ADMIN', 'SYS_PTRACE', 'DAC_READ_SEARCH'];

/** A read-only view of the disks would need a mount namespace, which could keep the mounts of ended pods. */
const UNIT_FILE = `[Unit]
Description=quorate: close connections to the pods of lost nodes
StartLimitIntervalSec=0

[Service]
ExecStart=${WATCH_NODES_PATH}
RuntimeDirectory=${RUNTIME_DIRECTORY}
Restart=always
RestartSec=1
TimeoutStopSec=3
${sandbox({ capabilities: CAPABILITIES, writes: 'anywhere', hasNetwork: true, memory: '512M' })}
[Install]
WantedBy=multi-user.target
`;

export const lostNodes: Component = {
  id: 'lost-nodes',
  part: 'pod-network',
  what: 'watch for lost nodes',
  about: "Probes the other nodes, and closes the connections of pods and of the API server to a lost node's pods.",
  runsOn: {
    name: 'control planes, and workers with tcpTimeouts short; not with cni none',
    // The user's own pod network may not take a pod's address from its node's podCIDR.
    has: (spec, machine) =>
      spec.networking.cni !== 'none' &&
      (PLACEMENTS.controlPlanes.has(spec, machine) || (isNode(machine) && wantsShortTcpTimeouts(spec))),
  },
  files: [
    scriptFile(CLOSE_CONNECTIONS_PATH, closeConnectionsScript),
    scriptFile(WATCH_NODES_PATH, watchNodesScript, { restarts: UNIT }),
    textFile(unitPath(UNIT), () => UNIT_FILE),
  ],
  units: [UNIT],
  change: 'in place',
  retires: true,
  isAuxiliary: true,
};
