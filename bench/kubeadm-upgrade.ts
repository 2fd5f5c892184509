// "Upgrading kubeadm clusters" and "Safely Drain a Node" (kubernetes.io), as a script that never pauses.
import { requiredArtifacts } from '../src/artifacts/catalog.ts';
import { componentVersions } from '../src/artifacts/components.ts';
import { pullArtifacts } from '../src/artifacts/pull.ts';
import type { Context } from '../src/core/context.ts';
import { waitFor } from '../src/core/wait.ts';
import { COMMAND_TIMEOUT_MS, runOn } from '../src/lab/kubeadm/machine.ts';
import type { Fleet } from '../src/machines/fleet.ts';
import type { ClusterSpec, MachineSpec } from '../src/spec/types.ts';
import { watchFinish } from './finish-line.ts';
import { providerOf } from './machines.ts';
import { say } from './report.ts';

const KUBECTL = 'kubectl --kubeconfig=/etc/kubernetes/admin.conf';

export async function upgradeWithKubeadm(ctx: Context, fleet: Fleet, to: ClusterSpec): Promise<void> {
  const install = async (machine: string, ...names: readonly string[]) => {
    const wanted = requiredArtifacts(to).filter(({ name }) => names.includes(name));
    for (const { artifact, path } of await pullArtifacts(ctx, wanted))
      if (artifact.kind === 'binary') await fleet.machine(machine).upload(ctx, path, artifact.installPath, 0o755);
  };
  // Both tools install the same version of etcd.
  const tag = `${componentVersions(to.kubernetesVersion).etcd.slice(1)}-0`;
  const apply = `${KUBECTL} -n kube-system get configmap kubeadm-config -o yaml |
    sed 's/imageTag: .*/imageTag: ${tag}/' | ${KUBECTL} replace -f -
    kubeadm upgrade apply --yes ${to.kubernetesVersion}`;
  for (const [index, { name }] of fleet.spec.machines.entries()) {
    await install(name, 'kubeadm');
    say(`  ${name}: kubeadm upgrade`);
    await runOn(ctx, fleet, name, `${index === 0 ? apply : 'kubeadm upgrade node'} --ignore-preflight-errors=all`);
    say(`  ${name}: drain and kubelet`);
    await whileDrained(ctx, fleet, name, async () => {
      await install(name, 'kubelet', 'kubectl');
      await runOn(ctx, fleet, name, 'systemctl daemon-reload\nsystemctl restart kubelet');
    });
    // The guide ends with this check. Before the next machine, it keeps the script from stopping two etcd members.
    const version = `--for=jsonpath={.status.nodeInfo.kubeletVersion}=${to.kubernetesVersion}`;
    await kubectl(ctx, fleet, name, `wait node/${name} ${version}`);
    await watchFinish(ctx, fleet);
  }
}

export function rebootByHand(ctx: Context, fleet: Fleet, machine: MachineSpec): Promise<void> {
  return whileDrained(ctx, fleet, machine.name, async () => {
    await providerOf(fleet).stop(ctx, fleet.spec, machine);
    await providerOf(fleet).start(ctx, fleet.spec, machine);
    await watchFinish(ctx, fleet);
  });
}

async function whileDrained(ctx: Context, fleet: Fleet, name: string, work: () => Promise<void>): Promise<void> {
  await kubectl(ctx, fleet, name, `drain ${name} --ignore-daemonsets`);
  await work();
  await kubectl(ctx, fleet, name, `uncordon ${name}`);
}

/** Runs on another control plane than `about`. An operator repeats a command that a restart has interrupted. */
function kubectl(ctx: Context, fleet: Fleet, about: string, args: string): Promise<void> {
  const from = fleet.controlPlanes.find(({ name }) => name !== about)?.name ?? about;
  return waitFor(ctx, { condition: `kubectl ${args}`, deadlineMs: COMMAND_TIMEOUT_MS }, () =>
    runOn(ctx, fleet, from, `${KUBECTL} ${args}`).then(() => true),
  );
}
