// Prepares a machine for `kubeadm init` or `kubeadm join`, as kubeadm's documentation describes.
import { readMachineFacts } from '../../cluster/machines/machine-facts.ts';
import type { Context } from '../../core/context.ts';
import type { FileContent } from '../../core/files/file.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { filesOf } from '../../node/component.ts';
import { containerd } from '../../node/containerd/containerd.ts';
import { shellProfile } from '../../node/host/shell-profile.ts';
import { kubelet } from '../../node/kubelet/kubelet.ts';
import { network } from '../../node/network/network.ts';
import { podNetwork } from '../../node/network/pod-network.ts';
import { UNITS_DIR } from '../../node/paths.ts';
import type { MachineSpec } from '../../spec/types.ts';

/** A busy host needs many times the minute that kubeadm usually takes. */
export const COMMAND_TIMEOUT_MS = 600_000;

/** Installs quorate's own files for kubeadm's prerequisites. kubeadm writes the kubelet's configuration itself. */
export async function prepareForKubeadm(
  ctx: Context,
  { spec, machine }: Fleet,
  about: MachineSpec,
  kubeletUnits?: readonly FileContent[],
): Promise<void> {
  const host = machine(about.name);
  const facts = await readMachineFacts(ctx, host);
  const noMember = { etcdToken: '', initialClusterState: 'new' } as const;
  const input = { spec, whole: spec, machine: about, facts, bootstrap: () => noMember };
  const components = [network, podNetwork, containerd].filter(({ runsOn }) => runsOn.has(spec, about));
  await host.writeFiles(ctx, [
    ...[...components, shellProfile].flatMap((component) => filesOf(component, input)),
    ...(kubeletUnits ?? filesOf(kubelet, input).filter(({ path }) => path.startsWith(UNITS_DIR))),
    { path: '/etc/default/kubelet', content: `KUBELET_EXTRA_ARGS=--node-ip=${about.address}\n`, mode: 0o644 },
  ]);
  const options = { timeoutMs: COMMAND_TIMEOUT_MS };
  await host.exec(ctx, ['systemctl', 'daemon-reload'], options);
  const units = components.flatMap((component) => component.units ?? []);
  await host.exec(ctx, ['systemctl', 'enable', '--now', ...units], options);
  // The kubelet has no configuration yet.
  await host.exec(ctx, ['systemctl', 'enable', 'kubelet.service'], options);
}

/** Runs a script in a login shell, and returns its output without the last line break. */
export async function runOn(ctx: Context, fleet: Fleet, name: string, script: string): Promise<string> {
  const argv = ['bash', '-lc', `set -e\n${script}`];
  return (await fleet.machine(name).exec(ctx, argv, { timeoutMs: COMMAND_TIMEOUT_MS })).stdout.trimEnd();
}
