// Settings that a component accepts but that conflict with the cluster. Only warnings: they may be intended.

import { hostPort } from '../../../core/network/host-port.ts';
import { DEFAULTS } from '../../defaults.ts';
import { assignment } from '../../mistakes/fixes.ts';
import { cidrContains, nthAddress, parseCidr, parseIPv4 } from '../../network/cidr.ts';
import {
  API_SERVER_PORT,
  KUBE_PROXY_HEALTH_PORT,
  KUBE_PROXY_METRICS_PORT,
  KUBELET_HEALTH_PORT,
  KUBELET_PORT,
  MESH_NODE_PORT,
  PORTS_IN_USE,
} from '../../network/ports.ts';
import { type SpecFinding, type SpecPath, warning } from '../../problem.ts';
import { nodeTimingsOf, UPSTREAM_NODE_TIMINGS } from '../../settings/node-timings.ts';
import { durationMs } from '../../upstream/kinds.ts';
import { isScalar, ownValue } from '../../yaml/values.ts';
import { listNames, type SpecView } from '../view.ts';
import type { NodeSettings } from './node-settings.ts';
import { checkSafeguards } from './safeguards.ts';

export function* checkAgainstCluster(view: SpecView, nodes: readonly NodeSettings[]): Iterable<SpecFinding> {
  for (const node of nodes) {
    yield* checkClusterDns(view, node);
    yield* checkKubeletAccess(view, node);
    yield* checkHeartbeat(view, node);
  }
  if (view.spec.kubelet?.providerID && nodes.length > 1) {
    const message = 'all nodes would have the same providerID';
    yield warning(['spec', 'kubelet', 'providerID'], message, 'remove it, and give each machine its providerID');
  }
  yield* checkNodePorts(view);
  yield* checkFlags(view);
  yield* checkPodSecurity(view);
  yield* checkSafeguards(view);
  yield* checkKubeProxy(view);
}

const EVERY_ADDRESS = ['', '0.0.0.0', '::'];
const wordsOf = (value: unknown): readonly string[] =>
  [value].flat().flatMap((text) => (isScalar(text) ? String(text).split(',') : []).map((word) => word.trim()));
const flagPath = (section: string, name: string): SpecPath => ['spec', section, 'extraArgs', name];

function portsInUse({ endpoint, machines }: SpecView): readonly number[] {
  const others = [API_SERVER_PORT, endpoint?.port, ...machines.map(({ draft }) => draft.ssh?.port)];
  return [...new Set([...PORTS_IN_USE, ...others.filter((port) => typeof port === 'number')])].sort((a, b) => a - b);
}

function* checkClusterDns({ spec }: SpecView, { config, placeOf }: NodeSettings): Iterable<SpecFinding> {
  const subnet = spec.networking?.serviceSubnet;
  const services = subnet === null ? undefined : parseCidr(subnet ?? DEFAULTS.serviceSubnet);
  const service = services && nthAddress(services, 10);
  if (!Array.isArray(config.clusterDNS) || service === undefined) return;
  // Node-local caches listen on a link-local address.
  const others = wordsOf(config.clusterDNS).filter((server) => server !== service && !server.startsWith('169.254.'));
  if (others.length === 0 && config.clusterDNS.length > 0) return;
  const given = others.length === 0 ? 'no DNS server of the cluster' : `${listNames(others)} as their DNS server`;
  const message = `pods would get ${given}, but the DNS Service has the address ${service}`;
  yield warning(placeOf('clusterDNS'), message, 'remove it, unless you run a DNS server of your own there');
}

function* checkKubeletAccess(view: SpecView, { machine, config, placeOf }: NodeSettings): Iterable<SpecFinding> {
  const { address, healthzPort, readOnlyPort, podLogsDir } = config;
  if (typeof address === 'string' && ![...EVERY_ADDRESS, machine.address ?? address].includes(address)) {
    const message = `API servers reach a kubelet at its machine's address, not at ${address}: kubectl logs, kubectl exec and metrics would fail`;
    yield warning(placeOf('address'), message, 'remove it');
  }
  for (const [field, port] of Object.entries({ healthzPort, readOnlyPort })) {
    const isOwn = field === 'healthzPort' && port === KUBELET_HEALTH_PORT;
    if (typeof port !== 'number' || isOwn || !portsInUse(view).includes(port)) continue;
    yield warning(placeOf(field), `another component of the cluster listens on port ${port}`, 'remove it');
  }
  if (typeof readOnlyPort === 'number' && readOnlyPort > 0) {
    const message = `port ${readOnlyPort} would show all pods of a node without authentication, and quorate's firewall does not close it`;
    yield warning(placeOf('readOnlyPort'), message, 'remove it');
  }
  if (typeof podLogsDir === 'string' && !['', '/var/log/pods'].includes(podLogsDir)) {
    const message = 'quorate machine logs and quorate diagnose read the logs of pods in /var/log/pods';
    yield warning(placeOf('podLogsDir'), message, 'remove it, and mount the disk for logs at /var/log/pods');
  }
}

/** A kubelet renews its lease after a quarter of its duration. */
function* checkHeartbeat({ spec }: SpecView, { config, placeOf }: NodeSettings): Iterable<SpecFinding> {
  const flag = flagPath('controllerManager', 'node-monitor-grace-period');
  const written = { grace: durationMs(ownValue({ spec }, flag)), lease: config.nodeLeaseDurationSeconds };
  const own = nodeTimingsOf(spec) ?? UPSTREAM_NODE_TIMINGS;
  const renewal = (typeof written.lease === 'number' ? written.lease : own.leaseSeconds) / 4;
  const grace = written.grace === undefined ? own.graceSeconds : written.grace / 1000;
  if (renewal < grace) return;
  const message = `kubelets would report every ${renewal}s, and a node is marked unhealthy after ${grace}s: healthy nodes would become NotReady`;
  yield warning(written.grace === undefined ? placeOf('nodeLeaseDurationSeconds') : flag, message, 'remove it');
}

