// Configuration files of the API server.
import type { ClusterSpec } from '../../spec/types.ts';
import { PLUGIN_CONFIGURATIONS } from '../../spec/upstream/admission.ts';
import { listFlagValues } from './settings.ts';

// The first rule that matches wins (kubernetes.io, "Auditing").

const NONE = { level: 'None' } as const;

export function auditPolicy({ apiServer }: ClusterSpec): object {
  return { ...(apiServer?.auditPolicy ?? DEFAULT_POLICY), apiVersion: 'audit.k8s.io/v1', kind: 'Policy' };
}

/** These groups' reads of Secrets and ConfigMaps are logged. */
const systemUsers = {
  userGroups: ['system:nodes', 'system:serviceaccounts:kube-system', 'system:serviceaccounts:kube-flannel'],
} as const;

/** They are in none of those groups. */
const CONTROL_PLANE_USERS = ['system:apiserver', 'system:kube-controller-manager', 'system:kube-scheduler'] as const;

const LEASE_RENEWALS = {
  verbs: ['get', 'update'],
  resources: [{ group: 'coordination.k8s.io', resources: ['leases'] }],
} as const;

/**
 * Logs metadata of every request and no bodies, which may contain Secrets. Health checks, watches of proxies, lease
 * renewals and events are left out: they are frequent and tell nothing.
 */
const DEFAULT_POLICY = {
  // A record at the request's arrival would only double the log.
  omitStages: ['RequestReceived'],
  rules: [
    { ...NONE, nonResourceURLs: ['/healthz*', '/livez*', '/readyz*', '/version*', '/openapi/*', '/metrics'] },
    { ...NONE, resources: [{ group: '', resources: ['events'] }, { group: 'events.k8s.io' }] },
    { ...NONE, ...LEASE_RENEWALS, ...systemUsers },
    { ...NONE, ...LEASE_RENEWALS, users: CONTROL_PLANE_USERS, namespaces: ['kube-system'] },
    {
      ...NONE,
      verbs: ['get', 'list', 'watch'],
      ...systemUsers,
      resources: [
        {
          group: '',
          resources: ['endpoints', 'services', 'services/status', 'nodes', 'nodes/status', 'pods', 'namespaces'],
        },
        { group: 'discovery.k8s.io', resources: ['endpointslices'] },
        { group: 'networking.k8s.io', resources: ['servicecidrs'] },
      ],
    },
    { level: 'Metadata' },
  ],
};

/**
 * Paths that need no credential: health checks, the version, and cluster-info for `kubeadm join`. All other anonymous
 * requests fail with 401 (KEP-4633, CIS 1.2.1).
 */
const ANONYMOUS_PATHS = [
  '/healthz',
  '/livez',
  '/readyz',
  '/version',
  '/api/v1/namespaces/kube-public/configmaps/cluster-info',
] as const;

export function authenticationConfig({ apiServer }: ClusterSpec): object {
  return {
    ...apiServer?.authentication,
    apiVersion: 'apiserver.config.k8s.io/v1',
    kind: 'AuthenticationConfiguration',
    anonymous: { enabled: true, conditions: ANONYMOUS_PATHS.map((path) => ({ path })) },
  };
}

interface AdmissionPlugin {
  readonly name: string;
  readonly configuration?: object;
}

/** Holds the mirror pods of static pods, which need host access. */
const EXEMPT_NAMESPACE = 'kube-system';

/**
 * Keeps a flood of events from filling etcd. 200 pods can start at once, with about five events each.
 * Events over the limit are dropped, with no other effect.
 */
const EVENT_LIMIT = { type: 'Namespace', qps: 50, burst: 1000 } as const;

function ownPlugins({ security }: ClusterSpec): readonly AdmissionPlugin[] {
  const limits: AdmissionPlugin = { name: 'EventRateLimit', configuration: { limits: [EVENT_LIMIT] } };
  if (security?.podSecurity === undefined) return [limits];
  const { enforce, warn = enforce, audit = 'restricted', exemptNamespaces = [] } = security.podSecurity;
  // The API server refuses a name that is listed twice.
  const namespaces = [...new Set([EXEMPT_NAMESPACE, ...exemptNamespaces])];
  const configuration = { defaults: { enforce, warn, audit }, exemptions: { namespaces } };
  return [limits, { name: 'PodSecurity', configuration }];
}

/** quorate's plugins, unless cluster.yaml configures or disables them, followed by those in cluster.yaml. */
export function configuredPlugins(spec: ClusterSpec): readonly AdmissionPlugin[] {
  const { admission, extraArgs } = spec.apiServer ?? {};
  const written = (admission?.plugins ?? []) as readonly AdmissionPlugin[];
  const replaced = [...written.map(({ name }) => name), ...listFlagValues(extraArgs?.['disable-admission-plugins'])];
  return [...ownPlugins(spec).filter(({ name }) => !replaced.includes(name)), ...written];
}

export function admissionConfig(spec: ClusterSpec): object {
  return {
    apiVersion: 'apiserver.config.k8s.io/v1',
    kind: 'AdmissionConfiguration',
    plugins: configuredPlugins(spec).map(({ configuration, ...plugin }) => {
      const { apiVersion, kind } = PLUGIN_CONFIGURATIONS[plugin.name] ?? {};
      const versioned = apiVersion === undefined ? configuration : { ...configuration, apiVersion, kind };
      return configuration === undefined ? plugin : { ...plugin, configuration: versioned };
    }),
  };
}
