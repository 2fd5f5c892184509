// Changes a running machine of a cluster that quorate built, by writing its files.

import { componentVersions } from '../../artifacts/catalog.ts';
import { lacksNetwork } from '../../cluster/nodes/without-network.ts';
import type { Observation } from '../../cluster/observed.ts';
import { hasReadApi } from '../../cluster/observed.ts';
import { componentStates } from '../../cluster/view/pinnable-versions.ts';
import { clusterView, runsEtcd } from '../../cluster/view/view.ts';
import type { Context } from '../../core/context.ts';
import { isPresent } from '../../core/reading.ts';
import { staticPodDigests } from '../../node/control-plane/static-pods.ts';
import type { MachineFacts } from '../../node/facts/facts.ts';
import { ADMISSION_CONFIG_PATH, API_SERVER_MANIFEST, ETCD_MANIFEST, LAST_GOOD_MARK } from '../../node/paths.ts';
import { specOn, versionOn } from '../../spec/settings/held-workers.ts';
import { type ClusterSpec, controlPlanes, etcdMachines, isNode, type MachineSpec } from '../../spec/types.ts';
import { isOlder, parseVersion } from '../../spec/versions/versions.ts';
import { hasEtcdVersionSkew, prepareEtcdVersion } from '../etcd/etcd-version.ts';
import { explainFiles } from '../files/changed-lines.ts';
import { affectedPaths, validateDropIns } from '../files/host/files.ts';
import { type FileGroupInput, fileGroupInput } from '../files/node-groups.ts';
import type { Attempt, Change } from '../lifecycle/backend.ts';
import { withOwnServerOnly } from '../load-balancers/balancer-rotation.ts';
import { explainEarlyStop } from '../load-balancers/external-balancer.ts';
import { type HealthyState, waitUntilHealthy } from '../machine/await-node.ts';
import { nodeVersion } from '../open/known-state.ts';
import { SERIAL_LANE, type StepDetail } from '../plan/step.ts';
import type { Toolbox } from '../plan/toolbox.ts';
import { incompletePlan } from '../plan/warnings.ts';
import { metricsSocketSteps } from '../software/metrics-sockets.ts';
import { whyInstalled } from '../software/software.ts';
import { stageBinaries } from '../software/staging.ts';
import { applyChange, stoppedComponents } from './apply-change.ts';
import { explainFailure } from './explain-failure.ts';
import { hasJoined } from './join-worker.ts';
import { findKubeletReset, type KubeletReset, removeKubeletState, STATE_FILES } from './kubelet-state.ts';
import {
  type MachineChange,
  machineChange,
  machineTargets,
  requiresDrain,
  stopsControlPlane,
} from './machine-change.ts';
import { explainRefusals } from './refused-pods.ts';
import { discardRollbackState, restoreRollbackState, saveRollbackState } from './rollback-state.ts';
import { validateApiServerConfig } from './try-api-server.ts';

/** Machines that are starting or joining get their files from other phases. Pure. */
export function pendingChange(spec: ClusterSpec, observed: Observation, machine: MachineSpec): Change | undefined {
  const input = fileGroupInput(spec, observed, machine);
  const change = input && takesChanges(input) ? machineChange(input) : undefined;
  return input && change && ownChange(input, change);
}

/** An interrupted change may be why a component is down, and then only its rollback brings the component back. */
export function takesChanges({ spec, observed, machine, facts }: FileGroupInput): boolean {
  if (machine.role === 'worker') return hasReadApi(observed) && hasJoined(observed, machine);
  const { stage } = clusterView(spec, observed).machine(machine.name);
  // Without a quorum, a member that runs may be the last one that can vote.
  const isDown = stage === 'start' || (stage === 'waiting' && etcdMachines(spec).length === 1);
  return stage === 'running' || (isDown && isChanging(facts));
}

export function isChanging(facts: MachineFacts | undefined): boolean {
  return facts?.files[LAST_GOOD_MARK] !== undefined;
}

