import { JOBS } from '../../../src/node/addons/monitoring/names.ts';
import type { AlertCase } from './case.ts';
import { always, crashes, ends, powerOff, type Series, series, turns, up } from './healthy.ts';

const agent = (instance: string) => ({ job: JOBS.ciliumAgent, instance });
const unreachable = (instance: string, value: string): Series => ({
  [series('cilium_node_health_connectivity_status', { ...agent(instance), status: 'unreachable', type: 'endpoint' })]:
    value,
});
const OPERATOR = up(JOBS.ciliumOperator, '10.88.0.11:9963');

export const CILIUM_CASES: readonly AlertCase[] = [
  {
    alert: 'CiliumAgentDown',
    when: ends(JOBS.ciliumAgent, 'w1'),
    orWhen: crashes(JOBS.ciliumAgent, 'w1'),
    firesAt: '6m',
    fires: [{ labels: agent('w1'), summary: "Cilium's agent on w1 is down, but its machine is up" }],
    quietWhen: powerOff('w1'),
  },
  {
    alert: 'CiliumNodesUnreachable',
    when: { ...unreachable('cp1', turns(0, 1)), ...unreachable('w1', turns(0, 4)) },
    firesAt: '6m',
    fires: [{ summary: 'Some nodes are unreachable over the pod network, although their Cilium agents are up' }],
    // The others miss a machine that is down.
    quietWhen: { ...powerOff('w1'), ...unreachable('cp1', turns(0, 1)), ...unreachable('w2', turns(0, 1)) },
  },
  {
    alert: 'CiliumPolicyRefused',
    when: {
      [series('cilium_policy_change_total', { ...agent('w2'), operation: 'update', outcome: 'fail' })]: turns(0, 1),
    },
    firesAt: '1m',
    fires: [{ summary: 'Cilium cannot load a network policy' }],
    quietWhen: {
      [series('cilium_policy_change_total', { ...agent('w2'), operation: 'update', outcome: 'fail' })]: always(3),
    },
  },
  {
    alert: 'CiliumPolicyNotApplied',
    when: { [series('cilium_endpoint_regenerations_total', { ...agent('w2'), outcome: 'fail' })]: '0x3 1+1x236' },
    firesAt: '11m',
    fires: [{ labels: { instance: 'w2' }, summary: 'Pods on w2 do not get network policy changes' }],
    // One attempt failed, and the next did not.
    quietWhen: { [series('cilium_endpoint_regenerations_total', { ...agent('w2'), outcome: 'fail' })]: turns(0, 1) },
  },
  {
    alert: 'CiliumOperatorDown',
    when: { [OPERATOR]: '1x3 stale' },
    orWhen: crashes(JOBS.ciliumOperator, '10.88.0.11:9963'),
    firesAt: '11m',
    fires: [{ summary: 'No Cilium operator is running' }],
    // The other replica is there. Without any metrics of Cilium, nothing is known.
    quietWhen: {
      [OPERATOR]: turns(1, 0),
      [up(JOBS.ciliumOperator, '10.88.0.12:9963')]: always(1),
    },
  },
];
