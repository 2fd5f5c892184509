// Words of scenarios become machines: the right ones, and the same ones for the same seed.
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { quorum } from '../../../../src/cluster/etcd/quorum.ts';
import type { RoleHolders } from '../../../../src/drills/planning/targets.ts';
import {
  chooseAllTargets,
  chooseTargets,
  createRandom,
  describeTarget,
} from '../../../../src/drills/planning/targets.ts';
import type { Target } from '../../../../src/drills/scenarios/scenario.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';

const roles: RoleHolders = {
  etcdLeader: 'cp2',
  vipHolder: 'cp1',
  leases: { 'kube-scheduler': 'cp3', 'kube-controller-manager': 'cp1' },
};
const zoned = makeSpec();
const spec = {
  ...zoned,
  machines: zoned.machines.map((machine, index) => ({ ...machine, zone: ['a', 'b', 'c'][index % 3] ?? 'a' })),
};
const choose = (target: Target, seed = 1, more: { named?: readonly string[] } = {}) =>
  chooseTargets(target, { spec, roles, random: createRandom(seed), ...more });

describe('targets', () => {
  it('finds who has a role', () => {
    expect(choose({ pick: 'leader', of: 'etcd' })).toEqual(['cp2']);
    expect(choose({ pick: 'leader', of: 'kube-scheduler' })).toEqual(['cp3']);
    expect(choose({ pick: 'vip-holder' })).toEqual(['cp1']);
  });

  it('never takes the leader for a follower, nor the holder for a backup', () => {
    for (let seed = 0; seed < 50; seed += 1) {
      expect(choose({ pick: 'follower', of: 'etcd' }, seed)).not.toContain('cp2');
      expect(choose({ pick: 'vip-backup' }, seed)).not.toContain('cp1');
    }
  });

  it('a minority leaves a quorum, and with the leader none, for every size', async () => {
    await fc.assert(
      fc.property(fc.constantFrom(3, 5, 7), fc.nat(), (controlPlanes, seed) => {
        const choice = { spec: makeSpec({ controlPlanes }), roles, random: createRandom(seed) };
        const faults: readonly { target: Target }[] = [
          { target: { pick: 'leader', of: 'etcd' } },
          { target: { pick: 'minority', of: 'etcd' } },
        ];
        const [leader = [], minority = []] = chooseAllTargets(faults, choice);
        expect(controlPlanes - minority.length).toBe(quorum(controlPlanes));
        expect(new Set([...leader, ...minority]).size).toBe(minority.length + 1);
      }),
    );
  });

  it('a majority leaves no quorum, for every size', async () => {
    await fc.assert(
      fc.property(fc.constantFrom(1, 3, 5, 7), fc.nat(), (controlPlanes, seed) => {
        const sized = makeSpec({ controlPlanes });
        const taken = chooseTargets(
          { pick: 'majority', of: 'etcd' },
          { spec: sized, roles, random: createRandom(seed) },
        );
        expect(controlPlanes - taken.length).toBeLessThan(quorum(controlPlanes));
      }),
    );
  });

  it('takes whole zones', () => {
    const hit = choose({ pick: 'zones', count: 1 });
    const zone = spec.machines.find(({ name }) => name === hit[0])?.zone;
    expect(hit).toEqual(spec.machines.filter((machine) => machine.zone === zone).map(({ name }) => name));
  });

  it('chooses the same targets for the same seed, and others for other seeds', () => {
    const one = (seed: number) => choose({ pick: 'one', of: 'control-plane' }, seed)[0];
    expect(one(7)).toBe(one(7));
    expect(new Set(Array.from({ length: 40 }, (_, seed) => one(seed))).size).toBe(3);
  });

  it('hits what the command line named, unless that is not what the scenario means', () => {
    expect(choose({ pick: 'one', of: 'control-plane' }, 1, { named: ['cp3'] })).toEqual(['cp3']);
    expect(choose({ pick: 'follower', of: 'etcd' }, 1, { named: ['cp3'] })).toEqual(['cp3']);
    const refused = (target: Target, name: string) => () => choose(target, 1, { named: [name] });
    expect(refused({ pick: 'follower', of: 'etcd' }, 'cp2')).toThrow('an etcd follower: cp2 leads now');
    expect(refused({ pick: 'vip-backup' }, 'cp1')).toThrow(
      'a machine that can take the virtual IP: cp1 holds the virtual IP now',
    );
  });

  it('reports when no machine matches', () => {
    const nobody = { spec, roles: { leases: {} }, random: createRandom(1) };
    expect(() => chooseTargets({ pick: 'leader', of: 'etcd' }, nobody)).toThrow(
      /the etcd leader: demo has no such machine now/,
    );
  });

  it('has words for every target', () => {
    expect(describeTarget({ pick: 'minority', of: 'etcd' })).toBe('less than half of the etcd members');
    expect(describeTarget({ pick: 'majority', of: 'etcd' })).toBe('more than half of the etcd members');
    expect(describeTarget({ pick: 'all', of: 'loadbalancer' })).toBe('all load balancers');
    expect(describeTarget({ pick: 'zones', count: 2 })).toBe('all machines of 2 zones');
  });
});
