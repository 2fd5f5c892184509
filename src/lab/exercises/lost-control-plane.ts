import type { Exercise } from '../exercise.ts';
import { HEALTHY_CLUSTER_GOALS, ordersPreserved } from '../goals.ts';
import { prepareForKubeadm } from '../kubeadm/machine.ts';
import { joinCommand, joinWith, memberId } from '../kubeadm/solution.ts';
import { machineOf } from '../scene.ts';
import { providerOf } from '../trials.ts';

export const lostControlPlane: Exercise = {
  name: 'lost-control-plane',
  title: 'Recover a lost control plane',
  minutes: 20,
  begins: 'cluster',
  setUp: async ({ ctx, fleet }) => {
    const provider = providerOf(fleet);
    const machine = machineOf(fleet.spec, 'cp3');
    await provider.destroy(ctx, fleet.spec, machine);
    await provider.create(ctx, fleet.spec, machine);
    await provider.start(ctx, fleet.spec, machine);
    await prepareForKubeadm(ctx, fleet, machine);
    return {};
  },
  task: () => `The disk of cp3 has failed. The machine has a new one, with containerd, kubelet and kubeadm, the
same name and the same address. Everything else is lost.

Make cp3 a control plane of the cluster again, with an etcd member. Keep the data of the
cluster.

These machines are containers, so add --ignore-preflight-errors=all to kubeadm join.`,
  hints: () => [
    'The cluster does not know that cp3 is gone. Look at etcdctl member list and kubectl get nodes on cp1.',
    'Remove the old etcd member first. Until then, etcd counts a member that can never answer, and refuses a second one with the same address. Delete the node, too.',
    'The certificates that kubeadm init has uploaded expire after two hours. kubeadm init phase upload-certs --upload-certs uploads them again, and kubeadm token create --print-join-command --certificate-key KEY prints the command for cp3.',
  ],
  solution: () => [
    {
      does: 'Remove what is left of the old machine.',
      on: ['cp1'],
      run: `etcdctl member remove "${memberId('cp3')}"
kubectl delete node cp3`,
    },
    joinCommand('cp1'),
    joinWith('cp3'),
  ],
  goals: [...HEALTHY_CLUSTER_GOALS, ordersPreserved],
};
