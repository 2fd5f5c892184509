// Plain applications, placed so that one worker has the worst share of each: the database's primary and its operator,
// one of two web pods, a single pod, a StatefulSet's pod, a CoreDNS replica, and the gateway's address.
import type { V1Pod } from '../../../../src/cluster/kube/api-types.ts';
import { machinesOf } from '../../../../src/spec/types.ts';
import { AGNHOST } from '../../applications/image.ts';
import { artifactPath } from '../../artifacts.ts';
import type { Admin } from '../../clients/admin.ts';
import { createDatabase, installOperator } from '../../clients/postgres.ts';
import { until } from '../../wait.ts';

export const NAMESPACE = 'shop';
const SLOWLY = { everyMs: 2000 };

export function podsOf(admin: Admin, app: string): Promise<readonly V1Pod[]> {
  return admin.list('-n', NAMESPACE, 'pods', '-l', `app=${app}`);
}

function workload(kind: 'Deployment' | 'StatefulSet', name: string, replicas = 1): object {
  const labels = { app: name, service: name === 'web' ? 'web' : 'forbidden' };
  const containers = [{ name, image: AGNHOST, imagePullPolicy: 'Never', args: ['netexec'] }];
  const spec = {
    replicas,
    selector: { matchLabels: labels },
    template: { metadata: { labels }, spec: { containers } },
  };
  return { apiVersion: 'apps/v1', kind, metadata: { name, namespace: NAMESPACE }, spec };
}

function service(name: string): object {
  const spec = { selector: { service: name }, ports: [{ port: 80, targetPort: 8080 }] };
  return { apiVersion: 'v1', kind: 'Service', metadata: { name, namespace: NAMESPACE }, spec };
}

const metadata = { name: 'web', namespace: NAMESPACE };
const PATH = { path: '/', pathType: 'Prefix', backend: { service: { name: 'web', port: { number: 80 } } } };
const WEB = [
  { apiVersion: 'v1', kind: 'Namespace', metadata: { name: NAMESPACE } },
  service('web'),
  { apiVersion: 'networking.k8s.io/v1', kind: 'Ingress', metadata, spec: { rules: [{ http: { paths: [PATH] } }] } },
  workload('Deployment', 'web'),
];
/** policies.ts forbids every endpoint. These two survive, and the worker has the others. */
const FORBIDDEN = [service('forbidden'), workload('Deployment', 'no-ingress'), workload('Deployment', 'no-egress')];

/** Needs two workers, the gateway and local volumes. Returns the worker's name. */
export async function deployApplications(admin: Admin): Promise<string> {
  const { kubectl, apply, fleet } = admin;
  const workers = machinesOf(fleet.spec, 'worker').map(({ name }) => name);
  for (const worker of workers) await admin.importImage(worker, await artifactPath('agnhost'));
  const available = () => kubectl('wait', '-A', '--all', 'deployments', '--for=condition=Available', '--timeout=9m');
  await kubectl('-n', 'traefik', 'rollout', 'status', 'deployment/traefik');
  const announcer = async () =>
    (await admin.list<{ status?: { node?: string } }>('-A', 'servicel2statuses'))[0]?.status?.node;
  const victim = await until("a node announces the gateway's address", announcer, SLOWLY);
  const others = fleet.machines.map(({ name }) => name).filter((name) => name !== victim);

  await kubectl('cordon', victim);
  await apply(...WEB, ...FORBIDDEN);
  await available();
  await kubectl('uncordon', victim);

  await kubectl('cordon', ...others);
  await apply(workload('Deployment', 'web', 2), workload('Deployment', 'single'), workload('StatefulSet', 'member'));
  const dns = await admin.list<V1Pod>('-n', 'kube-system', 'pods', '-l', 'k8s-app=kube-dns,pod-template-hash');
  if (!dns.some(({ spec }) => spec?.nodeName === victim))
    await kubectl('-n', 'kube-system', 'delete', 'pod', dns[0]?.metadata?.name ?? '', '--wait=false');
  await installOperator(admin);
  const hasVolume = until('the primary has its volume', async () => (await admin.list('pv'))[0], SLOWLY);
  await Promise.all([createDatabase(admin, NAMESPACE), hasVolume.then(() => kubectl('uncordon', ...others))]);
  await available();
  return victim;
}
