// API servers that are not ready.

import { restartComponent } from '../../advice/restart.ts';
import { type Condition, NOT_CHECKED, ok, unknown } from '../../findings/condition.ts';
import { failing, type SituationRule } from '../../findings/finding.ts';
import { brokenPods } from '../layers/static-pods.ts';

export const apiServersReady: Condition = {
  id: 'api-servers',
  title: 'every API server is ready',
  find: (spec, observed) => [
    ...observed.apiServers
      .filter(({ ready }) => !ready)
      .map(({ machine, detail }) => failing('api-servers', `${machine}: ${detail ?? 'not ready'}`, [machine])),
    ...forbiddenHealthProbes(spec, observed),
    ...brokenPods(['kube-apiserver'])(spec, observed),
  ],
  summarize: (_spec, { apiServers: { length } }) =>
    length === 0 ? unknown(NOT_CHECKED) : ok(`${length} of ${length}`),
};

/**
 * Without the binding system:public-info-viewer, load balancers may not read /readyz. An API server recreates its
 * default bindings at startup (k8s.io/kubernetes pkg/registry/rbac/rest/storage_rbac.go).
 */
const forbiddenHealthProbes: SituationRule = (_spec, { apiServers }) => {
  const [first] = apiServers;
  if (first === undefined || apiServers.some(({ status }) => status !== 403)) return [];
  return [
    {
      id: 'api-server-trouble',
      title: 'API servers reject readiness checks',
      found: ['/readyz returns HTTP 403: the ClusterRoleBinding system:public-info-viewer was changed or deleted'],
      breaks: 'api-servers',
      ...restartComponent(
        first.machine,
        'kube-apiserver',
        'restarts one API server, which recreates the default bindings',
      ),
    },
  ];
};
