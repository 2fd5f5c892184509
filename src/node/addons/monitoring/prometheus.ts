// Prometheus: two independent replicas, each with its own history.

import { hostPort } from '../../../core/network/host-port.ts';
import type { ClusterSpec } from '../../../spec/types.ts';
import { type KubeObject, toYaml } from '../../object.ts';
import { clusterRole, clusterRoleBinding, configMap, serviceAccount } from '../rbac.ts';
import { ALERTMANAGER_PORT, MONITORING_NAMESPACE, monitoringServiceIps, PROMETHEUS_PORT } from './names.ts';
import { ruleGroups } from './rules.ts';
import { replicaDiscovery, SCRAPE_INTERVAL, scrapeConfigs } from './scrape.ts';
import { workload } from './workload.ts';

const NAME = 'prometheus';
const CONFIG_DIR = '/etc/prometheus';
const DATA_DIR = '/prometheus';

/** The volume is larger, because the newest hours of data do not count towards the retention size. */
const RETENTION = { time: '7d', size: '1GB' };
const VOLUME_SIZE = '3Gi';

export function prometheusObjects(spec: ClusterSpec): readonly KubeObject[] {
  return [
    serviceAccount(MONITORING_NAMESPACE, NAME),
    clusterRole('quorate:prometheus', [
      { nonResourceURLs: ['/metrics'], verbs: ['get'] },
      // Kubelets require this permission.
      { apiGroups: [''], resources: ['nodes/metrics'], verbs: ['get'] },
    ]),
    clusterRoleBinding('quorate:prometheus', 'quorate:prometheus', {
      kind: 'ServiceAccount',
      name: NAME,
      namespace: MONITORING_NAMESPACE,
    }),
    configMap(MONITORING_NAMESPACE, NAME, {
      'prometheus.yml': toYaml(prometheusConfig(spec)),
      'rules.yml': toYaml({ groups: ruleGroups(spec) }),
    }),
    ...workload(spec, {
      name: NAME,
      port: PROMETHEUS_PORT,
      clusterIP: monitoringServiceIps(spec).prometheus,
      args: [
        `--config.file=${CONFIG_DIR}/prometheus.yml`,
        // A new pod would lose the history, and every new machine changes the configuration.
        '--config.auto-reload',
        `--storage.tsdb.path=${DATA_DIR}`,
        '--log.level=warn',
      ],
      mounts: { config: CONFIG_DIR, data: DATA_DIR },
      config: { configMap: { name: NAME } },
      dataSize: VOLUME_SIZE,
      memoryMiB: memoryOf(spec),
    }),
  ];
}

/** The label `cluster` is on every alert, because several clusters may share one Alertmanager. */
export function prometheusConfig(spec: ClusterSpec): object {
  const { alertmanager } = monitoringServiceIps(spec);
  return {
    global: {
      scrape_interval: SCRAPE_INTERVAL,
      scrape_timeout: '8s',
      evaluation_interval: SCRAPE_INTERVAL,
      external_labels: { cluster: spec.name },
    },
    rule_files: [`${CONFIG_DIR}/rules.yml`],
    alerting: {
      alertmanagers: [
        // Every replica, and a fixed address for when DNS fails. Duplicates count once.
        replicaDiscovery(spec, 'alertmanager', ALERTMANAGER_PORT),
        { static_configs: [{ targets: [hostPort(alertmanager, ALERTMANAGER_PORT)] }] },
      ],
    },
    scrape_configs: scrapeConfigs(spec),
    storage: { tsdb: { retention: RETENTION } },
  };
}

const SMALLEST = { memoryMiB: 250, machines: 10 };

/** Grows with the number of machines, in large steps: a new value replaces the pod and loses its history. */
function memoryOf(spec: ClusterSpec): number {
  const doublings = Math.ceil(Math.log2(Math.max(1, spec.machines.length / SMALLEST.machines)));
  return SMALLEST.memoryMiB * 2 ** doublings;
}
