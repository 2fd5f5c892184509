// systemd services that do not run: the runtime, the kubelet, and every other service in the catalogue.

import { componentsOn, expectedUnitsOn, inactiveUnitsOn } from '../../../node/catalogue.ts';
import { containerd } from '../../../node/containerd/containerd.ts';
import { isUnitUnread, type UnitState } from '../../../node/facts/facts.ts';
import { kubelet } from '../../../node/kubelet/kubelet.ts';
import { NODE_BALANCER_UNIT } from '../../../node/load-balancers/node-balancer.ts';
import { WRITTEN_DIR } from '../../../node/paths.ts';
import type { ClusterSpec } from '../../../spec/types.ts';
import { onMachine, repairWith } from '../../advice/next-step.ts';
import { type Condition, ok, unknownIfUnchecked } from '../../findings/condition.ts';
import { broken, type Finding, failing, type SituationRule } from '../../findings/finding.ts';
import {
  damageTo,
  type MachineFinding,
  type MachineInput,
  onEachMachine,
  RESTORE_FILES,
  showJournal,
} from '../../findings/machine.ts';
import type { ConditionId } from '../../findings/needs.ts';
import { isRecent } from '../../findings/starting.ts';
import type { Observation } from '../../observed.ts';
import { diagnosisFor } from '../diagnosis.ts';
import { missingCredentials } from './kubelet.ts';

/** What the service of a load balancer is for. */
const PURPOSES: Readonly<Record<string, ConditionId>> = {
  'haproxy.service': 'vip',
  'nginx.service': 'vip',
  'keepalived.service': 'vip',
  [NODE_BALANCER_UNIT]: 'node-balancers',
};

export const unitsRun: Condition = {
  id: 'services',
  title: 'every service runs',
  find: (spec, observed) => [...inactiveUnits(spec, observed).map(unitFailure), ...brokenServices(spec, observed)],
  summarize: (spec, { machines }) => {
    const unchecked = spec.machines.flatMap(({ name }) => {
      const facts = machines[name]?.facts;
      return facts === undefined || Object.values(facts.units).some(isUnitUnread) ? name : [];
    });
    return unknownIfUnchecked(unchecked, ok('on every machine'));
  },
};

interface InactiveUnit {
  readonly machine: string;
  readonly unit: string;
  readonly seen?: UnitState;
}

/** Units that should run on a reachable machine, and are stopped, disabled or keep exiting. */
export function inactiveUnits(spec: ClusterSpec, { machines }: Observation): readonly InactiveUnit[] {
  return spec.machines.flatMap((machine) => {
    const facts = machines[machine.name]?.facts;
    if (facts === undefined) return [];
    const owners = diagnosisFor(spec).ownersUnits(facts);
    const wanted = [...owners, ...componentsOn(spec, machine).flatMap(({ units = [] }) => units)];
    const units = new Set([
      ...owners.filter((unit) => !(facts.units[unit]?.active && facts.units[unit].enabled)),
      ...inactiveUnitsOn(spec, machine, facts),
      ...wanted.filter((unit) => facts.units[unit]?.crashes !== undefined),
    ]);
    return [...units]
      .map((unit) => ({ machine: machine.name, unit, seen: facts.units[unit] }))
      .filter(({ seen }) => !isUnitUnread(seen));
  });
}

export function unitFailure(inactive: InactiveUnit): Finding {
  return failing('services', describeUnit(inactive), [inactive.machine], { subject: inactive.unit });
}

/** `kubelet is failed on w1` */
function describeUnit({ machine, unit, seen }: InactiveUnit): string {
  const name = unit.replace(/\.service$/, '');
  if (seen?.crashes !== undefined) return `${name} keeps exiting on ${machine}`;
  return seen?.active
    ? `${name} would not start at the next boot of ${machine}`
    : `${name} is ${seen?.state ?? 'not installed'} on ${machine}`;
}

/** In starting order. */
function wantedServices({ spec, machine, facts }: MachineInput): readonly string[] {
  const own = expectedUnitsOn(spec, machine, facts);
  return [...diagnosisFor(spec).ownersUnits(facts), ...own].filter((unit) => unit.endsWith('.service'));
}

