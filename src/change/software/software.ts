import { extraCniPlugins, nodeExporter, requiredArtifacts, withFips } from '../../artifacts/catalog.ts';
import { forArch } from '../../artifacts/platform.ts';
import type { Artifact, BinaryArtifact } from '../../artifacts/types.ts';
import { alteredFiles } from '../../cluster/findings/machine.ts';
import type { Observation } from '../../cluster/observed.ts';
import { clusterView } from '../../cluster/view/view.ts';
import { mapLimit } from '../../core/concurrency.ts';
import type { Context } from '../../core/context.ts';
import { hasCode } from '../../core/errors.ts';
import type { Machine } from '../../machines/machine.ts';
import { volumeExpiry } from '../../node/addons/local-path/volume-expiry.ts';
import { pathsOf } from '../../node/catalogue.ts';
import { appArmorProfile } from '../../node/containerd/apparmor.ts';
import { containerd } from '../../node/containerd/containerd.ts';
import { etcdFiles } from '../../node/control-plane/etcd-files.ts';
import { BINARIES_STAMP, damagedBinaries, isUnitUnread, type MachineFacts } from '../../node/facts/facts.ts';
import { containerShutdown, stopTimeouts } from '../../node/kubelet/shutdown.ts';
import { lostNodes } from '../../node/network/lost-nodes/lost-nodes.ts';
import { network } from '../../node/network/network.ts';
import { podNetwork } from '../../node/network/pod-network.ts';
import { serviceRetry } from '../../node/network/service-retry.ts';
import { sourceFilter } from '../../node/network/source-filter.ts';
import { specOn } from '../../spec/settings/held-workers.ts';
import type { ClusterSpec, MachineSpec } from '../../spec/types.ts';
import { isNode } from '../../spec/types.ts';
import { componentSteps, type FileGroupInput, fileGroupInput } from '../files/node-groups.ts';
import type { Step } from '../plan/step.ts';
import type { Toolbox } from '../plan/toolbox.ts';
import { volumeExpirySteps } from '../volumes/volume-expiry.ts';
import { startWithCri } from './check-cri.ts';
import { imageSteps, missingImages } from './images.ts';
import { registrySteps } from './registries.ts';
import { putProgram } from './transfer/programs.ts';
import { COPIES_AT_ONCE } from './transfer/stage.ts';

const NETWORK = [network, podNetwork, sourceFilter, serviceRetry, lostNodes];
const SHUTDOWN = [stopTimeouts, containerShutdown];

/**
 * Installs binaries, images, the container runtime and network rules. On running machines, disruptive changes are left
 * to the roll phases.
 */
export function softwareSteps(spec: ClusterSpec, observed: Observation, machine: MachineSpec): Step[] {
  const input = fileGroupInput(spec, observed, machine);
  if (input === undefined) return [];
  const { facts } = input;
  // The image of new local machines contains binaries and images.
  const isNew = observed.machines[machine.name]?.state === 'absent';
  const isRunning = runsNodeOrMember(facts);
  return [
    ...(isNew || isRunning ? [] : binarySteps(spec, machine, facts)),
    ...registrySteps(input),
    ...(isRunning ? runtimeRepairSteps(input) : []),
    ...(isRunning
      ? [
          ...networkSteps(input),
          ...componentSteps(input, [etcdFiles]),
          ...componentSteps(input, [appArmorProfile]),
          ...componentSteps(input, SHUTDOWN, { id: 'shutdown', what: 'shutdown settings' }),
          ...volumeExpirySteps(input),
        ]
      : runtimeSteps(input, [...NETWORK, etcdFiles, appArmorProfile, containerd, ...SHUTDOWN, volumeExpiry], {
          id: 'runtime',
          what: 'network and containerd configuration',
        })),
    ...(isNew ? [] : imageSteps(spec, machine, facts)),
  ];
}

/** componentSteps, for components among which is containerd. */
function runtimeSteps(...args: Parameters<typeof componentSteps>): readonly Step[] {
  const [input] = args;
  const steps = componentSteps(...args);
  if (componentSteps(input, [containerd]).length === 0) return steps;
  return steps.map((step) => ({
    ...step,
    run: async (ctx, tools) => {
      const remote = tools.fleet.machine(input.machine.name);
      await startWithCri(ctx, remote, input, () => step.run(ctx, tools)).catch(async (error: unknown) => {
        // The next run would take a running containerd for a working one.
        if (hasCode(error, 'NODE_NOT_GOOD'))
          await remote.exec(ctx, ['systemctl', 'stop', 'containerd.service'], { timeoutMs: 120_000 });
        throw error;
      });
    },
  }));
}

