// Scenarios for Cilium's components. eBPF programs keep working without the agent that loaded them.
import { healthy, inject, newLeaseHolder, ONE_RETRY_SUFFICES, outage, outageDuringFault, signal } from './common.ts';
import type { Scenario, Target } from './scenario.ts';

const ONE: Target = { pick: 'one', of: 'worker' };
const IN_KERNEL = 'Cilium: the kernel forwards packets and enforces policies without the agent';

const base = { family: 'network', observeMs: 4_000, deadlineMs: 60_000 } as const;

export const CILIUM_SCENARIOS: readonly Scenario[] = [
  {
    ...base,
    name: 'cilium-agent-kill',
    title: 'A Cilium agent is killed',
    description:
      'SIGKILL: the kernel of its node continues to forward packets and to balance Services. The kubelet restarts the agent.',
    proves: ['a Cilium agent fails, connections of its node continue'],
    needs: { podNetwork: 'cilium', workers: 1 },
    faults: [signal(ONE, 'cilium-agent', 'KILL')],
    expects: [outage('nodeport-new', 1_500, IN_KERNEL), ...ONE_RETRY_SUFFICES, healthy(180_000)],
  },
  {
    ...base,
    name: 'cilium-agent-policy',
    title: 'A policy changes while a Cilium agent is down',
    description:
      'The agent of a worker hangs for 20 s and is then replaced. Meanwhile a NetworkPolicy for a pod there loses one of its ports. Until the new agent has applied that, the old policy is enforced. At no time may a connection get through that both versions forbid.',
    proves: ['a node without its Cilium agent keeps its policies, and then applies new ones'],
    needs: { podNetwork: 'cilium', workers: 1, controlPlanes: 1 },
    faults: [inject('policy-change', ONE, { component: 'cilium-agent', signal: 'STOP' }, 20_000)],
    deadlineMs: 180_000,
    expects: [
      outageDuringFault('policy-old', 1_500, IN_KERNEL),
      outage('policy-allowed', 1_500, IN_KERNEL),
      {
        title: 'connections that got through although both policies forbid them',
        metric: { name: 'failed', series: 'policy-forbidden' },
        atMost: 0,
        source: 'Cilium: an agent that starts keeps what is in the kernel until it has replaced it',
      },
      {
        title: 'the new policy is enforced',
        metric: { name: 'ended', series: 'policy-old', from: 'healing' },
        atMost: 120_000,
        source: 'quorate: an agent starts, and compiles its programs on a busy host',
      },
      healthy(180_000),
    ],
  },
  {
    ...base,
    name: 'cilium-operator-pause',
    title: "Cilium's operator is lost",
    description:
      'SIGSTOP for longer than its lease: the other replica takes over. Pods and their connections do not need the operator.',
    proves: ["Cilium's operator fails, another replica takes over and connections continue"],
    needs: { podNetwork: 'cilium', workers: 1, controlPlanes: 1 },
    faults: [signal({ pick: 'leader', of: 'cilium-operator' }, 'cilium-operator', 'STOP', 25_000)],
    expects: [
      {
        ...newLeaseHolder('cilium-operator', 'others'),
        atMost: 20_000,
        source: 'Cilium: a lease of 15 s, and a retry every 2 s',
      },
      outage('nodeport-new', 1_500, 'the operator is not in the data path'),
      ...ONE_RETRY_SUFFICES,
      healthy(120_000),
    ],
  },
];
