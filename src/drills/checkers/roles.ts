// A role can move between the choice of a target and the fault. Then the drill has hit the wrong machine.
import { machineOfHolder } from '../../cluster/kube/elections.ts';
import type { History } from '../history/history.ts';
import type { CheckResult } from '../judging/report-model.ts';
import { faultSpans, leaseHolder, mostFrequent, statesBefore } from '../judging/signs.ts';
import { describeTarget } from '../planning/targets.ts';
import type { FaultCall, Target } from '../scenarios/scenario.ts';
import { pluralize, seconds, toCheckResult } from './evidence.ts';

/**
 * Looks at the moment before the first fault, because that one may move the roles of later targets on purpose. No
 * result if no target was chosen by a role, or its holder was not seen.
 */
export function checkRoles(history: History, calls: readonly FaultCall[]): readonly CheckResult[] {
  const spans = faultSpans(history);
  const begin = Math.min(...spans.map(({ injectingMs }) => injectingMs));
  const judged = calls.flatMap(({ target }, index) => {
    const span = spans.find(({ id }) => id.endsWith(`-${index + 1}`));
    const holders = holdersBefore(history, target, begin);
    if (span === undefined || holders.length === 0) return [];
    const isByRole = target.pick === 'leader' || target.pick === 'vip-holder';
    return span.targets.map((name) => ({ name, target, holders, isMet: holders.includes(name) === isByRole }));
  });
  if (judged.length === 0) return [];
  const wrong = judged.find(({ isMet }) => !isMet);
  const doubt =
    wrong &&
    `${wrong.name} was targeted as ${describeTarget(wrong.target)}, but ${wrong.holders.join(' and ')} had that role at ${seconds(begin)}`;
  const detail = `${pluralize(judged.length, 'target')}, with the intended role`;
  return [toCheckResult('roles', { counts: { targets: judged.length }, doubt, detail })];
}

/** Machines with the role that a target is chosen by. Empty if it is chosen otherwise, or was not seen. */
function holdersBefore(history: History, target: Target, t: number): readonly string[] {
  if (target.pick === 'vip-holder' || target.pick === 'vip-backup') {
    return [...statesBefore(history, 'vip', t)].flatMap(([machine, has]) => (has === 'yes' ? [machine] : []));
  }
  if (target.pick !== 'leader' && target.pick !== 'follower') return [];
  const holder =
    target.of === 'etcd'
      ? mostFrequent([...statesBefore(history, 'etcd-leader', t).values()])
      : leaseHolderBefore(history, target.of, t);
  return holder === undefined || holder === '' ? [] : [holder];
}

function leaseHolderBefore({ states }: History, lease: string, t: number): string | undefined {
  const last = states.findLast((record) => record.what === 'lease' && record.subject === lease && record.t < t);
  return last && machineOfHolder(leaseHolder(last));
}
