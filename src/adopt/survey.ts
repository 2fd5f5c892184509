// Collects everything that adoption knows about a cluster. It changes nothing.

import { hostsIn, isLoopback } from '../assess/model/control-plane/layout.ts';
import { releaseOf } from '../change/engine/guards/adopted.ts';
import { readEtcd } from '../cluster/etcd/etcdctl.ts';
import { peerAddress } from '../cluster/etcd/members.ts';
import type { KubeClient } from '../cluster/kube/client.ts';
import { mapLimit } from '../core/concurrency.ts';
import type { Context } from '../core/context.ts';
import { hasCode, messageOf, QuorateError } from '../core/errors.ts';
import { firstLine } from '../core/text.ts';
import { throwIfAborted } from '../core/time/wait.ts';
import { withDiscoveredEtcdctl } from '../machines/etcdctl.ts';
import type { HostChoice } from '../machines/ssh/driver.ts';
import type { MachineFacts } from '../node/facts/facts.ts';
import { caHashesOf } from '../node/facts/joined.ts';
import { isSubdomain } from '../spec/syntax.ts';
import { type ApiView, declined, readApi } from './api.ts';
import { type AccessOptions, findHost, loginHint, type ReachedHost, reachHost, type WantedHost } from './hosts.ts';
import { addressOf, HOSTS_AT_ONCE, isIPv4, reachNodes } from './identity.ts';
import type { ControlPlaneHost, Survey, SurveyedMachine } from './surveyed.ts';
import { readApiThrough, readIdFromDisk, readMembersByHttp, resolveNames } from './through-host.ts';

export interface SurveyOptions extends AccessOptions {
  /** The user's kubeconfig: its server's host, and a client. */
  readonly kubeconfig?: { readonly host?: string; connect(): Promise<KubeClient> };
}

/** Throws ADOPTION_DECLINED, USAGE, and the SSH error if no control plane is reachable. */
export async function survey(ctx: Context, options: SurveyOptions): Promise<Survey> {
  const { kubeconfig } = options;
  const own = kubeconfig && (await attempt(ctx, () => readApi(ctx, kubeconfig.connect)));
  const seeds = await reachSeeds(ctx, options, own?.api === undefined);
  const { api, problem, known } = own?.api
    ? { ...own, known: [] }
    : await throughHosts(ctx, options, seeds, own?.problem);
  const nodes = api ? await reachNodes(ctx, options, api, [...seeds, ...known]) : known;
  const plane = firstControlPlane(nodes.filter(({ role }) => role === 'control-plane'));
  const resolved = await resolveInCluster(ctx, plane, nodes, namesOfApi(api, nodes));
  const machines = [
    ...(await mapLimit(nodes, HOSTS_AT_ONCE, (node) => withCaKey(ctx, withEtcd(node, nodes, resolved)))),
    ...(await reachEtcdHosts(ctx, options, nodes, seeds, resolved)),
  ];
  refuseUnusedChoices(options.hosts, machines);
  const hashes = caHashesOf(plane.facts);
  const ca = hashes.find((hash) => api?.caHashes.includes(hash)) ?? api?.caHashes[0] ?? hashes[0];
  const version = releaseOf(
    api?.version ?? /:(v[\d.]+)/.exec(plane.facts.layout.components['kube-apiserver']?.image ?? '')?.[1] ?? '',
  );
  if (ca === undefined) throw declined(`${plane.ssh.host} has no CA certificate at ${plane.facts.layout.caFile}`);
  if (version === undefined) throw declined('its version of Kubernetes cannot be read');
  return {
    id: api?.id ?? (await readIdFromDisk(ctx, machines, problem)),
    ca,
    version,
    api,
    apiProblem: problem,
    kubeconfigProblem: own?.problem,
    unreachableServer: own?.isUnreachable ? kubeconfig?.host : undefined,
    machines,
    members: await readMembers(ctx, machines),
    resolved,
    takenAtMs: Date.now(),
  };
}

