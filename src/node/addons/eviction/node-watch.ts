// The watch for lost nodes uses the kubelet's credentials, with which a node may read only its own Node.
import type { KubeObject } from '../../object.ts';
import type { Addon } from '../addon.ts';
import { clusterRole, clusterRoleBinding } from '../rbac.ts';

const NAME = 'quorate:watch-nodes';

/** The service account of flannel or Cilium, whose token is on each node, may already read the Nodes. */
const objects = (): readonly KubeObject[] => [
  clusterRole(NAME, [{ apiGroups: [''], resources: ['nodes'], verbs: ['watch'] }]),
  clusterRoleBinding(NAME, NAME, { kind: 'Group', name: 'system:nodes' }),
];

export const nodeWatch: Addon = {
  id: 'node-watch',
  about: 'RBAC that lets each node watch the Nodes, so that it can close connections to a lost one',
  setting: 'networking.cni',
  part: 'pod-network',
  isWanted: ({ networking }) => networking.cni !== 'none',
  objects,
  step: { id: 'cluster-objects', lane: 'cluster' },
  removable: objects,
};
