// When the last node goes down, the node controller removes all NoExecute taints, except those that it adds at that
// moment (kubernetes #111385). This policy refuses them until it has seen whether any node is left.
import { EXCLUDE_DISRUPTION, taintHoldSeconds } from '../../../spec/settings/eviction.ts';
import { nodeLossOf, nodeTimingsOf, UPSTREAM_NODE_TIMINGS } from '../../../spec/settings/node-timings.ts';
import { type ClusterSpec, isNode } from '../../../spec/types.ts';
import { nodeLabels } from '../../kubelet/node-labels.ts';
import type { KubeObject } from '../../object.ts';
import { type Addon, PARAMS_ANNOTATION } from '../addon.ts';

const API = 'admissionregistration.k8s.io/v1';
const NAME = 'quorate-taint-hold';
const POLICY = {
  apiVersion: API,
  kind: 'ValidatingAdmissionPolicy',
  metadata: { name: NAME, annotations: { [PARAMS_ANNOTATION]: 'leases.coordination.k8s.io' } },
};
const BINDING = { apiVersion: API, kind: 'ValidatingAdmissionPolicyBinding', metadata: { name: NAME } };

const taintsOf = (node: 'object' | 'oldObject') =>
  `${node}.?spec.?taints.orValue([]).filter(t, t.key == 'node.kubernetes.io/unreachable' && t.effect == 'NoExecute')`;

/** CEL has no clock, but the controller writes the time into the taint. */
const since = (time: string) => `variables.now - timestamp(${time})`;

/** True if `params`, a node's Lease, shows that the tainted node may not be the only one that was lost. */
function mayBeAll(spec: ClusterSpec): string {
  const nodes = spec.machines.filter(isNode);
  const excluded = nodes.filter((machine) => EXCLUDE_DISRUPTION in nodeLabels(machine)).map(({ name }) => name);
  if (nodes.length - excluded.length === 1) return 'true';
  const { leaseSeconds, monitorSeconds } = nodeTimingsOf(spec) ?? UPSTREAM_NODE_TIMINGS;
  const { graceSeconds } = nodeLossOf(spec);
  // Nodes that fail together sent their last heartbeats up to one renewal apart.
  const lateSeconds = Math.max(graceSeconds - leaseSeconds / 4 - 2 * monitorSeconds, graceSeconds / 2);
  return [
    'params.metadata.name != object.metadata.name',
    `!(params.metadata.name in ${JSON.stringify(excluded)})`,
    `${since('params.spec.renewTime')} > duration('${lateSeconds}s')`,
  ].join(' && ');
}

function objects(spec: ClusterSpec): readonly KubeObject[] {
  const seconds = taintHoldSeconds(spec);
  const age = since('c.lastTransitionTime');
  // The age is negative if a former leader's clock was ahead.
  const isRecent = `object.status.conditions.exists(c, c.type == 'Ready' && ${age} >= duration('0s') && ${age} < duration('${seconds}s'))`;
  const policy = {
    // An error must never keep pods on a dead node.
    failurePolicy: 'Ignore',
    paramKind: { apiVersion: 'coordination.k8s.io/v1', kind: 'Lease' },
    matchConstraints: {
      resourceRules: [{ apiGroups: [''], apiVersions: ['v1'], operations: ['UPDATE'], resources: ['nodes'] }],
      objectSelector: { matchExpressions: [{ key: EXCLUDE_DISRUPTION, operator: 'DoesNotExist' }] },
    },
    matchConditions: [
      {
        name: 'node-controller-adds-taint',
        expression: `request.userInfo.username == 'system:serviceaccount:kube-system:node-controller' && size(${taintsOf('object')}) > size(${taintsOf('oldObject')})`,
      },
    ],
    variables: [{ name: 'now', expression: `timestamp(${taintsOf('object')}[0].timeAdded)` }],
    validations: [
      {
        expression: `!(${isRecent} && ${mayBeAll(spec)})`,
        message: `all nodes may be unreachable: the taint waits until this one has been NotReady for ${seconds} s`,
      },
    ],
  };
  const paramRef = { namespace: 'kube-node-lease', selector: {}, parameterNotFoundAction: 'Allow' };
  return [
    { ...POLICY, spec: policy },
    { ...BINDING, spec: { policyName: NAME, paramRef, validationActions: ['Deny'] } },
  ];
}

export const taintHold: Addon = {
  id: 'taint-hold',
  about: 'An admission policy that delays evictions while all nodes may be unreachable',
  setting: 'applicationFailover',
  part: 'cluster-objects',
  isWanted: (spec) => taintHoldSeconds(spec) !== undefined,
  objects,
  step: { id: 'cluster-objects', lane: 'cluster' },
  canWait: () => true,
  removable: () => [BINDING, POLICY],
  kinds: [
    [API, POLICY.kind],
    [API, BINDING.kind],
  ],
};