async function attempt(
  ctx: Context,
  read: () => Promise<ApiView>,
): Promise<{ api?: ApiView; problem?: string; isUnreachable?: boolean }> {
  try {
    return { api: await read() };
  } catch (error) {
    throwIfAborted(ctx);
    if (!hasCode(error, 'API_UNREACHABLE', 'API_AUTH_FAILED', 'KUBE_FAILED')) throw error;
    return { problem: messageOf(error).replace(/\s*\n\s*/g, ' '), isUnreachable: hasCode(error, 'API_UNREACHABLE') };
  }
}

/** If the first control plane cannot serve, its peers may. `known`: the machines that were found on the way. */
async function throughHosts(
  ctx: Context,
  options: SurveyOptions,
  seeds: readonly ReachedHost[],
  kubeconfigProblem?: string,
): Promise<{ api?: ApiView; problem?: string; known: readonly SurveyedMachine[] }> {
  const read = (plane: ControlPlaneHost) => attempt(ctx, () => readApiThrough(ctx, options, plane));
  const plane = firstControlPlane(seeds, kubeconfigProblem);
  const first = await read(plane);
  if (first.api) return { ...first, known: [] };
  const known = await withoutApi(ctx, options, seeds);
  for (const { facts, remote, ssh } of known) {
    if (!facts?.layout.components['kube-apiserver']?.pid || remote === undefined || remote === plane.remote) continue;
    const { api } = await read({ facts, remote, ssh });
    if (api) return { api, known };
  }
  return { ...first, known };
}

/** The hosts of --host without a name. Without the API also those with a name, and else the kubeconfig's server. */
async function reachSeeds(ctx: Context, options: SurveyOptions, needsWayIn: boolean): Promise<readonly ReachedHost[]> {
  const chosen = options.hosts.filter(({ name }) => needsWayIn || name === undefined);
  const seeds = await mapLimit(chosen, HOSTS_AT_ONCE, (choice) =>
    reachHost(ctx, options, choice.name ?? choice.host, choice),
  );
  const host = options.kubeconfig?.host;
  if (!needsWayIn || host === undefined || seeds.some(({ facts }) => facts?.layout.apiServer)) return seeds;
  const { ssh } = options.listed?.find(({ address }) => address === host) ?? {};
  const server = await reachHost(ctx, options, host, ssh ?? { host });
  // The server can be a virtual IP, which must not become a machine's SSH address.
  const address = addressOf(server.facts, []);
  if (server.facts === undefined || address === undefined || address === host) return [...seeds, server];
  const own = await findHost(ctx, options, { name: server.facts.layout.node?.name ?? host, addresses: [address] }, []);
  return [...seeds, own.facts ? own : server];
}

/** Prefers one whose API server runs. Throws why no host will do. */
function firstControlPlane(hosts: readonly ReachedHost[], kubeconfigProblem?: string): ControlPlaneHost {
  const reached = hosts.filter((host): host is ControlPlaneHost => host.facts !== undefined);
  for (const { facts } of reached) refuseOtherKind(facts);
  const planes = reached.filter(({ facts }) => facts.layout.components['kube-apiserver']?.manifest !== undefined);
  const plane = planes.find(({ facts }) => facts.layout.components['kube-apiserver']?.pid !== undefined) ?? planes[0];
  if (plane !== undefined) return plane;
  const before = kubeconfigProblem === undefined ? '' : `the kubeconfig does not work (${kubeconfigProblem}), and `;
  const failed = hosts.find((host) => host.error !== undefined);
  const { error } = failed ?? {};
  const hint = `name a control plane: quorate adopt --host ${failed && 'name' in failed ? `${failed.name}=` : ''}USER@HOST`;
  if (error !== undefined && reached.length === 0) {
    const code = error.code as QuorateError['code'];
    throw new QuorateError(code, `${before}${error.message}`, { hint: `${loginHint(error)}; or ${hint}` });
  }
  if (hosts.length === 0 && kubeconfigProblem !== undefined)
    throw new QuorateError('API_UNREACHABLE', `the kubeconfig does not work: ${kubeconfigProblem}`, { hint });
  if (hosts.length === 0) throw declined('no node is a control plane');
  const names = reached.map(({ ssh }) => ssh.host).join(', ');
  throw declined(`${before}there is no static pod of kube-apiserver on ${names}`, `${hint}; or see: quorate assess`);
}

