// Changes one running machine: drains it, changes it, waits until it works, and rolls back if it does not.

import { componentVersions } from '../../artifacts/catalog.ts';
import { uncordonNode } from '../../cluster/kube/cordon.ts';
import { named, readNodes } from '../../cluster/kube/read.ts';
import { clusterView, runsEtcd } from '../../cluster/view.ts';
import type { Context } from '../../core/context.ts';
import { hasCode, messageOf, QuorateError } from '../../core/errors.ts';
import { firstLine } from '../../core/text.ts';
import { staticPodDigests } from '../../node/components/static-pods.ts';
import { ADMISSION_CONFIG_PATH, API_SERVER_MANIFEST, ETCD_MANIFEST } from '../../node/paths.ts';
import { type ClusterSpec, controlPlanes, etcdMachines, isNode, type MachineSpec } from '../../spec/types.ts';
import { compareVersions, parseVersion } from '../../spec/versions.ts';
import { explainFiles } from '../files/changed-lines.ts';
import type { FileGroupInput } from '../files/node-groups.ts';
import type { Disruption, Step, StepDetail } from '../step.ts';
import type { Toolbox } from '../toolbox.ts';
import { applyChange } from './apply-change.ts';
import { type HealthyState, waitUntilHealthy } from './await-node.ts';
import { withoutBalancerTraffic } from './balancer-rotation.ts';
import { cordonAndDrain, cordonOf } from './drain-node.ts';
import { hasEtcdVersionSkew, prepareEtcdVersion } from './etcd-version.ts';
import { explainFailure } from './explain-failure.ts';
import { explainEarlyStop } from './external-balancer.ts';
import { findKubeletReset, type KubeletReset, removeKubeletState, STATE_FILES } from './kubelet-state.ts';
import { type MachineChange, requiresDrain, stopsControlPlane } from './machine-change.ts';
import { explainDrain } from './moving-pods.ts';
import { explainRefusals } from './refused-pods.ts';
import { discardRollbackState, restoreRollbackState, saveRollbackState } from './rollback-state.ts';
import { validateApiServerConfig } from './try-api-server.ts';
import { incompletePlan } from './warn-of.ts';

export function rollStep(input: FileGroupInput, change: MachineChange, lane: string): Step {
  const { spec, machine } = input;
  const disruption = disruptionOf(spec, machine, change);
  const files = change.parts.flatMap(({ work }) => work.changed);
  const restartsApiServer = files.some(({ path }) => path === API_SERVER_MANIFEST || path === ETCD_MANIFEST);
  return {
    id: `${machine.name}/roll`,
    lane,
    machine: machine.name,
    title: titleOf(input, change),
    why: whyOf(change),
    details: change.details,
    disruption,
    ...(isNode(machine) ? { replacesPods: true as const } : {}),
    explain: async (ctx, tools) => [
      ...(await explainFiles(ctx, tools.fleet.machine(machine.name), input.facts, files).catch(incompletePlan)),
      ...(await explainPods(ctx, tools, input, change).catch(incompletePlan)),
      ...(restartsApiServer ? await explainEarlyStop(ctx, tools.fleet, machine.name).catch(incompletePlan) : []),
      ...(files.some(({ path }) => path === ADMISSION_CONFIG_PATH) ? await explainRefusals(ctx, tools, spec) : []),
    ],
    run: (ctx, tools) => rollMachine(ctx, tools, input, change),
  };
}

/** A single node is not drained: its pods have nowhere to go, and survive a kubelet or containerd restart. */
function movesPods({ spec, observed, machine }: FileGroupInput, change: MachineChange, reset: KubeletReset): boolean {
  // A kubelet that is down cannot terminate pods, and this change may repair it.
  const isReady = observed.kube?.nodes.some(({ name, ready }) => name === machine.name && ready) === true;
  const needsDrain = requiresDrain(change) || (reset.fields.length > 0 && isReady);
  return isNode(machine) && needsDrain && spec.machines.filter(isNode).length > 1;
}

async function explainPods(
  ctx: Context,
  tools: Pick<Toolbox, 'fleet' | 'kube'>,
  input: FileGroupInput,
  change: MachineChange,
): Promise<readonly StepDetail[]> {
  const { name } = input.machine;
  const reset = await findKubeletReset(ctx, tools.fleet.machine(name), input, change);
  const isDrained = movesPods(input, change, reset);
  const fields = reset.fields.join(', ');
  const kept = { warning: `${name} cannot be drained: the new ${fields} applies to its pods once you restart them` };
  return [
    ...(fields === '' ? [] : [isDrained ? `drains the node first, because of ${fields}` : kept]),
    ...reset.files.map((file) => `removes ${file} while the kubelet is stopped`),
    ...(isDrained ? await explainDrain(ctx, tools, name).catch(incompletePlan) : []),
  ];
}

