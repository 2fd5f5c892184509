// No fault at all, or a wrong clock: no role may move.
import { apiOutage, healthy, inject, noChanges, ONE_RETRY_SUFFICES } from './common.ts';
import type { Scenario } from './scenario.ts';

const MINUTE_MS = 60_000;

const soak = { family: 'soak', needs: {} } as const;
const clock = {
  family: 'clock',
  proves: ['a wrong clock on one control plane does not disturb leader election'],
  needs: { controlPlanes: 2, ownClock: true },
  observeMs: 4_000,
  deadlineMs: MINUTE_MS,
} as const;
const wrongClock = (options: Readonly<Record<string, number>>) =>
  inject('clock-step', { pick: 'leader', of: 'kube-scheduler' }, options, 20_000);
const JUMP = [
  ...apiOutage(3_000, 5_000, 'client-go times leases itself; connections to that machine are made again'),
  healthy(120_000),
];

export const QUIET_SCENARIOS: readonly Scenario[] = [
  {
    ...soak,
    name: 'soak-idle',
    title: 'Half an hour without a fault',
    description: 'No leader, lease or address may change hands: timeouts that are too short would show here.',
    proves: ['no false failover in 30 idle minutes'],
    faults: [],
    observeMs: 30 * MINUTE_MS,
    deadlineMs: 30 * MINUTE_MS,
    expects: [...noChanges('etcd-leader', 'lease', 'vip'), ...ONE_RETRY_SUFFICES],
  },
  {
    ...soak,
    name: 'soak-load',
    title: 'Ten minutes under load without a fault',
    description:
      'A client on each control plane lists everything as fast as the API responds. Higher latency is acceptable.',
    proves: ['no false failover in 10 minutes under load'],
    faults: [inject('api-flood', { pick: 'all', of: 'control-plane' }, { clients: 1 }, 10 * MINUTE_MS)],
    observeMs: 4_000,
    deadlineMs: 11 * MINUTE_MS,
    expects: [...noChanges('etcd-leader', 'lease', 'vip'), healthy(60_000)],
  },
  {
    ...clock,
    name: 'clock-forward',
    title: 'The clock of a control plane jumps forward',
    description:
      'By ten minutes, for 20 s. Candidates time a lease themselves instead of comparing its timestamps with their clock (client-go), so none may take it early.',
    faults: [wrongClock({ seconds: 600 })],
    expects: JUMP,
  },
  {
    ...clock,
    name: 'clock-back',
    title: 'The clock of a control plane jumps back',
    description: 'By ten minutes, for 20 s. Certificates that were just issued are not valid there yet.',
    faults: [wrongClock({ seconds: -600 })],
    expects: JUMP,
  },
  {
    ...clock,
    name: 'clock-drift',
    title: 'The clock of a control plane runs slow',
    description:
      'By 5 % for 20 s, hundreds of times more than a bad crystal. The leader renews its lease that much later, which leases allow for: the lease duration is 1.5 times the renew deadline.',
    faults: [wrongClock({ percent: -5 })],
    expects: [...noChanges('etcd-leader', 'lease', 'vip'), ...ONE_RETRY_SUFFICES, healthy(120_000)],
  },
];