const brokenServices: SituationRule = onEachMachine((input) =>
  wantedServices(input).flatMap((unit, index, all): MachineFinding[] => {
    const seen = input.facts.units[unit];
    const isUp = (seen?.active || seen?.state === 'reloading') && seen.crashes === undefined;
    if (isUp || isUnitUnread(seen) || seen?.isQueued) return [];
    const kubeletAt = all.indexOf('kubelet.service');
    const layer = index === kubeletAt ? 'kubelet' : unit === 'containerd.service' ? 'runtime' : 'machine';
    // The kubelet does not need a service that starts after it.
    const isContained = kubeletAt >= 0 && index > kubeletAt;
    const machines = [input.machine.name];
    const covers = [
      ...broken('services', machines, unit),
      ...(unit === 'haproxy.service' ? broken('backends', machines) : []),
    ];
    const breaks = PURPOSES[unit] ?? (isContained ? undefined : 'etcd-members');
    return [{ isBelowEtcd: true, layer, isContained, breaks, covers, ...describeService(input, unit) }];
  }),
);

function describeService(input: MachineInput, unit: string): MachineFinding {
  const { spec, machine, facts } = input;
  const { state = 'inactive', crashes } = facts.units[unit] ?? {};
  const name = unit.replace(/\.service$/, '');
  if (state === 'inactive' || (state === 'deactivating' && crashes === undefined))
    return {
      isStopped: true,
      title: `${name} is stopped on ${machine.name}`,
      found: [`${unit} is ${state}`],
      ...diagnosisFor(spec).startUnits(machine.name, [unit]),
    };
  const component = componentsOn(spec, machine).find(({ units }) => units?.includes(unit));
  // The kubelet also exits if containerd runs without its CRI plugin.
  const needs = component === kubelet ? [...missingCredentials(input), ...damageTo(input, containerd)] : [];
  const damage = [...damageTo(input, component), ...needs];
  const isExiting = state !== 'failed' || crashes !== undefined;
  const start = diagnosisFor(spec).startUnits(machine.name, [unit]);
  const journal = showJournal(machine.name, unit);
  return {
    title: `${name} ${isExiting ? 'keeps exiting' : 'has failed'} on ${machine.name}`,
    found: [...damage, ...(component === undefined ? [] : usersFiles(input, name))],
    log: { unit },
    ...(damage.length > 0
      ? RESTORE_FILES
      : isExiting
        ? journal
        : { ...journal, does: `shows its log; to start it again: ${start.command}` }),
  };
}

/** Drop-ins and environment files, which `up` leaves alone. */
function usersFiles({ facts: { layout, files } }: MachineInput, name: string): readonly string[] {
  return layout.files
    .filter(({ path, namedBy }) => namedBy === `${name} unit` && files[WRITTEN_DIR + path] === undefined)
    .map(({ path }) => `${name} also reads ${path}, which quorate does not manage`);
}

/** The kubelet reports a runtime that hangs only after minutes. */
export const unresponsiveRuntimes: SituationRule = onEachMachine((input): MachineFinding[] => {
  const {
    observed,
    machine: { name },
    facts,
  } = input;
  const unit = 'containerd.service';
  const { active, activeSinceMs } = facts.units[unit] ?? {};
  if (
    facts.runtimeFault === undefined ||
    !active ||
    isRecent(observed, activeSinceMs) ||
    !wantedServices(input).includes(unit)
  )
    return [];
  const effect = { isBelowEtcd: true, fails: 'pod-starts', breaks: 'nodes' } as const;
  if (facts.runtimeFault === 'timeout') {
    const restart = repairWith(
      onMachine(name, 'systemctl', 'restart', unit),
      'restarts it; containers keep running. If it hangs again, check the load and the disk',
    );
    return [
      {
        layer: 'runtime',
        title: `containerd hangs on ${name}`,
        found: ['a request for its images timed out'],
        ...effect,
        ...restart,
      },
    ];
  }
  const damage = damageTo(input, containerd);
  return [
    {
      layer: 'runtime',
      title: `containerd runs on ${name}, but does not work`,
      found: ['a request for its images failed', ...damage],
      ...effect,
      log: { unit },
      ...(damage.length > 0 ? RESTORE_FILES : showJournal(name, unit)),
    },
  ];
});
