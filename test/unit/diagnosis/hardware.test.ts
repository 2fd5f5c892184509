import { describe, expect, it } from 'vitest';
import { resultOf } from '../../../src/cluster/findings/condition.ts';
import type { Situation } from '../../../src/cluster/findings/finding.ts';
import { oneVipHolder } from '../../../src/cluster/health/endpoint/endpoint.ts';
import { disksTakeWrites } from '../../../src/cluster/health/hardware/disks.ts';
import { parsePings } from '../../../src/cluster/machines/links.ts';
import type { Observation } from '../../../src/cluster/observed.ts';
import { hardwareCauses } from '../../../src/diagnosis/causes/hardware.ts';
import { fold } from '../../../src/diagnosis/fold.ts';
import { situationsOf } from '../../../src/diagnosis/situations.ts';
import { withLatency, withLoss, withStall } from '../../helpers/machines/hardware.ts';
import { API_DOWN, healthyCluster } from '../../helpers/observed.ts';
import { makeSpec } from '../../helpers/spec/spec.ts';
import { withDead, withFacts } from '../change/up/scenario.ts';

const spec = makeSpec();
const names = spec.machines.map(({ name }) => name);
const unprobed = await healthyCluster(spec);
const healthy = names.reduce(withLatency(2), unprobed);
const idsOf = (seen: Observation) => situationsOf(spec, seen).map(({ id }) => id);

describe('a stalled disk', () => {
  const hung = withStall('hung')(healthy, 'w1');

  it('is the only finding, and fails health', () => {
    expect(situationsOf(spec, hung)).toMatchObject([
      {
        title: 'a disk of w1 hangs, and has taken no write for 45.0 s',
        consequences: ['w1 is unreachable from this host'],
        command: 'quorate node fence w1 --confirm w1',
        does: expect.stringMatching(/^first cut the power/),
      },
    ]);
    const states = [hung, healthy, unprobed].map((seen) => resultOf(disksTakeWrites, spec, seen).state);
    expect(states).toEqual(['failed', 'ok', 'not-applicable']);
  });

  it('needs no person where quorate can cut the power', () => {
    expect(situationsOf({ ...spec, powerOffCommand: ['off'] }, hung)[0]?.command).toBe('quorate node fence w1');
  });

  it('gets no power cut while it is frozen for a snapshot', () => {
    const commandAfter = (stalledMs: number) =>
      situationsOf(spec, withStall('frozen', stalledMs)(healthy, 'w1'))[0]?.command;
    expect([45_000, 300_000].map(commandAfter)).toEqual([
      'quorate health --wait',
      'quorate node fence w1 --confirm w1',
    ]);
  });

  it('is not fenced on several machines, or where etcd needs the vote', () => {
    for (const seen of [withStall('hung')(hung, 'w2'), withStall('failing')(withDead(healthy, 'cp3'), 'cp2')])
      expect(situationsOf(spec, seen)[0]).toMatchObject({ id: 'disk-stalled', kind: 'inspect' });
  });

  it('can hide the holder of the virtual IP', () => {
    const { detail } = resultOf(oneVipHolder, spec, { ...withStall('hung')(healthy, 'cp1'), vipHolders: [] });
    expect(detail).toContain('responds, but no reachable machine holds it');
  });

  it('comes after a lost quorum', () => {
    const seen = { ...['cp2', 'cp3'].reduce(withStall('hung'), healthy), etcd: undefined, kube: API_DOWN };
    expect(idsOf(seen)).toEqual([expect.stringMatching(/^quorum-lost/), 'disk-stalled', 'disk-stalled']);
  });
});

it('a slow disk is blamed only if the others are much faster', () => {
  expect(situationsOf(spec, withLatency(400)(healthy, 'cp2'))).toMatchObject([
    { title: 'a disk of cp2 is slow: a synced write takes 400 ms', command: 'quorate machine stop cp2' },
  ]);
  expect(idsOf(withLatency(900)(names.reduce(withLatency(300), healthy), 'cp2'))).toEqual([]);
});

it('a machine that has not got the probe yet needs no repair', () => {
  const without = <T>(all: Readonly<Record<string, T>>) =>
    Object.fromEntries(Object.entries(all).filter(([name]) => !name.includes('hardware-probe')));
  const seen = withFacts(unprobed, 'cp1', ({ files, units }) => ({ files: without(files), units: without(units) }));
  expect(idsOf(seen)).toEqual([]);
});

describe('a link', () => {
  it.each([
    ['cp1', 'quorate machine stop cp1'],
    ['w1', 'quorate node drain w1'],
  ])('that loses packets is blamed on %s alone', (name, command) => {
    const title = `the link of ${name} loses packets: 35 % of pings get no reply`;
    expect(situationsOf(spec, withLoss(healthy, name))).toMatchObject([{ title, command }]);
  });

  it.each([
    ['cp1', ['link-faulty']],
    ['w1', ['link-faulty', 'load-balancer-trouble']],
  ])('of %s explains failed checks of another API server only if etcd uses it', (name, ids) => {
    const link = situationsOf(spec, withLoss(healthy, name))[0] ?? expect.fail('no finding');
    const checks: Situation = { ...link, id: 'load-balancer-trouble', where: { machines: ['w2'], targets: ['cp3'] } };
    expect(fold([link, checks], hardwareCauses(spec, [link, checks])).map(({ id }) => id)).toEqual(ids);
  });

  it('is not blamed for loss on all paths', () => {
    expect(idsOf(names.reduce(withLoss, healthy))).toEqual([]);
  });

  it('flaps from the third loss of its carrier', () => {
    const idsAfter = (carrierLosses: number) => idsOf(withFacts(healthy, 'cp2', () => ({ carrierLosses })));
    expect([idsAfter(2), idsAfter(3)]).toEqual([[], ['link-faulty']]);
  });

  it.each([
    ['is off', [], []],
    ['boots', [58, 59, 60], [{ sent: 3, lost: 0, gaps: 0 }]],
    ['loses and repeats packets', [1, 3, 3, 7, 6], [{ sent: 7, lost: 3, gaps: 2 }]],
  ])('of a machine that %s is measured between its replies', (_what, sequences, expected) => {
    const address = spec.machines[1]?.address;
    const replies = sequences.map((one) => `1008 bytes from ${address}: icmp_seq=${one} ttl=64 time=0.1 ms\n`);
    const output = `From ${address} icmp_seq=2 Destination Host Unreachable\n${replies.join('')}`;
    expect(parsePings(output, 'cp1', spec.machines)).toMatchObject(expected);
  });
});

it('a pod and a tunnel that fail on one path give one line', () => {
  const network = ['cp1', 'cp2'].flatMap((to) =>
    (['pod', 'tunnel'] as const).map((what) => ({ from: 'w1', to, what, answer: 'silent' as const })),
  );
  expect(situationsOf(spec, { ...healthy, inspection: { network } })[0]).toMatchObject({
    found: ['w1 does not reach pods on cp1', 'w1 does not reach pods on cp2'],
    does: expect.stringContaining('quorate node drain w1'),
  });
});
