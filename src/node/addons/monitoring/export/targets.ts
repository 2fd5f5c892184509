// Jobs for a Prometheus that finds its targets through Services.
import {
  API_SERVER_PORT,
  CONTROLLER_MANAGER_PORT,
  ETCD_METRICS_PORT,
  HAPROXY_METRICS_PORT,
  NODE_EXPORTER_PORT,
  SCHEDULER_PORT,
} from '../../../../spec/network/ports.ts';
import { type ClusterSpec, etcdMachines, loadBalancers, type MachineSpec } from '../../../../spec/types.ts';
import { ciliumJobs } from '../cilium.ts';
import { JOBS } from '../names.ts';

/** Its targets are pods of kube-system with these labels, or machines. */
export interface ExportedJob {
  readonly job: string;
  readonly port: number;
  /** https uses the token of Prometheus' service account. */
  readonly scheme: 'http' | 'https';
  /** Name on the certificate. Absent: the certificate is self-signed. */
  readonly serverName?: string;
  readonly pods?: Readonly<Record<string, string>>;
  readonly machines?: readonly MachineSpec[];
}

/** Without the kubelets, which every Prometheus for Kubernetes scrapes. */
export function exportedJobs(spec: ClusterSpec): readonly ExportedJob[] {
  const isStacked = spec.etcd.topology === 'stacked';
  const podsOf = (component: string) => ({ pods: { component, tier: 'control-plane' } });
  const secure = (job: string, port: number) => ({ job, port, scheme: 'https', ...podsOf(job) }) as const;
  return [
    {
      job: JOBS.etcd,
      port: ETCD_METRICS_PORT,
      scheme: 'http',
      ...(isStacked ? podsOf('etcd') : { machines: etcdMachines(spec) }),
    },
    { ...secure(JOBS.apiServer, API_SERVER_PORT), ...podsOf('kube-apiserver'), serverName: 'kubernetes' },
    secure(JOBS.controllerManager, CONTROLLER_MANAGER_PORT),
    secure(JOBS.scheduler, SCHEDULER_PORT),
    ...(spec.monitoring.enabled ? exporters(spec) : []),
    ...ciliumJobs(spec).map((job) => ({ ...job, scheme: 'http' }) as const),
  ];
}

function exporters(spec: ClusterSpec): readonly ExportedJob[] {
  const balancers = spec.loadBalancer.type === 'haproxy' ? loadBalancers(spec) : [];
  return [
    { job: JOBS.node, port: NODE_EXPORTER_PORT, scheme: 'http', machines: spec.machines },
    ...(balancers.length === 0
      ? []
      : [{ job: JOBS.haproxy, port: HAPROXY_METRICS_PORT, scheme: 'http', machines: balancers } as const]),
  ];
}
