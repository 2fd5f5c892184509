// A ReplicaSet or Job replaces an evicted pod at once, while the first copy may still write. This policy lets a pod
// that alone may write a volume tolerate the loss of its node, until a fence (docs/adr/0040-sole-writers.md).
// cluster/volumes/sole-writers.ts has the rule for pods that exist. One table of cases tests both.
import { BETA_POLICY_API, mutatingPolicyApi, STABLE_POLICY_API } from '../../../spec/settings/mutating-policies.ts';
import { nodeLossOf, UPSTREAM_NODE_TIMINGS } from '../../../spec/settings/node-timings.ts';
import type { ClusterSpec } from '../../../spec/types.ts';
import type { KubeObject } from '../../object.ts';
import { type Addon, PARAMS_ANNOTATION } from '../addon.ts';

const NAME = 'quorate-sole-writers';
const LABELLING_NAME = 'quorate-shared-claims';
const POLICY = 'MutatingAdmissionPolicy';
const BINDING = 'MutatingAdmissionPolicyBinding';

/** A kubelet that reports NotReady may have lost its runtime, and then cannot stop a container either. */
export const LOSS_TAINTS = ['node.kubernetes.io/unreachable', 'node.kubernetes.io/not-ready'] as const;
/** Inline volumes that are block devices. They have no access mode, and their file system bears one writer. */
export const INLINE_DISKS = ['iscsi', 'fc', 'rbd'] as const;
export const SOLE_WRITER_MODES: readonly string[] = ['ReadWriteOnce', 'ReadWriteOncePod'];
export const SHARED_MODE = 'ReadWriteMany';

/** On claims without a sole writer. The policy is evaluated only for these, not for thousands of others. */
export const SHARED_LABEL = 'quorate/shared';
/** On a pod: its claims that are known not to have a sole writer. */
const SHARED_CLAIMS = 'quorate/shared-claims';

/** A toleration with other seconds is its author's choice. Copies of pods from other clusters have upstream's. */
export function defaultTolerationSeconds(spec: ClusterSpec): readonly number[] {
  const notReady = [spec.apiServer?.extraArgs?.['default-not-ready-toleration-seconds'] ?? []].flat().map(Number);
  const usual = nodeLossOf({ ...spec, apiServer: undefined }).tolerationSeconds;
  const all = [nodeLossOf(spec).tolerationSeconds, notReady.at(-1) ?? usual, UPSTREAM_NODE_TIMINGS.tolerationSeconds];
  return [...new Set(all)];
}

const list = (values: readonly (string | number)[]): string => JSON.stringify(values);
const VOLUMES = 'object.spec.?volumes.orValue([])';
const isWritable = (source: string): string => `(has(v.${source}) && !v.${source}.?readOnly.orValue(false))`;
const isDisk = INLINE_DISKS.map(isWritable).join(' || ');
const isClaim = isWritable('persistentVolumeClaim');

const isShared = (claim: string): string =>
  `('${SHARED_MODE}' in ${claim}.spec.accessModes || !${claim}.spec.accessModes.exists(mode, mode in ${list(SOLE_WRITER_MODES)}))`;

const MATCH_CONDITIONS = [
  {
    name: 'has-the-volume',
    expression: `${VOLUMES}.exists(v, params == null ? ${isClaim} || ${isDisk} : ${isClaim} && v.persistentVolumeClaim.claimName == params.metadata.name)`,
  },
  {
    // The pod will get the successor of a claim that is being deleted. People copy labels.
    name: 'claim-is-shared',
    expression: `params == null || !has(params.metadata.deletionTimestamp) && ${isShared('params')}`,
  },
  {
    // A StatefulSet waits until the first copy is gone.
    name: 'is-replaced-at-once',
    expression: "!object.metadata.?ownerReferences.orValue([]).exists(o, o.kind.endsWith('StatefulSet'))",
  },
];

/**
 * The policy runs once without `params`, and once for each shared claim of the pod, in any order. So a claim counts as
 * having a sole writer until a run has noted the opposite on the pod, and each run sets the tolerations from that note.
 */
