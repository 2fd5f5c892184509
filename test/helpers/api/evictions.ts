// Layouts of `quorate init`, the nodes that they lose, and whose pods must move.
import { indexCluster } from '../../../src/assess/model/cluster.ts';
import { taintDelays } from '../../../src/assess/model/timing.ts';
import { controllerManagerExtraFlags } from '../../../src/node/control-plane/leader-elected.ts';
import { nodeLabels } from '../../../src/node/kubelet/node-labels.ts';
import { renderClusterYaml } from '../../../src/spec/init.ts';
import { parseSpec } from '../../../src/spec/load.ts';
import { type ClusterSpec, machinesOf, workloadMachines } from '../../../src/spec/types.ts';
import { Builder } from '../assess/recordings.ts';

interface Layout {
  readonly workers: number;
  /** Control planes run pods. */
  readonly isOpen?: boolean;
  /** A letter for each worker; empty: no machine has a zone. Default: a, b and c in turn. */
  readonly zones?: string;
}

export function layout({ workers, isOpen = workers === 0, zones }: Layout): ClusterSpec {
  const text = renderClusterYaml({ workers })
    .replace(
      /^( {2}allowSchedulingOnControlPlanes: .*\n)?(?= {2}machines:)/m,
      `  allowSchedulingOnControlPlanes: ${isOpen}\n`,
    )
    .replace(/(worker(\d+), role: worker, zone: )(\w)/g, (_, head, n, zone) => `${head}${zones?.[n - 1] ?? zone}`);
  return parseSpec(zones === '' ? text.replace(/zone: \w, /g, '') : text).spec;
}

export const workersOf = (spec: ClusterSpec): readonly string[] => machinesOf(spec, 'worker').map(({ name }) => name);

interface Loss {
  readonly title: string;
  readonly spec: ClusterSpec;
  readonly lost: readonly string[];
  /** Sorted. */
  readonly evicted: readonly string[];
}

/** `what`: `workers`, `zone a`, or names. */
function loss(options: Layout, what: string, fate: 'move' | 'stay'): Loss {
  const spec = layout(options);
  const lost = spec.machines
    .filter(({ name, role, zone }) => [`${role}s`, `zone ${zone}`].includes(what) || what.split(' ').includes(name))
    .map(({ name }) => name);
  const open = workloadMachines(spec).flatMap(({ name }) => (lost.includes(name) ? name : []));
  const title = `${Object.entries(options).flat().join(' ')}, ${what} lost: pods ${fate}`;
  return { title, spec, lost, evicted: fate === 'move' ? open.sort() : [] };
}

export const LOSSES: readonly Loss[] = [
  ...[1, 2, 3, 4, 5].flatMap((workers) => [
    loss({ workers }, 'workers', 'stay'),
    loss({ workers }, 'zone a', workers === 1 ? 'stay' : 'move'),
    // Three control planes that run pods are the minority from four workers on.
    loss({ workers, isOpen: true }, 'workers', workers > 3 ? 'stay' : 'move'),
    loss({ workers, isOpen: true }, 'zone a', 'move'),
  ]),
  loss({ workers: 0 }, 'zone a', 'move'),
  loss({ workers: 2 }, 'worker1', 'move'),
  loss({ workers: 5, zones: 'aaaab' }, 'zone a', 'move'),
  loss({ workers: 4, zones: 'aaab' }, 'worker1 worker2 worker3', 'move'),
  loss({ workers: 4, zones: 'aaaa', isOpen: true }, 'zone a', 'move'),
  // Zone c has no worker, so only its control plane tells the controller about it.
  loss({ workers: 4, zones: 'aabb', isOpen: true }, 'zone c', 'move'),
  loss({ workers: 3, zones: '' }, 'workers', 'stay'),
  loss({ workers: 5, zones: '' }, 'worker1 worker2', 'move'),
  loss({ workers: 5, zones: '' }, 'worker1 worker2 worker3', 'stay'),
  loss({ workers: 4, zones: '', isOpen: true }, 'worker1 worker2 worker3', 'move'),
  loss({ workers: 4, zones: '', isOpen: true }, 'workers', 'stay'),
];

/** The longest wait for its taint that `assess` predicts for each lost node. */
export function modelledDelays(spec: ClusterSpec, lost: readonly string[]): Readonly<Record<string, number>> {
  const flags = controllerManagerExtraFlags(spec) as Record<string, string>;
  const builder = new Builder();
  for (const { name, role } of spec.machines) {
    if (role === 'worker') builder.node(name);
    else builder.controlPlane(name, undefined, { 'kube-controller-manager': flags });
  }
  for (const [index, machine] of spec.machines.entries())
    Object.assign(builder.items('nodes')[index] ?? {}, { labels: nodeLabels(machine) });
  const cluster = indexCluster(builder.recording);
  const nodes = new Set([...cluster.nodes.values()].filter(({ name }) => lost.includes(name)));
  return Object.fromEntries([...taintDelays(cluster, nodes)].map(([{ name }, seconds]) => [name, seconds]));
}

export function modelledEvictions(spec: ClusterSpec, lost: readonly string[]): readonly string[] {
  const delays = modelledDelays(spec, lost);
  return workloadMachines(spec)
    .flatMap(({ name }) => ((delays[name] ?? Infinity) < Infinity ? name : []))
    .sort();
}
