// kubeadm by its own documentation: prerequisites, `kubeadm init`, the pod network, then each join in turn.
import { readMachineFacts } from '../src/cluster/observe/machine-facts.ts';
import type { Context } from '../src/core/context.ts';
import { installPodNetwork, kubeadmInit, kubeadmJoin, writeInitConfig } from '../src/lab/kubeadm/commands.ts';
import { type JoinSecrets, newJoinSecrets } from '../src/lab/kubeadm/config.ts';
import { COMMAND_TIMEOUT_MS, prepareForKubeadm } from '../src/lab/kubeadm/machine.ts';
import type { Fleet } from '../src/machines/fleet.ts';
import { controlPlanes, type MachineSpec, machinesOf } from '../src/spec/types.ts';
import { type Finish, watchFinish } from './finish-line.ts';
import { balancerFiles, kubeletUnitFiles } from './kubeadm-files.ts';

export interface KubeadmRun {
  /** From the start of `kubeadm init`. */
  readonly finish: Finish;
  /** When each command of the operator had ended, milliseconds. */
  readonly steps: readonly { readonly name: string; readonly atMs: number }[];
}

/** Builds a cluster on booted machines. Only what comes after the prerequisites is timed. */
export async function runKubeadm(ctx: Context, fleet: Fleet): Promise<KubeadmRun> {
  await Promise.all(fleet.spec.machines.map((machine) => prepare(ctx, fleet, machine)));
  const [first] = controlPlanes(fleet.spec);
  if (first === undefined) throw new Error('the cluster of the benchmark has no control plane');
  const secrets = newJoinSecrets();
  await writeInitConfig(ctx, fleet, first, secrets);
  const start = Date.now();
  const steps: { name: string; atMs: number }[] = [];
  const finishing = watchFinish(ctx, fleet, start);
  // A failure of the commands is told first.
  finishing.catch(() => {});
  await buildCluster(ctx, fleet, secrets, (name) => steps.push({ name, atMs: Date.now() - start }));
  return { finish: await finishing, steps };
}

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

async function buildCluster(
  ctx: Context,
  fleet: Fleet,
  secrets: JoinSecrets,
  done: (name: string) => void,
): Promise<void> {
  const [first, ...others] = controlPlanes(fleet.spec);
  if (!first) return;
  const caCertHash = await kubeadmInit(ctx, fleet, first);
  done('kubeadm init');
  await installPodNetwork(ctx, fleet, first);
  done('pod network applied');
  for (const machine of [...others, ...machinesOf(fleet.spec, 'worker')]) {
    await kubeadmJoin(ctx, fleet, machine, secrets, caCertHash);
    done(`${machine.name} joined`);
  }
}
