// Objects for the Prometheus operator, as kube-prometheus-stack expects them.
import { type ClusterSpec, isNode } from '../../../../spec/types.ts';
import type { KubeObject } from '../../../object.ts';
import { grafanaDashboard } from '../grafana/dashboard.ts';
import { ruleGroups } from '../rules.ts';
import { SCRAPE_INTERVAL } from '../scrape.ts';
import { type ExportedJob, exportedJobs } from './targets.ts';

const SYSTEM = 'kube-system';
const ACCOUNT_DIR = '/var/run/secrets/kubernetes.io/serviceaccount';
/** kube-prometheus-stack has its own rules about Prometheus. */
const OWN_GROUP = 'quorate-monitoring';
const PORT_NAME = 'metrics';

export interface OperatorOptions {
  /** Helm release of kube-prometheus-stack, for the label `release`. */
  readonly release: string;
  /** For monitors and rules. */
  readonly namespace: string;
}

/** A Service and a monitor for each job, the rules, and the dashboard as a ConfigMap for Grafana's sidecar. */
export function operatorObjects(spec: ClusterSpec, options: OperatorOptions): readonly KubeObject[] {
  const groups = ruleGroups(spec).filter(({ name }) => name !== OWN_GROUP);
  const labels = { release: options.release };
  const metadata = { name: 'quorate', namespace: options.namespace };
  return [
    ...exportedJobs(spec).flatMap((job) => [...serviceOf(job), serviceMonitor(job, options)]),
    {
      apiVersion: 'monitoring.coreos.com/v1',
      kind: 'PrometheusRule',
      metadata: { ...metadata, labels },
      spec: { groups },
    },
    {
      apiVersion: 'v1',
      kind: 'ConfigMap',
      metadata: { ...metadata, name: 'quorate-dashboard', labels: { grafana_dashboard: '1' } },
      data: { 'quorate.json': JSON.stringify(grafanaDashboard(spec)) },
    },
  ];
}

const nameOf = ({ job }: ExportedJob) => `quorate-${job}`;

/** Machines are not pods, so their Service needs explicit endpoints. */
function serviceOf(job: ExportedJob): readonly KubeObject[] {
  const metadata = { name: nameOf(job), namespace: SYSTEM, labels: { 'app.kubernetes.io/name': nameOf(job) } };
  const ports = [{ name: PORT_NAME, port: job.port, targetPort: job.port }];
  const selector = job.pods === undefined ? {} : { selector: job.pods };
  const service = { apiVersion: 'v1', kind: 'Service', metadata, spec: { clusterIP: 'None', ports, ...selector } };
  if (job.machines === undefined) return [service];
  const addresses = job.machines.map((machine) => ({
    ip: machine.address,
    hostname: machine.name,
    ...(isNode(machine) ? { nodeName: machine.name } : {}),
  }));
  const subsets = [{ addresses, ports: [{ name: PORT_NAME, port: job.port }] }];
  return [service, { apiVersion: 'v1', kind: 'Endpoints', metadata, subsets }];
}

function serviceMonitor(job: ExportedJob, { release, namespace }: OperatorOptions): KubeObject {
  return {
    apiVersion: 'monitoring.coreos.com/v1',
    kind: 'ServiceMonitor',
    metadata: { name: nameOf(job), namespace, labels: { release } },
    spec: {
      // The zone comes from the node's labels.
      attachMetadata: { node: true },
      namespaceSelector: { matchNames: [SYSTEM] },
      selector: { matchLabels: { 'app.kubernetes.io/name': nameOf(job) } },
      endpoints: [
        {
          port: PORT_NAME,
          interval: SCRAPE_INTERVAL,
          scheme: job.scheme,
          ...credentials(job),
          relabelings: relabelings(job),
        },
      ],
    },
  };
}

function credentials({ scheme, serverName }: ExportedJob): object {
  if (scheme === 'http') return {};
  const tlsConfig =
    serverName === undefined ? { insecureSkipVerify: true } : { caFile: `${ACCOUNT_DIR}/ca.crt`, serverName };
  return { bearerTokenFile: `${ACCOUNT_DIR}/token`, tlsConfig };
}

/** Sets the labels of our rules and dashboard: job, instance, zone. */
function relabelings({ job, machines }: ExportedJob): readonly object[] {
  // Only one of these labels exists, depending on the Prometheus operator's discovery role.
  const hostname = ['__meta_kubernetes_endpoint_hostname', '__meta_kubernetes_endpointslice_endpoint_hostname'];
  const name = machines === undefined ? ['__meta_kubernetes_pod_node_name'] : hostname;
  return [
    { targetLabel: 'job', replacement: job },
    { sourceLabels: name, separator: '', targetLabel: 'instance' },
    { sourceLabels: ['__meta_kubernetes_node_label_topology_kubernetes_io_zone'], targetLabel: 'zone' },
  ];
}
