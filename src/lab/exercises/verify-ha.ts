import { MANIFESTS_DIR } from '../../node/paths.ts';
import type { Exercise } from '../exercise.ts';
import { HEALTHY_CLUSTER_GOALS } from '../goals.ts';
import { startBalancer } from '../kubeadm/balancer.ts';
import { runOn } from '../kubeadm/machine.ts';
import { configureBalancer } from '../kubeadm/solution.ts';
import { survivesPowerCuts } from '../trials.ts';

const PARKED = '/etc/kubernetes/parked';

export const verifyHa: Exercise = {
  name: 'verify-ha',
  title: 'Make sure that clients do not notice a failure',
  minutes: 20,
  begins: 'cluster',
  setUp: async ({ ctx, fleet }) => {
    const park = `mkdir ${PARKED}\nmv ${MANIFESTS_DIR}/kube-controller-manager.yaml ${MANIFESTS_DIR}/kube-scheduler.yaml ${PARKED}`;
    for (const name of ['cp2', 'cp3']) await runOn(ctx, fleet, name, park);
    await startBalancer(ctx, fleet, ['cp1']);
    return {};
  },
  task: ({ spec }) => `This cluster has three control planes, and all of them are Ready. Even so, nothing worked when
cp1 lost its power last night.

Find out why, and fix it. When any control plane fails, clients can still write through
${spec.endpoint.url}, and new pods still start.

The check cuts the power of each control plane, one after the other. It takes a few minutes.`,
  hints: () => [
    'Ready nodes only mean that kubelets report. Which other components does a control plane run, and where do they run here?',
    'kubectl -n kube-system get pods -o wide shows how many schedulers and controller-managers there are. Each control plane needs both; a lease decides which instance is active.',
    `Someone has moved manifests away during maintenance: look below /etc/kubernetes on cp2 and cp3. Then look at the servers in HAProxy's configuration on lb1.`,
  ],
  solution: ({ spec }) => [
    {
      does: 'See which components run on each control plane. Schedulers and controller-managers run only on cp1.',
      on: ['cp1'],
      run: 'kubectl -n kube-system get pods -l tier=control-plane -o wide',
    },
    {
      does: 'Restore the manifests. The kubelet starts the pods.',
      on: ['cp2', 'cp3'],
      run: `mv ${PARKED}/*.yaml ${MANIFESTS_DIR}/`,
    },
    configureBalancer(spec),
  ],
  goals: [...HEALTHY_CLUSTER_GOALS, survivesPowerCuts],
};