function variables(spec: ClusterSpec): Readonly<Record<string, string>> {
  const mounts = 'c.?volumeMounts.orValue([]).exists(m, m.name == v.name && !m.?readOnly.orValue(false))';
  const devices = 'c.?volumeDevices.orValue([]).exists(d, d.name == v.name)';
  const isDefault = `has(t.tolerationSeconds) && t.tolerationSeconds in ${list(defaultTolerationSeconds(spec))}`;
  return {
    containers: 'object.spec.containers + object.spec.?initContainers.orValue([])',
    written: `${VOLUMES}.filter(v, variables.containers.exists(c, ${mounts} || ${devices}))`,
    noted: `object.metadata.?annotations[?'${SHARED_CLAIMS}'].orValue('').split(',').filter(name, name != '')`,
    shared:
      'params == null || params.metadata.name in variables.noted ? variables.noted : variables.noted + [string(params.metadata.name)]',
    isSole: `variables.written.exists(v, ${isDisk} || ${isClaim} && !(v.persistentVolumeClaim.claimName in variables.shared))`,
    tolerations: 'object.spec.?tolerations.orValue([])',
    keys: `${list(LOSS_TAINTS)}.filter(key, variables.tolerations.exists(t, t.?key.orValue('') == key && ${isDefault}))`,
    // The indexes of the tolerations that an earlier run has added.
    added:
      "variables.tolerations.transformList(i, t, t.?key.orValue('') in variables.keys && t.?effect.orValue('') == 'NoExecute' && !has(t.tolerationSeconds), i)",
  };
}

const NOTE_PATH = `/metadata/annotations/${SHARED_CLAIMS.replace('/', '~1')}`;

/** The first matching toleration counts. The default stays behind the new one, and shows that it is not the user's. */
const PATCHES = [
  "variables.added.transformList(removed, i, JSONPatch{op: 'remove', path: '/spec/tolerations/' + string(i - removed)})",
  "variables.keys.filter(key, variables.isSole).map(key, JSONPatch{op: 'add', path: '/spec/tolerations/0', value: {'key': key, 'operator': 'Exists', 'effect': 'NoExecute'}})",
  "(size(object.metadata.?annotations.orValue({})) > 0 ? [] : [JSONPatch{op: 'add', path: '/metadata/annotations', value: {}}])",
  `(variables.shared == variables.noted ? [] : [JSONPatch{op: 'add', path: '${NOTE_PATH}', value: variables.shared.join(',')}])`,
];

const LABELLING = {
  failurePolicy: 'Ignore',
  reinvocationPolicy: 'IfNeeded',
  matchConstraints: {
    resourceRules: [
      { apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE', 'UPDATE'], resources: ['persistentvolumeclaims'] },
    ],
  },
  matchConditions: [
    {
      name: 'lacks-the-label',
      expression: `${isShared('object')} && !object.metadata.?labels[?'${SHARED_LABEL}'].hasValue()`,
    },
  ],
  mutations: [
    {
      patchType: 'ApplyConfiguration',
      applyConfiguration: { expression: `Object{metadata: Object.metadata{labels: {'${SHARED_LABEL}': 'true'}}}` },
    },
  ],
};

function objects(spec: ClusterSpec): readonly KubeObject[] {
  const apiVersion = mutatingPolicyApi(spec);
  if (apiVersion === undefined) return [];
  const policy = {
    // An error must never keep pods from being created.
    failurePolicy: 'Ignore',
    // A webhook may add a volume.
    reinvocationPolicy: 'IfNeeded',
    paramKind: { apiVersion: 'v1', kind: 'PersistentVolumeClaim' },
    matchConstraints: {
      resourceRules: [{ apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['pods'] }],
    },
    matchConditions: MATCH_CONDITIONS,
    variables: Object.entries(variables(spec)).map(([name, expression]) => ({ name, expression })),
    mutations: [{ patchType: 'JSONPatch', jsonPatch: { expression: PATCHES.join(' + ') } }],
  };
  const annotations = { [PARAMS_ANNOTATION]: 'persistentvolumeclaims' };
  const paramRef = {
    selector: { matchExpressions: [{ key: SHARED_LABEL, operator: 'Exists' }] },
    parameterNotFoundAction: 'Allow',
  };
  return [
    { apiVersion, kind: POLICY, metadata: { name: LABELLING_NAME }, spec: LABELLING },
    { apiVersion, kind: BINDING, metadata: { name: LABELLING_NAME }, spec: { policyName: LABELLING_NAME } },
    { apiVersion, kind: POLICY, metadata: { name: NAME, annotations }, spec: policy },
    { apiVersion, kind: BINDING, metadata: { name: NAME }, spec: { policyName: NAME } },
    { apiVersion, kind: BINDING, metadata: { name: `${NAME}-claims` }, spec: { policyName: NAME, paramRef } },
  ];
}

/** It is never removed: API servers stop following claims once the bindings are gone, until they restart. */
export const soleWriters: Addon = {
  id: 'sole-writers',
  about: 'Admission policies that keep the only writer of a volume on a lost node until a fence',
  part: 'cluster-objects',
  isWanted: (spec) => mutatingPolicyApi(spec) !== undefined,
  objects,
  step: { id: 'cluster-objects', lane: 'cluster' },
  canWait: () => true,
  kinds: [STABLE_POLICY_API, BETA_POLICY_API].flatMap((api) => [
    [api, POLICY],
    [api, BINDING],
  ]),
};
