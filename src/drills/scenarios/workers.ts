// Workers as whole machines, and the components that run their pods.
import {
  apiOutageDuringFault,
  healthy,
  inject,
  outage,
  outageDuringFault,
  perProfile,
  powerOff,
  signal,
  stop,
  workloadRecovers,
} from './common.ts';
import type { Scenario, Target } from './scenario.ts';

const ONE: Target = { pick: 'one', of: 'worker' };
const NOT_READY = {
  title: 'the node is NotReady',
  metric: { name: 'node' },
  atMost: perProfile(60_000, 25_000),
  includes: ['graceSeconds'],
  source: "the cluster's node-monitor-grace-period, and two checks",
} as const;
const PODS_ELSEWHERE = {
  title: 'as many pods as before are ready on other nodes',
  metric: { name: 'pods' },
  atMost: perProfile(420_000, 60_000),
  includes: ['graceSeconds', 'tolerationSeconds'],
  source: "the cluster's node-monitor-grace-period and default toleration, and the start of a pod",
} as const;
const PLANES_UNAFFECTED = apiOutageDuringFault(1_000, 1_000, 'control planes are not affected');

const base = {
  family: 'machine',
  proves: ['one worker fails, its pods are rescheduled'],
  needs: { workers: 1 },
  observeMs: 4_000,
  deadlineMs: 60_000,
} as const;

export const WORKER_SCENARIOS: readonly Scenario[] = [
  {
    ...base,
    name: 'worker-power-off',
    title: 'A worker loses power',
    description:
      'Its node becomes NotReady, its pods are evicted once their toleration ends, and their controller starts others on other nodes.',
    needs: { workers: 2 },
    tags: ['targets'],
    faults: [{ ...powerOff(ONE, 20_000), atMostMs: 430_000 }],
    observeMs: 2_000,
    expects: [
      NOT_READY,
      PODS_ELSEWHERE,
      {
        ...outageDuringFault(
          'nodeport-new',
          perProfile(65_000, 30_000),
          'Services send connections to its pods until the node is NotReady; and requests that time out after 1 s',
        ),
        includes: ['graceSeconds'],
      },
      healthy(150_000),
    ],
  },
  {
    ...base,
    name: 'worker-reboot',
    title: 'A worker is rebooted',
    description:
      'The worker is shut down and started again. Its kubelet terminates the pods gracefully, and other pods serve the workload.',
    needs: { workers: 2 },
    faults: [inject('power-cycle', ONE, undefined, 5_000)],
    observeMs: 3_000,
    expects: [
      outage(
        'nodeport-new',
        4_000,
        'pods that shut down take no new connections; a client waits 1 s and tries the next worker',
      ),
      ...PLANES_UNAFFECTED,
      healthy(120_000),
    ],
  },
  {
    ...base,
    name: 'workers-all-power-off',
    title: 'All workers lose power',
    description:
      'Workloads are down, but the API answers all the time. Pods are back when their workers are. With applicationFailover fast, pods that have nowhere to go are not evicted, however long it takes.',
    proves: ['all workers fail, workloads are down and the control plane stays healthy'],
    beyondTolerance: true,
    faults: [powerOff({ pick: 'all', of: 'worker' }, 10_000)],
    expects: [
      {
        title: 'responses from the workload during the fault',
        metric: { name: 'acknowledged', series: 'nodeport-new' },
        atMost: 0,
        source: 'no worker runs',
      },
      ...PLANES_UNAFFECTED,
      workloadRecovers(60_000, 'quorate: boot, kubelet, and pods that restart on the same node'),
      healthy(150_000),
    ],
  },
  {
    ...base,
    name: 'workers-majority-power-off',
    title: 'More than half of the workers lose power',
    description:
      'Their nodes become NotReady. If these are at least three and 55 % of a zone, but not all of it, Kubernetes evicts no pods: it assumes a network failure. Nodes with the label node.kubernetes.io/exclude-disruption do not count. The API answers all the time.',
    needs: { workers: 3 },
    beyondTolerance: true,
    faults: [{ ...powerOff({ pick: 'majority', of: 'worker' }, 20_000), atMostMs: 70_000 }],
    expects: [NOT_READY, ...PLANES_UNAFFECTED, healthy(150_000)],
  },
  {
    ...base,
    name: 'worker-kubelet-stop',
    title: 'The kubelet of a worker is stopped',
    description:
      'Its pods keep running. The node becomes NotReady, and they are evicted if their toleration ends first.',
    faults: [stop(ONE, 'kubelet', 62_000)],
    observeMs: 2_000,
    expects: [NOT_READY, outage('nodeport-new', 1_500, 'running pods are not affected'), healthy(150_000)],
  },
  {
    ...base,
    name: 'worker-containerd-kill',
    title: 'containerd on a worker is killed',
    description:
      'SIGKILL: containers have parent processes of their own and keep running. systemd restarts containerd.',
    faults: [signal(ONE, 'containerd', 'KILL')],
    expects: [outage('nodeport-new', 1_500, 'running pods are not affected'), healthy(120_000)],
  },
];
