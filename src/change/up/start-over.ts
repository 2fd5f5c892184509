// A roll changes a machine that serves, and a start needs a machine on which nothing runs. A failed `up` can leave a
// machine between the two, with services that run and never work. This phase stops them, so that the later phases
// treat the machine like a new one.
import { alteredFiles } from '../../cluster/findings/machine.ts';
import { hasReadApi, type Observation } from '../../cluster/observed.ts';
import { clusterView } from '../../cluster/view/view.ts';
import type { Context } from '../../core/context.ts';
import { isPresent } from '../../core/reading.ts';
import type { Machine } from '../../machines/machine.ts';
import { pathsOf, ROLLING_UPDATE_COMPONENTS } from '../../node/catalogue.ts';
import { type Component, filesOf, runsThere } from '../../node/component.ts';
import { containerd } from '../../node/containerd/containerd.ts';
import { etcdService } from '../../node/control-plane/etcd-service.ts';
import { isUnitUnread, type MachineFacts } from '../../node/facts/facts.ts';
import { kubelet } from '../../node/kubelet/kubelet.ts';
import { KUBELET_CONF_PATH, KUBELET_SERVER_LINK } from '../../pki/names.ts';
import { type ClusterSpec, isNode } from '../../spec/types.ts';
import { hostFileChanges, isRolled } from '../files/host/file-changes.ts';
import { hasOtherContent } from '../files/managed-files.ts';
import { type FileGroupInput, fileGroupInput } from '../files/node-groups.ts';
import { writtenCopyPath } from '../files/written.ts';
import { stopProgram } from '../machine/processes.ts';
import { isChanging, takesChanges } from '../own/change.ts';
import { readKubeletReset, removeKubeletState } from '../own/kubelet-state.ts';
import type { RepairPhase } from '../plan/step.ts';
import { missingBinaries } from '../software/software.ts';

/** In stopping order. While containerd runs, the next run repeats an interrupted step. */
const SERVICES = [kubelet, etcdService, containerd];
const STATIC_PODS = ['kube-controller-manager', 'kube-scheduler', 'kube-apiserver', 'etcd'];

interface Stuck {
  readonly input: FileGroupInput;
  readonly hasJoined: boolean;
}

export const startOver: RepairPhase = {
  id: 'start-over',
  title: 'Stop what has failed to start',
  needs: 'best-effort',
  plan: (spec, observed) =>
    stuckMachines(spec, observed).map((stuck) => {
      const { name } = stuck.input.machine;
      const services = unitsOf(stuck.input).map((unit) => unit.replace('.service', ''));
      return {
        id: `${name}/stop`,
        lane: name,
        machine: name,
        title: `stop ${[...services, ...(stopsPods(stuck) ? ['static pods'] : [])].join(', ')}`,
        why: `${stuck.hasJoined ? 'the node is down' : 'it has not joined'}, and starts again with cluster.yaml's settings`,
        run: (ctx, { fleet }) => stop(ctx, fleet.machine(name), stuck),
      };
    }),
  expected: (spec, observed) => stuckMachines(spec, observed).reduce(withStopped, observed),
};

function stuckMachines(spec: ClusterSpec, observed: Observation): readonly Stuck[] {
  return spec.machines.flatMap((machine) => {
    const input = fileGroupInput(spec, observed, machine);
    if (input === undefined || !hasStarted(input)) return [];
    const hasJoined = !isUnjoined(input);
    return (hasJoined ? isBeyondRoll(input) : isCrashing(input.facts) || isOutdated(input)) ? { input, hasJoined } : [];
  });
}

function unitsOf({ spec, machine, facts }: FileGroupInput): readonly string[] {
  const isInstalled = (component: Component) => pathsOf(component).some((path) => writtenCopyPath(path) in facts.files);
  return SERVICES.filter((one) => runsThere(one, spec, machine) && isInstalled(one)).flatMap(({ units = [] }) => units);
}

function hasStarted(input: FileGroupInput): boolean {
  const units = unitsOf(input).map((unit) => input.facts.units[unit]);
  if (units.some((unit) => isUnitUnread(unit) || unit?.isQueued)) return false;
  return units.some((unit) => unit !== undefined && !['inactive', 'failed'].includes(unit.state));
}

