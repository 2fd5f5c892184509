// A run in progress takes machines out of service. What fails there is listed with the run, and gets no advice.

import type { Situation, SituationId } from '../../cluster/findings/finding.ts';
import type { ConditionId } from '../../cluster/findings/needs.ts';
import type { ConditionProblem } from '../../cluster/findings/views.ts';
import { machineOf, machinesOf } from '../../cluster/findings/where.ts';
import type { Observation } from '../../cluster/observed.ts';
import { type KnownRun, liveRun } from '../../cluster/view/run.ts';
import { type ClusterSpec, controlPlanes, etcdMachines } from '../../spec/types.ts';
import type { Faults } from '../faults.ts';

/** No run causes these, and they can make it fail. */
const NEVER_OF_A_RUN: readonly SituationId[] = [
  'disk-stalled',
  'disk-slow',
  'link-faulty',
  'disk-nearly-full',
  'address-conflict',
];
/** Until a plan has reached all machines, they differ from cluster.yaml and from each other. */
const OF_A_PLAN: readonly SituationId[] = ['changed-by-hand', 'machines-disagree', 'no-pod-network', 'addon-broken'];
const OF_THE_CONTROL_PLANE: readonly SituationId[] = [
  'all-control-planes-lost',
  'quorum-lost-machines-down',
  'quorum-lost-for-good',
  'etcd-silent',
  'etcd-stuck-learner',
  'api-server-trouble',
  'load-balancer-trouble',
  'no-leader-elected',
];
/** These fail while the pods of add-ons move. */
const OF_MOVING_PODS: readonly ConditionId[] = ['addons', 'monitoring', 'dns-spread', 'metrics', 'scrapes'];
const MAX_MEANWHILE = 6;

export function withLiveRun(spec: ClusterSpec, observed: Observation, faults: Faults): Faults {
  const run = liveRun(observed);
  if (run === undefined) return { ...faults, run: observed.run };
  const isChanged = (names: readonly string[]) => names.length > 0 && names.every((one) => run.machines.includes(one));
  const isPlaneChanged = isChanged(stoppedPlanes(spec, observed));
  const isSituationOfRun = (one: Situation): boolean => {
    if (NEVER_OF_A_RUN.includes(one.id) && run.verb !== 'drill run') return false;
    if (run.isWhole || one.isOfRun || isChanged(machinesOf(one))) return true;
    if (run.hasPlan && OF_A_PLAN.includes(one.id) && (one.id !== 'addon-broken' || !machineOf(one))) return true;
    if (machinesOf(one).length > 0) return false;
    return OF_THE_CONTROL_PLANE.includes(one.id) ? isPlaneChanged : one.id === 'addon-broken' && movesPods(run);
  };
  const isProblemOfRun = ({ machines, condition }: ConditionProblem): boolean =>
    run.isWhole === true ||
    isChanged(machines) ||
    (machines.length === 0 && (isPlaneChanged || (OF_MOVING_PODS.includes(condition) && movesPods(run))));
  const { situations, unexplained, suspects, checks } = faults;
  const meanwhile = [
    ...situations.filter(isSituationOfRun).flatMap(effectsOf),
    ...unexplained.filter(isProblemOfRun).map(({ text }) => text),
  ];
  return {
    run: { ...run, meanwhile: abridged([...new Set(meanwhile)]) },
    situations: situations.filter((one) => !isSituationOfRun(one)),
    unexplained: unexplained.filter((one) => !isProblemOfRun(one)),
    suspects: suspects.filter(({ machine }) => !run.isWhole && !isChanged([machine])),
    checks,
  };
}

const movesPods = ({ hasPlan, machines }: KnownRun): boolean => hasPlan === true || machines.length > 0;

/** Titles such as "is lost" or "changed by hand" guess at a cause, so the evidence is shown instead. */
function effectsOf({ id, title, found }: Situation): readonly string[] {
  return id === 'no-cluster' ? [] : found.length > 0 ? found.slice(0, 2) : [title];
}

function abridged(lines: readonly string[]): readonly string[] {
  const rest = lines.length - MAX_MEANWHILE;
  return rest <= 0 ? lines : [...lines.slice(0, MAX_MEANWHILE), `${rest} more`];
}

/** The machines whose etcd member or API server does not run. */
function stoppedPlanes(spec: ClusterSpec, { machines }: Observation): readonly string[] {
  const without = (program: string) => (one: { readonly name: string }) =>
    machines[one.name]?.facts?.running.includes(program) ? [] : [one.name];
  return [...etcdMachines(spec).flatMap(without('etcd')), ...controlPlanes(spec).flatMap(without('kube-apiserver'))];
}
