// Everything that can be known about new hosts before the first change.

import type { Observed } from '../../../cluster/observed.ts';
import { isJoining, isMember } from '../../../cluster/view/kubeadm-joins.ts';
import { clusterView, runsEtcd } from '../../../cluster/view/view.ts';
import { mapLimit } from '../../../core/concurrency.ts';
import type { Context } from '../../../core/context.ts';
import { hasCode, QuorateError } from '../../../core/errors.ts';
import { hostPort } from '../../../core/network/host-port.ts';
import { checkAll } from '../../../core/obstacles.ts';
import { isPresent } from '../../../core/reading.ts';
import { shellQuote } from '../../../core/text.ts';
import type { Machine } from '../../../machines/machine.ts';
import type { CgroupFacts } from '../../../node/facts/cgroup-facts.ts';
import type { MachineFacts } from '../../../node/facts/facts.ts';
import { apiPortOf, flagOf } from '../../../node/facts/layout.ts';
import { runScript } from '../../../node/scripts/script.ts';
import { ETCD_CLIENT_PORT, ETCD_PEER_PORT, KUBELET_PORT } from '../../../spec/network/ports.ts';
import { type ClusterSpec, controlPlanes, type MachineSpec } from '../../../spec/types.ts';
import { isOlder, parseVersion } from '../../../spec/versions/versions.ts';
import type { Toolbox } from '../../plan/toolbox.ts';
import { compareWithKubeadm, type Obstacle, refuseObstacles, refuseUnequal } from '../compare.ts';
import { type KubeadmConfig, readKubeadmConfig } from '../config.ts';
import { joiningMachines, type Model, modelFor } from '../machines.ts';
import { planSoftware, programVersion } from '../node-software.ts';
import { networkObstacles, runtimeObstacles } from './check-peers.ts';
import { hostsLine, planFiles } from './join-files.ts';
import joinObstaclesScript from './join-obstacles.sh';

const MACHINES_AT_ONCE = 8;

/** Pure. Throws MACHINE_UNREACHABLE or KUBEADM_UNFIT if the joins would stop at two etcd members. */
export function refuseTwoMembers(spec: ClusterSpec, observed: Observed, joining: readonly MachineSpec[]): void {
  const view = clusterView(spec, observed);
  const added = joining.filter((machine) => runsEtcd(spec, machine) && view.machine(machine.name).member === undefined);
  if (!isPresent(observed.etcd)) return;
  if (!joining.some((machine) => runsEtcd(spec, machine)) || view.members.length + added.length !== 2) return;
  const absent = controlPlanes(spec).filter(
    (one) => !joining.includes(one) && view.machine(one.name).member === undefined,
  );
  const names = absent.map(({ name }) => name).join(', ');
  const text = 'etcd would have two members, which fail more often than one';
  if (names === '')
    throw new QuorateError('KUBEADM_UNFIT', text, { hint: 'add a third control plane to cluster.yaml' });
  throw new QuorateError('MACHINE_UNREACHABLE', `without ${names}, ${text}`, {
    hint: `make ${names} reachable (quorate doctor), then run the same command again`,
  });
}

/** Changes nothing. Throws KUBEADM_DIFFERS, KUBEADM_UNFIT. */
export async function checkJoins(ctx: Context, tools: Toolbox, observed: Observed): Promise<void> {
  const { fleet } = tools;
  const machines = joiningMachines(fleet.spec, observed);
  if (machines.length === 0) return;
  const what = `joining ${machines.map(({ name }) => name).join(', ')}`;
  const kube = await tools.kube(ctx);
  const comparison = await compareWithKubeadm(ctx, fleet, observed, kube);
  await checkAll([
    () => refuseObstacles(comparison.obstacles, what),
    () => refuseUnequal({ ...comparison, obstacles: [] }, what),
    () => checkHosts(ctx, tools, observed, what),
  ]);
}