export function ownChange(input: FileGroupInput, change: MachineChange): Change {
  const { spec, observed, machine } = input;
  const { name } = machine;
  const serves = runsEtcd(spec, machine) || machine.role === 'control-plane';
  const files = change.parts.flatMap(({ work }) => work.changed);
  const changes = (...paths: readonly string[]) => files.some(({ path }) => paths.includes(path));
  // The gate asks etcd, which may be down because of this very change. A member that has no vote can lose none.
  const isGated = serves && !(runsEtcd(spec, machine) && clusterView(spec, observed).life === 'down');
  return {
    id: 'roll',
    title: titleOf(input, change),
    why: whyOf(input, change),
    details: change.details,
    targets: machineTargets(input, change),
    disruption: isGated && stopsControlPlane(change) ? { machine: name, kind: 'restart' } : undefined,
    // Right after the change, so that Prometheus misses metrics only for seconds.
    after: serves ? metricsSocketSteps(input, SERIAL_LANE) : [],
    drain: async (ctx, fleet) =>
      requiresDrain(change) || (await findKubeletReset(ctx, fleet.machine(name), input, change)).fields.length > 0
        ? {}
        : undefined,
    explain: async (ctx, tools, isDrained) => [
      ...downgradeWarnings(input, change),
      ...(await explainFiles(ctx, tools.fleet.machine(name), input.facts, files).catch(incompletePlan)),
      ...resetLines(name, await findKubeletReset(ctx, tools.fleet.machine(name), input, change), isDrained),
      ...(changes(API_SERVER_MANIFEST, ETCD_MANIFEST)
        ? await explainEarlyStop(ctx, tools.fleet, name).catch(incompletePlan)
        : []),
      ...(changes(ADMISSION_CONFIG_PATH) ? await explainRefusals(ctx, tools, spec) : []),
    ],
    prepare: async (ctx, tools) => {
      const { fleet } = tools;
      await validateDropIns(ctx, fleet, name, change.dropIns ?? []);
      if (machine.role === 'control-plane') await validateApiServerConfig(ctx, fleet.machine(name), input, change);
      // A full disk must not keep a machine out of service that is half changed.
      if (!change.isResumed) await stageBinaries(ctx, tools, name, input.facts, change.binaries);
      return {
        components: await stoppedComponents(ctx, fleet.machine(name), input, change),
        isCutOff: change.isResumed,
      };
    },
    begin: (ctx, tools) => begin(ctx, tools, input, change),
  };
}

function resetLines(name: string, reset: KubeletReset, isDrained: boolean): readonly StepDetail[] {
  const fields = reset.fields.join(', ');
  const kept = { warning: `${name} cannot be drained: the new ${fields} applies to its pods once you restart them` };
  return [
    ...(fields === '' ? [] : [isDrained ? `drains the node first, because of ${fields}` : kept]),
    ...reset.files.map((file) => `removes ${file} while the kubelet is stopped`),
  ];
}

interface Patch {
  readonly name: string;
  readonly from: string;
  readonly to: string;
}

/** The components that get another version while Kubernetes keeps its own. */
function patchesOf({ spec, observed, machine }: FileGroupInput, { binaries }: MachineChange): readonly Patch[] {
  if (binaries.length === 0 || binaries.some(({ name }) => name.startsWith('kube'))) return [];
  return componentStates(specOn(spec, machine), observed, [machine]).flatMap(({ name, wanted: to, machines }) =>
    machines.flatMap(({ version: from }) => (from === to || !parseVersion(from) ? [] : { name, from, to })),
  );
}

/** A stale copy of cluster.yaml would undo a security fix. */
function downgradeWarnings(input: FileGroupInput, change: MachineChange): readonly StepDetail[] {
  return patchesOf(input, change)
    .filter(({ from, to }) => isOlder(to, from))
    .map(({ name, from }) => ({
      warning: `this downgrades ${name}; to keep it, write: versions: { ${name}: ${from} }`,
    }));
}

function titleOf(input: FileGroupInput, change: MachineChange): string {
  const { spec, observed, machine } = input;
  const patches = patchesOf(input, change).map(({ name, from, to }) => `${name} from ${from} to ${to}`);
  if (patches.length > 0) return `change ${patches.join(', ')}`;
  const from = nodeVersion(observed, machine.name);
  const isUpgrade = change.binaries.some(({ name }) => name === 'kubelet') && from !== undefined;
  const to = versionOn(spec, machine);
  if (isUpgrade && from !== to) return `change Kubernetes from ${from} to ${to}`;
  return change.onlyPart ?? `apply ${change.details.length} ${change.details.length === 1 ? 'change' : 'changes'}`;
}

function whyOf({ facts }: FileGroupInput, { binaries, isResumed }: MachineChange): string {
  if (isResumed) return 'the last run was interrupted before the health check';
  return binaries.length > 0 ? whyInstalled(facts, binaries) : 'differs from cluster.yaml';
}

/** Undefined in an upgrade. Otherwise the usual hint, upgrade --rollback, would change Kubernetes. */
function hintAfterRollback(input: FileGroupInput, change: MachineChange): string | undefined {
  const pins = patchesOf(input, change).map(({ name, from }) => `${name}: ${from}`);
  if (pins.length > 0)
    return `choose another release in cluster.yaml, or go back with versions: { ${pins.join(', ')} }; then: quorate up`;
  const isUpgrade = change.binaries.some(({ name }) => name === 'kubelet');
  return isUpgrade ? undefined : 'correct the setting in cluster.yaml, or the cause on the machine; then: quorate up';
}

