// The EBS CSI driver, without snapshots: they need CRDs that Kubernetes does not ship.
import { type ClusterSpec, controlPlanes } from '../../../spec/types.ts';
import type { KubeObject } from '../../object.ts';
import {
  clusterRole,
  clusterRoleBinding,
  type RbacRule,
  role,
  roleBinding,
  type Subject,
  serviceAccount,
} from '../rbac.ts';
import { NO_SURGE_STRATEGY, spreadReplicas } from '../replicated.ts';
import { CONTROL_PLANE_PLACEMENT, NAMESPACE, RESTRICTED_SECURITY_CONTEXT, workload } from './placement.ts';

const DRIVER = 'ebs.csi.aws.com';
const CONTROLLER = 'ebs-csi-controller';
const NODE = 'ebs-csi-node';
const KUBELET_DIR = '/var/lib/kubelet';
const PLUGIN_DIR = `${KUBELET_DIR}/plugins/${DRIVER}`;
/** The ports differ because both pods can run in one machine's host network. */
const HEALTH_PORTS = { [CONTROLLER]: 9808, [NODE]: 9809 } as const;

/** The versions that the driver's release is tested with. */
const IMAGES = {
  driver: 'ebs-csi-driver/aws-ebs-csi-driver:v1.68.1',
  provisioner: 'csi-components/csi-provisioner:v6.4.0-eksbuild.6',
  attacher: 'csi-components/csi-attacher:v4.13.0-eksbuild.6',
  resizer: 'csi-components/csi-resizer:v2.3.0-eksbuild.6',
  registrar: 'csi-components/csi-node-driver-registrar:v2.18.0-eksbuild.6',
  liveness: 'csi-components/livenessprobe:v2.20.0-eksbuild.6',
} as const;

export function volumeObjects(spec: ClusterSpec): readonly KubeObject[] {
  return [
    ...rbacObjects(),
    {
      apiVersion: 'storage.k8s.io/v1',
      kind: 'CSIDriver',
      metadata: { name: DRIVER },
      spec: { attachRequired: true, podInfoOnMount: false, fsGroupPolicy: 'File' },
    },
    {
      apiVersion: 'storage.k8s.io/v1',
      kind: 'StorageClass',
      metadata: { name: 'ebs', annotations: { 'storageclass.kubernetes.io/is-default-class': 'true' } },
      provisioner: DRIVER,
      parameters: { type: 'gp3', encrypted: 'true' },
      allowVolumeExpansion: true,
      reclaimPolicy: 'Delete',
      // A volume belongs to the zone of its first pod.
      volumeBindingMode: 'WaitForFirstConsumer',
    },
    controller(spec),
    node(),
  ];
}

const READ = ['get', 'list', 'watch'];
const core = (resources: readonly string[], verbs: readonly string[]): RbacRule => ({
  apiGroups: [''],
  resources,
  verbs,
});
const storage = (resources: readonly string[], verbs: readonly string[]): RbacRule => ({
  apiGroups: ['storage.k8s.io'],
  resources,
  verbs,
});

function rbacObjects(): readonly KubeObject[] {
  const subject = (name: string): Subject => ({ kind: 'ServiceAccount', name, namespace: NAMESPACE });
  const lease: RbacRule = {
    apiGroups: ['coordination.k8s.io'],
    resources: ['leases'],
    verbs: [...READ, 'create', 'update', 'delete'],
  };
  return [
    serviceAccount(NAMESPACE, CONTROLLER),
    serviceAccount(NAMESPACE, NODE),
    clusterRole(CONTROLLER, [
      core(['persistentvolumes'], [...READ, 'create', 'patch', 'delete']),
      core(['persistentvolumeclaims'], [...READ, 'update']),
      core(['persistentvolumeclaims/status'], ['patch']),
      core(['nodes', 'pods'], READ),
      core(['events'], ['list', 'watch', 'create', 'update', 'patch']),
      storage(['storageclasses', 'csinodes', 'volumeattributesclasses'], READ),
      storage(['volumeattachments'], [...READ, 'patch']),
      storage(['volumeattachments/status'], ['patch']),
    ]),
    clusterRoleBinding(CONTROLLER, CONTROLLER, subject(CONTROLLER)),
    role(NAMESPACE, CONTROLLER, [lease]),
    roleBinding(NAMESPACE, CONTROLLER, CONTROLLER, [subject(CONTROLLER)]),
    clusterRole(NODE, [core(['nodes'], ['get']), storage(['csinodes'], ['get']), storage(['volumeattachments'], READ)]),
    clusterRoleBinding(NODE, NODE, subject(NODE)),
  ];
}

