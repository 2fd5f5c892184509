// Nodes that joined by hand run the same DaemonSets but no HAProxy, so a pod forwards its address to the endpoint.
import { imageReference } from '../../artifacts/catalog.ts';
import { NODE_BALANCER } from '../../spec/network/node-api.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import type { KubeObject } from '../object.ts';
import { affinityTo, SYSTEM_DIRS } from './flannel/manual-nodes.ts';
import { programMounts, programVolumes } from './host-programs.ts';

const NAME = 'api-forwarder';
const LABELS = { 'k8s-app': NAME };
const NOBODY = 65534;

/** Runs the host's systemd-socket-proxyd, so it needs no image that the node lacks. `nodes`: their names. */
export function apiForwarder(spec: ClusterSpec, nodes: readonly string[]): KubeObject {
  const container = {
    name: NAME,
    image: imageReference('pause', spec.kubernetesVersion),
    imagePullPolicy: 'IfNotPresent',
    command: ['/usr/bin/systemd-socket-activate', `--listen=${NODE_BALANCER.authority}`],
    args: ['/usr/lib/systemd/systemd-socket-proxyd', spec.endpoint.authority],
    resources: { requests: { cpu: '5m', memory: '5Mi' } },
    securityContext: {
      allowPrivilegeEscalation: false,
      capabilities: { drop: ['ALL'] },
      readOnlyRootFilesystem: true,
      runAsUser: NOBODY,
    },
    volumeMounts: programMounts(SYSTEM_DIRS),
  };
  const pod = {
    affinity: affinityTo(nodes),
    automountServiceAccountToken: false,
    containers: [container],
    hostNetwork: true,
    priorityClassName: 'system-node-critical',
    terminationGracePeriodSeconds: 1,
    tolerations: [{ operator: 'Exists' }],
    volumes: programVolumes(SYSTEM_DIRS),
  };
  return {
    apiVersion: 'apps/v1',
    kind: 'DaemonSet',
    metadata: { name: NAME, namespace: 'kube-system', labels: LABELS },
    spec: { selector: { matchLabels: LABELS }, template: { metadata: { labels: LABELS }, spec: pod } },
  };
}
