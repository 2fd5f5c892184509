// Why a scenario cannot run on an adopted cluster.
import type { Observation } from '../../cluster/observed.ts';
import type { Context } from '../../core/context.ts';
import { memoizeByObject } from '../../core/per-object.ts';
import type { Fleet } from '../../machines/fleet.ts';
import type { Layout, LayoutComponentName } from '../../node/facts/layout.ts';
import { MANIFESTS_DIR } from '../../node/paths.ts';
import missingCommandsScript from '../../node/scripts/missing-commands.sh';
import { runScript } from '../../node/scripts/script.ts';
import { API_SERVER_PORT, ETCD_PEER_PORT } from '../../spec/network/ports.ts';
import { apiServerPortOf, isOurs } from '../../spec/owners.ts';
import { type ClusterSpec, etcdMachines } from '../../spec/types.ts';
import type { FaultCall, Scenario } from '../scenarios/scenario.ts';

const REPLACES_MEMBER = "destroys an etcd member's data, which drills do only in clusters that quorate built";
const ONLY_BUILT: Readonly<Record<string, string>> = {
  'data-damage': REPLACES_MEMBER,
  'disk-full': REPLACES_MEMBER,
  'certificate-expired': 'replaces certificates, which drills do only in clusters that quorate built',
};

/** Binaries that faults run on their targets. quorate installs them on its own machines. */
const BINARIES: Readonly<Record<string, readonly string[]>> = {
  'network-drop': ['nft'],
  'power-off': ['nft'],
  'network-delay': ['tc'],
  'api-flood': ['curl', 'kubectl'],
  'etcd-no-space': ['curl'],
};
/** Probes use it on every machine. */
const PROBE_BINARY = 'socat';

/** Uses only the cluster file. */
export function lackOfOwnership({ faults, needs }: Scenario, spec: ClusterSpec): string | undefined {
  if ((needs.vip !== undefined || needs.balancer !== undefined) && !isOurs(spec, 'balancer'))
    return `needs quorate's load balancer, the cluster has ${spec.endpoint.isDirect ? 'no endpoint' : 'its own'}`;
  if (needs.podNetwork !== undefined) return `needs quorate's ${needs.podNetwork}, the cluster has its own pod network`;
  if (apiServerPortOf(spec) !== API_SERVER_PORT && faults.some(({ options }) => options?.port === API_SERVER_PORT))
    return `blocks port ${API_SERVER_PORT}, the API servers use ${apiServerPortOf(spec)}`;
  return faults.map(({ fault }) => ONLY_BUILT[fault]).find((reason) => reason !== undefined);
}

/** `targets`: the machines that the fault may hit. */
export async function lackOnHosts(
  ctx: Context,
  fleet: Fleet,
  { machines }: Observation,
  call: FaultCall,
  targets: readonly string[],
): Promise<string | undefined> {
  const members = etcdMachines(fleet.spec).map(({ name }) => name);
  for (const { name } of fleet.spec.machines) {
    const layout = machines[name]?.facts?.layout;
    if (layout === undefined) continue;
    if (members.includes(name) && layout.member?.client === undefined)
      return `${name}: probes need TLS and a client certificate for etcd`;
    const isTarget = targets.includes(name);
    const missing = await missingBinaries(ctx, fleet, name);
    const binary = [PROBE_BINARY, ...((isTarget && BINARIES[call.fault]) || [])].find((one) => missing.includes(one));
    const reason = binary === undefined ? isTarget && lackOfLayout(call, layout) : `${binary} is not installed`;
    if (reason) return `${name}: ${reason}`;
  }
  return undefined;
}

export function lackOfLayout({ fault, options = {} }: FaultCall, layout: Layout): string | undefined {
  const { component, port } = options;
  if (component === 'containerd' && layout.runtime?.name !== 'containerd') return 'the runtime is not containerd';
  if (port === ETCD_PEER_PORT && !layout.member?.peerUrls.some((url) => url.endsWith(`:${port}`)))
    return `etcd's peers do not use port ${port}`;
  if (fault !== 'process-stop' || !String(component).startsWith('kube-')) return undefined;
  const manifest = `${MANIFESTS_DIR}/${component}.yaml`;
  if (layout.components[component as LayoutComponentName]?.manifest !== manifest) return `there is no ${manifest}`;
  const [stray] = layout.strayManifests;
  return stray && `the kubelet could start ${stray} instead`;
}

const askedOf = memoizeByObject<Fleet, Map<string, readonly string[]>>(() => new Map());

async function missingBinaries(ctx: Context, fleet: Fleet, machine: string): Promise<readonly string[]> {
  const known = askedOf(fleet).get(machine);
  if (known !== undefined) return known;
  const names = new Set([PROBE_BINARY, ...Object.values(BINARIES).flat()]);
  const { stdout } = await runScript(ctx, fleet.machine(machine), missingCommandsScript, [...names]);
  const missing = stdout.split('\n');
  askedOf(fleet).set(machine, missing);
  return missing;
}
