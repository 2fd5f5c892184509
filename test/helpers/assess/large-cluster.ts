// A large recorded cluster with the variety of a real one. Every count grows with the number of nodes.
import type { Recording } from '../../../src/assess/recording.ts';
import { Random } from './random-cases.ts';
import { type AppOptions, Builder, GIB, HOSTNAME, inDomain, ZONE } from './recordings.ts';

export const PODS_PER_NODE = 30;
const ZONES = ['a', 'b', 'c'];
const DAEMONS = ['kube-proxy', 'cilium', 'node-exporter'];

function constraints(random: Random, app: string, previous: string): AppOptions {
  const own = { matchLabels: { app } };
  const topologyKey = random.pick([HOSTNAME, ZONE]);
  const spread = { maxSkew: 1, topologyKey, whenUnsatisfiable: 'DoNotSchedule', labelSelector: own };
  return random.pick<AppOptions>([
    ...Array.from({ length: 8 }, () => ({})),
    { podAntiAffinity: [{ topologyKey: HOSTNAME, labelSelector: own }] },
    { podAntiAffinity: [{ topologyKey, labelSelector: own }] },
    { podAffinity: [{ topologyKey, labelSelector: { matchLabels: { app: previous } } }] },
    { spread: [spread] },
    { spread: [{ ...spread, nodeTaintsPolicy: 'Honor' }] },
    { nodeSelector: { pool: random.pick(['x', 'y']) } },
    { hostPorts: [{ port: 1024 + random.below(30_000) }] },
    { priority: 1000 },
  ]);
}

/** `load`: the share of the nodes' CPU that pods request. Beyond 2/3, the pods of a zone do not fit into the others. */
export function largeCluster(nodes: number, load = 0.5): Recording {
  const random = new Random(1);
  const builder = new Builder();
  for (const [index, zone] of ZONES.entries()) builder.controlPlane(`cp${index}`, zone);
  const workers = Array.from({ length: nodes - ZONES.length }, (_, index) => `worker-${index}`);
  const allocatable = { cpu: 16_000, memory: 64 * GIB, pods: 110 };
  for (const [index, name] of workers.entries())
    builder.node(name, ZONES[index % 3], { allocatable, labels: { pool: index % 2 ? 'x' : 'y' } });
  for (const [index, name] of DAEMONS.entries())
    builder.app(name, workers, {
      kind: 'DaemonSet',
      namespace: 'kube-system',
      hostPorts: [{ port: 100 + index }],
      priority: 2_000_001_000,
    });
  builder.app('coredns', workers.slice(0, 2), { namespace: 'kube-system', labels: { 'k8s-app': 'kube-dns' } });
  const meanCpu = (load * allocatable.cpu) / (PODS_PER_NODE - DAEMONS.length);
  const pods = builder.items('pods');
  for (let index = 0, next = 0; pods.length < nodes * PODS_PER_NODE; index++) {
    const [name, namespace] = [`app-${index}`, `team-${Math.floor(index / 20)}`];
    const replicas = Math.min(nodes * PODS_PER_NODE - pods.length, random.pick([1, 1, 1, 2, 2, 3, 3, 3, 5, 10, 24]));
    const homes = Array.from({ length: replicas }, () => workers[next++ % workers.length] ?? '');
    // Hardly two workloads have the same requests.
    const requests = { cpu: 1 + random.below(Math.round(2 * meanCpu)), memory: (64 + random.below(1500)) * 2 ** 20 };
    const isStateful = replicas <= 3 && random.chance(10);
    const first = pods.length;
    builder.app(name, homes, {
      namespace,
      requests,
      ...(isStateful ? { kind: 'StatefulSet' } : constraints(random, name, `app-${index - 1}`)),
    });
    for (const [ordinal, pod] of isStateful ? pods.slice(first).entries() : []) {
      const zone = ZONES[((next - replicas + ordinal) % workers.length) % 3] ?? '';
      const nodeAffinity = index % 2 ? inDomain(HOSTNAME, pod.node ?? '') : inDomain(ZONE, zone);
      pod.claims = [pod.name];
      builder.add('claims', { namespace, name: pod.name, volume: pod.name });
      builder.add('volumes', {
        name: pod.name,
        source: index % 2 ? 'local' : 'csi',
        accessModes: ['ReadWriteOnce'],
        nodeAffinity,
      });
    }
    if (random.chance(30))
      builder.add('budgets', { namespace, name, selector: { matchLabels: { app: name } }, minAvailable: 1 });
    if (random.chance(20))
      builder.add('ingresses', { kind: 'Ingress', namespace, name, backends: [`${namespace}/${name}`] });
  }
  return builder.recording;
}

/** Twelve workers, 15 host names, and the usual mix of single pods, databases, controllers and monitoring. */
export function twoHundredWorkloads(): Recording {
  const random = new Random(2);
  const builder = new Builder();
  for (const [index, zone] of ZONES.entries()) builder.controlPlane(`cp${index}`, zone);
  const workers = Array.from({ length: 12 }, (_, index) => `worker-${index}`);
  for (const [index, name] of workers.entries()) builder.node(name, ZONES[index % 3]);
  const homes = (replicas: number) => Array.from({ length: replicas }, () => random.pick(workers));
  builder.app('traefik', workers.slice(0, 3), { namespace: 'edge', images: ['traefik:3'] });
  const kinds: readonly (readonly [string, AppOptions])[] = [
    ['db', { kind: 'StatefulSet', images: ['postgres:17'] }],
    ['sync-controller', { service: false }],
    ['exporter', { images: ['example/queue-exporter'] }],
  ];
  for (let index = 1; index < 200; index++) {
    const namespace = `team-${index % 15}`;
    const [kind, options] = (index > 30 && kinds[index % 7]) || ['web', {}];
    const calls = index <= 15 && index % 2 ? [`${namespace}/web-${index + 15}`] : undefined;
    builder.app(
      kind === 'web' ? `web-${index}` : `app${index}-${kind}`,
      homes(kind === 'web' ? random.pick([1, 2, 3, 5]) : 1),
      {
        namespace,
        calls,
        ...options,
      },
    );
    const route = { kind: 'Ingress', namespace, name: 'site', backends: [`${namespace}/web-${index}`] };
    if (index <= 15) builder.add('ingresses', { ...route, hosts: [`site-${index}.example.com`] });
  }
  return builder.recording;
}