function controller(spec: ClusterSpec): KubeObject {
  const socket = '/csi/csi.sock';
  const sidecar = (name: 'provisioner' | 'attacher' | 'resizer', ...args: readonly string[]) =>
    container(`csi-${name}`, name, [`--csi-address=${socket}`, '--leader-election=true', ...args]);
  const pod = {
    ...spreadReplicas({ 'k8s-app': CONTROLLER }),
    ...CONTROL_PLANE_PLACEMENT,
    serviceAccountName: CONTROLLER,
    securityContext: { fsGroup: 1000, runAsGroup: 1000, runAsNonRoot: true, runAsUser: 1000 },
    containers: [
      {
        ...container('ebs-plugin', 'driver', ['controller', `--endpoint=unix://${socket}`]),
        env: [NODE_NAME],
        ...probes(CONTROLLER),
      },
      sidecar('provisioner', '--feature-gates=Topology=true', '--extra-create-metadata', '--default-fstype=ext4'),
      sidecar('attacher', '--timeout=6m'),
      sidecar('resizer', '--handle-volume-inuse-error=false'),
      liveness(CONTROLLER),
    ],
    volumes: [{ name: 'socket', emptyDir: {} }],
  };
  const replicas = Math.min(2, controlPlanes(spec).length);
  return workload('Deployment', CONTROLLER, { replicas, strategy: NO_SURGE_STRATEGY }, pod);
}

/** Mounts volumes on every node, so it tolerates every taint. */
function node(): KubeObject {
  const hostPath = (name: string, path: string, type = 'Directory') => ({ name, hostPath: { path, type } });
  const plugin = container('ebs-plugin', 'driver', [
    'node',
    '--endpoint=unix:///csi/csi.sock',
    `--csi-mount-point-prefix=${KUBELET_DIR}/plugins/kubernetes.io/csi/${DRIVER}/`,
  ]);
  const registrar = container('node-driver-registrar', 'registrar', [
    '--csi-address=/csi/csi.sock',
    `--kubelet-registration-path=${PLUGIN_DIR}/csi.sock`,
  ]);
  const pod = {
    hostNetwork: true,
    nodeSelector: { 'kubernetes.io/os': 'linux' },
    priorityClassName: 'system-node-critical',
    serviceAccountName: NODE,
    tolerations: [{ operator: 'Exists' }],
    containers: [
      {
        ...plugin,
        env: [NODE_NAME],
        ...probes(NODE),
        // Waits until the volumes of a drained node are detached.
        lifecycle: { preStop: { exec: { command: ['/bin/aws-ebs-csi-driver', 'pre-stop-hook'] } } },
        securityContext: { privileged: true, readOnlyRootFilesystem: true },
        volumeMounts: [
          ...plugin.volumeMounts,
          { name: 'kubelet', mountPath: KUBELET_DIR, mountPropagation: 'Bidirectional' },
          { name: 'devices', mountPath: '/dev' },
        ],
      },
      {
        ...registrar,
        volumeMounts: [...registrar.volumeMounts, { name: 'registration', mountPath: '/registration' }],
      },
      liveness(NODE),
    ],
    volumes: [
      hostPath('socket', PLUGIN_DIR, 'DirectoryOrCreate'),
      hostPath('kubelet', KUBELET_DIR),
      hostPath('registration', `${KUBELET_DIR}/plugins_registry`),
      hostPath('devices', '/dev'),
    ],
  };
  return workload('DaemonSet', NODE, { updateStrategy: { rollingUpdate: { maxUnavailable: '10%' } } }, pod);
}

const NODE_NAME = { name: 'CSI_NODE_NAME', valueFrom: { fieldRef: { fieldPath: 'spec.nodeName' } } };

function container(name: string, image: keyof typeof IMAGES, args: readonly string[]) {
  return {
    name,
    image: `public.ecr.aws/${IMAGES[image]}`,
    imagePullPolicy: 'IfNotPresent',
    args,
    resources: { requests: { cpu: '10m', memory: '40Mi' }, limits: { memory: '256Mi' } },
    securityContext: RESTRICTED_SECURITY_CONTEXT as object,
    terminationMessagePolicy: 'FallbackToLogsOnError',
    volumeMounts: [{ name: 'socket', mountPath: '/csi' } as object],
  };
}

type Workload = keyof typeof HEALTH_PORTS;

function liveness(of: Workload): object {
  return container('liveness-probe', 'liveness', [
    '--csi-address=/csi/csi.sock',
    `--http-endpoint=127.0.0.1:${HEALTH_PORTS[of]}`,
  ]);
}

function probes(of: Workload): object {
  const httpGet = { host: '127.0.0.1', path: '/healthz', port: HEALTH_PORTS[of] };
  return {
    livenessProbe: { httpGet, initialDelaySeconds: 10, periodSeconds: 10, timeoutSeconds: 10, failureThreshold: 5 },
  };
}
