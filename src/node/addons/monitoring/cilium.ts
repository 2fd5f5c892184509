// Metrics of Cilium: its agents and Hubble on every node, and its operator, which can run on any node.
import {
  CILIUM_AGENT_METRICS_PORT,
  CILIUM_OPERATOR_METRICS_PORT,
  HUBBLE_METRICS_PORT,
} from '../../../spec/network/ports.ts';
import type { ClusterSpec } from '../../../spec/types.ts';
import type { KubeObject } from '../../object.ts';
import { JOBS } from './names.ts';

const NAMESPACE = 'kube-system';
const OPERATOR = 'cilium-operator';

/** A job whose targets are pods. */
export interface PodJob {
  readonly job: string;
  readonly port: number;
  readonly pods: Readonly<Record<string, string>>;
}

/** None without monitoring: then the ports are closed. */
export function ciliumJobs({ networking: { cni, cilium }, monitoring }: ClusterSpec): readonly PodJob[] {
  if (cni !== 'cilium' || !monitoring.enabled) return [];
  const agents = { 'k8s-app': 'cilium' };
  return [
    { job: JOBS.ciliumAgent, port: CILIUM_AGENT_METRICS_PORT, pods: agents },
    ...(cilium?.hubble === false ? [] : [{ job: JOBS.hubble, port: HUBBLE_METRICS_PORT, pods: agents }]),
    { job: JOBS.ciliumOperator, port: CILIUM_OPERATOR_METRICS_PORT, pods: { 'io.cilium/app': 'operator' } },
  ];
}

/** DNS names of the operator's pods, for Prometheus. As in upstream's chart. */
export function operatorService(spec: ClusterSpec): readonly KubeObject[] {
  return ciliumJobs(spec)
    .filter(({ job }) => job === JOBS.ciliumOperator)
    .map(({ port, pods }) => ({
      apiVersion: 'v1',
      kind: 'Service',
      metadata: { name: OPERATOR, namespace: NAMESPACE, labels: pods },
      spec: {
        clusterIP: 'None',
        selector: pods,
        ports: [{ name: 'metrics', port, protocol: 'TCP', targetPort: port }],
      },
    }));
}

/** The dot at the end skips the resolver's search path. */
export function operatorDnsName({ networking }: ClusterSpec): string {
  return `${OPERATOR}.${NAMESPACE}.svc.${networking.dnsDomain}.`;
}
