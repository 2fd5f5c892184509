// Pods of Prometheus and Alertmanager: two replicas on two machines, with a read-only root.
import { type ImageName, imageReference } from '../../../artifacts/catalog.ts';
import type { ClusterSpec } from '../../../spec/types.ts';
import type { KubeObject } from '../../object.ts';
import { addonTolerations, disruptionBudget, NO_SURGE_STRATEGY, replicaCount, spreadOverRoles } from '../replicated.ts';
import { MONITORING_NAMESPACE } from './names.ts';

interface MonitoringProgram {
  readonly name: ImageName & ('prometheus' | 'alertmanager');
  readonly port: number;
  readonly clusterIP: string;
  readonly args: readonly string[];
  readonly env?: readonly object[];
  readonly mounts: { readonly config: string; readonly data: string };
  /** Volume source. */
  readonly config: object;
  /** A Kubernetes quantity. The data is lost with the pod. */
  readonly dataSize: string;
  /** The memory request. The limit is four times as high. */
  readonly memoryMiB: number;
  /** Pod annotations. A change rolls the pods. */
  readonly annotations?: Readonly<Record<string, string>>;
}

export function workload(spec: ClusterSpec, program: MonitoringProgram): readonly KubeObject[] {
  const { name, port, clusterIP } = program;
  const labels = labelsOf(name);
  const service = (suffix: string, fields: object): KubeObject => ({
    apiVersion: 'v1',
    kind: 'Service',
    metadata: { name: `${name}${suffix}`, namespace: MONITORING_NAMESPACE, labels },
    spec: { selector: labels, ports: [{ name: 'http', port, protocol: 'TCP', targetPort: port }], ...fields },
  });
  return [
    deployment(spec, program),
    ...disruptionBudget(spec, name, labels, MONITORING_NAMESPACE),
    service('', { clusterIP }),
    // Alertmanager replicas have to find each other before they are ready.
    service('-peers', { clusterIP: 'None', publishNotReadyAddresses: true }),
  ];
}

function labelsOf(name: string): Readonly<Record<string, string>> {
  return { 'app.kubernetes.io/name': name };
}

function deployment(spec: ClusterSpec, program: MonitoringProgram): KubeObject {
  const { name, annotations, config, dataSize } = program;
  const labels = labelsOf(name);
  return {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name, namespace: MONITORING_NAMESPACE, labels },
    spec: {
      replicas: replicaCount(spec),
      selector: { matchLabels: labels },
      strategy: NO_SURGE_STRATEGY,
      // Gives a new replica time to receive the silences before the other replica is replaced.
      minReadySeconds: 15,
      template: {
        metadata: { labels, ...(annotations ? { annotations } : {}) },
        spec: {
          ...spreadOverRoles(labels),
          ...(name === 'prometheus' ? { serviceAccountName: name } : { automountServiceAccountToken: false }),
          containers: [container(spec, program)],
          enableServiceLinks: false,
          nodeSelector: { 'kubernetes.io/os': 'linux' },
          // Monitoring has to keep running on machines that are out of resources.
          priorityClassName: 'system-cluster-critical',
          tolerations: addonTolerations(spec),
          volumes: [
            { name: 'config', ...config },
            { name: 'data', emptyDir: { sizeLimit: dataSize } },
          ],
        },
      },
    },
  };
}

function container(spec: ClusterSpec, { name, port, args, env, mounts, memoryMiB }: MonitoringProgram): object {
  const probe = (path: string) => ({ httpGet: { path, port: 'http' } });
  return {
    name,
    image: imageReference(name, spec.kubernetesVersion),
    imagePullPolicy: 'IfNotPresent',
    args,
    ...(env ? { env } : {}),
    ports: [{ name: 'http', containerPort: port, protocol: 'TCP' }],
    livenessProbe: { ...probe('/-/healthy'), periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 6 },
    readinessProbe: { ...probe('/-/ready'), periodSeconds: 5, timeoutSeconds: 3 },
    resources: {
      requests: { cpu: '50m', memory: `${memoryMiB}Mi` },
      limits: { memory: `${4 * memoryMiB}Mi` },
    },
    securityContext: {
      allowPrivilegeEscalation: false,
      capabilities: { drop: ['ALL'] },
      readOnlyRootFilesystem: true,
      runAsNonRoot: true,
      runAsGroup: 65534,
      runAsUser: 65534,
      seccompProfile: { type: 'RuntimeDefault' },
    },
    volumeMounts: [
      { name: 'config', mountPath: mounts.config, readOnly: true },
      { name: 'data', mountPath: mounts.data },
    ],
  };
}
