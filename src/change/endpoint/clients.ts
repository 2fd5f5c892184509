// Finds who still uses an old address of the API: in files, open connections, pods and ConfigMaps.

import { containersOf, HOST_VARIABLE, PORT_VARIABLE } from '../../cluster/addons/api-users.ts';
import type { V1Pod } from '../../cluster/kube/api-types.ts';
import type { KubeClient } from '../../cluster/kube/client.ts';
import { paginate } from '../../cluster/kube/pages.ts';
import type { Observed } from '../../cluster/observed.ts';
import { livePods } from '../../cluster/pods/pods.ts';
import { MACHINES_AT_ONCE, mapLimit } from '../../core/concurrency.ts';
import type { Context } from '../../core/context.ts';
import { messageOf } from '../../core/errors.ts';
import { firstLine } from '../../core/text.ts';
import { throwIfAborted } from '../../core/time/wait.ts';
import { cidrContains, parseCidr, parseIPv4 } from '../../spec/network/cidr.ts';
import { splitEndpoint } from '../../spec/syntax.ts';
import type { ClusterSpec, MachineSpec } from '../../spec/types.ts';
import { type MachineUse, readUse } from '../load-balancers/api-connections.ts';
import type { StepDetail } from '../plan/step.ts';
import type { Toolbox } from '../plan/toolbox.ts';
import { allControlPlanes, apiServerAddresses, coreClients, isCurrent, kubeconfigsOf, someOf } from './addresses.ts';
import { possibleAliases, resolvedAliases } from './aliases.ts';

export interface EndpointClient {
  /** host:port */
  readonly address: string;
  readonly name: string;
  /** cluster: a component of the cluster. outside: a connection from another host. */
  readonly kind: 'cluster' | 'file' | 'connection' | 'outside' | 'pod' | 'configmap';
  readonly fix: string;
  /** For a file or a process outside pods. */
  readonly machine?: string;
}

export interface EndpointClients {
  /** The addresses that were searched for. */
  readonly addresses: readonly string[];
  /** For those that are names of one machine or address: which. */
  readonly aliases?: Readonly<Record<string, string>>;
  readonly clients: readonly EndpointClient[];
  /** Places that could not be searched, each with its reason. */
  readonly unchecked: readonly string[];
}

const PAGE = 250;

/** Changes nothing, reads no Secret, and throws only ABORTED. */
export async function findClients(
  ctx: Context,
  { fleet, kube }: Pick<Toolbox, 'fleet' | 'kube'>,
  observed: Observed,
  wanted: readonly string[],
): Promise<EndpointClients> {
  if (wanted.length === 0) return { addresses: wanted, clients: [], unchecked: [] };
  const { spec } = fleet;
  const unchecked = (observed.kube?.nodes ?? [])
    .filter((node) => !fleet.machines.some(({ name }) => name === node.name))
    .map(({ name }) => `node ${name}: it is not in cluster.yaml`);
  const attempt = async <T>(place: string, work: () => Promise<T>): Promise<T[]> => {
    try {
      return [await work()];
    } catch (error) {
      throwIfAborted(ctx);
      unchecked.push(`${place}: ${firstLine(messageOf(error))}`);
      return [];
    }
  };
  const asked = [...wanted, ...possibleAliases(spec, observed, wanted)];
  // Connections first, so that none of quorate's own is among them.
  const uses = await mapLimit(fleet.machines, MACHINES_AT_ONCE, (machine) =>
    attempt(machine.name, async () => ({ machine, use: await readUse(ctx, fleet.machine(machine.name), asked) })),
  );
  const aliases = resolvedAliases(spec, uses.flat(), wanted);
  const addresses = [...new Set([...wanted, ...Object.keys(aliases)])];
  const [pods = []] = await attempt('pods', () => listPods(() => kube(ctx)));
  const [maps = []] = await attempt('ConfigMaps', () => configMapClients(() => kube(ctx), spec, addresses));
  const all: EndpointClient[] = [
    ...coreClients(spec, observed)
      .filter(({ address }) => addresses.includes(address))
      .map(({ address, name, fix = 'quorate up' }) => ({ address, name, kind: 'cluster' as const, fix })),
    ...pods.flatMap((pod) => podClients(spec, pod, addresses)),
    ...maps,
    ...uses.flat().flatMap(({ machine, use }) => machineClients({ spec, observed, pods }, machine, use)),
  ];
  const isFirst = (client: EndpointClient, index: number) =>
    all.findIndex(({ address, name }) => address === client.address && name === client.name) === index;
  const clients = all.filter(isFirst).filter(({ address }) => addresses.includes(address));
  return { addresses, aliases, clients, unchecked };
}

