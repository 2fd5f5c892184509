// Machines that are off, gone or unreachable, or that belong to another cluster.

import { findByName } from '../../../core/per-object.ts';
import { ifPresent } from '../../../core/reading.ts';
import { type ClusterSpec, controlPlanes, etcdMachines, type MachineSpec } from '../../../spec/types.ts';
import { ifManaged } from '../../advice/advice.ts';
import { type NextStep, repairWith, repairWithUp } from '../../advice/next-step.ts';
import { type Condition, ok } from '../../findings/condition.ts';
import { type Finding, failing, type Situation, type SituationRule } from '../../findings/finding.ts';
import type { Observation } from '../../observed.ts';
import { FIND_MACHINE, ifProven, signOfLife } from '../../view/evidence.ts';
import { diagnosisFor } from '../diagnosis.ts';

export const machinesAnswer: Condition = {
  id: 'machines',
  title: 'all machines answer',
  find: (spec, observed) => [
    ...spec.machines.flatMap(({ name }) => {
      const { facts, state = 'unknown' } = observed.machines[name] ?? {};
      return facts ? [] : failing('machines', `${name} is ${state}`, [name]);
    }),
    ...diagnosisFor(spec).foreignHosts(spec, observed),
    ...lostPlanes(spec, observed),
    ...lostOthers(spec, observed),
  ],
  summarize: ({ machines }) => ok(`${machines.length} of ${machines.length}`),
};

function replaceIfGone(spec: ClusterSpec, observed: Observation, { name, role }: MachineSpec): NextStep {
  const replace = repairWith(
    `quorate machine replace ${name}`,
    'removes the machine from the cluster and creates a new one with the same name',
  );
  return ifProven(spec, observed, [{ what: 'machine', machine: name }], ifManaged(spec, role, replace), FIND_MACHINE);
}

/** For a machine that this host does not reach, although the cluster does. */
function stillRunning(spec: ClusterSpec, observed: Observation, name: string): Partial<Situation> {
  const sign = observed.machines[name]?.state === 'unreachable' ? signOfLife(spec, observed, name) : undefined;
  return sign === undefined
    ? {}
    : { title: `${name} is unreachable from this host`, found: [`${sign}, so the machine may well be running`] };
}

/** A machine that only this host does not reach explains no failure inside the cluster. */
function effectOf(spec: ClusterSpec, observed: Observation, name: string): Pick<Finding, 'breaks' | 'covers'> {
  const isAlive = observed.machines[name]?.state === 'unreachable' && signOfLife(spec, observed, name) !== undefined;
  return isAlive ? { covers: [failing('machines', `${name} is unreachable`, [name])] } : { breaks: 'machines' };
}

/** A missing machine of the control plane, while the others serve. */
const lostPlanes: SituationRule = (spec, observed) =>
  unique([...controlPlanes(spec), ...etcdMachines(spec)]).flatMap((machine): readonly Situation[] => {
    const { name, role } = machine;
    const state = observed.machines[name]?.state;
    if (state === 'running' || state === undefined) return [];
    const isNodeKnown = findByName(ifPresent(observed.kube)?.nodes, name) !== undefined;
    const found = [
      `${name} ${state === 'stopped' ? 'is switched off' : state === 'absent' ? 'does not exist' : 'does not answer'}`,
      ...(isNodeKnown ? [`its node is still in Kubernetes`] : []),
    ];
    const start = repairWith(
      `quorate machine start ${name}`,
      `boots the machine; if its disk is lost: quorate machine replace ${name}`,
    );
    return [
      {
        id: 'control-plane-lost',
        layer: 'machine',
        where: name,
        title: `${role === 'etcd' ? 'the etcd machine' : 'control plane'} ${name} is down; the others are serving`,
        found,
        ...effectOf(spec, observed, name),
        ...stillRunning(spec, observed, name),
        ...(state === 'stopped' ? start : replaceIfGone(spec, observed, machine)),
      },
    ];
  });

/** A missing worker or load balancer. */
const lostOthers: SituationRule = (spec, observed) => {
  const serving = unique([...controlPlanes(spec), ...etcdMachines(spec)]);
  return spec.machines
    .filter((machine) => !serving.includes(machine))
    .flatMap((machine): Situation[] => {
      const { name, role } = machine;
      const state = observed.machines[name]?.state;
      if (state === 'running' || state === undefined) return [];
      const about = {
        id: 'machine-down',
        layer: 'machine',
        where: name,
        title: `${role === 'worker' ? 'worker' : 'load balancer'} ${name} is down`,
        ...effectOf(spec, observed, name),
      } as const;
      if (state === 'stopped')
        return [
          {
            ...about,
            found: [`${name} is switched off`],
            kind: 'repair',
            does: 'boots the machine',
            command: `quorate machine start ${name}`,
          },
        ];
      if (state === 'absent')
        return [{ ...about, found: [`${name} does not exist`], ...repairWithUp('recreates the machine') }];
      const silent = { ...about, found: [`${name} does not answer`], ...stillRunning(spec, observed, name) };
      return [{ ...silent, ...replaceIfGone(spec, observed, machine) }];
    });
};

function unique(machines: readonly MachineSpec[]): readonly MachineSpec[] {
  return [...new Set(machines)];
}
