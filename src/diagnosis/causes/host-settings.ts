// Turns a setting of machines that explains symptoms into one finding, with one fix for all machines that have it.

import { onMachines, repairWith } from '../../cluster/advice/next-step.ts';
import { broken, type Situation } from '../../cluster/findings/finding.ts';
import { isAbove } from '../../cluster/findings/layers.ts';
import type { ConditionId } from '../../cluster/findings/needs.ts';
import type { ConditionProblem } from '../../cluster/findings/views.ts';
import { machinesOf, rolesOf } from '../../cluster/findings/where.ts';
import { abbreviateNames } from '../../core/text.ts';
import type { ClusterSpec, MachineSpec } from '../../spec/types.ts';
import { isSymptom, symptomsOf } from '../advice/suspects.ts';
import type { Cause } from '../fold.ts';
import { byStrength, type HostCause, hostCauses, podStoppers } from '../peers/causes.ts';
import type { Profile } from '../peers/compare.ts';
import { isProfile, type ProfileReading, peersOf } from '../peers/gather.ts';

export interface FoundCause extends HostCause {
  readonly machine: string;
}

/** What the settings of the machines say. */
export interface Hosts {
  /** The most likely first. */
  causesOf(symptom: Situation): readonly FoundCause[];
  /** The machines that have the same fault, also those that show no symptom. */
  sharing(cause: FoundCause, symptom: Situation): readonly string[];
  readonly podStoppers: readonly FoundCause[];
}

export const NO_HOSTS: Hosts = { causesOf: () => [], sharing: () => [], podStoppers: [] };

const fixOf = ({ fix }: HostCause): string => fix?.argv.join('\0') ?? '';

/** Pure. */
export function hostsOf(
  spec: ClusterSpec,
  profiles: ReadonlyMap<string, ProfileReading>,
  healthy: readonly MachineSpec[],
): Hosts {
  const on = (names: readonly string[], find: (own: Profile, peers: readonly Profile[]) => readonly HostCause[]) =>
    spec.machines.flatMap((machine): readonly FoundCause[] => {
      const own = names.includes(machine.name) ? profiles.get(machine.name) : undefined;
      if (!isProfile(own)) return [];
      const peers = peersOf(machine, healthy).map(({ name }) => profiles.get(name));
      return find(own, peers.filter(isProfile)).map((cause) => ({ ...cause, machine: machine.name }));
    });
  const all = [...profiles.keys()];
  const causesOn = (names: readonly string[], symptom: Situation) =>
    on(names, (own, peers) => hostCauses(own, peers, symptomsOf([symptom])));
  return {
    causesOf: (symptom) => {
      const names = machinesOf(symptom);
      if (names.length === 0) return causesOn(all, symptom).filter(({ isFault, isNamed }) => isFault && isNamed);
      return causesOn(names, symptom).toSorted(byStrength);
    },
    sharing: (cause, symptom) =>
      causesOn(cause.isFault ? all : machinesOf(symptom), symptom).flatMap((one) =>
        fixOf(one) === fixOf(cause) ? one.machine : [],
      ),
    podStoppers: on(all, podStoppers),
  };
}

interface Explained {
  readonly situation: Situation;
  readonly cause?: FoundCause;
}

export interface SettingCause extends Cause {
  readonly setting: FoundCause;
}

/** Pure. */
export function hostSettings(
  cases: readonly Explained[],
  problems: readonly ConditionProblem[],
  hosts: Hosts,
): readonly SettingCause[] {
  const fixable = [...cases, ...ofProblems(problems, hosts)].filter(({ cause }) => cause?.fix !== undefined);
  const unseen = hosts.podStoppers.filter(
    (one) => !cases.some(({ cause }) => cause?.machine === one.machine && cause.text === one.text),
  );
  const explained = [...fixable, ...unseen.map((cause) => ({ situation: stoppedPods(cause), cause }))];
  const groups = [
    ...Map.groupBy(explained as Required<Explained>[], ({ cause }) => fixOf(cause) || cause.text).values(),
  ];
  const own = groups.map((group) => causeOf(group, hosts));
  const restated = fixable.map(({ situation }) => situation);
  const open = cases.map(({ situation }) => situation).filter((one) => isSymptom(one) && !restated.includes(one));
  return own.map((cause) => ({
    ...cause,
    symptoms: [
      ...(cause.symptoms ?? []),
      ...open.filter((one) => own.find(({ finding }) => explains(finding, one)) === cause),
    ],
    // The setting is printed before symptoms and before the advice to reboot or repair a node, which it may explain.
    precedes: (one) => isSymptom(one) || restated.includes(one) || one.remedy !== undefined,
  }));
}

const OF_NETWORK: readonly ConditionId[] = [
  'kubelets',
  'pod-network',
  'service-access',
  'failover',
  'backends',
  'node-balancers',
  'endpoint',
];

/** Problems that no rule explains, on a machine with a setting that does. */
function ofProblems(problems: readonly ConditionProblem[], hosts: Hosts): readonly Explained[] {
  return problems.flatMap(({ condition, title, text, machines }) => {
    const isNetwork = OF_NETWORK.includes(condition);
    const situation: Situation = {
      ...INSPECT,
      id: isNetwork ? 'node-cut-off' : 'node-broken',
      title: `the check "${title}" fails`,
      found: [text],
      where: machines,
      fails: condition,
    };
    const cause = machines.length > 0 ? hosts.causesOf(situation)[0] : undefined;
    return cause && (cause.isNamed || isNetwork) ? { situation, cause } : [];
  });
}

const INSPECT = { kind: 'inspect', command: 'quorate doctor', does: 'shows what the machine needs' } as const;

function stoppedPods({ machine, strandsPods }: FoundCause): Situation {
  const found = [`${strandsPods ? 'older' : 'running'} pods are not affected`];
  const title = strandsPods ? `other nodes do not reach new pods on ${machine}` : `${machine} cannot start pods`;
  return { ...INSPECT, id: 'node-broken', title, found, where: machine, breaks: 'pod-starts' };
}

function causeOf(group: readonly Required<Explained>[], hosts: Hosts): SettingCause {
  const [{ situation, cause }, ...more] = group as [Required<Explained>, ...Required<Explained>[]];
  const machines = [...new Set([...hosts.sharing(cause, situation), ...group.map((one) => one.cause.machine)])];
  const { seenOn, targets } = rolesOf(situation);
  const isSame = machines.length === 1 && machinesOf(situation).join() === cause.machine;
  const where = isSame ? '' : `on ${abbreviateNames(machines)}, `;
  const finding: Situation = {
    ...situation,
    where: {
      ...(machines.length === 1 ? { machine: cause.machine } : { machines }),
      seenOn,
      ...(targets && { targets }),
    },
    title: `${situation.title}: ${where}${cause.text}`,
    place: cause.place,
    ...(cause.fix && repairWith(onMachines(machines, ...cause.fix.argv), cause.fix.does)),
  };
  // A node with a broken network may run CoreDNS, so Services can fail on every other node too.
  const reach = symptomsOf([situation]).isNetwork ? broken('service-access') : [];
  return {
    finding: { ...finding, covers: [situation, ...reach] },
    replaces: [situation],
    symptoms: more.map((one) => one.situation),
    setting: cause,
  };
}

function explains(finding: Situation, symptom: Situation): boolean {
  const [own, others] = [machinesOf(finding), machinesOf(symptom)];
  if (others.length > 0 && others.every((name) => own.includes(name))) return true;
  return finding.id === 'node-cut-off' && isAbove(symptom, 'pod-network');
}