/** For the plan of a step that ends these addresses. */
export function clientWarnings({ addresses, clients, unchecked }: EndpointClients): StepDetail[] {
  return [
    ...addresses.flatMap((address) => {
      const names = clients.filter((client) => client.address === address).map(({ name }) => name);
      return names.length === 0
        ? []
        : [{ warning: `${address} stops working, and is still used by ${someOf(names, 20)}` }];
    }),
    ...unchecked.map((place) => ({ warning: `not searched for clients of ${addresses[0]}: ${place}` })),
  ];
}

/** True if a text has host:port, or settings have the host and the port as separate values. */
export function mentions(values: readonly string[], address: string): boolean {
  const { host, port } = splitEndpoint(address);
  const escaped = host.replaceAll('.', '\\.');
  const inUrl = port === 443 ? `|https://${escaped}(?![\\w.:-])` : '';
  const pattern = new RegExp(`(?<![\\w.-])${escaped}:${port}(?!\\d)${inUrl}`, 'i');
  return values.some((value) => pattern.test(value)) || (values.includes(host) && values.includes(String(port)));
}

/** As a flag, and in both formats of kubeadm-config. Another issuer would invalidate every token. */
const ISSUER = /(service-account-issuer|api-audiences)(=|: |\s+value: )\S+/g;
const KEEP_ISSUER = 'it is the issuer of tokens, which stay valid; only OIDC discovery needs the address';

type Connect = () => Promise<KubeClient>;

async function listPods(connect: Connect): Promise<V1Pod[]> {
  return (await livePods(await connect())).filter(({ metadata }) => !metadata?.deletionTimestamp);
}

async function configMapClients(
  connect: Connect,
  spec: ClusterSpec,
  addresses: readonly string[],
): Promise<EndpointClient[]> {
  const found: EndpointClient[] = [];
  const pages = paginate(async (after) => (await connect()).list('ConfigMap', { limit: PAGE, continue: after }));
  for await (const { items } of pages) {
    for (const { metadata, data = {} } of items) {
      const name = `ConfigMap ${metadata?.namespace}/${metadata?.name}`;
      const values = Object.values(data);
      const others = values.map((value) => value.replace(ISSUER, ''));
      for (const address of addresses.filter((one) => mentions(values, one)))
        found.push({ address, name, kind: 'configmap', fix: mentions(others, address) ? changeTo(spec) : KEEP_ISSUER });
    }
  }
  return found;
}

const changeTo = ({ endpoint }: ClusterSpec): string =>
  endpoint.isDirect ? 'the cluster has no endpoint yet' : `change it to ${endpoint.authority}`;

/** Named after its workload, so that replicas count once. */
function podTitle({ metadata }: V1Pod): string {
  const owner = metadata?.ownerReferences?.find(({ controller, kind }) => controller && kind !== 'Node');
  const hash = metadata?.labels?.['pod-template-hash'];
  if (owner === undefined) return `Pod ${metadata?.namespace}/${metadata?.name}`;
  if (owner.kind === 'ReplicaSet' && hash)
    return `Deployment ${metadata?.namespace}/${owner.name.replace(`-${hash}`, '')}`;
  return `${owner.kind} ${metadata?.namespace}/${owner.name}`;
}

function podClients(spec: ClusterSpec, pod: V1Pod, addresses: readonly string[]): EndpointClient[] {
  const containers = containersOf(pod.spec);
  const values = containers.flatMap(({ command = [], args = [], env = [] }) => {
    // A pod that sets only the host gets the port of the Service.
    const port = env.some(({ name }) => name === HOST_VARIABLE) && !env.some(({ name }) => name === PORT_VARIABLE);
    return [...command, ...args, ...env.flatMap(({ value }) => value ?? []), ...(port ? ['443'] : [])];
  });
  return addresses
    .filter((address) => mentions(values, address))
    .map((address) => {
      const isIssuer = values.some(
        (value) => value.startsWith('--service-account-issuer=') && mentions([value], address),
      );
      const fix = isIssuer ? KEEP_ISSUER : changeTo(spec);
      return { address, name: podTitle(pod), kind: 'pod', fix };
    });
}

