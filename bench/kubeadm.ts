// kubeadm by its own documentation: prerequisites, `kubeadm init`, the pod network, then each join in turn.
import { readMachineFacts } from '../src/cluster/observe/machine-facts.ts';
import type { Context } from '../src/core/context.ts';
import { installPodNetwork, kubeadmInit, kubeadmJoin, writeInitConfig } from '../src/lab/kubeadm/commands.ts';
import { newJoinSecrets } from '../src/lab/kubeadm/config.ts';
import { COMMAND_TIMEOUT_MS, prepareForKubeadm } from '../src/lab/kubeadm/machine.ts';
import type { Fleet } from '../src/machines/fleet.ts';
import type { MachineSpec } from '../src/spec/types.ts';
import { balancerFiles, kubeletUnitFiles } from './kubeadm-files.ts';
import { rebootByHand, upgradeWithKubeadm } from './kubeadm-upgrade.ts';
import type { Tool } from './tool.ts';

export const kubeadm: Tool = {
  name: 'kubeadm',
  // In kubeadm's guide, HAProxy and the API server listen on all addresses of the same machine.
  port: 8443,
  prepare: async (ctx, fleet) => {
    await Promise.all(fleet.spec.machines.map((machine) => prepare(ctx, fleet, machine)));
    const [first, ...others] = fleet.spec.machines;
    if (first === undefined) throw new Error('the cluster of the benchmark has no machine');
    const secrets = newJoinSecrets();
    await writeInitConfig(ctx, fleet, first, secrets);
    return async () => {
      const caCertHash = await kubeadmInit(ctx, fleet, first);
      await installPodNetwork(ctx, fleet, first);
      for (const machine of others) await kubeadmJoin(ctx, fleet, machine, secrets, caCertHash);
    };
  },
  upgrade: upgradeWithKubeadm,
  reboot: rebootByHand,
};

/**
 * "Before you begin": container runtime, kubelet, kernel settings, load balancer. The runtime and the pods' way out
 * are set up with the very files that quorate uses. quorate does all of this, too, but inside of its time.
 */
async function prepare(ctx: Context, fleet: Fleet, machine: MachineSpec): Promise<void> {
  await prepareForKubeadm(ctx, fleet, machine, kubeletUnitFiles());
  if (machine.role !== 'control-plane') return;
  const host = fleet.machine(machine.name);
  await host.writeFiles(ctx, balancerFiles(fleet.spec, machine, await readMachineFacts(ctx, host)));
  const units = ['haproxy.service', 'keepalived.service'];
  await host.exec(ctx, ['systemctl', 'enable', '--now', ...units], { timeoutMs: COMMAND_TIMEOUT_MS });
}
