// Shorthands for the objects of the applications. Each application's pods have its name as the label app.

export function podsOf(app: string, container: object, pod: object = {}): object {
  const containers = [{ name: app, imagePullPolicy: 'Never', ...container }];
  return {
    selector: { matchLabels: { app } },
    template: { metadata: { labels: { app } }, spec: { containers, automountServiceAccountToken: false, ...pod } },
  };
}

/** As the manual advises: two replicas on different nodes, which serve until their clients have moved. */
export function twoReplicas(name: string, namespace: string, container: object, pod: object = {}): object {
  const apart = { topologyKey: 'kubernetes.io/hostname', labelSelector: { matchLabels: { app: name } } };
  const affinity = { podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [apart] } };
  const lifecycle = { preStop: { sleep: { seconds: 5 } } };
  const pods = podsOf(name, { lifecycle, ...container }, { affinity, terminationGracePeriodSeconds: 6, ...pod });
  return { apiVersion: 'apps/v1', kind: 'Deployment', metadata: { name, namespace }, spec: { replicas: 2, ...pods } };
}

export function policyFor(name: string, namespace: string, rules: object): object {
  const spec = { podSelector: { matchLabels: { app: name } }, ...rules };
  return { apiVersion: 'networking.k8s.io/v1', kind: 'NetworkPolicy', metadata: { name, namespace }, spec };
}

interface Exposure {
  readonly type: 'ClusterIP' | 'LoadBalancer';
  readonly port: number;
  readonly targetPort: number;
}

/** A Service, and a policy that opens its port. */
export function exposed(name: string, namespace: string, { type, port, targetPort }: Exposure): readonly object[] {
  const spec = { type, selector: { app: name }, ports: [{ port, targetPort }] };
  return [
    { apiVersion: 'v1', kind: 'Service', metadata: { name, namespace }, spec },
    policyFor(name, namespace, { ingress: [{ ports: [{ port: targetPort }] }] }),
  ];
}
