// From a checked cluster.yaml to the frozen ClusterSpec that all other code reads.

import { hostPort } from '../core/network/host-port.ts';
import { DEFAULTS, defaultEndpointPort } from './defaults.ts';
import { assignAddresses, gatewayOf, machineNetworkOf } from './network/addresses.ts';
import { formatCidr, nthAddress, parseCidr, parseIPv4, splitFamilies } from './network/cidr.ts';
import { canonicalIPv6, localAddress6, parseCidr6 } from './network/dual-stack.ts';
import { NODE_BALANCER } from './network/node-api.ts';
import { resolvePreviousEndpoint, takenPortOf } from './network/previous-endpoints.ts';
import type { ClusterFile, MachineFile } from './schema.ts';
import { applicationSettings } from './settings/applications.ts';
import { withStringArgs } from './settings/component-settings.ts';
import { withEvictionRules } from './settings/eviction.ts';
import { resolveFencing } from './settings/fencing.ts';
import { hostSettings } from './settings/host-settings.ts';
import { parseMemory, splitEndpoint } from './syntax.ts';
import {
  balancerTypeOf,
  type CiliumSettings,
  type ClusterSpec,
  type DriverKind,
  type Endpoint,
  isNode,
  type MachineSpec,
  type Networking,
} from './types.ts';
import { withVPrefix } from './versions/versions.ts';

/** Fills in what can be derived, and passes other fields on as they are. Only for files without problems. */
export function resolveSpec({ metadata, spec }: ClusterFile): ClusterSpec {
  const written = resolveEndpoint(spec);
  const network = written?.vip === undefined ? undefined : machineNetworkOf(written.vip);
  const addresses = assignAddresses(
    spec.machines.map((machine) => ({ ...machine, driver: driverOf(machine), sshHost: machine.ssh?.host })),
    network,
    written?.vip,
  );
  const endpoint = directEndpoint(spec, written, addresses) ?? (written as Endpoint);
  const hasLocal = spec.machines.some((machine) => machine.local !== undefined);
  // Settings are copied to each control plane, so that labels and taints follow from the machine alone.
  const machines: readonly MachineSpec[] = withoutUndefined(
    spec.machines.map((machine, index) => ({
      ...resolveMachine(machine, addresses[index] ?? ''),
      address6: resolveAddress6(spec, machine, addresses[index] ?? ''),
      takesWorkloads: (machine.role === 'control-plane' && spec.allowSchedulingOnControlPlanes) || undefined,
    })),
  );
  const {
    controlPlaneEndpoint: _endpoint,
    previousEndpoints: _previous,
    allowSchedulingOnControlPlanes: _scheduling,
    ...fields
  } = spec;
  const { virtualIP: _address, ...loadBalancer } = spec.loadBalancer;
  return deepFreeze(
    withoutUndefined({
      name: metadata.name,
      ...fields,
      kubernetesVersion: withVPrefix(spec.kubernetesVersion),
      versions:
        spec.versions &&
        Object.fromEntries(Object.entries(spec.versions).map(([name, pin]) => [name, withVPrefix(pin)])),
      endpoint,
      ...resolveNames(spec, endpoint, addresses),
      networking: resolveNetworking(spec.networking),
      loadBalancer: {
        ...loadBalancer,
        type: endpoint.isDirect ? 'external' : balancerTypeOf(spec.loadBalancer.type),
        nodeLocal: spec.loadBalancer.nodeLocal || undefined,
        preferLocal: spec.loadBalancer.preferLocal || undefined,
      },
      etcd: withStringArgs(spec.etcd),
      applicationFailover: spec.applicationFailover === 'fast' ? spec.applicationFailover : undefined,
      timeFactor: spec.timeFactor === 1 ? undefined : spec.timeFactor,
      fencing: resolveFencing(spec),
      ...applicationSettings(spec),
      apiServer: spec.apiServer && withStringArgs(spec.apiServer),
      controllerManager: spec.controllerManager && withStringArgs(spec.controllerManager),
      scheduler: spec.scheduler && withStringArgs(spec.scheduler),

      machines: withEvictionRules(machines, spec),
      fips: spec.fips || undefined,
      pki: Object.keys(spec.pki ?? {}).length === 0 ? undefined : spec.pki,
      hostPackages: spec.hostPackages?.length ? [...new Set(spec.hostPackages)].sort() : undefined,
      ...hostSettings(spec),
      machineNetwork:
        hasLocal && network !== undefined
          ? { subnet: formatCidr(network), gateway: gatewayOf(network), prefixLength: network.prefixLength }
          : undefined,
    }),
  );
}

function resolveNames(
  spec: ClusterFile['spec'],
  { name }: Endpoint,
  machineAddresses: readonly (string | undefined)[],
): Pick<ClusterSpec, 'previousEndpoints' | 'certSANs'> {
  const defaults = { type: balancerTypeOf(spec.loadBalancer.type), machineAddresses, takenPort: takenPortOf(spec) };
  const previous = (spec.previousEndpoints ?? []).map((entry) => resolvePreviousEndpoint(entry, defaults));
  const more = [
    ...(name === undefined ? [] : [name]),
    ...previous.map(({ host }) => host),
    ...(spec.loadBalancer.nodeLocal ? [NODE_BALANCER.host] : []),
  ];
  return {
    previousEndpoints: previous.length === 0 ? undefined : previous,
    certSANs: more.length === 0 ? spec.certSANs : [...new Set([...spec.certSANs, ...more])],
  };
}