async function checkHosts(ctx: Context, tools: Toolbox, observed: Observed, what: string): Promise<void> {
  const { fleet } = tools;
  const machines = joiningMachines(fleet.spec, observed);
  const config = await readKubeadmConfig(await tools.kube(ctx));
  const obstacles = await mapLimit(machines, MACHINES_AT_ONCE, async (machine): Promise<readonly Obstacle[]> => {
    const model = modelFor(fleet.spec, observed, machine, config.cluster.kubernetesVersion);
    const facts = observed.machines[machine.name]?.facts;
    if (facts === undefined || isJoining(facts)) return [];
    const [host, source] = [fleet.machine(machine.name), fleet.machine(model.machine.name)];
    const misplaced = networkObstacles(fleet.spec, observed, machine);
    if (misplaced.length > 0) return misplaced;
    const isNode = isMember(observed, machine.name);
    const checks = await Promise.allSettled([
      isNode ? requireVersion(ctx, host, facts, config) : planSoftware(ctx, fleet, machine.name, facts, model),
      planFiles(ctx, fleet, machine, model),
      hostsLine(ctx, host, source, fleet.spec.endpoint.host),
    ]);
    const refused = checks.flatMap((check) => {
      if (check.status === 'fulfilled') return [];
      if (!hasCode(check.reason, 'KUBEADM_UNFIT')) throw check.reason;
      return [{ text: check.reason.message, hint: check.reason.hint }];
    });
    return [
      ...refused,
      ...(isNode ? [] : cgroupObstacles(machine.name, facts, model.facts, config)),
      ...(isNode ? [] : await runtimeObstacles(ctx, host, model.facts, config)),
      ...(await hostObstacles(ctx, host, machine, model, config, isNode)),
    ];
  });
  refuseObstacles(obstacles.flat(), what);
}

/** A worker's own kubeadm writes its control plane. Throws KUBEADM_UNFIT. */
async function requireVersion(
  ctx: Context,
  host: Machine,
  { layout }: MachineFacts,
  { cluster }: KubeadmConfig,
): Promise<void> {
  const minorOf = (version = '') => parseVersion(version)?.minor;
  for (const name of ['kubeadm', 'kubelet'] as const) {
    const has = await programVersion(ctx, host, layout.programs[name]?.path);
    if (minorOf(has) === minorOf(cluster.kubernetesVersion)) continue;
    throw new QuorateError(
      'KUBEADM_UNFIT',
      `${host.name} cannot become a control plane: its ${name} is ${has ?? 'missing'}`,
      {
        hint: `bring it to ${cluster.kubernetesVersion} first: undo the edit of its role, then run: quorate up`,
      },
    );
  }
}

/** The kubelet gets the settings of `model`, a node that works. */
export function cgroupObstacles(
  name: string,
  host: CgroupFacts,
  model: Model['facts'],
  { cluster, kubelet }: KubeadmConfig,
): readonly Obstacle[] {
  const flag = flagOf(model.layout.components.kubelet, 'fail-cgroupv1');
  const refusesV1 = String(flag ?? kubelet.failCgroupV1 ?? !isOlder(cluster.kubernetesVersion, 'v1.35.0')) !== 'false';
  if (host.cgroup === 'v2' || model.cgroup === 'v1' || !refusesV1) return [];
  const hint = `on ${name}, add systemd.unified_cgroup_hierarchy=1 to the kernel command line; then reboot`;
  return [{ text: `${name} cannot join: the kubelet does not start with cgroup v1`, hint }];
}

async function hostObstacles(
  ctx: Context,
  host: Machine,
  { name, role, address }: MachineSpec,
  { facts: { layout } }: Model,
  { kubelet }: KubeadmConfig,
  isNode: boolean,
): Promise<readonly Obstacle[]> {
  const member = role === 'control-plane' ? layout.member : undefined;
  const { stdout } = await runScript(ctx, host, joinObstaclesScript, [member?.dataDir ?? '']);
  const lines = stdout.split('\n');
  const found: Obstacle[] = [];
  const add = (text: string, command: string, check?: string) =>
    found.push({ text: `${name} cannot join: ${text}`, hint: `on ${name}: ${command}`, check });
  const allowsSwap =
    kubelet.failSwapOn === false || layout.components.kubelet?.flags.get('fail-swap-on')?.at(-1) === 'false';
  if (lines.includes('swap') && !allowsSwap && !isNode)
    add('the kubelet does not start with swap', 'swapoff -a, and remove swap from /etc/fstab');
  const data = `${member?.dataDir}/member`;
  if (lines.includes('data')) add(`${data} has the data of an etcd member`, `mv ${shellQuote(data)} /root/`);
  const ports = [
    ...(isNode ? [] : [KUBELET_PORT]),
    ...(role === 'control-plane' ? [apiPortOf(layout)] : []),
    ...(member ? [ETCD_CLIENT_PORT, ETCD_PEER_PORT] : []),
  ];
  for (const port of ports) {
    if (
      ['*', '0.0.0.0', '[::]', '127.0.0.1', address].some((place) => lines.includes(`listens ${hostPort(place, port)}`))
    )
      add(`port ${port} is in use`, `stop the process that this shows: ss -ltnp sport = :${port}`, 'machine-ports');
  }
  return found;
}