/** What stops during the change: an etcd member, an API server, or both. */
function disruptionOf(spec: ClusterSpec, machine: MachineSpec, change: MachineChange): Disruption | undefined {
  const serves = runsEtcd(spec, machine) || machine.role === 'control-plane';
  return serves && stopsControlPlane(change) ? { machine: machine.name, kind: 'restart' } : undefined;
}

function titleOf({ spec, observed, machine }: FileGroupInput, change: MachineChange): string {
  const from = observed.kube?.nodes.find(({ name }) => name === machine.name)?.version;
  const isUpgrade = change.binaries.some(({ name }) => name === 'kubelet') && from !== undefined;
  if (isUpgrade && from !== spec.kubernetesVersion)
    return `change Kubernetes from ${from} to ${spec.kubernetesVersion}`;
  return change.onlyPart ?? `apply ${change.details.length} ${change.details.length === 1 ? 'change' : 'changes'}`;
}

function whyOf({ binaries, isResumed }: MachineChange): string {
  if (isResumed) return 'the last run was interrupted before the health check';
  return binaries.length > 0 ? 'missing or wrong version' : 'differs from cluster.yaml';
}

async function rollMachine(ctx: Context, tools: Toolbox, input: FileGroupInput, change: MachineChange): Promise<void> {
  const { spec, machine } = input;
  const remote = tools.fleet.machine(machine.name);
  if (machine.role === 'worker') await requireUpgradedControlPlanes(ctx, tools, spec);
  if (machine.role === 'control-plane') await validateApiServerConfig(ctx, remote, input, change);
  const reset = await findKubeletReset(ctx, remote, input, change);
  const mustUncordon = await drainIfNeeded(ctx, tools, input, change, reset);
  // Only after the drain: until then nothing has changed, so there is nothing to resume.
  const former = await saveRollbackState(
    ctx,
    remote,
    formerState(input),
    change.binaries.map(({ installPath }) => installPath),
    input.spec,
  );
  const apply = () => applyOrRollBack(ctx, tools, input, change, { reset, former, mustUncordon });
  const isBalanced = machine.role === 'control-plane' && stopsControlPlane(change);
  await (isBalanced ? withoutBalancerTraffic(ctx, tools, machine.name, apply) : apply());
  if (mustUncordon) await uncordonNode(await tools.kube(ctx), machine.name);
}

/** Returns whether the cordon is quorate's, from this run or an interrupted one, and must be lifted afterwards. */
async function drainIfNeeded(
  ctx: Context,
  tools: Toolbox,
  input: FileGroupInput,
  change: MachineChange,
  reset: KubeletReset,
): Promise<boolean> {
  const { spec, observed, machine } = input;
  if (!movesPods(input, change, reset)) return cordonOf(observed.kube?.nodes, machine) === 'change';
  // A user may have cordoned the node since the plan was made.
  const cordon = cordonOf(await readNodes(await tools.kube(ctx), named(machine.name)), machine);
  await cordonAndDrain(ctx, tools, machine.name, cordon === 'owner');
  const disruption = disruptionOf(spec, machine, change);
  // Another member may have failed while pods moved.
  if (disruption !== undefined) await tools.checkQuorumGate(ctx, titleOf(input, change), disruption);
  return cordon !== 'owner';
}

interface PreparedMachine {
  readonly reset: KubeletReset;
  readonly former: HealthyState;
  readonly mustUncordon: boolean;
}

/** Throws ROLLED_BACK if the machine is unhealthy after the change. */
async function applyOrRollBack(
  ctx: Context,
  tools: Toolbox,
  input: FileGroupInput,
  change: MachineChange,
  { reset, former, mustUncordon }: PreparedMachine,
): Promise<void> {
  const { spec, machine } = input;
  const remote = tools.fleet.machine(machine.name);
  try {
    const wanted = wantedState(spec, machine, input);
    await allowEtcdVersion(ctx, tools, input, wanted);
    await applyChange(ctx, tools, input, change, reset.files);
    await waitUntilHealthy(ctx, tools, wanted);
  } catch (error) {
    const details = ctx.signal.aborted ? [] : await explainFailure(ctx, remote, machine, change);
    // An interrupted run may have let the kubelet write any of its state files.
    const stale = change.isResumed && isNode(machine) ? STATE_FILES : reset.files;
    await rollBack(ctx, tools, input, { former, stale }, error);
    if (mustUncordon) await uncordonNode(await tools.kube(ctx), machine.name).catch(() => {});
    throw new QuorateError(
      'ROLLED_BACK',
      [messageOf(error), ...details, `${machine.name} was rolled back`].join('\n'),
      {
        cause: error,
        data: { machine: machine.name },
      },
    );
  }
  await discardRollbackState(ctx, remote);
}