function resolveNetworking(networking: ClusterFile['spec']['networking']): Networking {
  const [pods, services] = [splitFamilies(networking.podSubnet ?? ''), splitFamilies(networking.serviceSubnet)];
  const cidr = parseCidr(services.v4 ?? '');
  return {
    ...networking,
    ...{
      cni: networking.cni ?? 'flannel',
      podSubnet: pods.v4 ?? '',
      podSubnetV6: parseCidr6(pods.v6)?.network,
      serviceSubnet: services.v4 ?? '',
      serviceSubnetV6: parseCidr6(services.v6)?.network,
    },
    cilium: networking.cni === 'cilium' ? resolveCilium(networking.cilium) : undefined,
    apiServiceIP: (cidr && nthAddress(cidr, 1)) ?? '',
    dnsServiceIP: (cidr && nthAddress(cidr, 10)) ?? '',
  };
}

/** Cilium splits lists at spaces. */
function resolveCilium({ extraConfig, ...settings }: ClusterFile['spec']['networking']['cilium'] = {}): CiliumSettings {
  const entries = Object.entries(extraConfig ?? {}).map(([key, value]) => [key, [value].flat().join(' ')]);
  return { ...DEFAULTS.cilium, ...settings, extraConfig: extraConfig && Object.fromEntries(entries) };
}

/** An adopted cluster's endpoint is absent, or is the API server of one control plane. */
function directEndpoint(
  { adopted, machines, loadBalancer }: ClusterFile['spec'],
  written: Endpoint | undefined,
  addresses: readonly (string | undefined)[],
): Endpoint | undefined {
  if (adopted === undefined) return undefined;
  const own = addresses.filter((_, index) => machines[index]?.role === 'control-plane');
  const port = adopted.apiServerPort ?? DEFAULTS.port;
  const host = written?.host ?? own[0] ?? '';
  const isOwn = loadBalancer.type === 'external' && written?.port === port && own.includes(host);
  if (written !== undefined && !isOwn) return undefined;
  return { host, port, authority: hostPort(host, port), url: `https://${hostPort(host, port)}`, isDirect: true };
}

function resolveEndpoint(spec: ClusterFile['spec']): Endpoint | undefined {
  if (spec.controlPlaneEndpoint === undefined) return undefined;
  const { virtualIP } = spec.loadBalancer;
  const { host: written, port = defaultEndpointPort(spec) } = splitEndpoint(spec.controlPlaneEndpoint);
  const isAddress = parseIPv4(written) !== undefined;
  const vip = isAddress ? written : virtualIP;
  const host = vip ?? written;
  const authority = hostPort(host, port);
  const name = host === written ? undefined : written;
  return {
    host,
    port,
    authority,
    url: `https://${authority}`,
    vip,
    name,
    isRoundRobin: spec.loadBalancer.type === 'none' || undefined,
  };
}

function resolveAddress6(spec: ClusterFile['spec'], machine: MachineFile, address: string): string | undefined {
  if (!isNode(machine) || spec.adopted || !splitFamilies(spec.networking.podSubnet ?? '').v6) return undefined;
  return machine.ssh === undefined ? localAddress6(address) : canonicalIPv6(machine.address6 ?? '');
}

function driverOf(machine: MachineFile): DriverKind {
  if (machine.ssh !== undefined) return 'ssh';
  return machine.fake === undefined ? 'local' : 'fake';
}

function resolveMachine(machine: MachineFile, address: string): MachineSpec {
  const { etcd, taints, local, fencing: _device, ...fields } = machine;
  return {
    ...fields,
    etcd: etcd || undefined,
    address,
    taints: taints.map(({ key, effect, value }) => ({ key, effect, value })),
    driver: driverOf(machine),
    local: local && resolveLocal(local),
  };
}

function resolveLocal({ memory, ...fields }: NonNullable<MachineFile['local']>): MachineSpec['local'] {
  return { memoryBytes: memory === undefined ? undefined : parseMemory(memory), ...fields };
}

/** Records compare specifications, so a missing field and an undefined one must be equal. */
function withoutUndefined<T>(value: T): T {
  if (Array.isArray(value)) return value.map(withoutUndefined) as T;
  if (typeof value !== 'object' || value === null) return value;
  const entries = Object.entries(value).filter(([, field]) => field !== undefined);
  return Object.fromEntries(entries.map(([key, field]) => [key, withoutUndefined(field)])) as T;
}

function deepFreeze<T>(value: T): T {
  if (typeof value === 'object' && value !== null && !Object.isFrozen(value)) {
    Object.freeze(value);
    for (const child of Object.values(value)) deepFreeze(child);
  }
  return value;
}