function refuseOtherKind({ cluster, foreign = [], hostname }: MachineFacts): void {
  if (cluster !== undefined)
    throw declined(
      `quorate built it, as cluster ${cluster}`,
      `its cluster.yaml is on ${hostname}: /etc/quorate/cluster.yaml`,
    );
  const other = foreign.find(({ name }) => name !== 'Kubernetes' && name !== 'etcd');
  // Leftovers of another distribution beside kubeadm's files do no harm.
  if (other !== undefined && !foreign.some(({ name }) => name === 'Kubernetes'))
    throw declined(`it is ${other.name} (${other.place} on ${hostname}), which does not use kubeadm`);
}

/** The named hosts, and the other members of their etcd. kubeadm's first member has only itself as a flag. */
async function withoutApi(
  ctx: Context,
  options: SurveyOptions,
  seeds: readonly ReachedHost[],
): Promise<readonly SurveyedMachine[]> {
  const members = (await readMembers(ctx, seeds)) ?? [];
  const peers = [
    ...members.map(peerAddress),
    ...seeds.flatMap(({ facts }) => hostsIn(facts?.layout.components.etcd?.flags.get('initial-cluster')?.at(-1))),
  ];
  const others = [...new Set(peers)].filter(
    (peer) => !isLoopback(peer) && !seeds.some(({ facts }) => facts?.addresses.includes(peer)),
  );
  const found = await mapLimit(others, HOSTS_AT_ONCE, (host) =>
    isIPv4(host)
      ? findHost(ctx, options, { name: host, addresses: [host] }, [])
      : reachHost(ctx, options, host, { host }),
  );
  return [...seeds, ...found].flatMap((host): SurveyedMachine[] => {
    const { node, apiServer } = host.facts?.layout ?? {};
    const address = addressOf(host.facts, [host.ssh.host, ...(host.facts?.addresses.slice(0, 1) ?? [])]);
    if (node?.server === undefined || address === undefined) return [];
    return [{ ...host, name: node.name, role: apiServer === undefined ? 'worker' : 'control-plane', address }];
  });
}

async function withCaKey(ctx: Context, machine: SurveyedMachine): Promise<SurveyedMachine> {
  const { role, facts, remote } = machine;
  if (role !== 'control-plane' || facts === undefined || remote === undefined) return machine;
  const { exitCode } = await remote.exec(ctx, ['test', '-s', caKeyPathOf(facts)], { allowFailure: true });
  return { ...machine, hasCaKey: exitCode === 0 };
}

export function caKeyPathOf({ layout }: MachineFacts): string {
  return layout.caFile.replace(/\.\w+$/, '.key');
}

function namesOfApi(api: ApiView | undefined, machines: readonly SurveyedMachine[]): readonly string[] {
  const urls = machines.flatMap(({ facts }) =>
    [facts?.layout.node?.server ?? [], facts?.layout.apiServer?.etcdServers ?? []].flat(),
  );
  const { pods, configMaps } = api?.recording.objects ?? {};
  const named = [pods, configMaps].flatMap((list) => (list?.seen ? list.items.map(({ apiHost }) => apiHost) : []));
  return [...new Set([...hostsIn(urls.join(',')), ...named])].flatMap((host) =>
    host && !isIPv4(host) && isSubdomain(host) ? host : [],
  );
}

/** A control plane often resolves the endpoint to itself, as Debian does its host name to 127.0.1.1. */
async function resolveInCluster(
  ctx: Context,
  plane: ControlPlaneHost,
  nodes: readonly SurveyedMachine[],
  names: readonly string[],
): Promise<Survey['resolved']> {
  const resolved = { ...(await resolveNames(ctx, plane, names)) };
  const self = nodes.find(({ remote }) => remote === plane.remote);
  const isOwn = (address: string) => isLoopback(address) || address === self?.address;
  const own = names.filter((name) => name !== 'localhost' && resolved[name]?.some(isOwn));
  // Workers are last.
  const { remote } = nodes.findLast((node) => node !== self && node.remote !== undefined) ?? {};
  const elsewhere = remote === undefined ? {} : await resolveNames(ctx, { remote }, own);
  for (const name of own) {
    const addresses = elsewhere[name] ?? (resolved[name]?.every(isLoopback) ? self && [self.address] : undefined);
    if (addresses !== undefined && !addresses.some(isLoopback)) resolved[name] = addresses;
  }
  return resolved;
}

