// A namespace with the kinds that applications have, for the tests of `quorate backup restore`.
const named = (apiVersion: string, kind: string, name: string, rest: object = {}, metadata: object = {}) => ({
  ...{ apiVersion, kind, metadata: { name, namespace: 'shop', ...metadata } },
  ...rest,
});
const RBAC = 'rbac.authorization.k8s.io';

export const asList = (...items: readonly object[]): string =>
  JSON.stringify({ apiVersion: 'v1', kind: 'List', items });

export function definition(plural: string, kind: string, more: object = {}, versions = ['v1']): object {
  const schema = { openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } };
  const served = versions.map((name, index) => ({ name, served: true, storage: index === 0, schema }));
  const spec = { group: 'example.test', scope: 'Namespaced', names: { plural, kind }, versions: served, ...more };
  return {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: `${plural}.example.test` },
    spec,
  };
}

export function claim(name: string, storageClassName: string): object {
  const spec = { storageClassName, accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Mi' } } };
  return { metadata: { name }, spec };
}

/** `container` mounts the claim of the class `kept` at /data. Needs the definition of orders. */
export function shop(container: object): object[] {
  const pods = (app: string, spec: object) => ({
    selector: { matchLabels: { app } },
    template: { metadata: { labels: { app } }, spec },
  });
  const pod = (more: object) => ({
    terminationGracePeriodSeconds: 1,
    containers: [{ name: 'main', ...container, ...more }],
  });
  const subjects = [{ kind: 'ServiceAccount', name: 'web', namespace: 'shop' }];
  return [
    named('v1', 'Namespace', 'shop', {}, { labels: { 'pod-security.kubernetes.io/enforce': 'baseline' } }),
    named('v1', 'ServiceAccount', 'web'),
    named('v1', 'ServiceAccount', 'default', { imagePullSecrets: [{ name: 'registry' }] }),
    named('v1', 'Secret', 'password', { stringData: { password: 'only-on-request' } }),
    named('v1', 'ConfigMap', 'settings', { data: { colour: 'blue' } }),
    named(`${RBAC}/v1`, 'Role', 'reader', { rules: [{ apiGroups: [''], resources: ['secrets'], verbs: ['get'] }] }),
    named(`${RBAC}/v1`, 'RoleBinding', 'reader', {
      subjects,
      roleRef: { apiGroup: RBAC, kind: 'Role', name: 'reader' },
    }),
    named('example.test/v1', 'Order', 'first', { spec: { item: 'tea' } }),
    named('apps/v1', 'Deployment', 'web', { spec: pods('web', { ...pod({}), serviceAccountName: 'web' }) }),
    named('apps/v1', 'StatefulSet', 'db', {
      spec: {
        serviceName: 'db',
        volumeClaimTemplates: [claim('data', 'kept')],
        ...pods('db', pod({ volumeMounts: [{ name: 'data', mountPath: '/data' }] })),
      },
    }),
    named('v1', 'Service', 'db', {
      spec: { type: 'LoadBalancer', selector: { app: 'db' }, ports: [{ port: 80, targetPort: 8080, nodePort: 30080 }] },
    }),
  ];
}