/** A node without a working runtime cannot be drained, so this cannot wait for the roll. Containers keep running. */
function runtimeRepairSteps(input: FileGroupInput): readonly Step[] {
  const { spec, observed, machine, facts } = input;
  const unit = facts.units['containerd.service'];
  // Another version of the kubelet or etcd needs the order of an upgrade.
  const damaged = missingBinaries(spec, machine, facts).filter(
    ({ name, installPath }) => damagedBinaries(facts).includes(installPath) && !/^(kube|etcd)/.test(name),
  );
  const isEdited = alteredFiles(facts, pathsOf(containerd)).length > 0;
  const isNodeDown =
    facts.runtimeFault !== undefined ||
    facts.units['kubelet.service']?.crashes !== undefined ||
    clusterView(spec, observed).machine(machine.name).node?.ready === false;
  const isDown = isNode(machine) && !isUnitUnread(unit) && (!unit?.active || (isEdited && isNodeDown));
  return [...binarySteps(spec, machine, facts, damaged), ...(isDown ? runtimeSteps(input, [containerd]) : [])];
}

export function networkSteps(input: FileGroupInput, lane?: string): readonly Step[] {
  return componentSteps(input, NETWORK, undefined, lane);
}

/** True if the machine runs a kubelet or an etcd member, which replacing its binaries would disrupt. */
export function runsNodeOrMember(facts: MachineFacts): boolean {
  // `activating`: the unit is crash-looping, and systemd will start whichever binary is installed next.
  const units = ['kubelet.service', 'etcd.service'].map((unit) => facts.units[unit]);
  return units.some((unit) => isUnitUnread(unit) || ['active', 'reloading', 'activating'].includes(unit?.state ?? ''));
}

export function lacksSoftware(spec: ClusterSpec, observed: Observation, machine: MachineSpec): boolean {
  const facts = observed.machines[machine.name]?.facts;
  if (!facts) return false;
  const ofMachine = [missingBinaries, missingImages].flatMap((list): readonly unknown[] => list(spec, machine, facts));
  return missingExporter(spec, facts).length + ofMachine.length > 0;
}

export function missingBinaries(spec: ClusterSpec, machine: MachineSpec, facts: MachineFacts): BinaryArtifact[] {
  return requiredArtifacts(specOn(spec, machine))
    .filter(isBinary)
    .filter(({ name, optionalFor }) => optionalFor === undefined && needsBinary(machine, name))
    .filter((binary) => !isInstalled(facts, binary));
}

function isInstalled({ binaries, alteredBinaries }: MachineFacts, { installPath, version }: BinaryArtifact): boolean {
  return binaries[installPath]?.version === version && !alteredBinaries?.includes(installPath);
}

/** For the plan. */
export function whyInstalled({ alteredBinaries }: MachineFacts, missing: readonly BinaryArtifact[]): string {
  const altered = missing.map(({ installPath }) => installPath).filter((path) => alteredBinaries?.includes(path));
  return altered.length === 0 ? 'missing or wrong version' : `differs: ${altered.join(', ')}`;
}

/** Separate from missingBinaries, because the exporter can change without disruption. */
export function missingExporter(
  { kubernetesVersion, monitoring, fips }: ClusterSpec,
  facts: MachineFacts,
): BinaryArtifact[] {
  const wanted = nodeExporter(kubernetesVersion);
  return monitoring.enabled && !isInstalled(facts, wanted) ? [...withFips([wanted], fips)] : [];
}

/** Separate from missingBinaries, because no component of the cluster runs them, so they need no roll. */
export function missingCniPlugins(spec: ClusterSpec, machine: MachineSpec, facts: MachineFacts): BinaryArtifact[] {
  const wanted = isNode(machine) ? withFips(extraCniPlugins(spec.kubernetesVersion), spec.fips) : [];
  return wanted.filter((plugin) => !isInstalled(facts, plugin));
}

export const cniPluginStepId = (machine: string): string => `${machine}/cni-plugins`;

export function cniPluginSteps(spec: ClusterSpec, observed: Observation, machine: MachineSpec): readonly Step[] {
  const { facts } = clusterView(spec, observed).machine(machine.name);
  if (facts === undefined) return [];
  const missing = missingCniPlugins(spec, machine, facts);
  return binarySteps(spec, machine, facts, missing).map((step) =>
    ifAvailable(forArch(missing, facts.arch), { ...step, id: cniPluginStepId(machine.name) }),
  );
}