function isCrashing({ units }: MachineFacts): boolean {
  return units['kubelet.service']?.crashes !== undefined;
}

/** True only with evidence that the machine has neither pods nor a vote. */
function isUnjoined(input: FileGroupInput): boolean {
  const { spec, observed, machine, facts } = input;
  const view = clusterView(spec, observed);
  if (observed.kube === undefined && !view.hasFormed && view.unseen.length === 0) return true;
  if (machine.role === 'worker' && !(KUBELET_CONF_PATH in facts.files)) return true;
  const { node, stage } = view.machine(machine.name);
  // A kubelet whose Node was deleted has its serving certificate, and may run pods.
  if (!isPresent(observed.kube) || node !== undefined || KUBELET_SERVER_LINK.path in facts.certificates) return false;
  return machine.role === 'worker' || (isNode(machine) && ['start', 'join'].includes(stage) && !takesChanges(input));
}

/** What is merely missing needs no stop. */
function isOutdated(input: FileGroupInput): boolean {
  const { spec, machine, facts } = input;
  const files = ROLLING_UPDATE_COMPONENTS.flatMap((component) => filesOf(component, input));
  return (
    files.some((file) => file.path in facts.files && hasOtherContent(facts, file)) ||
    missingBinaries(spec, machine, facts).some(({ installPath }) => installPath in facts.binaries) ||
    hostFileChanges(input).length > 0
  );
}

/** True for a node that no roll takes because it is down, while only a roll would make the change that it needs. */
function isBeyondRoll(input: FileGroupInput): boolean {
  const { spec, observed, machine, facts } = input;
  if (!isNode(machine) || takesChanges(input)) return false;
  if (isCrashing(facts) && isChanging(facts) && hasReadApi(observed)) return true;
  const isPlaneDown =
    machine.role === 'control-plane' && clusterView(spec, observed).machine(machine.name).stage === 'start';
  if (facts.units['kubelet.service']?.active && !isCrashing(facts) && !isPlaneDown) return false;
  // software/software.ts reverts manual changes.
  const edited = alteredFiles(facts, pathsOf(containerd));
  return (
    hostFileChanges(input).some((change) => isRolled(facts, change)) ||
    (edited.length === 0 && filesOf(containerd, input).some((file) => hasOtherContent(facts, file)))
  );
}

/** A new kubelet removes old static pods only once its API server responds, and until then they keep their ports. */
function stopsPods({ input, hasJoined }: Stuck): boolean {
  return !hasJoined && input.machine.role === 'control-plane' && unitsOf(input).includes('kubelet.service');
}

async function stop(ctx: Context, remote: Machine, stuck: Stuck): Promise<void> {
  const { input, hasJoined } = stuck;
  for (const unit of unitsOf(input)) {
    await remote.exec(ctx, ['systemctl', 'stop', unit], { timeoutMs: 120_000 });
    if (unit !== 'kubelet.service') continue;
    const { files } = await readKubeletReset(ctx, remote, input, !hasJoined || isChanging(input.facts));
    await removeKubeletState(ctx, remote, files);
    for (const program of stopsPods(stuck) ? STATIC_PODS : []) await stopProgram(ctx, remote, program);
  }
}

function withStopped(observed: Observation, stuck: Stuck): Observation {
  const { machine, facts } = stuck.input;
  const stopped = unitsOf(stuck.input).map((unit) => [
    unit,
    { active: false, enabled: facts.units[unit]?.enabled ?? false, activeSinceMs: 0, state: 'inactive' },
  ]);
  const units = { ...facts.units, ...Object.fromEntries(stopped) };
  const after = { ...facts, units, running: stuck.hasJoined ? facts.running : [] };
  const { etcd } = observed;
  return {
    ...observed,
    machines: { ...observed.machines, [machine.name]: { name: machine.name, state: 'running', facts: after } },
    ...(isPresent(etcd) &&
      !stuck.hasJoined && {
        etcd: {
          ...etcd,
          members: etcd.members.map((one) => (one.name === machine.name ? { ...one, status: undefined } : one)),
        },
      }),
  };
}