async function begin(ctx: Context, tools: Toolbox, input: FileGroupInput, change: MachineChange): Promise<Attempt> {
  const { spec, machine } = input;
  const remote = tools.fleet.machine(machine.name);
  const reset = await findKubeletReset(ctx, remote, input, change);
  const programs = change.binaries.map(({ installPath }) => installPath);
  const former = await saveRollbackState(
    ctx,
    remote,
    formerState(input),
    programs,
    change.dropIns?.flatMap(affectedPaths),
  );
  return {
    hint: hintAfterRollback(input, change),
    apply: async () => {
      const wanted = wantedState(spec, machine, input);
      await allowEtcdVersion(ctx, tools, input, wanted);
      const work = async () => {
        await applyChange(ctx, tools, input, change, reset.files);
        await waitUntilHealthy(ctx, tools, wanted);
      };
      await (couldReachOlderServer(input) ? withOwnServerOnly(ctx, tools, machine.name, work) : work());
    },
    diagnose: () => explainFailure(ctx, remote, machine, change),
    rollBack: async () => {
      await allowEtcdVersion(ctx, tools, input, former);
      // The old kubelet does not start with the new one's state files, and an interrupted run may have written any.
      await removeKubeletState(ctx, remote, change.isResumed && isNode(machine) ? STATE_FILES : reset.files);
      await restoreRollbackState(ctx, remote);
      await waitUntilHealthy(ctx, tools, former);
    },
    finish: () => discardRollbackState(ctx, remote),
  };
}

/** True for a control plane with a node-local load balancer, while another one has a different minor version. */
function couldReachOlderServer({ spec, observed, machine }: FileGroupInput): boolean {
  if (!spec.loadBalancer.nodeLocal || machine.role !== 'control-plane') return false;
  const { minor } = parseVersion(spec.kubernetesVersion) ?? {};
  return controlPlanes(spec).some(({ name }) => {
    const version = clusterView(spec, observed).machine(name).node?.version;
    return name !== machine.name && version !== undefined && parseVersion(version)?.minor !== minor;
  });
}

function wantedState(spec: ClusterSpec, machine: MachineSpec, input: FileGroupInput): HealthyState {
  const isPlane = machine.role === 'control-plane';
  const pods = isPlane ? staticPodDigests(input) : undefined;
  return {
    machine: machine.name,
    ...(runsEtcd(spec, machine)
      ? { etcd: componentVersions(spec.kubernetesVersion, spec.versions).etcd.slice(1) }
      : {}),
    ...(pods ? { pods } : {}),
    ...(isNode(machine) ? { kubelet: versionOn(spec, machine) } : {}),
    ...networkState(input),
  };
}

function formerState(input: FileGroupInput): HealthyState {
  const { spec, observed, machine } = input;
  const etcd = clusterView(spec, observed).machine(machine.name).member?.status?.version;
  // A rollback cannot wait for an API that was down before the change.
  if (!isPresent(observed.kube)) return { machine: machine.name, etcd };
  const pods = Object.entries(observed.kube.staticPods).flatMap(([name, { digest }]): [string, string][] =>
    name.endsWith(`-${machine.name}`) ? [[name.slice(0, -machine.name.length - 1), digest]] : [],
  );
  const kubelet = nodeVersion(observed, machine.name);
  return {
    machine: machine.name,
    etcd,
    ...(pods.length === 0 ? {} : { pods: Object.fromEntries(pods) }),
    kubelet,
    ...networkState(input),
  };
}

/** A later phase installs or repairs the pod network, so a roll cannot wait for one that the node never had. */
function networkState({ spec, observed, machine }: FileGroupInput): Pick<HealthyState, 'mayLackNetwork'> {
  const { node } = clusterView(spec, observed).machine(machine.name);
  return hasReadApi(observed) && (node === undefined || lacksNetwork(node)) ? { mayLackNetwork: true } : {};
}

/** Does nothing unless etcd's minor version changes, in an upgrade or a rollback. */
async function allowEtcdVersion(
  ctx: Context,
  { fleet }: Toolbox,
  { spec, observed }: FileGroupInput,
  { etcd }: HealthyState,
): Promise<void> {
  const target = componentVersions(spec.kubernetesVersion, spec.versions).etcd;
  if (etcd === undefined || !(hasEtcdVersionSkew(observed, etcd) || hasEtcdVersionSkew(observed, target))) return;
  const members = etcdMachines(fleet.spec).map(({ name }) => fleet.machine(name));
  await prepareEtcdVersion(ctx, members, etcd);
}
