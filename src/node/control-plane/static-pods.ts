// etcd, API server, controller-manager and scheduler of a control plane, which its kubelet runs from manifests.
import { KUBERNETES_DIR } from '../../pki/names.ts';
import { type Component, type NodeInput, PLACEMENTS } from '../component.ts';
import { rootFile } from '../file.ts';
import { type KubeObject, toYaml } from '../object.ts';
import {
  ADMISSION_CONFIG_PATH,
  AUDIT_POLICY_PATH,
  AUTHENTICATION_CONFIG_PATH,
  ETCD_DATA_DIR,
  MANIFESTS_DIR,
  SCHEDULER_CONFIG_PATH,
} from '../paths.ts';
import { admissionConfig, auditPolicy, authenticationConfig } from './api-server-config.ts';
import { etcdPod } from './etcd.ts';
import { apiServerPod } from './kube-apiserver.ts';
import { controllerManagerPod, schedulerConfiguration, schedulerPod } from './leader-elected.ts';
import type { ControlPlaneComponent } from './memory-limits.ts';
import { podDigest } from './static-pod.ts';

const PODS: Readonly<Record<ControlPlaneComponent, (input: NodeInput) => KubeObject | undefined>> = {
  etcd: ({ spec, machine, facts }) => (spec.etcd.topology === 'stacked' ? etcdPod(spec, machine, facts) : undefined),
  'kube-apiserver': ({ spec, machine, facts }) => apiServerPod(spec, machine, facts),
  'kube-controller-manager': ({ spec, facts }) => controllerManagerPod(spec, facts),
  'kube-scheduler': ({ spec, facts }) => schedulerPod(spec, facts),
};

export const staticPods: Component = {
  id: 'static-pods',
  part: 'control-plane',
  what: 'static pods',
  about: 'etcd, API server, controller-manager and scheduler. The kubelet replaces a pod when its manifest changes.',
  runsOn: PLACEMENTS.controlPlanes,
  files: [
    // Configuration files come first, because writing a manifest starts its pod at once.
    rootFile(AUDIT_POLICY_PATH, ({ spec }: NodeInput) => toYaml(auditPolicy(spec))),
    rootFile(AUTHENTICATION_CONFIG_PATH, ({ spec }: NodeInput) => toYaml(authenticationConfig(spec))),
    rootFile(ADMISSION_CONFIG_PATH, ({ spec }: NodeInput) => toYaml(admissionConfig(spec))),
    rootFile(SCHEDULER_CONFIG_PATH, ({ spec }: NodeInput) => yamlOf(schedulerConfiguration(spec))),
    ...Object.entries(PODS).map(([name, podOf]) =>
      rootFile(`${MANIFESTS_DIR}/${name}.yaml`, (input: NodeInput) => yamlOf(podOf(input))),
    ),
  ],
  owns: [KUBERNETES_DIR],
  data: [ETCD_DATA_DIR, '/var/log/kubernetes'],
  change: 'rolled',
};

function yamlOf(content: object | undefined): string | undefined {
  return content && toYaml(content);
}

/** Digest of each static pod by its name. The API shows it once the kubelet runs the new one. */
export function staticPodDigests(input: NodeInput): Readonly<Record<string, string>> {
  return Object.fromEntries(
    Object.entries(PODS).flatMap(([name, podOf]): [string, string][] => {
      const pod = podOf(input);
      return pod === undefined ? [] : [[name, podDigest(pod)]];
    }),
  );
}