/** Skips the step if no source has any of these optional plugins. */
function ifAvailable(plugins: readonly Artifact[], step: Step): Step {
  return {
    ...step,
    run: async (ctx, tools) => {
      if ((await tools.artifacts(ctx, plugins)).length > 0) return step.run(ctx, tools);
      const names = plugins.map(({ name }) => name).join(', ');
      ctx.emit('note', { text: `${step.machine}: skipped, because no source has these CNI plugins: ${names}` });
      return undefined;
    },
  };
}

const ETCD_BINARIES = ['etcd', 'etcdctl', 'etcdutl', 'kubeadm'];

/** On control planes etcd runs from an image. */
function needsBinary({ role }: MachineSpec, name: string): boolean {
  if (name === 'node_exporter') return false;
  if (role === 'etcd') return ETCD_BINARIES.includes(name);
  return role !== 'loadbalancer' && name !== 'etcd';
}

export function binarySteps(
  spec: ClusterSpec,
  machine: MachineSpec,
  facts: MachineFacts,
  missing: readonly BinaryArtifact[] = missingBinaries(spec, machine, facts),
): Step[] {
  if (missing.length === 0) return [];
  return [
    {
      id: `${machine.name}/binaries`,
      lane: machine.name,
      machine: machine.name,
      title: `install ${missing.length} ${missing.length === 1 ? 'binary' : 'binaries'} (${missing.map(({ name }) => name).join(', ')})`,
      why: whyInstalled(facts, missing),
      run: (ctx, tools) => installBinaries(ctx, tools, machine.name, facts, missing),
    },
  ];
}

const UNKNOWN = { version: 'unknown', sha256: '' };

/** Running programs keep their old version until they restart. */
export async function installBinaries(
  ctx: Context,
  tools: Toolbox,
  name: string,
  facts: MachineFacts,
  missing: readonly BinaryArtifact[],
): Promise<void> {
  const machine = tools.fleet.machine(name);
  if (missing.length === 0) return;
  const stamp = await readStamp(ctx, machine, facts);
  const cached = await tools.artifacts(ctx, forArch(missing, facts.arch));
  // If this run is killed, each program may have either version. The next run then installs it again.
  const replaced = missing.filter(({ installPath }) => installPath in stamp);
  for (const { installPath } of replaced) stamp[installPath] = UNKNOWN;
  if (replaced.length > 0) await writeStamp(ctx, machine, stamp);
  await mapLimit(cached, machine.isDistant ? COPIES_AT_ONCE : 1, async (one) => {
    const { artifact, sha256 } = one;
    if (!isBinary(artifact)) return;
    await putProgram(ctx, tools.fleet, machine, one, artifact.installPath);
    stamp[artifact.installPath] = { version: artifact.version, sha256 };
  });
  await writeStamp(ctx, machine, stamp);
}

export async function removeBinary(
  ctx: Context,
  machine: Machine,
  facts: MachineFacts,
  { installPath }: BinaryArtifact,
): Promise<void> {
  await machine.exec(ctx, ['rm', '-f', installPath]);
  const { [installPath]: _removed, ...stamp } = await readStamp(ctx, machine, facts);
  await writeStamp(ctx, machine, stamp);
}

/** Writes the stamp again, so that observations stop hashing the programs that were touched. */
export async function renewStamp(ctx: Context, machine: Machine, facts: MachineFacts): Promise<void> {
  await writeStamp(ctx, machine, await readStamp(ctx, machine, facts));
}

/**
 * Another step of the same phase may have installed some binaries since the observation. Those that are still altered
 * get an unknown version, because a newer stamp would hide them.
 */
async function readStamp(
  ctx: Context,
  machine: Machine,
  facts: MachineFacts,
): Promise<Record<string, MachineFacts['binaries'][string]>> {
  const content = await machine.readFile(ctx, BINARIES_STAMP);
  const stamp = content === undefined ? { ...facts.binaries } : JSON.parse(Buffer.from(content).toString());
  const { alteredBinaries = [] } = facts;
  if (alteredBinaries.length === 0) return stamp;
  const { stdout } = await machine.exec(ctx, ['sha256sum', ...alteredBinaries], { allowFailure: true });
  for (const path of alteredBinaries) if (!stdout.includes(`${stamp[path]?.sha256}  ${path}\n`)) stamp[path] = UNKNOWN;
  return stamp;
}

async function writeStamp(ctx: Context, machine: Machine, stamp: MachineFacts['binaries']): Promise<void> {
  await machine.writeFiles(ctx, [{ path: BINARIES_STAMP, content: `${JSON.stringify(stamp)}\n`, mode: 0o644 }]);
}

function isBinary(artifact: Artifact): artifact is BinaryArtifact {
  return artifact.kind === 'binary';
}
