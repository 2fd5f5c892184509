// "Upgrading kubeadm clusters" and "Safely Drain a Node" (kubernetes.io), as a script that pauses only where they do.
import { requiredArtifacts } from '../src/artifacts/catalog.ts';
import { componentVersions } from '../src/artifacts/components.ts';
import { pullArtifacts } from '../src/artifacts/pull.ts';
import { returnToBalancers, takeOutOfBalancers } from '../src/change/load-balancers/balancer-rotation.ts';
import { runningApiServer } from '../src/change/machine/processes.ts';
import type { Context } from '../src/core/context.ts';
import { sleep, waitFor } from '../src/core/time/wait.ts';
import { COMMAND_TIMEOUT_MS, runOn } from '../src/lab/kubeadm/machine.ts';
import type { Fleet } from '../src/machines/fleet.ts';
import type { ClusterSpec, MachineSpec } from '../src/spec/types.ts';
import { watchFinish } from './finish-line.ts';
import { providerOf } from './machines.ts';
import { say } from './report.ts';

const KUBECTL = 'kubectl --kubeconfig=/etc/kubernetes/admin.conf';
/** The pause between SIGTERM for the API server and `kubeadm upgrade`, from the guide's section on etcd. */
const IN_FLIGHT_MS = 20_000;

export async function upgradeWithKubeadm(ctx: Context, fleet: Fleet, to: ClusterSpec): Promise<void> {
  const version = to.kubernetesVersion;
  for (const [index, machine] of fleet.spec.machines.entries()) {
    const { name } = machine;
    const kubeadm = (args: string) => {
      say(`  ${name}: kubeadm upgrade ${args}`);
      return runOn(ctx, fleet, name, `kubeadm upgrade ${args} --ignore-preflight-errors=all`);
    };
    await install(ctx, fleet, name, to, ['kubeadm']);
    await runOn(ctx, fleet, name, `kubeadm version -o short | grep -Fx ${version}`);
    if (index === 0) {
      await runOn(ctx, fleet, name, chooseEtcd(version));
      await kubeadm(`plan ${version}`);
    }
    await outOfRotation(ctx, fleet, machine, async () => {
      if (machine.role === 'control-plane') await stopApiServer(ctx, fleet, name);
      await kubeadm(index === 0 ? `apply --yes ${version}` : 'node');
      say(`  ${name}: drain and kubelet`);
      await whileDrained(ctx, fleet, name, async () => {
        await install(ctx, fleet, name, to, ['kubelet', 'kubectl']);
        await runOn(ctx, fleet, name, 'systemctl daemon-reload\nsystemctl restart kubelet');
      });
      // The guide ends with this check. Before the next machine, it keeps the script from stopping two etcd members.
      await kubectl(ctx, fleet, name, `wait node/${name} --for=jsonpath={.status.nodeInfo.kubeletVersion}=${version}`);
      await watchFinish(ctx, fleet);
    });
  }
}

export function rebootByHand(ctx: Context, fleet: Fleet, machine: MachineSpec, isTuned: boolean): Promise<void> {
  return whileDrained(ctx, fleet, machine.name, () =>
    outOfRotation(ctx, fleet, machine, async () => {
      // A shutdown stops etcd and the API server together, so clients that are still connected would hang.
      if (isTuned) await stopApiServer(ctx, fleet, machine.name);
      await providerOf(fleet).stop(ctx, fleet.spec, machine);
      await providerOf(fleet).start(ctx, fleet.spec, machine);
      await watchFinish(ctx, fleet);
    }),
  );
}

async function install(
  ctx: Context,
  fleet: Fleet,
  machine: string,
  to: ClusterSpec,
  binaries: readonly string[],
): Promise<void> {
  const wanted = requiredArtifacts(to).filter(({ name }) => binaries.includes(name));
  for (const { artifact, path } of await pullArtifacts(ctx, wanted))
    if (artifact.kind === 'binary') await fleet.machine(machine).upload(ctx, path, artifact.installPath, 0o755);
}

/** Both tools install the same version of etcd. */
function chooseEtcd(kubernetesVersion: string): string {
  return `${KUBECTL} -n kube-system get configmap kubeadm-config -o yaml |
    sed 's/imageTag: .*/imageTag: ${componentVersions(kubernetesVersion).etcd.slice(1)}-0/' | ${KUBECTL} replace -f -`;
}

/** Its clients move to other API servers. The kubelet starts it again. */
async function stopApiServer(ctx: Context, fleet: Fleet, name: string): Promise<void> {
  const server = await runningApiServer(ctx, fleet.machine(name));
  if (server === undefined) throw new Error(`${name} runs no API server`);
  say(`  ${name}: SIGTERM for the API server`);
  await fleet.machine(name).exec(ctx, ['kill', '-TERM', server.pid]);
  await sleep(IN_FLIGHT_MS, ctx);
}

/** Drains an API server in HAProxy. The stock configuration has no admin socket, so nothing happens there. */
async function outOfRotation(
  ctx: Context,
  fleet: Fleet,
  machine: MachineSpec,
  work: () => Promise<void>,
): Promise<void> {
  if (machine.role !== 'control-plane') return work();
  await takeOutOfBalancers(ctx, { fleet }, machine.name);
  await work();
  await returnToBalancers(ctx, { fleet }, machine.name);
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
