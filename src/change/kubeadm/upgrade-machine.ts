// Upgrades one node with kubeadm: drains it, changes it, waits until it works, and rolls back if it does not.
import { uncordonNode } from '../../cluster/kube/cordon.ts';
import { named, readNodes } from '../../cluster/kube/read.ts';
import type { Observed } from '../../cluster/observe/observed.ts';
import { clusterView } from '../../cluster/view.ts';
import type { Context } from '../../core/context.ts';
import { hasCode, messageOf, QuorateError } from '../../core/errors.ts';
import { firstLine } from '../../core/text.ts';
import { throwIfAborted } from '../../core/wait.ts';
import type { Layout } from '../../node/layout.ts';
import { type ClusterSpec, controlPlanes, etcdMachines, type MachineSpec } from '../../spec/types.ts';
import { handOverLeadership } from '../machine/apply-change.ts';
import { type HealthyState, waitUntilHealthy } from '../machine/await-node.ts';
import { withoutBalancerTraffic } from '../machine/balancer-rotation.ts';
import { cordonAndDrain, cordonOf } from '../machine/drain-node.ts';
import { prepareEtcdVersion } from '../machine/etcd-version.ts';
import { explainDrain } from '../machine/moving-pods.ts';
import { requireUpgradedControlPlanes } from '../machine/roll-machine.ts';
import { SERIAL_LANE, type Step } from '../step.ts';
import type { Toolbox } from '../toolbox.ts';
import { STAGED_KUBEADM } from './apt.ts';
import { STATIC_PODS } from './differences.ts';
import { keepDns, withDnsKept } from './drain.ts';
import { awaitKubeadm, PATCHES_DIR, readFiles, runKubeadm } from './host.ts';
import { lastWords } from './logs.ts';
import { apiVersionOf, isUpgrading } from './machines.ts';
import { TOLERATED_CHECKS } from './run-join.ts';
import { installVersion, stageSoftware } from './upgrade-software.ts';
import {
  discardFormerState,
  type FormerState,
  readFormerState,
  restoreFormerState,
  saveFormerState,
} from './upgrade-state.ts';

/** quorate upgrades CoreDNS without touching the Corefile, and kubeadm's test Job needs a node that is not cordoned. */
const IGNORED_CHECKS = [...TOLERATED_CHECKS, 'CreateJob', 'CoreDNSUnsupportedPlugins', 'CoreDNSMigration'];

interface Host {
  readonly machine: MachineSpec;
  readonly layout: Layout;
}

interface Upgrade extends Host {
  readonly spec: ClusterSpec;
  readonly versions: Pick<FormerState, 'kubelet' | 'apiServer' | 'etcd'>;
  readonly title: string;
  readonly isDrained: boolean;
}

export function upgradeStep(
  spec: ClusterSpec,
  observed: Observed,
  machine: MachineSpec,
  layout: Layout,
  lane: string,
): Step {
  const { name } = machine;
  const { facts, node, member } = clusterView(spec, observed).machine(name);
  const versions = { kubelet: node?.version, apiServer: apiVersionOf(layout), etcd: member?.status?.version };
  const to = spec.kubernetesVersion;
  const from = [versions.apiServer, versions.kubelet].find((version) => version !== undefined && version !== to);
  const title = `change Kubernetes ${from === undefined ? '' : `from ${from} `}to ${to} with kubeadm`;
  // A kubelet that is down cannot end pods, and a single node has no place for them.
  const isDrained = node?.ready === true && (observed.kube?.nodes.length ?? 0) > 1;
  return {
    id: `${name}/upgrade`,
    lane,
    machine: name,
    title,
    why: isUpgrading(facts) ? 'the last run was interrupted before the health check' : 'differs from cluster.yaml',
    disruption: machine.role === 'control-plane' ? { machine: name, kind: 'restart' } : undefined,
    replacesPods: true,
    explain: async (ctx, tools) => (isDrained ? withDnsKept(await explainDrain(ctx, tools, name), observed) : []),
    run: (ctx, tools) => upgradeMachine(ctx, tools, { spec, machine, layout, versions, title, isDrained }),
  };
}

/** For a control plane whose upgrade was interrupted while no API server is ready. Throws ROLLED_BACK. */
export function rescueStep(machine: MachineSpec, layout: Layout): Step {
  const { name } = machine;
  const run: Step['run'] = async (ctx, tools) => {
    const host = tools.fleet.machine(name);
    await awaitKubeadm(ctx, host);
    const former = await readFormerState(ctx, host);
    const cause = await tools.kube(ctx).then(
      () => undefined,
      (error: unknown) => error,
    );
    if (cause === undefined || former === undefined) return;
    throwIfAborted(ctx);
    const lines = [messageOf(cause), ...(await lastWords(ctx, host)), `${name} was rolled back`];
    await rollBack(ctx, tools, { machine, layout }, former);
    await discardFormerState(ctx, host);
    throw new QuorateError('ROLLED_BACK', lines.join('\n'), { cause, data: { machine: name } });
  };
  const title = 'wait for its API server and go on with the upgrade, or roll it back';
  return { id: `${name}/resume`, lane: SERIAL_LANE, machine: name, title, why: 'its upgrade was interrupted', run };
}

