// What is looked for in a cluster that quorate built, and in one of kubeadm.

import { inactiveUnitsOn } from '../../node/catalogue.ts';
import type { MachineFacts } from '../../node/facts/facts.ts';
import { ETCD_MANIFEST } from '../../node/paths.ts';
import { byBackend } from '../../spec/owners.ts';
import type { ClusterSpec, MachineSpec } from '../../spec/types.ts';
import { type NextStep, repairWithUp } from '../advice/next-step.ts';
import type { Finding, SituationRule } from '../findings/finding.ts';
import { unreadHostFiles } from '../named-files/notes.ts';
import type { Observation } from '../observed.ts';
import { adoptedNotes } from './adopted-notes.ts';
import { overridingDropIns } from './machines/drop-ins.ts';
import { foreignHosts, ownersDrift, ownersUnits, startOwnersMembers, startUnits } from './owners-parts.ts';

interface Diagnosis {
  readonly foreignHosts: SituationRule;
  readonly ownersDrift: SituationRule;
  ownersUnits(facts: MachineFacts): readonly string[];
  isMemberStopped(spec: ClusterSpec, machine: MachineSpec, facts: MachineFacts): boolean;
  startMembers(observed: Observation, machines: readonly string[]): NextStep;
  startUnits(machine: string, units: readonly string[]): NextStep;
  healthNotes(spec: ClusterSpec, observed: Observation): readonly Finding[];
  planNotes(spec: ClusterSpec, observed: Observation): readonly Finding[];
}

export const diagnosisFor = byBackend<Diagnosis>({
  own: {
    foreignHosts: () => [],
    ownersDrift: () => [],
    ownersUnits: () => [],
    isMemberStopped: (spec, machine, facts) =>
      inactiveUnitsOn(spec, machine, facts).length > 0 ||
      (machine.role === 'control-plane' && facts.files[ETCD_MANIFEST] === undefined),
    startMembers: () => repairWithUp('restores the files of etcd, and starts stopped services'),
    startUnits: () => repairWithUp('enables and starts it'),
    healthNotes: () => [],
    planNotes: (spec, observed) => [...overridingDropIns(spec, observed), ...unreadHostFiles(spec, observed.hostFiles)],
  },
  kubeadm: {
    foreignHosts,
    ownersDrift,
    ownersUnits,
    isMemberStopped: (_spec, _machine, facts) =>
      facts.layout.member === undefined || ownersUnits(facts).some((unit) => !facts.units[unit]?.active),
    startMembers: startOwnersMembers,
    startUnits,
    healthNotes: adoptedNotes,
    planNotes: adoptedNotes,
  },
});
