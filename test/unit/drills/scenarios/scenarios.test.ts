// The catalogue: complete, consistent, and with a scenario for each failure that quorate promises to survive.
import { describe, expect, it } from 'vitest';
import { FAULTS, faultNamed } from '../../../../src/drills/faults/index.ts';
import { scenarioNamed } from '../../../../src/drills/planning/select.ts';
import { describeTarget } from '../../../../src/drills/planning/targets.ts';
import { metricName } from '../../../../src/drills/report/numbers.ts';
import { FAMILIES } from '../../../../src/drills/scenarios/families.ts';
import { SCENARIOS } from '../../../../src/drills/scenarios/index.ts';

const names = SCENARIOS.map(({ name }) => name);
const proofs = SCENARIOS.flatMap(({ proves }) => proves);

describe('the catalogue', () => {
  it('has more than forty scenarios in ten families, each name once', () => {
    expect(names.length).toBeGreaterThanOrEqual(44);
    expect(new Set(names).size).toBe(names.length);
    expect(new Set(SCENARIOS.map(({ family }) => family)).size).toBe(Object.keys(FAMILIES).length);
  });

  it('refers to faults that there are, with options that they take', () => {
    for (const { faults } of SCENARIOS) {
      for (const { fault, options = {}, target } of faults) {
        const title = faultNamed(fault).title(['cp1'], options, {});
        expect(title).toContain('cp1');
        expect(title).not.toContain('undefined');
        expect(describeTarget(target)).not.toContain('undefined');
      }
    }
    const used = new Set(SCENARIOS.flatMap(({ faults }) => faults.map(({ fault }) => fault)));
    expect(FAULTS.map(({ name }) => name).filter((name) => !used.has(name))).toEqual([]);
  });

  it('expects something that can be missed, and says where each limit comes from', () => {
    for (const { name, expects } of SCENARIOS) {
      expect(expects.length, name).toBeGreaterThan(0);
      for (const { atMost, atLeast, source } of expects) {
        expect(atMost ?? atLeast, name).toBeDefined();
        expect(source, name).not.toBe('');
      }
    }
  });

  it('never expects a zero outage, because waiting for a response counts as one', () => {
    const limits = SCENARIOS.flatMap(({ expects }) => expects)
      .filter(({ metric }) => metric.name === 'outage')
      .flatMap(({ atMost }) => (typeof atMost === 'object' ? Object.values(atMost) : atMost));
    expect(limits.length).toBeGreaterThan(0);
    expect(limits).not.toContain(0);
  });

  it('has a name of its own for every number of a scenario', () => {
    for (const { name, expects } of SCENARIOS) {
      const metrics = expects.map(({ metric }) => metricName(metric));
      expect(new Set(metrics).size, name).toBe(metrics.length);
    }
  });

  it('needs what it hits and measures: a virtual IP, HAProxy, a clock', () => {
    for (const { name, faults, expects, needs, prepare } of SCENARIOS) {
      const hitsVip = faults.some(({ target }) => ['vip-holder', 'vip-backup'].includes(target.pick));
      const seesVip = expects.some(({ metric }) => metric.name === 'vip');
      if (hitsVip || seesVip) expect(needs.vip, name).toBeDefined();
      if (prepare === 'gather-roles') expect(needs.vip, name).toBe('control-plane');
      const isHaproxy = faults.some(({ options }) => options?.component === 'haproxy');
      const seesBackends = expects.some(({ metric }) => metric.name === 'backend');
      expect(needs.balancer, name).toBe(isHaproxy || seesBackends ? 'haproxy' : undefined);
      expect(needs.ownClock, name).toBe(faults.some(({ fault }) => fault === 'clock-step') || undefined);
    }
  });

  it('takes a majority of voters or an outage on purpose only beyond tolerance', () => {
    for (const { name, faults, beyondTolerance } of SCENARIOS) {
      const takesMany = faults.some(
        ({ fault, target }) =>
          ['power-off', 'network-drop'].includes(fault) &&
          ((target.pick === 'majority' && target.of !== 'worker') || (target.pick === 'zones' && target.count > 1)),
      );
      if (takesMany) expect(beyondTolerance, name).toBe(true);
    }
  });

  it.each([
    'one API server fails, requests still work',
    'the active scheduler fails, a standby becomes leader',
    'the active controller-manager fails, a standby becomes leader',
    'one worker fails, its pods are rescheduled',
    'one etcd member fails, its data stays available while a quorum remains',
    'a load balancer fails, another machine takes the virtual IP',
    'one control plane fails, the cluster keeps working',
    'two of three control planes fail, running pods continue and writes are refused',
    'two of three control planes fail, and one that comes back is enough',
    'three etcd members tolerate one failure, five tolerate two',
    'all workers fail, workloads are down and the control plane stays healthy',
    'one of three zones fails, the cluster keeps working',
    'two of three zones fail, the cluster recovers when they are back',
    "without load balancers, a control plane's own address still works",
    'load balancer, etcd and leases fail over within seconds',
    'etcd recovers from an unhealthy member',
    'a control plane that failed comes back by itself',
  ])('proves "%s"', (claim) => {
    expect(proofs).toContain(claim);
  });

  it('tells users claims, not where they were asked for', () => {
    expect(JSON.stringify(SCENARIOS)).not.toMatch(/requirement|exam /i);
  });

  it('keeps the others off for longer than one control plane may take to bring the quorum back', () => {
    const { faults, expects } = scenarioNamed(SCENARIOS, 'control-planes-one-back');
    const [one, others] = faults.map(({ atMs, forMs = 0 }) => ({ atMs, endMs: atMs + forMs }));
    const limit = expects.find(({ metric }) => metric.name === 'outage')?.atMost;
    expect((others?.endMs ?? 0) - (one?.atMs ?? 0)).toBeGreaterThan(Number(limit));
    expect(one?.endMs).toBeLessThan(others?.endMs ?? 0);
  });

  it('asks control planes at their own addresses where it claims that those answer without a load balancer', () => {
    const claiming = SCENARIOS.filter(({ proves }) =>
      proves.some((claim) => claim.includes("control plane's own address")),
    );
    expect(claiming.map(({ name }) => name)).toEqual(['haproxy-down-everywhere']);
    const asked = claiming.flatMap(({ expects }) => expects.map(({ metric }) => metric));
    expect(asked).toContainEqual({ name: 'outage', series: 'server-read-*-new', during: 'fault' });
  });

  it('has a suite for CI of at least twelve, and one of the targets', () => {
    const tagged = (tag: string) => SCENARIOS.filter(({ tags = [] }) => tags.includes(tag)).length;
    expect(tagged('ci')).toBeGreaterThanOrEqual(12);
    expect(tagged('targets')).toBeGreaterThanOrEqual(8);
  });
});
