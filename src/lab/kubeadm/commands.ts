// The commands that build a cluster with kubeadm, for labs and for the benchmark.
import { readMachineFacts } from '../../cluster/machines/machine-facts.ts';
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { ciliumObjects } from '../../node/addons/cilium/index.ts';
import { flannelObjects } from '../../node/addons/flannel/flannel.ts';
import { toYaml } from '../../node/object.ts';
import type { ClusterSpec, MachineSpec } from '../../spec/types.ts';
import { type ConfigAdditions, initConfig, type JoinSecrets, joinConfig } from './config.ts';
import { COMMAND_TIMEOUT_MS, runOn } from './machine.ts';

/** Holds secrets, so it is removed once kubeadm has succeeded. */
const CONFIG = '/root/kubeadm.yaml';

/** Separate from kubeadmInit, because the benchmark must not time the collection of facts. */
export async function writeInitConfig(
  ctx: Context,
  fleet: Fleet,
  machine: MachineSpec,
  secrets: JoinSecrets,
  additions?: ConfigAdditions,
): Promise<void> {
  const host = fleet.machine(machine.name);
  const content = initConfig(fleet.spec, machine, await readMachineFacts(ctx, host), secrets, additions);
  await host.writeFiles(ctx, [{ path: CONFIG, content, mode: 0o600 }]);
}

/** Needs writeInitConfig. Returns the hash of the CA certificate, which joining machines verify. */
export async function kubeadmInit(ctx: Context, fleet: Fleet, { name }: MachineSpec): Promise<string> {
  const output = await runOn(ctx, fleet, name, `kubeadm init --config ${CONFIG} --upload-certs\nrm ${CONFIG}`);
  const hash = /sha256:[0-9a-f]{64}/.exec(output)?.[0];
  if (hash !== undefined) return hash;
  throw new QuorateError('COMMAND_FAILED', 'kubeadm init did not print the hash of the CA certificate');
}

export async function kubeadmJoin(
  ctx: Context,
  fleet: Fleet,
  machine: MachineSpec,
  secrets: JoinSecrets,
  caCertHash: string,
): Promise<void> {
  const content = joinConfig(fleet.spec, machine, secrets, caCertHash);
  await fleet.machine(machine.name).writeFiles(ctx, [{ path: CONFIG, content, mode: 0o600 }]);
  await runOn(ctx, fleet, machine.name, `kubeadm join --config ${CONFIG}\nrm ${CONFIG}`);
}

/** As quorate installs it. */
export function podNetworkYaml(spec: ClusterSpec): string {
  return (spec.networking.cni === 'cilium' ? ciliumObjects : flannelObjects)(spec).map(toYaml).join('---\n');
}

export async function installPodNetwork(ctx: Context, fleet: Fleet, { name }: MachineSpec): Promise<void> {
  const kubectl = ['kubectl', '--kubeconfig=/etc/kubernetes/admin.conf', 'apply', '-f', '-'];
  const options = { stdin: podNetworkYaml(fleet.spec), timeoutMs: COMMAND_TIMEOUT_MS };
  await fleet.machine(name).exec(ctx, kubectl, options);
}
