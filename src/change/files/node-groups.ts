// The catalogue's components as groups of files on one machine: what phases compare, write and roll out.
import { manuallyJoinedNodes } from '../../cluster/nodes/joined-by-hand.ts';
import type { Observation } from '../../cluster/observed.ts';
import { clusterView } from '../../cluster/view/view.ts';
import { memoizeByObject } from '../../core/per-object.ts';
import { withLeavingMachines } from '../../machines/fleet.ts';
import { pathsOf, ROLLING_UPDATE_COMPONENTS } from '../../node/catalogue.ts';
import { type Component, driftOf, filesOf, type NodeInput, runsThere } from '../../node/component.ts';
import { containerd } from '../../node/containerd/containerd.ts';
import type { MachineFacts } from '../../node/facts/facts.ts';
import type { RenderedFile } from '../../node/file.ts';
import { UNITS_DIR } from '../../node/paths.ts';
import type { ClusterSpec, MachineSpec } from '../../spec/types.ts';
import type { Step } from '../plan/step.ts';
import { type ManagedFiles, managedFilesStep, mergeFileGroups, type ObsoleteFiles } from './managed-files.ts';
import { originalPath } from './written.ts';

/** What the groups of a machine are rendered from. */
export interface FileGroupInput extends NodeInput {
  readonly observed: Observation;
}

/** Undefined for a machine that is stopped or does not answer. */
export function fileGroupInput(
  spec: ClusterSpec,
  observed: Observation,
  machine: MachineSpec,
): FileGroupInput | undefined {
  return inputs(observed)(spec)(machine);
}

/** All phases get the same object, so a machine's files are rendered once for each observation. */
const inputs = memoizeByObject((observed: Observation) =>
  memoizeByObject((spec: ClusterSpec) => memoizeByObject((machine: MachineSpec) => newInput(spec, observed, machine))),
);

function newInput(spec: ClusterSpec, observed: Observation, machine: MachineSpec): FileGroupInput | undefined {
  const facts = clusterView(spec, observed).machine(machine.name).planningFacts;
  if (facts === undefined) return undefined;
  const { registryAccess } = observed;
  const manualNodes = manuallyJoinedNodes(spec, observed);
  const whole = withLeavingMachines(spec, [...observed.leaving, ...manualNodes]);
  return {
    spec,
    whole,
    manualNodes,
    observed,
    machine,
    facts,
    ...(registryAccess === undefined || 'problem' in registryAccess ? {} : { registryAccess }),
  };
}

export function fileGroupOf(component: Component, input: FileGroupInput): ManagedFiles {
  const { id, what, units = [], watches = [] } = component;
  const isWanted = runsThere(component, input.whole, input.machine);
  const files = filesOf(component, input);
  const retired = component.retires ? leftovers(component, input.facts, files) : unchosen(component, input);
  return {
    id,
    what,
    files,
    units: isWanted ? units : [],
    watches: isWanted ? watches : [],
    drift: driftOf(component, input.whole, input.machine, input.facts),
    ...(retired === undefined ? {} : { retired: isWanted ? { ...retired, units: [] } : retired }),
  };
}

/**
 * Obsolete files on the machine. They count only if a unit file or drop-in shows that quorate set up the component: the
 * machine's owner may run their own NGINX.
 */
function leftovers(
  component: Component,
  { files }: MachineFacts,
  wanted: readonly RenderedFile[],
): ObsoleteFiles | undefined {
  const present = pathsOf(component).filter((path) => files[path] !== undefined);
  const left = present.filter((path) => !wanted.some((file) => file.path === path));
  const isUnit = (path: string) => path.startsWith(`${UNITS_DIR}/`);
  if (left.length === 0 || !present.some(isUnit)) return undefined;
  const data = wanted.length === 0 ? (component.data ?? []) : [];
  // Remove unit files last: while they exist, a later run resumes an interrupted removal.
  const paths = [...left.filter((path) => !isUnit(path)), ...data, ...left.filter(isUnit)];
  return { units: component.units ?? [], paths };
}

/** Files that cluster.yaml no longer asks for. A file without a quorate copy belongs to the machine's owner. */
function unchosen({ chosen }: Component, { spec, facts }: FileGroupInput): ObsoleteFiles | undefined {
  if (chosen === undefined) return undefined;
  const hostFiles = Object.keys(facts.host?.originals ?? {});
  const wanted = [...chosen.files(spec).map(({ path }) => path), ...hostFiles];
  const written = Object.keys(facts.files).flatMap((path) => originalPath(path) ?? []);
  const left = written.filter(
    (path) => chosen.places.some((place) => path.startsWith(place)) && !wanted.includes(path),
  );
  return left.length === 0 ? undefined : { units: [], paths: left };
}

const NOTHING = { id: '', what: '' };

/** At most one step for all these components, so that systemd reads its units only once. */
export function componentSteps(
  input: FileGroupInput,
  components: readonly Component[],
  about: Pick<ManagedFiles, 'id' | 'what'> = components[0] ?? NOTHING,
  lane: string = input.machine.name,
): readonly Step[] {
  const groups = components.map((component) => fileGroupOf(component, input));
  return managedFilesStep(input.machine, input.facts, mergeFileGroups(input.facts, groups, about), lane);
}

/** What a control plane or a machine of role etcd starts, once it has containerd and certificates. */
export function startupFileGroup(input: FileGroupInput, started: readonly Component[] = []): ManagedFiles {
  const groups = ROLLING_UPDATE_COMPONENTS.filter(
    (component) => component !== containerd && !started.includes(component),
  ).map((component) => fileGroupOf(component, input));
  const [id, what] =
    input.machine.role === 'etcd' ? ['etcd', 'etcd configuration'] : ['control-plane', 'control plane configuration'];
  return mergeFileGroups(input.facts, groups, { id, what });
}