function etcdServers(nodes: readonly SurveyedMachine[], resolved: Survey['resolved']): readonly WantedHost[] {
  const servers = hostsIn(nodes.flatMap(({ facts }) => facts?.layout.apiServer?.etcdServers ?? []).join(','));
  return [...new Set(servers)].map((host) => ({ name: host, addresses: resolved[host] ?? [host] }));
}

/** kubespray's inventory builder put the third member on a worker. */
function withEtcd(
  node: SurveyedMachine,
  nodes: readonly SurveyedMachine[],
  resolved: Survey['resolved'],
): SurveyedMachine {
  const isOwn = (address: string) =>
    node.address === address || (!isLoopback(address) && node.facts?.addresses.includes(address));
  const isServer = etcdServers(nodes, resolved).some(({ addresses }) => addresses.some(isOwn));
  return node.role === 'worker' && isServer ? { ...node, etcd: true } : node;
}

/** The hosts in --etcd-servers that are not nodes. Throws ADOPTION_DECLINED for a mixed topology. */
async function reachEtcdHosts(
  ctx: Context,
  options: SurveyOptions,
  nodes: readonly SurveyedMachine[],
  seeds: readonly ReachedHost[],
  resolved: Survey['resolved'],
): Promise<readonly SurveyedMachine[]> {
  const hosts = etcdServers(nodes, resolved);
  const nodeAt = ([address = '']: readonly string[]) =>
    nodes.find((node) => node.address === address || node.facts?.addresses.includes(address));
  const outside = hosts.filter(({ addresses }) => !isLoopback(addresses[0] ?? '') && nodeAt(addresses) === undefined);
  const [first] = outside;
  const holders = hosts.flatMap(({ addresses }) => nodeAt(addresses) ?? []);
  const worker = holders.find(({ role }) => role === 'worker');
  if (worker !== undefined && !nodes.every((node) => node.role === 'worker' || holders.includes(node)))
    throw declined(`etcd runs on the worker ${worker.name}, and not on every control plane`);
  if (first === undefined) return [];
  if (outside.length < hosts.length)
    throw declined(
      `etcd runs both on control planes and on ${first.name}, and cluster.yaml has either stacked or external etcd`,
    );
  return mapLimit(outside, HOSTS_AT_ONCE, async (wanted): Promise<SurveyedMachine> => {
    const host = await findHost(ctx, options, wanted, seeds);
    const address = addressOf(host.facts, wanted.addresses);
    if (address === undefined) throw declined(`the etcd server ${wanted.name} has no IPv4 address`);
    const name = host.facts?.hostname.toLowerCase() ?? '';
    const isUsable = isSubdomain(name) && name !== 'localhost';
    return { ...host, name: isUsable ? name : `etcd-${address.replaceAll('.', '-')}`, role: 'etcd', address };
  });
}

function refuseUnusedChoices(choices: readonly HostChoice[], machines: readonly SurveyedMachine[]): void {
  const unused = choices.find(({ host }) => !machines.some(({ ssh }) => ssh.host === host));
  if (unused === undefined) return;
  const text = `--host ${unused.name ?? unused.host} is unreachable, or is neither a node nor an etcd server of the cluster`;
  const hint = `write --host NAME=HOST with one of: ${machines.map(({ name }) => name).join(', ')}`;
  throw new QuorateError('USAGE', text, { hint });
}

async function readMembers(ctx: Context, machines: readonly ReachedHost[]): Promise<Survey['members']> {
  const holders = machines.flatMap(({ facts, remote }) =>
    facts?.layout.components.etcd?.pid && remote ? [withDiscoveredEtcdctl(remote)] : [],
  );
  try {
    const members = holders.length === 0 ? undefined : (await readEtcd(ctx, holders)).members;
    return members && [...members].sort((a, b) => peerAddress(a).localeCompare(peerAddress(b)));
  } catch (error) {
    throwIfAborted(ctx);
    const members = await readMembersByHttp(ctx, machines);
    const what = members === undefined ? 'list' : 'check the health of';
    ctx.emit('note', { text: `cannot ${what} the etcd members: ${firstLine(messageOf(error))}` });
    return members;
  }
}
