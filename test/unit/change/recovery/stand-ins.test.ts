// Stand-ins for lost members must never be a majority by themselves.
import { describe, expect, it } from 'vitest';
import { removalOrder, standInsFor } from '../../../../src/change/recovery/stand-ins.ts';
import { quorum } from '../../../../src/cluster/etcd/quorum.ts';
import type { SurvivingMember } from '../../../../src/cluster/etcd/survivors.ts';

function membersOf(count: number): SurvivingMember[] {
  return Array.from({ length: count }, (_, index) => ({
    id: `a${index}`,
    name: `cp${index + 1}`,
    peerURLs: [`https://10.0.0.${11 + index}:2380`],
    isLearner: false,
  }));
}

describe('stand-ins', () => {
  it('make a majority together with what is left, and none by themselves', () => {
    for (const count of [1, 3, 5, 7]) {
      for (let left = 1; left <= count; left++) {
        const members = membersOf(count);
        const standIns = standInsFor(members, members.slice(left));
        expect(standIns.length + left).toBeGreaterThanOrEqual(quorum(count));
        // Empty logs must need a vote of somebody who has data.
        expect(standIns.length).toBeLessThan(quorum(count));
      }
    }
  });

  it('are none while a quorum is left', () => {
    const members = membersOf(3);
    expect(standInsFor(members, members.slice(2))).toEqual([]);
  });

  it('do not stand in for learners, nor for members that have never started', () => {
    const [first, second, third] = membersOf(3) as [SurvivingMember, SurvivingMember, SurvivingMember];
    const members = [first, { ...second, isLearner: true }, third];
    expect(standInsFor(members, [{ ...second, isLearner: true }, third]).map(({ member }) => member.name)).toEqual([
      'cp3',
    ]);
    expect(
      standInsFor([first, { ...second, name: '' }, third], [{ ...second, name: '' }, third]).map(
        ({ member }) => member.name,
      ),
    ).toEqual(['cp3']);
  });

  it('have ports of their own', () => {
    const members = membersOf(7);
    const ports = standInsFor(members, members.slice(1)).flatMap(({ peerPort, clientPort }) => [peerPort, clientPort]);
    expect(new Set(ports).size).toBe(ports.length);
    expect(ports).toHaveLength(6);
  });
});

describe('the order of removal', () => {
  it('never leaves stand-ins a majority, and takes everyone', () => {
    for (const count of [3, 5, 7]) {
      for (let left = 1; left < quorum(count); left++) {
        const members = membersOf(count);
        const lost = members.slice(left);
        const standIns = standInsFor(members, lost).map(({ member }) => member);
        const order = removalOrder(members, lost, standIns);
        expect(order.map(({ id }) => id).sort()).toEqual(lost.map(({ id }) => id).sort());
        let voters = count;
        const alive = new Set(standIns.map(({ id }) => id));
        for (const { id } of order) {
          // Who is up has to be a majority to agree to it, and stand-ins alone never are one, before and after.
          expect(left + alive.size).toBeGreaterThanOrEqual(quorum(voters));
          alive.delete(id);
          voters -= 1;
          expect(alive.size).toBeLessThan(quorum(voters));
        }
      }
    }
  });
});
