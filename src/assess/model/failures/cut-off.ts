// Subjects that stop although their pods run: a lost node has their address, their volume, or an address they call.
import {
  type Cluster,
  type Group,
  keyOf,
  memo,
  type Node,
  type Subject,
  servingPods,
  staysOnNode,
} from '../cluster.ts';
import { type Forecast, staysDown } from '../effects.ts';
import { addressHolders } from '../entries.ts';
import { useService } from '../fixes/remedies.ts';
import type { Forecasts } from '../forecasts.ts';
import { append } from '../maps.ts';
import { serversOf } from '../needs.ts';

const byNode = memo((cluster: Cluster) => {
  const [addresses, mounts] = [new Map<Node, Subject[]>(), new Map<Node, Group[]>()];
  for (const [subject, nodes] of addressHolders(cluster)) for (const node of nodes) append(addresses, node, subject);
  for (const group of cluster.groups) {
    const called = staysOnNode(group.workload) ? [] : (group.spec.callsNodes ?? []);
    const named = called.length < 3 ? called.flatMap((name) => cluster.nodes.get(name) ?? []) : [];
    for (const node of [...serversOf(group).nodes, ...named]) append(mounts, node, group);
  }
  return { addresses, mounts };
});

export function cutOff({ disruption: { cluster, kind, nodes }, losses }: Forecasts): Map<Subject, Forecast> {
  const { addresses, mounts } = byNode(cluster);
  const found = new Map<Subject, Forecast>();
  for (const subject of [...nodes].flatMap((node) => addresses.get(node) ?? [])) {
    const { name, service, serving, groups } = subject;
    // A drained node still forwards, unless the traffic must end on it.
    const isLocal =
      service?.externalTrafficPolicy === 'Local' || groups.some(({ spec }) => spec.hostNetwork || spec.hostPorts);
    const isEvicted = isLocal && losses.has(subject);
    const isGone = addressHolders(cluster)
      .get(subject)
      ?.every((node) => nodes.has(node));
    if (serving === 0 || !isGone || (kind === 'drain' && !isEvicted)) continue;
    const title = `Give ${name.kind} ${keyOf(name)} an address that can move, such as a virtual IP`;
    found.set(
      subject,
      staysDown('node-address', "its external address is that node's", { id: `address/${keyOf(name)}`, title }),
    );
  }
  for (const node of kind === 'loss' ? nodes : []) {
    const hanging = new Set(mounts.get(node));
    const remedy = {
      id: `volume-server/${node.name}`,
      title: `Move the volumes that ${node.name} serves to replicated storage`,
    };
    const verdictOn = (one: Subject) =>
      one.groups.some((group) => serversOf(group).nodes.includes(node))
        ? staysDown('volume-server', 'the server of its volume is there', remedy)
        : staysDown('named-node', 'its settings name an address there', useService(one, `an address on ${node.name}`));
    for (const subject of [...hanging].flatMap(({ subjects }) => subjects))
      if (subject.serving > 0 && servingPods(subject.groups).every(({ group }) => hanging.has(group)))
        found.set(subject, verdictOn(subject));
  }
  return found;
}
