import { describe, expect, it } from 'vitest';
import { checkRoles } from '../../../../src/drills/checkers/roles.ts';
import type { HistoryRecord } from '../../../../src/drills/history/history.ts';
import type { FaultCall, Target } from '../../../../src/drills/scenarios/scenario.ts';
import { fault, history, lease, state } from '../../../helpers/drills/build.ts';

const call = (target: Target): FaultCall => ({ fault: 'process-signal', target, atMs: 0 });
const check = (target: Target, ...records: readonly HistoryRecord[]) => checkRoles(history(...records), [call(target)]);
const hit = (machine: string, t = 1000, id = 'kill-1') => fault(t, 'injecting', [machine], id);
const LEADER: Target = { pick: 'leader', of: 'etcd' };
const SCHEDULER: Target = { pick: 'leader', of: 'kube-scheduler' };

/** cp2 has every role. */
const roles = [
  ...['cp1', 'cp2', 'cp3'].map((member) => state(0, 'etcd-leader', member, 'cp2')),
  ...['cp1', 'cp2', 'cp3'].map((machine) => state(0, 'vip', machine, machine === 'cp2' ? 'yes' : 'no')),
  lease(0, { holder: 'cp2_70d0' }),
  lease(0, { holder: 'cp1_70d0' }, 'kube-controller-manager'),
];

describe('a target that was chosen by a role', () => {
  it.each<[string, Target, string]>([
    ['the leader of etcd', LEADER, 'the etcd leader'],
    ['the holder of a lease', SCHEDULER, 'the leading kube-scheduler'],
    ['the holder of the virtual IP', { pick: 'vip-holder' }, 'the machine with the virtual IP'],
  ])('must have had the role, or the verdict is unknown: %s', (_name, target, words) => {
    expect(check(target, ...roles, hit('cp2'))).toMatchObject([{ verdict: 'pass', counts: { targets: 1 } }]);
    expect(check(target, ...roles, hit('cp1'))).toMatchObject([
      { verdict: 'unknown', detail: `cp1 was targeted as ${words}, but cp2 had that role at 1.000 s` },
    ]);
  });

  it.each<Target>([{ pick: 'follower', of: 'etcd' }, { pick: 'vip-backup' }])(
    'did not have the role: $pick',
    (target) => {
      expect(check(target, ...roles, hit('cp1'))).toMatchObject([{ verdict: 'pass' }]);
      expect(check(target, ...roles, hit('cp2'))).toMatchObject([{ verdict: 'unknown' }]);
    },
  );

  it('may lose the role through this fault or an earlier fault of the scenario', () => {
    const moved = state(1500, 'etcd-leader', 'cp1', 'cp3');
    const records = [...roles, hit('cp2'), moved, hit('cp2', 2000, 'kill-2')];
    expect(checkRoles(history(...records), [call(LEADER), call(LEADER)])).toMatchObject([
      { verdict: 'pass', counts: { targets: 2 } },
    ]);
  });
});

it('nothing is claimed where nobody saw who had the role, or the target was chosen otherwise', () => {
  expect(check(LEADER, hit('cp2'))).toEqual([]);
  expect(check({ pick: 'one', of: 'etcd' }, ...roles, hit('cp2'))).toEqual([]);
  expect(check(LEADER, ...roles)).toEqual([]);
});
