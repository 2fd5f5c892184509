// What Cilium's agent and operator may do in the API: upstream's rules for the features that quorate uses.
import type { KubeObject } from '../../object.ts';
import { clusterRole, clusterRoleBinding, type RbacRule, role, roleBinding, serviceAccount } from '../rbac.ts';

const READ = ['get', 'list', 'watch'];
const CILIUM = ['cilium.io'];

/** Cilium's custom resources. Each agent watches those that it needs. */
const WATCHED = [
  'ciliumbgpadvertisements',
  'ciliumbgpnodeconfigs',
  'ciliumbgppeerconfigs',
  'ciliumcidrgroups',
  'ciliumclusterwideenvoyconfigs',
  'ciliumclusterwidenetworkpolicies',
  'ciliumdatapathplugins',
  'ciliumegressgatewaypolicies',
  'ciliumendpoints',
  'ciliumendpointslices',
  'ciliumenvoyconfigs',
  'ciliumidentities',
  'ciliuml2announcementpolicies',
  'ciliumloadbalancerippools',
  'ciliumlocalredirectpolicies',
  'ciliumnetworkpolicies',
  'ciliumnodeconfigs',
  'ciliumnodes',
  'ciliumpodippools',
];

/** The CRDs that the operator creates. */
const DEFINED = [...WATCHED, 'ciliumbgpclusterconfigs', 'ciliumbgpnodeconfigoverrides', 'ciliumgatewayclassconfigs'];

export function agentRbac(namespace: string): readonly KubeObject[] {
  const subject = { kind: 'ServiceAccount', name: 'cilium', namespace } as const;
  return [
    serviceAccount(namespace, 'cilium'),
    clusterRole('cilium', [
      { apiGroups: ['networking.k8s.io'], resources: ['networkpolicies'], verbs: READ },
      { apiGroups: ['discovery.k8s.io'], resources: ['endpointslices'], verbs: READ },
      { apiGroups: [''], resources: ['namespaces', 'services', 'pods', 'nodes'], verbs: READ },
      { apiGroups: ['apiextensions.k8s.io'], resources: ['customresourcedefinitions'], verbs: READ },
      { apiGroups: CILIUM, resources: WATCHED, verbs: ['list', 'watch'] },
      { apiGroups: CILIUM, resources: ['ciliumidentities', 'ciliumendpoints', 'ciliumnodes'], verbs: ['create'] },
      { apiGroups: CILIUM, resources: ['ciliumidentities'], verbs: ['update'] },
      { apiGroups: CILIUM, resources: ['ciliumendpoints'], verbs: ['delete', 'get'] },
      { apiGroups: CILIUM, resources: ['ciliumnodes', 'ciliumnodes/status'], verbs: ['get', 'update'] },
      {
        apiGroups: CILIUM,
        resources: [
          'ciliumendpoints/status',
          'ciliumendpoints',
          'ciliuml2announcementpolicies/status',
          'ciliumbgpnodeconfigs/status',
        ],
        verbs: ['patch'],
      },
    ]),
    clusterRoleBinding('cilium', 'cilium', subject),
    role(namespace, 'cilium-config-agent', [{ apiGroups: [''], resources: ['configmaps'], verbs: READ }]),
    roleBinding(namespace, 'cilium-config-agent', 'cilium-config-agent', [subject]),
  ];
}

export function operatorRbac(namespace: string): readonly KubeObject[] {
  const name = 'cilium-operator';
  return [
    serviceAccount(namespace, name),
    clusterRole(name, operatorRules()),
    clusterRoleBinding(name, name, { kind: 'ServiceAccount', name, namespace }),
  ];
}

function operatorRules(): readonly RbacRule[] {
  const definitions = { apiGroups: ['apiextensions.k8s.io'], resources: ['customresourcedefinitions'] };
  return [
    { apiGroups: [''], resources: ['namespaces', 'nodes', 'pods', 'serviceaccounts', 'services'], verbs: READ },
    { apiGroups: [''], resources: ['configmaps'], resourceNames: ['cilium-config'], verbs: ['patch'] },
    { apiGroups: [''], resources: ['services/status'], verbs: ['update', 'patch'] },
    { apiGroups: ['discovery.k8s.io'], resources: ['endpointslices'], verbs: READ },
    { ...definitions, verbs: ['create', ...READ] },
    { ...definitions, resourceNames: DEFINED.map((kind) => `${kind}.cilium.io`), verbs: ['update'] },
    {
      apiGroups: ['apiextensions.k8s.io'],
      resources: ['customresourcedefinitions/status'],
      resourceNames: DEFINED.filter((kind) => kind.startsWith('ciliumbgp')).map((kind) => `${kind}.cilium.io`),
      verbs: ['update'],
    },
    {
      apiGroups: CILIUM,
      resources: ['ciliumnetworkpolicies', 'ciliumclusterwidenetworkpolicies'],
      verbs: ['create', 'update', 'deletecollection', 'patch', ...READ],
    },
    {
      apiGroups: CILIUM,
      resources: ['ciliumnetworkpolicies/status', 'ciliumclusterwidenetworkpolicies/status'],
      verbs: ['patch', 'update'],
    },
    {
      apiGroups: CILIUM,
      resources: ['ciliumendpoints', 'ciliumidentities'],
      verbs: ['delete', 'list', 'watch', 'update'],
    },
    { apiGroups: CILIUM, resources: ['ciliumnodes'], verbs: ['create', 'update', 'delete', ...READ] },
    { apiGroups: CILIUM, resources: ['ciliumnodes/status'], verbs: ['update'] },
    {
      apiGroups: CILIUM,
      resources: [
        'ciliumbgpadvertisements',
        'ciliumbgpclusterconfigs',
        'ciliumbgpnodeconfigoverrides',
        'ciliumbgpnodeconfigs',
        'ciliumbgppeerconfigs',
        'ciliumcidrgroups',
        'ciliumendpointslices',
        'ciliumenvoyconfigs',
      ],
      verbs: ['create', 'update', 'delete', 'deletecollection', 'patch', ...READ],
    },
    {
      apiGroups: CILIUM,
      resources: ['ciliumbgpclusterconfigs/status', 'ciliumbgppeerconfigs/status'],
      verbs: ['update'],
    },
    {
      apiGroups: CILIUM,
      resources: ['ciliumdatapathplugins', 'ciliumloadbalancerippools', 'ciliumpodippools'],
      verbs: ['create', ...READ],
    },
    { apiGroups: CILIUM, resources: ['ciliumloadbalancerippools/status'], verbs: ['patch'] },
    { apiGroups: ['coordination.k8s.io'], resources: ['leases'], verbs: ['create', 'get', 'update'] },
  ];
}
