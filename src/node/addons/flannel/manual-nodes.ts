// Nodes that joined by hand have none of quorate's files, so a pod writes what the pod network needs there.
import { imageReference } from '../../../artifacts/catalog.ts';
import type { ClusterSpec } from '../../../spec/types.ts';
import { masqueradeRules } from '../../masquerade.ts';
import type { KubeObject } from '../../object.ts';
import { CONFLIST_PATH, FLANNEL_LEASE_PATH } from '../../paths.ts';
import { renderScript } from '../../scripts/script.ts';
import { LIBRARY_DIRS, programMounts, programVolumes } from '../host-programs.ts';
import { configMap } from '../rbac.ts';
import writeConflist from './write-cni-conflist.sh';

const NAMESPACE = 'kube-flannel';
const NAME = 'flannel-cni';
const LABELS = { app: NAME };
const FILES_DIR = '/etc/flannel-cni';
const CNI_DIR = CONFLIST_PATH.slice(0, CONFLIST_PATH.lastIndexOf('/'));

/** The image has no shell and no nft, so the machine's own programs run, as for kube-proxy. */
export const SYSTEM_DIRS = [{ name: 'usr', path: '/usr', mountPath: '/usr' }, ...LIBRARY_DIRS];

const COMMAND = `until [ -s ${FLANNEL_LEASE_PATH} ]; do sleep 1; done
sh ${FILES_DIR}/write-cni-conflist && nft -f ${FILES_DIR}/masquerade.nft && exec sleep infinity`;

/** `nodes`: their names. */
export function unmanagedNodeFlannelObjects(spec: ClusterSpec, nodes: readonly string[]): readonly KubeObject[] {
  return [
    configMap(NAMESPACE, NAME, {
      'write-cni-conflist': renderScript(writeConflist),
      'masquerade.nft': masqueradeRules(spec),
    }),
    {
      apiVersion: 'apps/v1',
      kind: 'DaemonSet',
      metadata: { name: NAME, namespace: NAMESPACE, labels: LABELS },
      spec: {
        selector: { matchLabels: LABELS },
        template: { metadata: { labels: LABELS }, spec: podSpec(spec, nodes) },
      },
    },
  ];
}

export function affinityTo(nodes: readonly string[]): object {
  const nodeSelectorTerms = nodes.map((name) => ({
    matchFields: [{ key: 'metadata.name', operator: 'In', values: [name] }],
  }));
  return { nodeAffinity: { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms } } };
}

function podSpec(spec: ClusterSpec, nodes: readonly string[]): object {
  return {
    affinity: affinityTo(nodes),
    automountServiceAccountToken: false,
    containers: [
      {
        name: NAME,
        image: imageReference('flannel', spec.kubernetesVersion),
        imagePullPolicy: 'IfNotPresent',
        command: ['/usr/bin/sh', '-c', COMMAND],
        env: [{ name: 'PATH', value: '/usr/sbin:/usr/bin' }],
        resources: { requests: { cpu: '1m', memory: '5Mi' } },
        securityContext: { capabilities: { drop: ['ALL'], add: ['NET_ADMIN'] }, readOnlyRootFilesystem: true },
        volumeMounts: [
          { name: 'files', mountPath: FILES_DIR },
          { name: 'run', mountPath: '/run/flannel', readOnly: true },
          { name: 'cni', mountPath: CNI_DIR },
          ...programMounts(SYSTEM_DIRS),
        ],
      },
    ],
    hostNetwork: true,
    priorityClassName: 'system-node-critical',
    terminationGracePeriodSeconds: 1,
    tolerations: [{ operator: 'Exists' }],
    volumes: [
      { name: 'files', configMap: { name: NAME } },
      { name: 'run', hostPath: { path: '/run/flannel', type: 'DirectoryOrCreate' } },
      { name: 'cni', hostPath: { path: CNI_DIR, type: 'DirectoryOrCreate' } },
      ...programVolumes(SYSTEM_DIRS),
    ],
  };
}
