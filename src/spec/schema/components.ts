// Settings of Kubernetes' own components, named as in kubeadm's ClusterConfiguration. What each flag and field accepts
// depends on the Kubernetes version: checks/components/ knows that.
import * as z from 'zod';
import { DEFAULTS } from '../defaults.ts';
import { MEMORY_LIMIT } from '../syntax.ts';
import { fieldDocs, label, patternString } from './field.ts';
import { type FieldNotes, IN_KUBEADM } from './notes.ts';

/** Flags by name, or fields of an upstream type. */
const settings = () => z.record(z.string(), z.unknown());

const extraVolume = z.strictObject({
  name: fieldDocs(label(), 'Name of the volume, unique in its pod.', 'webhook'),
  hostPath: fieldDocs(absolutePath(), 'File or directory on each control plane. You create it.', '/etc/webhook'),
  mountPath: fieldDocs(absolutePath(), 'Path of the volume in the container.', '/etc/webhook'),
  readOnly: fieldDocs(z.boolean().optional(), 'Mounts the volume read-only. Default: false.', true),
  pathType: fieldDocs(
    z.enum(['Directory', 'DirectoryOrCreate', 'File', 'FileOrCreate', 'Socket']).optional(),
    'File type that must exist at hostPath before the component starts. Default: nothing is checked.',
    'Directory',
  ),
});

function absolutePath() {
  return patternString(/^\/[^\0]*$/, 'is not an absolute path');
}

export const extraArgs = (component: string, example: object, notes?: FieldNotes) =>
  fieldDocs(
    settings().optional(),
    `Flags of ${component}, by name without dashes. A list repeats the flag. They replace the flags that quorate sets.`,
    example,
    notes,
  );
/** Read it through node/control-plane/memory-limits.ts. */
export const memoryLimit = (component: string, example: string, notes?: FieldNotes) =>
  fieldDocs(
    patternString(MEMORY_LIMIT, 'is not a memory limit (a number with Mi or Gi, or none)').optional(),
    `Memory limit of the ${component} pod, or none. Default: it follows the machine's memory (docs/guides/settings.md#memory-limits).`,
    example,
    notes,
  );
const extraVolumes = () =>
  fieldDocs(
    z.array(extraVolume).optional(),
    'Files and directories of the control planes that the component can read.',
    [{ name: 'webhook', hostPath: '/etc/webhook', mountPath: '/etc/webhook', readOnly: true }],
  );

const apiServer = z.strictObject({
  extraArgs: extraArgs('kube-apiserver', { 'event-ttl': '2h' }),
  extraVolumes: extraVolumes(),
  memoryLimit: memoryLimit('kube-apiserver', '4Gi'),
  authentication: fieldDocs(
    settings().optional(),
    'Fields of AuthenticationConfiguration (apiserver.config.k8s.io), such as jwt for OIDC providers. Changes need no restart.',
    {
      jwt: [
        {
          issuer: { url: 'https://login.example.com', audiences: ['kubernetes'] },
          claimMappings: { username: { claim: 'email', prefix: 'oidc:' } },
        },
      ],
    },
  ),
  admission: fieldDocs(
    settings().optional(),
    'Fields of AdmissionConfiguration (apiserver.config.k8s.io). Plugins with a configuration are enabled.',
    {
      plugins: [
        {
          name: 'PodNodeSelector',
          configuration: { podNodeSelectorPluginConfig: { clusterDefaultNodeSelector: 'pool=general' } },
        },
      ],
    },
  ),
  auditPolicy: fieldDocs(
    settings().optional(),
    "Fields of Policy (audit.k8s.io/v1). It replaces quorate's policy, which logs the metadata of requests.",
    { rules: [{ level: 'Metadata' }] },
  ),
});

const controllerManager = z.strictObject({
  extraArgs: extraArgs('kube-controller-manager', { 'terminated-pod-gc-threshold': 1000 }),
  extraVolumes: extraVolumes(),
  memoryLimit: memoryLimit('kube-controller-manager', '2Gi'),
});

const scheduler = z.strictObject({
  extraArgs: extraArgs('kube-scheduler', { v: 3 }),
  extraVolumes: extraVolumes(),
  memoryLimit: memoryLimit('kube-scheduler', '2Gi'),
  configuration: fieldDocs(
    settings().optional(),
    'Fields of KubeSchedulerConfiguration (kubescheduler.config.k8s.io/v1), such as profiles and extenders.',
    { profiles: [{ schedulerName: 'default-scheduler' }] },
  ),
});

const KUBELET = 'Fields of KubeletConfiguration (kubelet.config.k8s.io/v1beta1)';

/** spec.machines[].kubelet */
export const machineKubelet = fieldDocs(
  settings().optional(),
  `${KUBELET} for this machine, overriding spec.kubelet.`,
  {
    maxPods: 200,
  },
  { adopted: { instead: "use a patch in kubeadm's patches directory" }, rke2: 'combined' },
);

/** Fields of spec. */
export const components = {
  featureGates: fieldDocs(
    z.record(z.string(), z.boolean()).optional(),
    'Feature gates of Kubernetes, for the control plane, kubelets and kube-proxy.',
    { MemoryQoS: true },
    { adopted: IN_KUBEADM, rke2: { instead: 'feature-gates in kube-apiserver-arg, kubelet-arg and the like' } },
  ),
  apiServer: fieldDocs(
    apiServer.optional(),
    'Settings of kube-apiserver.',
    { extraArgs: { 'event-ttl': '2h' } },
    { adopted: IN_KUBEADM, rke2: 'combined' },
  ),
  controllerManager: fieldDocs(
    controllerManager.optional(),
    'Settings of kube-controller-manager.',
    {
      extraArgs: { 'terminated-pod-gc-threshold': 1000 },
    },
    { adopted: IN_KUBEADM, rke2: 'combined' },
  ),
  scheduler: fieldDocs(
    scheduler.optional(),
    'Settings of kube-scheduler.',
    { extraArgs: { v: 3 } },
    { adopted: IN_KUBEADM, rke2: 'combined' },
  ),
  kubelet: fieldDocs(
    settings().optional(),
    `${KUBELET} for all machines. Maps are merged with quorate's own. Defaults: seccompDefault true, and podPidsLimit ${DEFAULTS.podPidsLimit} (-1: no limit).`,
    {
      containerLogMaxSize: '50Mi',
    },
    { adopted: { instead: 'set it in the ConfigMap kube-system/kubelet-config' }, rke2: 'combined' },
  ),
  kubeProxy: fieldDocs(
    settings().optional(),
    "Fields of KubeProxyConfiguration (kubeproxy.config.k8s.io/v1alpha1). Maps are merged with quorate's own.",
    { nodePortAddresses: ['primary'] },
    { adopted: { instead: 'set it in the ConfigMap kube-system/kube-proxy' }, rke2: { instead: 'kube-proxy-arg' } },
  ),
};
