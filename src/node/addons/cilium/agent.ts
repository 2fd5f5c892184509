// Cilium's agent: loads programs into the kernel of each node, and installs the CNI plugin.

import { imageReference } from '../../../artifacts/catalog.ts';
import { meshOf } from '../../../spec/network/mesh.ts';
import { CILIUM_AGENT_PROBE_PORT } from '../../../spec/network/ports.ts';
import type { ClusterSpec } from '../../../spec/types.ts';
import type { KubeObject } from '../../object.ts';
import { migrationPlacement } from './beside-flannel.ts';
import { BPF_ROOT, CGROUP_ROOT, CONFIG_DIR, CONFIG_NAME, configChecksumAnnotation, environment } from './config.ts';
import { PEERS_MOUNT, peersVolume } from './mesh-clients.ts';

const NAME = 'cilium';
const LABELS = { 'k8s-app': 'cilium' };

/**
 * Runs on the host. systemd mounts cgroup2 and bpffs on most hosts, but not in containers. A local machine's cgroup
 * tree is rooted at its own cgroup, so its agent cannot affect other machines' connections.
 */
const MOUNT_COMMAND = `mkdir -p ${CGROUP_ROOT} ${BPF_ROOT}
mountpoint -q ${CGROUP_ROOT} || mount -t cgroup2 none ${CGROUP_ROOT}
mountpoint -q ${BPF_ROOT} || mount -t bpf bpf ${BPF_ROOT}`;

export function agentDaemonSet(spec: ClusterSpec, namespace: string): KubeObject {
  return {
    apiVersion: 'apps/v1',
    kind: 'DaemonSet',
    metadata: { name: NAME, namespace, labels: LABELS },
    spec: {
      selector: { matchLabels: LABELS },
      updateStrategy: { type: 'RollingUpdate', rollingUpdate: { maxUnavailable: 1 } },
      template: { metadata: { labels: LABELS, ...configChecksumAnnotation(spec) }, spec: podSpec(spec) },
    },
  };
}

function podSpec(spec: ClusterSpec): object {
  const image = imageReference('cilium', spec.kubernetesVersion);
  return {
    initContainers: [mountContainer(image), pluginContainer(image)],
    containers: [agentContainer(spec, image)],
    hostNetwork: true,
    nodeSelector: { 'kubernetes.io/os': 'linux' },
    ...migrationPlacement(spec),
    priorityClassName: 'system-node-critical',
    serviceAccountName: NAME,
    // The agent's BPF programs keep working after it exits.
    terminationGracePeriodSeconds: 1,
    tolerations: [{ operator: 'Exists' }],
    volumes: [
      { name: 'config', configMap: { name: CONFIG_NAME } },
      directory('run', '/var/run/cilium'),
      directory('netns', '/var/run/netns'),
      directory('bpf', BPF_ROOT),
      directory('cni-bin', '/opt/cni/bin'),
      directory('cni-conf', '/etc/cni/net.d'),
      { name: 'proc', hostPath: { path: '/proc', type: 'Directory' } },
      directory('modules', '/lib/modules'),
      { name: 'xtables-lock', hostPath: { path: '/run/xtables.lock', type: 'FileOrCreate' } },
      ...(meshOf(spec) ? [peersVolume('local')] : []),
    ],
  };
}

function directory(name: string, path: string): object {
  return { name, hostPath: { path, type: 'DirectoryOrCreate' } };
}

function mountContainer(image: string): object {
  return {
    name: 'mount-file-systems',
    image,
    imagePullPolicy: 'IfNotPresent',
    command: [
      'nsenter',
      '--cgroup=/hostproc/1/ns/cgroup',
      '--mount=/hostproc/1/ns/mnt',
      ...['sh', '-ec', MOUNT_COMMAND],
    ],
    securityContext: { privileged: true },
    volumeMounts: [{ name: 'proc', mountPath: '/hostproc' }],
  };
}

function pluginContainer(image: string): object {
  return {
    name: 'install-cni-binaries',
    image,
    imagePullPolicy: 'IfNotPresent',
    // Renamed into place: the kubelet may be running the old plugin binary.
    command: ['sh', '-ec', 'cp /opt/cni/bin/cilium-cni /host/.cilium-cni && mv /host/.cilium-cni /host/cilium-cni'],
    securityContext: { capabilities: { drop: ['ALL'] } },
    volumeMounts: [{ name: 'cni-bin', mountPath: '/host' }],
  };
}

function probeWith(headers: Readonly<Record<string, string>>): object {
  const httpHeaders = Object.entries(headers).map(([name, value]) => ({ name, value }));
  return {
    httpGet: { host: '127.0.0.1', path: '/healthz', port: CILIUM_AGENT_PROBE_PORT, httpHeaders },
    timeoutSeconds: 5,
  };
}

function agentContainer(spec: ClusterSpec, image: string): object {
  const probe = probeWith({ brief: 'true' });
  return {
    name: 'cilium-agent',
    image,
    imagePullPolicy: 'IfNotPresent',
    command: ['cilium-agent'],
    args: [`--config-dir=${CONFIG_DIR}`],
    env: environment(spec),
    startupProbe: { ...probe, periodSeconds: 2, failureThreshold: 300 },
    // An agent that lost the API keeps its policies. A restart would not bring the API back.
    livenessProbe: {
      ...probeWith({ brief: 'true', 'require-k8s-connectivity': 'false' }),
      periodSeconds: 30,
      failureThreshold: 10,
    },
    readinessProbe: { ...probe, periodSeconds: 10 },
    resources: { requests: { cpu: '100m', memory: '200Mi' } },
    securityContext: { privileged: true },
    terminationMessagePolicy: 'FallbackToLogsOnError',
    volumeMounts: [
      { name: 'config', mountPath: CONFIG_DIR, readOnly: true },
      { name: 'run', mountPath: '/var/run/cilium' },
      { name: 'netns', mountPath: '/var/run/cilium/netns', mountPropagation: 'HostToContainer' },
      { name: 'bpf', mountPath: BPF_ROOT },
      { name: 'cni-conf', mountPath: '/host/etc/cni/net.d' },
      { name: 'modules', mountPath: '/lib/modules', readOnly: true },
      { name: 'xtables-lock', mountPath: '/run/xtables.lock' },
      ...(meshOf(spec) ? [PEERS_MOUNT] : []),
    ],
  };
}