interface Scene {
  readonly spec: ClusterSpec;
  readonly observed: Observed;
  readonly pods: readonly V1Pod[];
}

const hostOf = (socket: string): string => splitEndpoint(socket).host;

/** A server keeps the connection of a pod that died with its node. Without a subnet, other pods show the range. */
function isPodAddress({ spec, observed, pods }: Scene, address: string): boolean {
  const contains = (text: string) => {
    const cidr = parseCidr(text);
    return cidr !== undefined && cidrContains(cidr, parseIPv4(address) ?? -1);
  };
  if (spec.networking.podSubnet !== '') return contains(spec.networking.podSubnet);
  const lans = Object.values(observed.machines).flatMap(({ facts }) => facts?.networks ?? []);
  if (lans.some(({ cidr }) => contains(cidr)) || spec.machines.some((one) => contains(`${one.address}/24`)))
    return false;
  return pods.some((pod) => !pod.spec?.hostNetwork && contains(`${pod.status?.podIP}/24`));
}

/** On a control plane these use the local API server, and load balancers connect to every API server. */
const LOCAL_PROGRAMS = /^(kubelet|kube-scheduler|kube-controller|kube-apiserver)/;
const BALANCERS = /^(haproxy|nginx)$/;

function machineClients(
  scene: Scene,
  machine: MachineSpec,
  { resolved, files, sockets }: MachineUse,
): EndpointClient[] {
  const { spec, observed, pods } = scene;
  const facts = observed.machines[machine.name]?.facts;
  const known = facts === undefined ? [] : kubeconfigsOf(facts).map(({ path }) => path);
  const servers = allControlPlanes(spec, observed).flatMap((plane) => apiServerAddresses(observed, plane));
  // Cilium turns connections to the Service `kubernetes` into direct ones.
  const hasCilium = pods.some(({ metadata }) => metadata?.labels?.['k8s-app'] === 'cilium');
  const inside = new Set([
    ...Object.values(observed.machines).flatMap((one) => one.facts?.addresses ?? []),
    ...pods.map(({ status }) => status?.podIP),
  ]);
  const addressOf = (socket: string) =>
    resolved.find(({ address, target }) => target === socket && (address === target || !isCurrent(spec, target)))
      ?.address;
  const connections = sockets.flatMap(({ local, peer, program, podUid }): EndpointClient[] => {
    const [served, address] = [addressOf(local), addressOf(peer)];
    // The owner's load balancer connects from the endpoint's address.
    if (servers.includes(local) && hostOf(peer) === spec.endpoint.host) return [];
    if (served !== undefined && !inside.has(hostOf(peer)) && !isPodAddress(scene, hostOf(peer)))
      return [
        { address: served, name: `a client at ${hostOf(peer)}`, kind: 'outside', fix: `${changeTo(spec)} there` },
      ];
    if (address === undefined || program === '') return [];
    const pod = pods.find(({ metadata }) => metadata?.uid === podUid);
    const isLocal = LOCAL_PROGRAMS.test(program) && apiServerAddresses(observed, machine).includes(peer);
    if (isLocal || (servers.includes(peer) && (BALANCERS.test(program) || (hasCilium && pod !== undefined)))) return [];
    const name = pod === undefined ? `${program} on ${machine.name}` : podTitle(pod);
    return [
      {
        address,
        name,
        machine: pod ? undefined : machine.name,
        kind: 'connection',
        fix: `${changeTo(spec)}, and restart it`,
      },
    ];
  });
  return [
    ...files
      .filter(({ path }) => !known.includes(path))
      .map(({ address, path }) => ({
        address,
        name: `${path} on ${machine.name}`,
        machine: machine.name,
        kind: 'file' as const,
        fix: changeTo(spec),
      })),
    ...connections,
  ];
}
