// From a checked cluster.yaml to the frozen ClusterSpec that all other code reads.
import { assignAddresses, gatewayOf, machineNetworkOf } from './addresses.ts';
import { formatCidr, nthAddress, parseCidr, parseIPv4 } from './cidr.ts';
import { resolveSettings, stringifyArgs } from './component-settings.ts';
import { DEFAULTS } from './defaults.ts';
import type { ClusterFile, MachineFile } from './schema.ts';
import { parseMemory, splitEndpoint } from './syntax.ts';
import type { CiliumSettings, ClusterSpec, DriverKind, Endpoint, MachineSpec } from './types.ts';
import { withVPrefix } from './versions.ts';

/** Fills in everything that can be derived. Only for files without problems. */
export function resolveSpec({ metadata, spec }: ClusterFile): ClusterSpec {
  const endpoint = resolveEndpoint(spec.controlPlaneEndpoint, spec.loadBalancer.virtualIP);
  const network = endpoint.vip === undefined ? undefined : machineNetworkOf(endpoint.vip);
  const services = parseCidr(spec.networking.serviceSubnet);
  const addresses = assignAddresses(
    spec.machines.map((machine) => ({ ...machine, driver: driverOf(machine), sshHost: machine.ssh?.host })),
    network,
    endpoint.vip,
  );
  const hasLocal = spec.machines.some((machine) => machine.local !== undefined);
  return deepFreeze(
    withoutUndefined({
      name: metadata.name,
      kubernetesVersion: withVPrefix(spec.kubernetesVersion),
      endpoint,
      certSANs: endpoint.name === undefined ? spec.certSANs : [...new Set([...spec.certSANs, endpoint.name])],
      networking: {
        ...spec.networking,
        cilium: spec.networking.cni === 'cilium' ? resolveCilium(spec.networking.cilium) : undefined,
        apiServiceIP: (services && nthAddress(services, 1)) ?? '',
        dnsServiceIP: (services && nthAddress(services, 10)) ?? '',
      },
      loadBalancer: {
        type: spec.loadBalancer.type,
        preferLocal: spec.loadBalancer.preferLocal || undefined,
        detectionSeconds: spec.loadBalancer.detectionSeconds,
      },
      etcd: { ...spec.etcd, extraArgs: stringifyArgs(spec.etcd.extraArgs) },
      cloud: spec.cloud,
      failover: spec.failover,
      timeFactor: spec.timeFactor === 1 ? undefined : spec.timeFactor,
      monitoring: spec.monitoring,
      ...resolveSettings(spec),
      // Copied to each control plane, so that labels and taints follow from the machine alone.
      machines: spec.machines.map((machine, index) => ({
        ...resolveMachine(machine, addresses[index] ?? ''),
        takesWorkloads: (machine.role === 'control-plane' && spec.allowSchedulingOnControlPlanes) || undefined,
      })),
      security: spec.security,
      fips: spec.fips || undefined,
      registries: spec.registries,
      proxy: spec.proxy,
      machineNetwork:
        hasLocal && network !== undefined
          ? { subnet: formatCidr(network), gateway: gatewayOf(network), prefixLength: network.prefixLength }
          : undefined,
    }),
  );
}

/** Cilium splits lists at spaces. */
function resolveCilium({ extraConfig, ...settings }: ClusterFile['spec']['networking']['cilium'] = {}): CiliumSettings {
  const entries = Object.entries(extraConfig ?? {}).map(([key, value]) => [key, [value].flat().join(' ')]);
  return { ...DEFAULTS.cilium, ...settings, extraConfig: extraConfig && Object.fromEntries(entries) };
}

function resolveEndpoint(text: string, virtualIP: string | undefined): Endpoint {
  const { host: written, port = DEFAULTS.port } = splitEndpoint(text);
  const isAddress = parseIPv4(written) !== undefined;
  const vip = isAddress ? written : virtualIP;
  const host = vip ?? written;
  const authority = `${host}:${port}`;
  const name = host === written ? undefined : written;
  return { host, port, authority, url: `https://${authority}`, vip, name };
}

function driverOf(machine: MachineFile): DriverKind {
  if (machine.ssh !== undefined) return 'ssh';
  return machine.fake === undefined ? 'local' : 'fake';
}

function resolveMachine(machine: MachineFile, address: string): MachineSpec {
  const { name, role, zone, providerID, labels, taints, kubelet, local, ssh, fake } = machine;
  const memoryBytes = local?.memory === undefined ? undefined : parseMemory(local.memory);
  return {
    ...{
      name,
      role,
      zone,
      address,
      providerID,
      labels,
      taints: taints.map(({ key, effect, value }) => ({ key, effect, value })),
      kubelet,
      driver: driverOf(machine),
    },
    ...{ local: local && { memoryBytes, cpus: local.cpus, os: local.os }, ssh, fake },
  };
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
