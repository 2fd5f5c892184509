// The cluster's own components, by their names in events, and the users as which they write to the API.

import { METALLB_NAMESPACE } from '../../node/addons/metallb/metallb.ts';

const ofController = (name: string): string => `system:serviceaccount:kube-system:${name}`;

/** kubernetes, plugin/pkg/auth/authorizer/rbac/bootstrappolicy/controller_policy.go */
const USERS: ReadonlyMap<string, string> = new Map([
  ...[
    'attachdetach-controller',
    'cronjob-controller',
    'deployment-controller',
    'endpoint-controller',
    'horizontal-pod-autoscaler',
    'job-controller',
    'namespace-controller',
    'node-controller',
    'replicaset-controller',
    'replication-controller',
    'statefulset-controller',
  ].map((name) => [name, ofController(name)] as const),
  ['cidrAllocator', ofController('node-controller')],
  ['daemonset-controller', ofController('daemon-set-controller')],
  ['endpoint-slice-controller', ofController('endpointslice-controller')],
  ['endpoint-slice-mirroring-controller', ofController('endpointslicemirroring-controller')],
  ['garbage-collector-controller', ofController('generic-garbage-collector')],
  ['persistentvolume-controller', ofController('persistent-volume-binder')],
  ['default-scheduler', 'system:kube-scheduler'],
  ['kube-scheduler', 'system:kube-scheduler'],
  ['metallb-controller', `system:serviceaccount:${METALLB_NAMESPACE}:controller`],
]);

const OTHERS =
  /^(kubelet|kube-(apiserver|controller-manager|proxy)|(ip|port)allocator-repair-controller|taint-eviction-controller|metallb-speaker|rancher\.io\/local-path.*)$/;

export const userOf = (reporter: string): string | undefined => USERS.get(reporter);

export const isOfCluster = (reporter: string): boolean => USERS.has(reporter) || OTHERS.test(reporter);

/** These controllers create a user's objects, so a rule that refuses their writes is usually intended. */
export const createsWorkloads = (reporter: string): boolean =>
  /^(replicaset|replication|daemonset|statefulset|deployment|job|cronjob)-controller$/.test(reporter);
