import { readMachineFacts } from '../../cluster/machines/machine-facts.ts';
import type { Exercise } from '../exercise.ts';
import { HEALTHY_CLUSTER_GOALS } from '../goals.ts';
import { podNetworkYaml } from '../kubeadm/commands.ts';
import { initConfig } from '../kubeadm/config.ts';
import { joinCommand, joinWith } from '../kubeadm/solution.ts';
import { machineOf } from '../scene.ts';

const CONFIG = '/root/kubeadm.yaml';
const POD_NETWORK = '/root/pod-network.yaml';

export const threeControlPlanes: Exercise = {
  name: 'three-control-planes',
  title: 'Build a cluster with three control planes',
  minutes: 25,
  begins: 'machines',
  setUp: async ({ ctx, fleet }) => {
    const host = fleet.machine('cp1');
    const config = initConfig(fleet.spec, machineOf(fleet.spec, 'cp1'), await readMachineFacts(ctx, host));
    await host.writeFiles(ctx, [
      { path: CONFIG, content: config, mode: 0o600 },
      { path: POD_NETWORK, content: podNetworkYaml(fleet.spec), mode: 0o644 },
    ]);
    return {};
  },
  task: ({ spec }) => `cp1, cp2 and cp3 are new machines with containerd, kubelet and kubeadm. HAProxy on lb1
forwards ${spec.endpoint.authority} to the API servers of all three.

Build one cluster with three control planes. Each has an etcd member. All machines and
clients use the API at ${spec.endpoint.url}.

- Begin on cp1 with ${CONFIG}. It has settings for these machines, and lacks one field.
- Install the pod network from ${POD_NETWORK}.
- These machines are containers, so add --ignore-preflight-errors=all to kubeadm join.`,
  hints: ({ spec }) => [
    'The address that all machines and clients use is a field of ClusterConfiguration. Without it, kubeadm lets no second control plane join.',
    `Set controlPlaneEndpoint: ${spec.endpoint.authority}, and run kubeadm init with --upload-certs. Other control planes download the certificates.`,
    'kubeadm init prints two join commands. The one for control planes has --control-plane and --certificate-key.',
  ],
  solution: ({ spec }) => [
    {
      does: 'Add the endpoint to the configuration, and create the cluster.',
      on: ['cp1'],
      run: `sed -i 's/^kind: ClusterConfiguration$/&\\ncontrolPlaneEndpoint: ${spec.endpoint.authority}/' ${CONFIG}
kubeadm init --config ${CONFIG} --upload-certs`,
    },
    {
      does: 'Install the pod network. Nodes become Ready.',
      on: ['cp1'],
      run: `kubectl apply -f ${POD_NETWORK}`,
    },
    joinCommand('cp1'),
    joinWith('cp2', 'cp3'),
  ],
  goals: HEALTHY_CLUSTER_GOALS,
};
