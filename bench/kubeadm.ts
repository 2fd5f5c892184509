// kubeadm by its own documentation: prerequisites, `kubeadm init`, the pod network, and the joins.
import { readMachineFacts } from '../src/cluster/machines/machine-facts.ts';
import type { Context } from '../src/core/context.ts';
import { installPodNetwork, kubeadmInit, kubeadmJoin, writeInitConfig } from '../src/lab/kubeadm/commands.ts';
import { type ConfigAdditions, newJoinSecrets } from '../src/lab/kubeadm/config.ts';
import { prepareForKubeadm, runOn } from '../src/lab/kubeadm/machine.ts';
import type { Fleet } from '../src/machines/fleet.ts';
import { type ClusterSpec, controlPlanes, type MachineSpec, machinesOf } from '../src/spec/types.ts';
import { kubeletDefaults, kubeletUnitFiles, stockBalancerFiles } from './kubeadm-files.ts';
import { tunedBalancerFiles, tunedConfiguration } from './kubeadm-tuning.ts';
import { rebootByHand, upgradeWithKubeadm } from './kubeadm-upgrade.ts';
import type { Tool } from './tool.ts';

type BalancerFiles = typeof stockBalancerFiles;

export const stockKubeadm: Tool = kubeadmWith('stock', stockBalancerFiles, () => ({}));
export const tunedKubeadm: Tool = kubeadmWith('tuned', tunedBalancerFiles, tunedConfiguration);

function kubeadmWith(
  name: Tool['name'],
  balancerFiles: BalancerFiles,
  additions: (spec: ClusterSpec) => ConfigAdditions,
): Tool {
  return {
    name,
    // In kubeadm's guide, HAProxy and the API server listen on all addresses of the same machine.
    port: 8443,
    prepare: async (ctx, fleet) => {
      const { spec } = fleet;
      await Promise.all(spec.machines.map((machine) => prepare(ctx, fleet, machine, balancerFiles)));
      const [first, ...others] = controlPlanes(spec);
      if (first === undefined) throw new Error('the cluster of the benchmark has no control plane');
      const secrets = newJoinSecrets();
      await writeInitConfig(ctx, fleet, first, secrets, additions(spec));
      return async () => {
        const caCertHash = await kubeadmInit(ctx, fleet, first);
        const join = async (...machines: readonly MachineSpec[]) => {
          for (const machine of machines) await kubeadmJoin(ctx, fleet, machine, secrets, caCertHash);
        };
        // etcd takes one learner at a time, so only control planes wait for each other.
        const workers = machinesOf(spec, 'worker').map((worker) => join(worker));
        await Promise.all([installPodNetwork(ctx, fleet, first), join(...others), ...workers]);
      };
    },
    upgrade: upgradeWithKubeadm,
    reboot: (ctx, fleet, machine) => rebootByHand(ctx, fleet, machine, name === 'tuned'),
  };
}

/**
 * "Before you begin": container runtime, kubelet, kernel settings, load balancer. The runtime and the pods' way out
 * are set up with the very files that quorate uses. quorate does all of this, too, but inside of its time.
 */
async function prepare(ctx: Context, fleet: Fleet, machine: MachineSpec, balancerFiles: BalancerFiles): Promise<void> {
  const host = fleet.machine(machine.name);
  await prepareForKubeadm(ctx, fleet, machine, kubeletUnitFiles());
  await host.writeFiles(ctx, [kubeletDefaults(machine)]);
  if (machine.role !== 'control-plane') return;
  await host.writeFiles(ctx, balancerFiles(fleet.spec, machine, await readMachineFacts(ctx, host)));
  await runOn(ctx, fleet, machine.name, 'systemctl daemon-reload\nsystemctl enable --now haproxy keepalived');
}