/** `30000-32767`, `30000+2767` or one port. */
function* checkNodePorts(view: SpecView): Iterable<SpecFinding> {
  const path = flagPath('apiServer', 'service-node-port-range');
  const [, from, sign, more] = /^(\d+)(?:([-+])(\d+))?$/.exec(wordsOf(ownValue(view, path)).at(-1) ?? '') ?? [];
  if (from === undefined) return;
  const last = sign === '+' ? Number(from) + Number(more) : Number(more ?? from);
  if (view.spec.networking?.cilium?.mesh && (MESH_NODE_PORT < Number(from) || MESH_NODE_PORT > last))
    yield warning(path, `the mesh needs the NodePort ${MESH_NODE_PORT}`, `write: ${assignment(path, '30000-32767')}`);
  const taken = portsInUse(view).filter((port) => port >= Number(from) && port <= last);
  if (taken.length === 0) return;
  const first = Math.max(...taken) + 1;
  const message = `a NodePort Service could take over a port that the cluster needs: ${taken.join(', ')}`;
  yield warning(path, message, `write: ${assignment(path, first < last ? `${first}-${last}` : '30000-32767')}`);
}

interface FlagRule {
  readonly path: SpecPath;
  readonly isFine: (words: readonly string[]) => boolean;
  readonly message: string;
}

const FLAG_RULES: readonly FlagRule[] = [
  ...['controllerManager', 'scheduler'].map((section) => ({
    path: flagPath(section, 'bind-address'),
    isFine: ([address = '']: readonly string[]) => [...EVERY_ADDRESS, '127.0.0.1'].includes(address),
    message: 'its probes connect to 127.0.0.1, so the kubelet would restart it again and again',
  })),
  {
    path: flagPath('apiServer', 'kubelet-port'),
    isFine: ([port]) => port === String(KUBELET_PORT),
    message: `kubelets listen on port ${KUBELET_PORT}`,
  },
  {
    path: flagPath('apiServer', 'kubelet-preferred-address-types'),
    isFine: (types) => types.find((type) => type === 'InternalIP' || type === 'Hostname') === 'InternalIP',
    message: "API servers would not reach kubelets at their machines' addresses: kubectl logs and exec may fail",
  },
  {
    path: flagPath('controllerManager', 'controllers'),
    isFine: (names) => names.includes('*'),
    message: 'without *, only the listed controllers run, and nodes, Deployments and certificates need the others',
  },
];

function* checkFlags(view: SpecView): Iterable<SpecFinding> {
  for (const { path, isFine, message } of FLAG_RULES) {
    const words = wordsOf(ownValue(view, path));
    if (words.length === 0 || isFine(words)) continue;
    const isList = path.at(-1) === 'controllers';
    yield warning(path, message, isList ? `write: ${assignment(path, ['*', ...words].join(','))}` : 'remove it');
  }
}

/** Settings of the API server win over spec.security. */
function* checkPodSecurity(view: SpecView): Iterable<SpecFinding> {
  const { security, apiServer } = view.spec;
  const tokens = flagPath('apiServer', 'service-account-extend-token-expiration');
  if (security?.longLivedTokens === false && String(ownValue(view, tokens)) === 'true') {
    yield warning(tokens, 'security.longLivedTokens has no effect with this flag', 'remove it');
  }
  if (!security?.podSecurity) return;
  const disabled = flagPath('apiServer', 'disable-admission-plugins');
  if (wordsOf(ownValue(view, disabled)).includes('PodSecurity')) {
    yield warning(
      disabled,
      'security.podSecurity has no effect without the plugin',
      'remove PodSecurity from the list',
    );
  }
  const plugins = apiServer?.admission?.plugins;
  const index = Array.isArray(plugins) ? plugins.findIndex((one) => ownValue(one, ['name']) === 'PodSecurity') : -1;
  if (index < 0) return;
  const message = 'security.podSecurity has no effect: this configuration of the plugin replaces it';
  yield warning(['spec', 'apiServer', 'admission', 'plugins', index], message, 'keep only one of the two');
}

function* checkKubeProxy({ spec, machines }: SpecView): Iterable<SpecFinding> {
  const ports = { healthzBindAddress: KUBE_PROXY_HEALTH_PORT, metricsBindAddress: KUBE_PROXY_METRICS_PORT };
  for (const [field, port] of Object.entries(ports)) {
    const [, host = '', written] = /^(.*[^:]):(\d+)$/.exec(String(spec.kubeProxy?.[field])) ?? [];
    if (written === undefined || Number(written) === port) continue;
    const path = ['spec', 'kubeProxy', field];
    const message = `quorate's firewall and checks expect this server of kube-proxy on port ${port}`;
    yield warning(path, message, `write: ${assignment(path, hostPort(host, port))}`);
  }
  const written = wordsOf(spec.kubeProxy?.nodePortAddresses);
  const networks = written.flatMap((text) => parseCidr(text) ?? []);
  const outside = machines.filter(({ role, address }) => {
    const own = parseIPv4(address ?? '');
    const isNode = role === 'control-plane' || role === 'worker';
    return isNode && own !== undefined && !networks.some((network) => cidrContains(network, own));
  });
  if (networks.length === 0 || outside.length === 0) return;
  const message = `NodePort Services would be unreachable at the address of ${listNames(outside.map(({ title }) => title))}`;
  yield warning(['spec', 'kubeProxy', 'nodePortAddresses'], message, "add the machines' network to the list");
}
