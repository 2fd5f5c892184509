// systemd services that do not run: the runtime, the kubelet, and every other service in the catalogue.

import { componentsOn, expectedUnitsOn } from '../../../node/catalogue.ts';
import { containerd } from '../../../node/containerd/containerd.ts';
import { isUnitUnread } from '../../../node/facts/facts.ts';
import { kubelet } from '../../../node/kubelet/kubelet.ts';
import { NODE_BALANCER_UNIT } from '../../../node/load-balancers/node-balancer.ts';
import { WRITTEN_DIR } from '../../../node/paths.ts';
import { onMachine, repairWith } from '../../advice/next-step.ts';
import type { ConditionId } from '../../findings/condition.ts';
import { explainsOn, NEEDS_KUBELET, NEEDS_MEMBER } from '../../findings/explains.ts';
import type { SituationRule } from '../../findings/finding.ts';
import {
  damageTo,
  type MachineFinding,
  type MachineInput,
  onEachMachine,
  RESTORE_FILES,
  showJournal,
} from '../../findings/machine.ts';
import { isRecent } from '../../findings/starting.ts';
import { diagnosisFor } from '../diagnosis.ts';
import { missingCredentials } from './kubelet.ts';

/** What fails with the service of a load balancer. */
const BALANCER_CONDITIONS: Readonly<Record<string, readonly ConditionId[]>> = {
  'haproxy.service': ['backends', 'vip'],
  'nginx.service': ['vip'],
  'keepalived.service': ['vip'],
  [NODE_BALANCER_UNIT]: ['node-balancers'],
};

/** In starting order. */
function wantedServices({ spec, machine, facts }: MachineInput): readonly string[] {
  const own = expectedUnitsOn(spec, machine, facts);
  return [...diagnosisFor(spec).ownersUnits(facts), ...own].filter((unit) => unit.endsWith('.service'));
}

export const brokenServices: SituationRule = onEachMachine((input) =>
  wantedServices(input).flatMap((unit, index, all): MachineFinding[] => {
    const seen = input.facts.units[unit];
    const isUp = (seen?.active || seen?.state === 'reloading') && seen.crashes === undefined;
    if (isUp || isUnitUnread(seen) || seen?.isQueued) return [];
    const kubeletAt = all.indexOf('kubelet.service');
    const layer = index === kubeletAt ? 'kubelet' : unit === 'containerd.service' ? 'runtime' : 'machine';
    // The kubelet does not need a service that starts after it.
    const isContained = kubeletAt >= 0 && index > kubeletAt;
    const machines = [input.machine.name];
    const dependents = BALANCER_CONDITIONS[unit] ?? (isContained ? [] : NEEDS_MEMBER);
    const explains = [...explainsOn(machines, ['services'], unit), ...explainsOn(machines, dependents)];
    return [{ layer, isContained, explains, ...describeService(input, unit) }];
  }),
);

function describeService(input: MachineInput, unit: string): Omit<MachineFinding, 'explains'> {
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
  const explains = explainsOn([name], ['pod-starts', ...NEEDS_KUBELET]);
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
        explains,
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
      explains,
      log: { unit },
      ...(damage.length > 0 ? RESTORE_FILES : showJournal(name, unit)),
    },
  ];
});
