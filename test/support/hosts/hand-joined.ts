// A machine beside a local cluster that quorate does not know, for `kubeadm join`.
import { openFleet } from '../../../src/change/open/open-fleet.ts';
import { silentContext } from '../../../src/core/context.ts';
import { loadSpec } from '../../../src/spec/load.ts';
import { makeMachine } from '../../helpers/spec/spec.ts';
import { addressOf, CLUSTER_FILE, mustOnMachine, onCluster } from '../cli.ts';
import { kubectl } from '../kubectl.ts';

/** What packages would bring, and what a kubelet needs in a container. No certificate is among them. */
const SOFTWARE = [
  '/etc/containerd/config.toml',
  '/etc/systemd/system/containerd.service',
  '/etc/systemd/system/kubelet.service',
  '/etc/systemd/system/kubelet.service.d/10-kubeadm.conf',
  '/var/lib/kubelet/config.yaml',
];
const PREPARE = `base64 -d | tar -xP
  mkdir /root/patches && mv /var/lib/kubelet/config.yaml /root/patches/kubeletconfiguration+merge.yaml
  systemctl daemon-reload; systemctl start containerd`;

/** Joins a node with the command that quorate prints, runs `work` with a shell on it, and removes it. */
export async function withHandJoined(
  name: string,
  model: string,
  work: (run: (command: string) => Promise<string>) => Promise<void>,
): Promise<void> {
  const ctx = silentContext();
  const guest = makeMachine({ name, role: 'worker', address: addressOf(99), driver: 'local' });
  const own = (await loadSpec(CLUSTER_FILE)).spec;
  const spec = { ...own, machines: [...own.machines, guest] };
  const fleet = openFleet(ctx, spec);
  const run = async (command: string, stdin = '') =>
    (await fleet.machine(name).exec(ctx, ['bash', '-lec', command], { stdin, timeoutMs: 600_000 })).stdout;
  try {
    await fleet.provider?.create(ctx, spec, guest);
    await fleet.provider?.start(ctx, spec, guest);
    await run(PREPARE, await mustOnMachine(model, `tar -cP ${SOFTWARE.join(' ')} | base64`));
    const join = (await onCluster('token', 'create', '--print-join-command')).trim();
    await run('bash -e', `${join} --patches /root/patches --ignore-preflight-errors=all`);
    await work(run);
  } finally {
    await fleet.provider?.destroy(ctx, spec, guest);
    await kubectl(['delete', 'node', name, '--ignore-not-found']);
  }
}
