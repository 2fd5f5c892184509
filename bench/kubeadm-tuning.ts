// What a careful engineer sets in kubeadm, HAProxy and keepalived. Every value is that of quorate's cluster.
import type { FileContent } from '../src/core/files/file.ts';
import type { ConfigAdditions } from '../src/lab/kubeadm/config.ts';
import { kubeadmClusterConfiguration } from '../src/node/addons/kubeadm-config.ts';
import { nodeBackend } from '../src/node/backend.ts';
import { filesOf } from '../src/node/component.ts';
import type { MachineFacts } from '../src/node/facts/facts.ts';
import { clusterKubeletConfiguration, controlPlaneSettings } from '../src/node/kubelet/kubelet.ts';
import { maxConnections } from '../src/node/load-balancers/balancing.ts';
import {
  checkIntervals,
  defaultsSection,
  globalSection,
  haproxy,
  httpCheck,
} from '../src/node/load-balancers/haproxy.ts';
import { keepalived } from '../src/node/load-balancers/keepalived.ts';
import { HAPROXY_CONFIG_PATH, HAPROXY_STATS_SOCKET } from '../src/node/paths.ts';
import { API_SERVER_PORT } from '../src/spec/network/ports.ts';
import { type ClusterSpec, controlPlanes, type MachineSpec } from '../src/spec/types.ts';
import { benchCluster } from './spec.ts';

/** Flags that decide how soon a failure is noticed and repaired, and how an API server stops. */
const FLAGS =
  /^(node-monitor-|node-eviction-|default-.*-toleration-|leader-elect-|kube-api-|shutdown-|goaway-|heartbeat-|election-)/;
const KUBELET_FIELDS = /^(nodeStatus|nodeLease|shutdownGrace|fileCheck|sync)/;

interface WithFlags {
  readonly extraArgs: readonly { readonly name: string }[];
}

interface ClusterConfiguration extends Record<'apiServer' | 'controllerManager' | 'scheduler', WithFlags> {
  readonly encryptionAlgorithm: string;
  readonly etcd: { readonly local: WithFlags };
}

export function tunedConfiguration({ kubernetesVersion }: ClusterSpec): ConfigAdditions {
  const { spec } = benchCluster({ version: kubernetesVersion });
  const ours = kubeadmClusterConfiguration(spec) as ClusterConfiguration;
  const tuned = ({ extraArgs }: WithFlags) => ({ extraArgs: extraArgs.filter(({ name }) => FLAGS.test(name)) });
  const kubelet = Object.entries({ ...clusterKubeletConfiguration(spec), ...controlPlaneSettings(spec) });
  return {
    ClusterConfiguration: {
      // RSA keys would cost kubeadm CPU time in every TLS handshake.
      encryptionAlgorithm: ours.encryptionAlgorithm,
      apiServer: tuned(ours.apiServer),
      controllerManager: tuned(ours.controllerManager),
      scheduler: tuned(ours.scheduler),
      etcd: { local: tuned(ours.etcd.local) },
    },
    KubeletConfiguration: Object.fromEntries(kubelet.filter(([name]) => KUBELET_FIELDS.test(name))),
  };
}

/** keepalived has quorate's very files. */
export function tunedBalancerFiles(
  spec: ClusterSpec,
  machine: MachineSpec,
  facts: MachineFacts,
): readonly FileContent[] {
  const input = { spec, whole: spec, machine, facts };
  return [
    { path: HAPROXY_CONFIG_PATH, content: haproxyConfig(spec, facts), mode: 0o644 },
    ...filesOf(keepalived, input),
    ...filesOf(haproxy, input).filter(({ path }) => path === nodeBackend(spec).checkHaproxyPath),
  ];
}

/** quorate's own file needs the cluster CA, which does not exist before `kubeadm init`. */
function haproxyConfig(spec: ClusterSpec, facts: MachineFacts): string {
  return `${globalSection(HAPROXY_STATS_SOCKET, maxConnections(facts.nofileHard))}
${defaultsSection(spec)}
listen kube-apiserver
    bind *:${spec.endpoint.port}
    balance roundrobin
${httpCheck(spec, '/readyz')}
    default-server check check-ssl verify none ${checkIntervals(spec)} on-marked-down shutdown-sessions
${controlPlanes(spec)
  .map(({ name, address }) => `    server ${name} ${address}:${API_SERVER_PORT}\n`)
  .join('')}`;
}
