// `diagnose`, `plan` and `up` agree: the cause comes before its symptoms, and no advice is refused.

import { describe, expect, it } from 'vitest';
import { planOf } from '../../../src/change/engine/plan.ts';
import { PHASES, UP_PHASES } from '../../../src/change/up/phases.ts';
import { retireMachine, withoutMachine } from '../../../src/change/up/retire-machine.ts';
import { withKnownError } from '../../../src/diagnosis/advice/known-errors.ts';
import { evaluateExamination } from '../../../src/diagnosis/examination.ts';
import type { MachineFacts } from '../../../src/node/facts/facts.ts';
import type { ClusterSpec } from '../../../src/spec/types.ts';
import { healthyCluster, type Seen } from '../../helpers/observed.ts';
import { makeSpec } from '../../helpers/spec/spec.ts';

const spec = makeSpec({ driver: 'ssh' });
const healthy = await healthyCluster(spec);
const NEW_ADDRESS = '10.88.0.77';

function withFacts(observed: Seen, name: string, change: Partial<MachineFacts>): Seen {
  const seen = observed.machines[name] ?? expect.fail(name);
  const facts = { ...(seen.facts ?? expect.fail(name)), ...change };
  return { ...observed, machines: { ...observed.machines, [name]: { ...seen, facts } } };
}

function withMemberDown(name: string): Seen {
  const members = (healthy.etcd?.members ?? []).map((one) => (one.name === name ? { ...one, status: undefined } : one));
  return { ...healthy, etcd: { members, alarms: [] } };
}

const advice = (observed: Seen, of: ClusterSpec = spec) =>
  evaluateExamination(of, observed, observed).situations.map(({ id, command }) => `${id}: ${command}`);

it('a healthy cluster gets no advice', () => {
  expect(advice(healthy)).toEqual([]);
});

describe.each(['w1', 'cp2'])('%s gets another address', (name) => {
  const moved = (of: string) =>
    withFacts(withMemberDown(name), name, { interface: of, addresses: [NEW_ADDRESS, '10.42.3.1'] });
  const edited = {
    ...spec,
    machines: spec.machines.map((one) => (one.name === name ? { ...one, address: NEW_ADDRESS } : one)),
  };

  it('recover and plan name the same two ways, and no address of a pod', () => {
    const { situations, checks } = evaluateExamination(spec, moved(''), moved(''));
    const { fix = '', evidence } = checks.find(({ id }) => id === 'machine-address') ?? expect.fail();
    expect(situations).toMatchObject([{ title: `${name} has lost its address`, does: expect.stringContaining(fix) }]);
    expect(fix).toContain(`write ${NEW_ADDRESS} into cluster.yaml, then: quorate up`);
    expect(evidence).not.toContain('10.42.');
  });

  it('with the new address in cluster.yaml and no proof of the host, up and recover name machine replace, which accepts it', () => {
    const observed = withFacts(moved('eth0'), name, { certificates: {} });
    expect(advice(observed, edited)[0]).toBe(`address-changed: quorate machine replace ${name}`);
    expect(() => planOf(edited, observed, UP_PHASES)).toThrow(
      expect.objectContaining({ code: 'IMMUTABLE_CHANGE', hint: expect.stringContaining(`machine replace ${name}`) }),
    );
    const [first] = planOf(edited, observed, {
      phases: [retireMachine(name, 'Remove it', 'replaced')],
      expected: (seen) => withoutMachine(edited, seen, name, false),
      rest: PHASES,
    });
    expect(first?.steps.map(({ id }) => id)).toContain(`${name}/${name === 'w1' ? 'node' : 'leave-etcd'}`);
  });
});

describe('a member with data that does not respond', () => {
  const longAgo = { active: true, enabled: true, activeSinceMs: healthy.takenAtMs - 3_600_000, state: 'active' };
  const units = { ...healthy.machines.cp2?.facts?.units, 'kubelet.service': longAgo };
  const down = withFacts(withMemberDown('cp2'), 'cp2', { units });

  it.each([
    ['walpb: crc mismatch', 'quorate etcd member replace cp2'],
    ['dial tcp 10.88.0.11:2380: i/o timeout', 'quorate machine logs cp2 --component etcd'],
    ['panic: write db: no space left on device', 'quorate machine logs cp2 --component etcd'],
  ])('is replaced only if its log shows damage: %s', (text, command) => {
    const [situation = expect.fail()] = evaluateExamination(spec, down, down).situations;
    const lastError = { component: 'etcd', text };
    expect(withKnownError(spec, down, { ...situation, lastError }, '').command).toBe(command);
  });

  it('is not replaced if its disk is full', () => {
    const disks = [{ path: '/var/lib/etcd', mountPoint: '/var/lib/etcd', sizeBytes: 2 ** 33, freeBytes: 0 }];
    const found = advice(withFacts(down, 'cp2', { disks }));
    expect(found[0]).toMatch(/^disk-nearly-full: .* \/var\/lib\/etcd$/);
    expect(found.join()).not.toContain('replace');
  });

  it('is not replaced if its kubelet is stopped, or has just started', () => {
    const kubelet = { active: false, enabled: true, activeSinceMs: 0, state: 'inactive' };
    const stopped = withFacts(down, 'cp2', { units: { ...units, 'kubelet.service': kubelet } });
    expect(advice(stopped)).toEqual(['node-broken: quorate up']);
    const started = { active: true, enabled: true, activeSinceMs: healthy.takenAtMs - 5_000, state: 'active' };
    expect(advice(withFacts(down, 'cp2', { units: { ...units, 'kubelet.service': started } }))).toEqual([]);
  });
});

it('a refused SSH key comes before the advice to replace the machine', () => {
  const error = { code: 'SSH_AUTH_FAILED', message: 'cp2 refuses the key', hint: 'add it', family: 'connect' } as const;
  const observed = { ...healthy, machines: { ...healthy.machines, cp2: { name: 'cp2', state: 'unreachable', error } } };
  expect(advice(observed as Seen)[0]).toBe('up-refused: quorate plan');
});

it('a disk that is not mounted is mounted, not restored or replaced', () => {
  const away = { hasEtcdData: false, isEtcdDiskAway: true, running: [] };
  const down: Seen = { ...healthy, etcd: undefined, kube: undefined };
  const all = ['cp1', 'cp2', 'cp3'].reduce((observed, name) => withFacts(observed, name, away), down);
  for (const observed of [all, withFacts(withMemberDown('cp2'), 'cp2', away)]) {
    expect(evaluateExamination(spec, observed, observed).situations).toMatchObject([
      { does: expect.stringContaining('mount -a') },
    ]);
    expect(() => planOf(spec, observed, UP_PHASES)).toThrow('is not mounted');
  }
});
