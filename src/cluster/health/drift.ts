// What was changed by hand, and `quorate up` undoes.

import { createHash } from 'node:crypto';
import { findByName } from '../../core/per-object.ts';
import { ifPresent, isPresent } from '../../core/reading.ts';
import { driftOn } from '../../node/catalogue.ts';
import { machineList } from '../../node/control-plane/approval.ts';
import { MACHINES_PATH } from '../../node/paths.ts';
import { appliesIn, type OfPart } from '../../spec/owners.ts';
import { withRecordedRules } from '../../spec/settings/eviction.ts';
import { type ClusterSpec, controlPlanes, isNode } from '../../spec/types.ts';
import { repairWithUp } from '../advice/next-step.ts';
import { type Check, type Condition, ok, requireAllMachines } from '../findings/condition.ts';
import { type Finding, failing, type Situation, type SituationRule } from '../findings/finding.ts';
import { machinesOf } from '../findings/where.ts';
import { manuallyJoinedNodes } from '../nodes/joined-by-hand.ts';
import { describeLabelTaintDrift, labelTaintDrift } from '../nodes/nodes.ts';
import type { Observation } from '../observed.ts';
import { diagnosisFor } from './diagnosis.ts';
import { inactiveUnits, unitFailure } from './layers/services.ts';

type DriftKind = Omit<Situation, 'id' | 'kind' | 'command'> & OfPart;

/** Those that have evidence. Not checked while the cluster is being built. */
export function driftOf(spec: ClusterSpec, { kube }: Observation, kinds: readonly DriftKind[]): readonly Situation[] {
  if (ifPresent(kube)?.record === undefined) return [];
  return kinds
    .filter(appliesIn(spec))
    .filter(({ found }) => found.length > 0)
    .map(({ part: _part, does, ...about }) => ({ id: 'changed-by-hand', ...about, ...repairWithUp(does) }));
}

export const rulesLoaded: Condition = {
  id: 'network-rules',
  title: 'firewall, Service rules and kernel settings are applied',
  part: 'firewall',
  whyNotOurs: ({ state }) => (state === 'failed' ? undefined : 'quorate does not manage them'),
  find: (spec, observed) => {
    const failures = spec.machines.flatMap((machine) => {
      const facts = observed.machines[machine.name]?.facts;
      const drift = facts ? driftOn(spec, machine, facts) : [];
      return drift.map((what) => failing('network-rules', `${machine.name}: ${what}`, [machine.name]));
    });
    const cause = {
      title: 'network rules or kernel settings are not applied',
      found: failures.map(({ title }) => title),
      breaks: 'network-rules',
      layer: 'pod-network',
      where: { seenOn: [...new Set(failures.flatMap(machinesOf))] },
      does: 'loads them again',
    } as const;
    return [...failures, ...driftOf(spec, observed, [cause])];
  },
  summarize: (spec, observed) => requireAllMachines(spec.machines, observed, ok('on every machine')),
};

/** Nodes that joined by hand, which firewalls and the pod network do not know yet. */
function newManualNodes(spec: ClusterSpec, observed: Observation): readonly string[] {
  const manualNodes = manuallyJoinedNodes(spec, observed);
  const wanted = createHash('sha256').update(machineList(spec, manualNodes)).digest('hex');
  const lists = controlPlanes(spec).flatMap(({ name }) => observed.machines[name]?.facts?.files[MACHINES_PATH] ?? []);
  if (lists.every(({ sha256 }) => sha256 === wanted)) return [];
  return manualNodes.map(({ name, address }) => `${name} (${address}) is not in cluster.yaml`);
}

function idleUnits(spec: ClusterSpec, observed: Observation): readonly Finding[] {
  // Services that are down, and the owner's, have rules of their own.
  const inactive = inactiveUnits(spec, observed).filter(({ machine, unit, seen }) => {
    const facts = observed.machines[machine]?.facts;
    if (seen?.isQueued || (facts && diagnosisFor(spec).ownersUnits(facts).includes(unit))) return false;
    return !unit.endsWith('.service') || (seen?.active && !seen.enabled);
  });
  return inactive.map(unitFailure);
}

/** For people who removed the taints on purpose. */
const KEEP_OPEN = '; to keep workloads on control planes, write allowSchedulingOnControlPlanes: true into cluster.yaml';

export const nodesAsDeclared: Check = {
  find: (spec, observed) => [...diagnosisFor(spec).ownersDrift(spec, observed), ...drift(spec, observed)],
};

export const drift: SituationRule = (spec, observed) => {
  const { kube } = observed;
  if (!isPresent(kube) || kube.record === undefined) return [];
  const { machines } = withRecordedRules(spec, kube.record);
  const nodes = machines.filter((one) => isNode(one) && observed.machines[one.name]?.facts !== undefined);
  const gone = nodes.map(({ name }) => name).filter((name) => findByName(kube.nodes, name) === undefined);
  const marks = nodes.flatMap((machine) => {
    const node = findByName(kube.nodes, machine.name);
    const wrong = node === undefined ? undefined : labelTaintDrift(machine, node);
    return wrong === undefined ? [] : [`${machine.name}: ${describeLabelTaintDrift(wrong)}`];
  });
  const isOpened = nodes.some(({ role, takesWorkloads, name }) => {
    const node = findByName(kube.nodes, name);
    return role === 'control-plane' && !takesWorkloads && node?.taints.length === 0;
  });
  const idle = idleUnits(spec, observed);
  const kinds: readonly DriftKind[] = [
    {
      part: 'node-labels',
      title: 'nodes are missing in Kubernetes',
      layer: 'kubelet',
      where: { seenOn: gone },
      found: gone.map((name) => `${name} is running, but its Node was deleted`),
      breaks: 'nodes',
      does: 'registers the nodes again, and replaces pods that lost their addresses',
    },
    {
      title: 'services do not run',
      found: idle.map(({ title }) => title),
      covers: idle,
      where: [...new Set(idle.flatMap(machinesOf))],
      does: 'enables and starts the services',
    },
    {
      part: 'node-labels',
      title: 'nodes do not have the labels or taints of their role',
      found: marks,
      does: `restores the labels and taints; pods that do not tolerate a taint are evicted first${isOpened ? KEEP_OPEN : ''}`,
    },
    {
      part: 'firewall',
      title: 'nodes joined by hand',
      found: newManualNodes(spec, observed),
      does: 'opens the firewalls of all machines for them, and gives them the pod network and serving certificates',
    },
  ];
  return driftOf(spec, observed, kinds);
};
