// local-path-provisioner: a volume is a directory on the node of the first pod that uses it.
import { ADDON_FILES, imageReference } from '../../../artifacts/catalog.ts';
import type { ClusterSpec } from '../../../spec/types.ts';
import { http2KeepaliveEnv } from '../../failover.ts';
import { type KubeObject, toYaml } from '../../object.ts';
import { KEPT_INDEX_DIR } from '../../paths.ts';
import { renderScript } from '../../scripts/script.ts';
import { type Addon, KINDS, seed, upstreamObjects } from '../addon.ts';
import { configMap } from '../rbac.ts';
import { addonTolerations, PROMPT_PROBES, restartOn } from '../replicated.ts';
import createVolume from './create-volume.sh';
import keepVolume from './keep-volume.sh';

export const LOCAL_PATH_NAMESPACE = 'local-path-storage';
export const LOCAL_PATH_NAME = 'local-path-provisioner';
export const LOCAL_PATH_CONFIG = 'local-path-config';
export const HELPER_POD = 'helper-pod';
const HELPER_FILE = 'helperPod.yaml';
const STORAGE_CLASS = ['storage.k8s.io/v1', 'StorageClass'] as const;

const USER_SCRIPTS = '/user-scripts';

/** The provisioner takes both scripts from one ConfigMap, so ours call the user's. */
export const HELPER_SCRIPTS: Readonly<Record<'setup' | 'teardown', string>> = {
  setup: renderScript(createVolume, { USER_SCRIPTS }),
  teardown: renderScript(keepVolume, { USER_SCRIPTS }),
};

export const localPath: Addon = {
  id: 'local-path',
  about: 'local-path-provisioner and the StorageClass local-path',
  setting: 'storage.local',
  part: 'addons',
  ...ADDON_FILES['local-path'],
  objects,
  step: { id: 'storage-objects', lane: 'storage' },
  canWait: () => true,
  removable: objects,
  whenRemoved: 'local volumes keep their data and stay usable, but none are created or deleted any more',
  provisioner: 'rancher.io/local-path',
  kinds: [STORAGE_CLASS],
  mayBeForeign: true,
  namespace: LOCAL_PATH_NAMESPACE,
};

const named = (name: string) => ({ name, namespace: LOCAL_PATH_NAMESPACE });

function objects(spec: ClusterSpec): readonly KubeObject[] {
  const upstream = upstreamObjects(spec, 'local-path-manifest');
  const helper = toYaml(helperPod(spec));
  // The helper pods mount a directory of their node.
  const labels = Object.fromEntries(
    ['enforce', 'audit', 'warn'].map((mode) => [`pod-security.kubernetes.io/${mode}`, 'privileged']),
  );
  const hasCloudVolumes = spec.cloud?.provider === 'aws' && spec.cloud.volumes !== false;
  const annotations = {
    'storageclass.kubernetes.io/is-default-class': String(!hasCloudVolumes),
    // For a hostPath volume, the kubelet would replace a lost directory by an empty one.
    defaultVolumeType: 'local',
  };
  return [
    upstream(KINDS.namespace, { name: LOCAL_PATH_NAMESPACE, labels }),
    upstream(KINDS.deployment, named(LOCAL_PATH_NAME), {
      spec: { template: { metadata: restartOn(helper), spec: provisionerPod(spec) } },
    }),
    upstream(KINDS.serviceAccount, named(`${LOCAL_PATH_NAME}-service-account`)),
    upstream(KINDS.role, named(`${LOCAL_PATH_NAME}-role`)),
    upstream(KINDS.roleBinding, named(`${LOCAL_PATH_NAME}-bind`)),
    upstream(KINDS.clusterRole, { name: `${LOCAL_PATH_NAME}-role` }),
    upstream(KINDS.clusterRoleBinding, { name: `${LOCAL_PATH_NAME}-bind` }),
    // Users own the paths and scripts. The helper's image follows quorate, so it has a ConfigMap of its own.
    seed(upstream(KINDS.configMap, named(LOCAL_PATH_CONFIG), { data: { [HELPER_FILE]: null } })),
    configMap(LOCAL_PATH_NAMESPACE, 'local-path-helper', { [HELPER_FILE]: helper, ...HELPER_SCRIPTS }),
    seed(upstream(STORAGE_CLASS, { name: 'local-path', annotations })),
  ];
}

function provisionerPod(spec: ClusterSpec): object {
  const sources = [
    { configMap: { name: LOCAL_PATH_CONFIG, items: [{ key: 'config.json', path: 'config.json' }] } },
    { configMap: { name: 'local-path-helper' } },
  ];
  return {
    containers: [
      {
        name: LOCAL_PATH_NAME,
        command: [
          LOCAL_PATH_NAME,
          'start',
          '--config=/etc/config/config.json',
          `--helper-pod-file=/etc/config/${HELPER_FILE}`,
          '--configmap-name=local-path-helper',
          // Admits the helper pod's volumes. Editors of the template can already run scripts on any host path.
          '--allow-unsafe-helper-pod-template',
        ],
        env: http2KeepaliveEnv(),
        startupProbe: { initialDelaySeconds: null, periodSeconds: 1, failureThreshold: 120 },
        livenessProbe: PROMPT_PROBES.livenessProbe,
        // Each probe lists five kinds, and no traffic depends on it. The first follows the startup probe at once.
        readinessProbe: { ...PROMPT_PROBES.readinessProbe, periodSeconds: 10 },
        securityContext: {
          allowPrivilegeEscalation: false,
          capabilities: { drop: ['ALL'] },
          readOnlyRootFilesystem: true,
          runAsNonRoot: true,
          runAsUser: 65534,
        },
      },
    ],
    priorityClassName: 'system-cluster-critical',
    tolerations: addonTolerations(spec),
    volumes: [{ name: 'config-volume', projected: { sources } }],
  };
}

function helperPod(spec: ClusterSpec): object {
  const image = imageReference('busybox', spec.kubernetesVersion);
  // Without the index, the teardown script keeps nothing.
  const keeps = spec.storage?.keepDeleted !== undefined;
  const container = {
    env: [{ name: 'POD_NAME', valueFrom: { fieldRef: { fieldPath: 'metadata.name' } } }],
    volumeMounts: [
      { name: 'user-scripts', mountPath: USER_SCRIPTS },
      ...(keeps ? [{ name: 'index', mountPath: KEPT_INDEX_DIR }] : []),
    ],
  };
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: HELPER_POD },
    spec: {
      automountServiceAccountToken: false,
      containers: [{ name: HELPER_POD, image, imagePullPolicy: 'IfNotPresent', ...container }],
      priorityClassName: 'system-node-critical',
      // It must run on the volume's node, and a kubelet rejects a pod that does not tolerate a NoExecute taint.
      tolerations: [{ operator: 'Exists' }],
      volumes: [
        { name: 'user-scripts', configMap: { name: LOCAL_PATH_CONFIG } },
        ...(keeps ? [{ name: 'index', hostPath: { path: KEPT_INDEX_DIR, type: 'DirectoryOrCreate' } }] : []),
      ],
    },
  };
}