/** No kubelet may be newer than any API server. Throws VERSION_SKEW. */
export async function requireUpgradedControlPlanes(ctx: Context, tools: Toolbox, spec: ClusterSpec): Promise<void> {
  const wanted = parseVersion(spec.kubernetesVersion);
  const kube = await tools.kube(ctx);
  const nodes = await Promise.all(controlPlanes(spec).map(({ name }) => readNodes(kube, named(name))));
  const old = nodes.flat().filter(({ version }) => {
    const runs = parseVersion(version);
    return wanted !== undefined && runs !== undefined && compareVersions(runs, wanted) < 0;
  });
  if (old.length === 0) return;
  const names = old.map(({ name, version }) => `${name} (${version})`).join(', ');
  throw new QuorateError('VERSION_SKEW', `workers cannot be upgraded to ${spec.kubernetesVersion} before ${names}`, {
    hint: 'bring that control plane back and run the same command again, or remove it from the cluster',
  });
}

function wantedState(spec: ClusterSpec, machine: MachineSpec, input: FileGroupInput): HealthyState {
  const isPlane = machine.role === 'control-plane';
  const pods = isPlane ? staticPodDigests(input) : undefined;
  return {
    machine: machine.name,
    ...(runsEtcd(spec, machine) ? { etcd: componentVersions(spec.kubernetesVersion).etcd.slice(1) } : {}),
    ...(pods ? { pods } : {}),
    ...(isNode(machine) ? { kubelet: spec.kubernetesVersion } : {}),
  };
}

function formerState({ spec, observed, machine }: FileGroupInput): HealthyState {
  const pods = Object.entries(observed.kube?.staticPods ?? {}).flatMap(([name, { digest }]): [string, string][] =>
    name.endsWith(`-${machine.name}`) ? [[name.slice(0, -machine.name.length - 1), digest]] : [],
  );
  const kubelet = observed.kube?.nodes.find(({ name }) => name === machine.name)?.version;
  const etcd = clusterView(spec, observed).machine(machine.name).member?.status?.version;
  return {
    machine: machine.name,
    etcd,
    ...(pods.length === 0 ? {} : { pods: Object.fromEntries(pods) }),
    kubelet,
  };
}

/** Does nothing unless etcd's minor version changes, in an upgrade or a rollback. */
async function allowEtcdVersion(
  ctx: Context,
  { fleet }: Toolbox,
  { spec, observed }: FileGroupInput,
  { etcd }: HealthyState,
): Promise<void> {
  const target = componentVersions(spec.kubernetesVersion).etcd;
  if (etcd === undefined || !(hasEtcdVersionSkew(observed, etcd) || hasEtcdVersionSkew(observed, target))) return;
  const members = etcdMachines(fleet.spec).map(({ name }) => fleet.machine(name));
  await prepareEtcdVersion(ctx, members, etcd);
}

/** Throws NODE_NOT_GOOD if the rollback fails. Rethrows causes that must not be rolled back. */
async function rollBack(
  ctx: Context,
  tools: Toolbox,
  input: FileGroupInput,
  { former, stale }: { readonly former: HealthyState; readonly stale: readonly string[] },
  cause: unknown,
): Promise<void> {
  const { machine } = input;
  const { name } = machine;
  // After an interruption, the next run resumes or rolls back the change.
  if (ctx.signal.aborted || hasCode(cause, 'MACHINE_UNREACHABLE')) throw cause;
  const reason = firstLine(messageOf(cause));
  ctx.emit('warning', { text: `${name} is unhealthy after the change; rolling back: ${reason}` });
  const remote = tools.fleet.machine(name);
  try {
    await allowEtcdVersion(ctx, tools, input, former);
    // The old kubelet does not start with the new kubelet's state files.
    await removeKubeletState(ctx, remote, stale);
    await restoreRollbackState(ctx, remote);
    await waitUntilHealthy(ctx, tools, former);
  } catch (error) {
    if (ctx.signal.aborted) throw error;
    const text = [
      messageOf(cause),
      `${name} was rolled back, but is still unhealthy:`,
      ...messageOf(error)
        .split('\n')
        .map((line) => `  ${line}`),
    ];
    const component = machine.role === 'etcd' ? 'etcd' : 'kubelet';
    throw new QuorateError('NODE_NOT_GOOD', text.join('\n'), {
      cause: error,
      data: { machine: name },
      hint: `check the logs: quorate machine logs ${name} --component ${component}`,
    });
  }
  await discardRollbackState(ctx, remote);
}
