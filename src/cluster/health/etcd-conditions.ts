// The conditions of a healthy etcd cluster.
import { isPresent } from '../../core/reading.ts';
import { count } from '../../core/terminal/format.ts';
import { etcdMachines } from '../../spec/types.ts';
import { describeSide, splitSides, splitTitle } from '../etcd/split.ts';
import {
  type Condition,
  type ConditionResult,
  expectNoProblems,
  failed,
  failedWith,
  ok,
  type Problem,
  problemOn,
  unknown,
} from '../findings/condition.ts';
import { clusterView, type MemberView } from '../view/view.ts';

export const noSplitBrain: Condition = {
  id: 'etcd-history',
  title: 'etcd has one history',
  check: (_spec, observed) => {
    const sides = splitSides(observed);
    if (sides !== undefined)
      return failed(
        `${splitTitle(sides)}: ${sides.map(describeSide).join(' | ')}`,
        sides.flatMap(({ machines }) => machines),
      );
    return isPresent(observed.etcd) ? ok('no member disagrees') : unknown('no etcd member responds');
  },
};

const QUORUM = 'quorum';
const noQuorum = (text: string): ConditionResult => failedWith([{ text, machines: [], subject: QUORUM }]);
export const isLostQuorum = ({ subject }: Problem): boolean => subject === QUORUM;

export const etcdQuorum: Condition = {
  id: 'etcd-quorum',
  title: 'etcd has a quorum',
  check: (spec, observed) => {
    if (!isPresent(observed.etcd)) return noQuorum('no etcd member answers');
    const { voters, up, needed, survives } = clusterView(spec, observed).quorum;
    const text = `${up} of ${voters} voters up, ${needed} needed`;
    return survives < 0 ? noQuorum(text) : ok(text);
  },
};

/** A member without a machine in cluster.yaml is known by its name alone. */
function memberProblem({ name, machine }: MemberView, text: string): Problem {
  return machine === undefined ? { text, machines: [], subject: name } : problemOn(machine.name, text);
}

function problemsOfMember(member: MemberView): readonly Problem[] {
  const { name, isLearner, status } = member;
  const errors = (status?.errors ?? []).map((error): Problem => {
    // Every member repeats the alarms of all members: `memberID:1 alarm:NOSPACE`.
    const alarm = /alarm: ?(\w+)/.exec(error)?.[1];
    return { ...memberProblem(member, `${name}: ${error}`), ...(alarm !== undefined && { subject: alarm }) };
  });
  return [
    ...(status === undefined ? [memberProblem(member, `${name} does not answer`)] : []),
    ...(isLearner ? [memberProblem(member, `${name} is a learner`)] : []),
    ...errors,
  ];
}

export const etcdMembers: Condition = {
  id: 'etcd-members',
  title: 'every etcd member is a healthy voter',
  check: (spec, observed) => {
    if (!isPresent(observed.etcd)) return noQuorum('no etcd member answers');
    const { members, alarms, machine } = clusterView(spec, observed);
    const problems = [
      ...etcdMachines(spec).flatMap(({ name }) =>
        machine(name).member ? [] : problemOn(name, `${name} is not an etcd member`),
      ),
      ...members.flatMap(problemsOfMember),
      ...alarms.map(
        ({ alarm, memberId, member }): Problem => ({
          text: `alarm ${alarm} on ${member ?? `member ${memberId}`}`,
          machines: members.flatMap((one) => (one.id === memberId && one.machine ? one.machine.name : [])),
          subject: alarm,
        }),
      ),
    ];
    return expectNoProblems(problems, count(members.length, 'member'));
  },
};

export const etcdLeader: Condition = {
  id: 'etcd-leader',
  title: 'etcd members agree on the leader',
  check: (spec, observed) => {
    if (!isPresent(observed.etcd)) return noQuorum('no etcd member answers');
    const { members, leader } = clusterView(spec, observed);
    if (leader === undefined) return noQuorum('etcd has no leader');
    const others = members.filter(({ status, follows }) => status !== undefined && follows !== leader.id);
    if (others.length === 0) return ok(leader.name);
    const texts = others.map(
      ({ name, follows }) => `${name} ${follows ? 'follows a different leader' : 'knows no leader'}`,
    );
    const machines = others.flatMap(({ machine }) => machine?.name ?? []);
    return failed(`${leader.name} leads; ${texts.join(', ')}`, machines);
  },
};
