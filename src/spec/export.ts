import { hostPort } from '../core/host-port.ts';
import { writeYaml } from '../core/yaml.ts';
import { applicationSettings } from './applications.ts';
import { withoutValues } from './charts.ts';
import { podSubnets, serviceSubnets } from './dual-stack.ts';
import { fencingPolicy } from './fencing.ts';
import { withoutContent } from './host-settings.ts';
import type { ClusterSpec, MachineSpec } from './types.ts';

const MIB = 2 ** 20;

/**
 * A complete cluster.yaml with all addresses and defaults, for operators who lack the file. The same specification
 * always gives the same text, and the text gives the same specification.
 */
export function clusterFileText(spec: ClusterSpec): string {
  const { authority, port, name, vip } = spec.endpoint;
  const { enabled, alertmanagerConfig, runbookBaseURL } = spec.monitoring;
  const { featureGates, apiServer, controllerManager, scheduler, kubelet, kubeProxy } = spec;
  return writeYaml({
    apiVersion: 'quorate/v1alpha1',
    kind: 'Cluster',
    metadata: { name: spec.name },
    spec: {
      adopted: spec.adopted,
      kubernetesVersion: spec.kubernetesVersion,
      versions: spec.versions,
      controlPlaneEndpoint: name === undefined ? authority : hostPort(name, port),
      previousEndpoints: spec.previousEndpoints?.map(({ authority, type }) => ({ endpoint: authority, type })),
      certSANs: [...spec.certSANs],
      pki: spec.pki,
      networking: networkingOf(spec),
      loadBalancer: {
        type: spec.endpoint.isRoundRobin ? 'none' : spec.loadBalancer.type,
        nodeLocal: spec.loadBalancer.nodeLocal ?? (spec.applicationFailover === 'fast' ? false : undefined),
        virtualIP: name && vip,
        preferLocal: spec.loadBalancer.preferLocal,
        detectionSeconds: spec.loadBalancer.detectionSeconds,
      },
      etcd: etcdOf(spec),
      cloud: spec.cloud,
      failover: spec.failover,
      applicationFailover: spec.applicationFailover,
      tcpTimeouts: spec.tcpTimeouts,
      timeFactor: spec.timeFactor,
      rollingUpdate: spec.rollingUpdate,
      fencing: fencingPolicy(spec.fencing),
      // Clusters created before the monitoring field existed store this text on their control planes without the field.
      monitoring:
        enabled || alertmanagerConfig || runbookBaseURL ? { enabled, alertmanagerConfig, runbookBaseURL } : undefined,
      ...applicationSettings(spec),
      featureGates,
      apiServer,
      controllerManager,
      scheduler,
      kubelet,
      kubeProxy,
      security: spec.security,
      allowSchedulingOnControlPlanes: spec.machines.some(({ takesWorkloads }) => takesWorkloads) || undefined,
      fips: spec.fips,
      registries: spec.registries,
      proxy: spec.proxy,
      hostPackages: spec.hostPackages,
      hostFiles: spec.hostFiles?.map(withoutContent),
      hostSysctls: spec.hostSysctls,
      hostModules: spec.hostModules,
      addons: spec.addons?.map(withoutValues),
      machines: spec.machines.map(machineOf),
    },
  });
}

function etcdOf({ etcd: { topology, snapshots, extraArgs, memoryLimit } }: ClusterSpec) {
  const { schedule, retention, recipients, directory, s3 } = snapshots;
  return {
    topology,
    snapshots: { schedule, retention, recipients: [...recipients], directory, s3: s3 && bucketOf(s3) },
    extraArgs,
    memoryLimit,
  };
}

function networkingOf(spec: ClusterSpec) {
  const { dnsDomain, cni, vxlanPort, cilium } = spec.networking;
  const podSubnet = podSubnets(spec.networking) || undefined;
  const serviceSubnet = serviceSubnets(spec.networking);
  return {
    podSubnet,
    serviceSubnet,
    dnsDomain,
    cni,
    vxlanPort,
    cilium: cni === 'cilium' ? ciliumOf(cilium) : undefined,
  };
}

/** Omits values that quorate discovers in the cluster. */
function ciliumOf(settings: ClusterSpec['networking']['cilium']) {
  const { tunnelPort: _found, ...written } = settings ?? {};
  return settings && written;
}

function bucketOf({
  endpoint,
  bucket,
  prefix,
  region,
  credentialsFile,
  profile,
  caFile,
}: NonNullable<ClusterSpec['etcd']['snapshots']['s3']>) {
  return { endpoint, bucket, prefix, region, credentialsFile, profile, caFile };
}

function machineOf(machine: MachineSpec) {
  const { name, role, zone, address, address6, providerID, labels, taints, kubelet, local, ssh, fake } = machine;
  const sorted = Object.entries(labels).sort(([a], [b]) => (a < b ? -1 : 1));
  return {
    name,
    role,
    etcd: machine.etcd,
    zone,
    address,
    address6,
    providerID,
    labels: sorted.length === 0 ? undefined : Object.fromEntries(sorted),
    taints: taints.length === 0 ? undefined : taints.map(({ key, value, effect }) => ({ key, value, effect })),
    kubelet,
    // Fractions of a MiB are exact in binary and in decimal.
    local: local && {
      memory: local.memoryBytes === undefined ? undefined : `${local.memoryBytes / MIB}MiB`,
      cpus: local.cpus,
      os: local.os,
    },
    ssh: ssh && { host: ssh.host, user: ssh.user, port: ssh.port, keyPath: ssh.keyPath },
    fake: fake && { latencyMs: fake.latencyMs },
  };
}