async function upgradeMachine(ctx: Context, tools: Toolbox, upgrade: Upgrade): Promise<void> {
  const { spec, machine, layout, versions } = upgrade;
  const { name } = machine;
  const host = tools.fleet.machine(name);
  await awaitKubeadm(ctx, host);
  const saved = await readFormerState(ctx, host);
  const to = spec.kubernetesVersion;
  // A rollback of an interrupted upgrade needs only the saved state.
  const isBack = saved?.kubelet === to && (saved.apiServer ?? to) === to;
  if (machine.role === 'worker') await requireUpgradedControlPlanes(ctx, tools, spec);
  if (!isBack) await stageSoftware(ctx, tools, name, layout);
  const isOwnersCordon = await drain(ctx, tools, upgrade);
  const former = saved ?? (await saveFormerState(ctx, host, layout, versions, to));
  const change = () =>
    isBack ? rollBack(ctx, tools, upgrade, former).then(() => undefined) : applyOrRollBack(ctx, tools, upgrade, former);
  // kubeadm needs the API through the endpoint.
  const isBalanced = machine.role === 'control-plane' && controlPlanes(spec).length > 1;
  const failure = await (isBalanced ? withoutBalancerTraffic(ctx, tools, name, change) : change());
  if (!isOwnersCordon) await uncordonNode(await tools.kube(ctx), name);
  await discardFormerState(ctx, host);
  if (failure !== undefined) throw failure;
}

/** Returns whether the owner has cordoned the node. */
async function drain(ctx: Context, tools: Toolbox, { machine, title, isDrained }: Upgrade): Promise<boolean> {
  const { name } = machine;
  const isOwnersCordon = cordonOf(await readNodes(await tools.kube(ctx), named(machine.name)), machine) === 'owner';
  if (!isDrained) return isOwnersCordon;
  await keepDns(ctx, tools, name);
  await cordonAndDrain(ctx, tools, name, isOwnersCordon);
  // Another member may have failed while pods moved.
  if (machine.role === 'control-plane') await tools.checkQuorumGate(ctx, title, { machine: name, kind: 'restart' });
  return isOwnersCordon;
}

function healthyAt({ machine, layout }: Host, kubelet: string | undefined): HealthyState {
  // kubeadm's manifests have no digest.
  const pods = STATIC_PODS.flatMap((pod) => (layout.staticPods[pod] === undefined ? [] : [[pod, '']]));
  return { machine: machine.name, kubelet, pods: pods.length === 0 ? undefined : Object.fromEntries(pods) };
}

/** Returns ROLLED_BACK if the machine is healthy again at its former version. */
async function applyOrRollBack(
  ctx: Context,
  tools: Toolbox,
  upgrade: Upgrade,
  former: FormerState,
): Promise<QuorateError | undefined> {
  const { spec, machine, layout } = upgrade;
  const host = tools.fleet.machine(machine.name);
  try {
    if (layout.member !== undefined) await handOverLeadership(ctx, host);
    const hasPatches = (await readFiles(ctx, host, [PATCHES_DIR])).length > 0;
    await runKubeadm(ctx, host, [STAGED_KUBEADM, ...upgradeArguments(machine, spec.kubernetesVersion, hasPatches)]);
    await installVersion(ctx, host, layout, spec.kubernetesVersion, former.held);
    await host.exec(ctx, ['sh', '-c', 'systemctl daemon-reload && systemctl restart kubelet.service']);
    await waitUntilHealthy(ctx, tools, healthyAt(upgrade, spec.kubernetesVersion));
    return undefined;
  } catch (error) {
    // After an interruption, the next run resumes or rolls back.
    if (ctx.signal.aborted || hasCode(error, 'MACHINE_UNREACHABLE')) throw error;
    const lines = [messageOf(error), ...(await lastWords(ctx, host))];
    ctx.emit('warning', {
      text: `${host.name} is unhealthy after the change; rolling back: ${firstLine(messageOf(error))}`,
    });
    const about = { cause: error, data: { machine: host.name } };
    await rollBack(ctx, tools, upgrade, former).catch((second: unknown) => {
      if (ctx.signal.aborted) throw second;
      const text = [...lines, `${host.name} was rolled back, but is still unhealthy: ${messageOf(second)}`].join('\n');
      throw new QuorateError('NODE_NOT_GOOD', text, {
        ...about,
        hint: `quorate machine logs ${host.name} --component kubelet`,
      });
    });
    return new QuorateError('ROLLED_BACK', [...lines, `${host.name} was rolled back`].join('\n'), about);
  }
}

/**
 * Every control plane runs `upgrade apply` and leaves the ConfigMaps and add-ons for the end, so that rolling one back
 * needs only its own files. Pure.
 */
export function upgradeArguments({ role }: MachineSpec, version: string, hasPatches: boolean): readonly string[] {
  const verb = role === 'control-plane' ? ['apply', version, '--yes', '--skip-phases=upload-config,addon'] : ['node'];
  const patches = hasPatches ? [`--patches=${PATCHES_DIR}`] : [];
  return ['upgrade', ...verb, `--ignore-preflight-errors=${IGNORED_CHECKS.join(',')}`, ...patches];
}

async function rollBack(ctx: Context, tools: Toolbox, upgrade: Host, former: FormerState): Promise<void> {
  const { fleet } = tools;
  const host = fleet.machine(upgrade.machine.name);
  await awaitKubeadm(ctx, host);
  if (former.etcd !== undefined && upgrade.layout.member !== undefined) {
    const members = etcdMachines(fleet.spec).map(({ name }) => fleet.machine(name));
    await prepareEtcdVersion(ctx, members, former.etcd);
  }
  await restoreFormerState(ctx, host, former);
  await waitUntilHealthy(ctx, tools, healthyAt(upgrade, former.kubelet));
}
