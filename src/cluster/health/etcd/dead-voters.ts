// Voters whose machine is gone. `status` and `diagnose` give the same account of them.

import { count } from '../../../core/terminal/format.ts';
import type { ClusterSpec } from '../../../spec/types.ts';
import { ifManaged } from '../../advice/advice.ts';
import { peerAddress } from '../../etcd/members.ts';
import { quorum } from '../../etcd/quorum.ts';
import type { Situation } from '../../findings/finding.ts';
import type { Observation } from '../../observed.ts';
import { evidenceOf } from '../../view/evidence.ts';
import { clusterView, type MemberView } from '../../view/view.ts';

export interface Voter {
  readonly name: string;
  readonly address: string;
  readonly isUp: boolean;
  readonly hasMachine: boolean;
}

/** Removal comes before any new member, which would raise the quorum further. Pure. */
export function deadVoters(voters: readonly Voter[]): Situation[] {
  const spare = Math.max(0, voters.filter(({ isUp }) => isUp).length - quorum(voters.length));
  const survives = spare === 0 ? 'no further failure' : count(spare, 'more failure');
  return voters
    .filter(({ isUp, hasMachine }) => !isUp && !hasMachine)
    .map(({ name, address }) => ({
      id: 'etcd-member-lost',
      title: `etcd member ${name} (${address}) is gone and still counts as a voter, so etcd survives ${survives}`,
      found: ['it does not respond, and is no machine of the cluster'],
      breaks: 'etcd-members',
      subject: name,
      kind: 'repair',
      does: 'removes the member, which lowers the quorum',
      command: `quorate etcd member remove ${name}`,
    }));
}

export function observedDeadVoters(spec: ClusterSpec, observed: Observation): Situation[] {
  const voters = clusterView(spec, observed).members.filter(({ isLearner }) => !isLearner);
  const isGone = (member: MemberView) => evidenceOf(spec, observed, { what: 'unlisted-member', member }) !== undefined;
  return deadVoters(voters.map((one) => ({ ...one, address: peerAddress(one), hasMachine: !isGone(one) }))).map(
    (situation) => ({ ...situation, ...ifManaged(spec, 'etcd', situation) }),
  );
}
