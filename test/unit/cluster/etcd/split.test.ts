// When etcd counts as split, and what commands do then.

import { describe, expect, it } from 'vitest';
import { makePlan } from '../../../../src/change/engine/plan.ts';
import { chosenSide, recoveryOf } from '../../../../src/change/recovery/recover-split.ts';
import { PHASES } from '../../../../src/change/up/phases.ts';
import { findSplitSides, splitSides } from '../../../../src/cluster/etcd/split.ts';
import type { SplitSide } from '../../../../src/cluster/etcd/types.ts';
import { situationsOf } from '../../../../src/diagnosis/situations.ts';
import { controlPlanes } from '../../../../src/spec/types.ts';
import { healthyCluster, type Seen } from '../../../helpers/observed.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';

const spec = makeSpec();
const healthy = await healthyCluster(spec);
const served = controlPlanes(spec);
const recorded = served.map(({ address }) => address);
const ALL = ['cp1', 'cp2', 'cp3'];

const REFOUNDED: SplitSide = { machines: ['cp1'], members: ['cp1'], leaderId: 'a0', revision: 210, recorded: [] };
const REAL: SplitSide = { machines: ['cp2', 'cp3'], members: ALL, leaderId: 'a1', revision: 9000, recorded };

/** As cp1 tells it. */
function splitInto(...split: readonly SplitSide[]): Seen {
  return { ...healthy, etcd: { members: healthy.etcd?.members.slice(0, 1) ?? [], alarms: [], split } };
}

const advice = (observed: Seen) => situationsOf(spec, observed).map(({ id, command }) => [id, command]);

describe('etcd counts as split', () => {
  it('if two sides have a leader', () => {
    expect(findSplitSides([REFOUNDED, REAL], served)).toEqual([REFOUNDED, REAL]);
  });

  it('if one member leads alone and has no record of the others, which are down', () => {
    const down = { machines: ['cp2', 'cp3'], members: [] };
    for (const addresses of [[], recorded.slice(0, 1), undefined]) {
      const alone = { ...REFOUNDED, recorded: addresses };
      expect(findSplitSides([alone], served)).toEqual([alone, down]);
    }
  });

  it('except when members were removed by hand', () => {
    const removed = { machines: ['cp2', 'cp3'], members: ALL };
    expect(findSplitSides([{ ...REFOUNDED, recorded }, removed], served)).toBeUndefined();
  });

  it('except when a member is cut off, or has not seen the last change of members', () => {
    const behind = { machines: ['cp1'], members: ['cp1', 'cp2'], recorded };
    expect(findSplitSides([behind, REAL], served)).toBeUndefined();
    expect(findSplitSides([{ ...behind, leaderId: REAL.leaderId }, REAL], served)).toBeUndefined();
  });
});

describe('etcd counts as started over', () => {
  const kube = healthy.kube ?? expect.fail();

  it('if the cluster has served, and none of its objects is left', () => {
    const empty = { ...healthy, kube: { ...kube, record: undefined, addons: {} } };
    expect(advice(empty)).toEqual([['etcd-split', 'quorate recover split --discard cp1,cp2,cp3']]);
    expect(() => makePlan(spec, empty, PHASES)).toThrow('etcd has started over');
  });

  it('except when only the cluster record was deleted', () => {
    expect(splitSides({ ...healthy, kube: { ...kube, record: undefined } })).toBeUndefined();
  });
});

describe('in a split cluster', () => {
  it('no plan is made', () => {
    expect(() => makePlan(spec, splitInto(REFOUNDED, REAL), PHASES)).toThrow(
      expect.objectContaining({ code: 'ETCD_SPLIT' }),
    );
  });

  it('recover gives up the side that started without data, and nothing else', () => {
    expect(advice(splitInto(REFOUNDED, REAL))).toEqual([['etcd-split', 'quorate recover split --discard cp1']]);
  });

  it('recover leaves the choice to the operator if both sides have data', () => {
    const observed = splitInto({ ...REFOUNDED, recorded }, REAL);
    expect(advice(observed)).toEqual([['etcd-split', 'quorate recover split --discard MACHINES']]);
  });

  it('recover split keeps the only side with data, and takes no part of a side', () => {
    const sides = [REFOUNDED, REAL];
    expect(chosenSide(sides, ['cp1'])).toBe(REFOUNDED);
    expect(() => chosenSide(sides, ['cp3', 'cp2'])).toThrow("no other side has the cluster's data");
    expect(() => chosenSide(sides, ['cp2'])).toThrow('all machines of one side');
    expect(() => chosenSide(undefined, ['cp1'])).toThrow('etcd is not split');
  });

  it('recover split discards no side with workloads while the other has no leader', () => {
    const leaderless = { ...REAL, leaderId: undefined };
    expect(() => recoveryOf([{ ...REFOUNDED, recorded }, leaderless], ['cp1'])).toThrow('has a leader');
    expect(recoveryOf([REFOUNDED, leaderless], ['cp1']).mark).toBeUndefined();
  });
});
