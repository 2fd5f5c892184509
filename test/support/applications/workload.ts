// A web server on both workers, asked as its users would: by name from a pod, and by NodePort from outside.
import { ADDRESSES } from '../cli.ts';
import { apply, get, kubectl, type List } from '../kubectl.ts';
import { AGNHOST, loadAgnhost } from './image.ts';

const LABELS = { app: 'web' };
const PORT = 8080;

export interface Pod {
  readonly metadata: { readonly name: string };
  readonly spec: { readonly nodeName: string };
  readonly status: { readonly containerStatuses: readonly { readonly restartCount: number }[] };
}

/** Starts it in namespace default, and returns when a pod is ready on each worker. */
export async function startWorkload(): Promise<void> {
  await loadAgnhost();
  await apply(
    {
      apiVersion: 'apps/v1',
      kind: 'DaemonSet',
      metadata: { name: 'web' },
      spec: {
        selector: { matchLabels: LABELS },
        template: {
          metadata: { labels: LABELS },
          spec: {
            containers: [
              {
                name: 'web',
                image: AGNHOST,
                imagePullPolicy: 'Never',
                args: ['netexec', `--http-port=${PORT}`],
                readinessProbe: { httpGet: { path: '/healthz', port: PORT }, periodSeconds: 1 },
              },
            ],
          },
        },
      },
    },
    {
      apiVersion: 'v1',
      kind: 'Service',
      metadata: { name: 'web' },
      spec: { type: 'NodePort', selector: LABELS, ports: [{ port: 80, targetPort: PORT }] },
    },
  );
  await kubectl(['rollout', 'status', 'daemonset/web', '--timeout=10m']);
}

export async function removeWorkload(): Promise<void> {
  await kubectl(['delete', 'daemonset,service', 'web', '--ignore-not-found']);
}

export async function workloadPods(): Promise<readonly Pod[]> {
  return (await get<List<Pod>>('pods', '-l', 'app=web')).items;
}

/** Names of the pods that answer when one of them asks the Service by its DNS name. */
export async function answersByName(from: Pod): Promise<readonly string[]> {
  const query = 'request=hostname&protocol=http&host=web.default.svc.cluster.local&port=80&tries=12';
  const path = `/api/v1/namespaces/default/pods/${from.metadata.name}:${PORT}/proxy/dial?${query}`;
  return (JSON.parse(await kubectl(['get', '--raw', path])) as { responses?: readonly string[] }).responses ?? [];
}

/** Name of the pod that answers at the Service's NodePort on a machine. */
export async function answerAt(machine: keyof typeof ADDRESSES): Promise<string> {
  const { spec } = await get<{ spec: { ports: readonly { nodePort: number }[] } }>('service', 'web');
  const response = await fetch(`http://${ADDRESSES[machine]}:${spec.ports[0]?.nodePort}/hostname`);
  return response.text();
}
