// What differs on a running machine, as one change. The components change together: a kubelet of one version is not
// tested with the configuration of another. Pure.

import type { BinaryArtifact } from '../../artifacts/types.ts';
import { ROLLING_UPDATE_COMPONENTS } from '../../node/catalogue.ts';
import { type Component, runsThere } from '../../node/component.ts';
import { containerd } from '../../node/containerd/containerd.ts';
import { etcdService } from '../../node/control-plane/etcd-service.ts';
import { staticPods } from '../../node/control-plane/static-pods.ts';
import type { MachineFacts } from '../../node/facts/facts.ts';
import { kubelet } from '../../node/kubelet/kubelet.ts';
import { CLUSTER_FILE_PATH, LAST_GOOD_MARK, MANIFESTS_DIR } from '../../node/paths.ts';
import { type HostFileChange, hostFileChanges, isRolled } from '../files/host/file-changes.ts';
import { describeChange, hostFileTarget } from '../files/host/files.ts';
import { diffFileGroup, type FileGroupDiff, type ManagedFiles, targetsOf } from '../files/managed-files.ts';
import { type FileGroupInput, fileGroupOf } from '../files/node-groups.ts';
import type { Target } from '../plan/step.ts';
import { missingBinaries } from '../software/software.ts';
import { pendingControllers } from './controllers.ts';

export interface MachineChange {
  readonly binaries: readonly BinaryArtifact[];
  /** What is done for each component, in this order. */
  readonly parts: readonly ChangedPart[];
  /** containerd's drop-ins from spec.hostFiles. */
  readonly dropIns?: readonly HostFileChange[];
  /** The title of the part, if the change has exactly one. */
  readonly onlyPart?: string;
  /** A run was killed before the machine proved healthy: its units may still run what was there before. */
  readonly isResumed: boolean;
  /** For the plan, a line each. */
  readonly details: readonly string[];
}

interface ChangedPart {
  readonly component: Component;
  /** An empty title means that the files are up to date and only the units restart. */
  readonly work: FileGroupDiff;
}

/** Everything that differs; undefined when nothing does. */
export function machineChange(input: FileGroupInput): MachineChange | undefined {
  const { spec, machine, facts } = input;
  const isResumed = facts.files[LAST_GOOD_MARK] !== undefined;
  const binaries = missingBinaries(spec, machine, facts);
  const dropIns = hostFileChanges(input).filter((change) => isRolled(facts, change));
  const parts = ROLLING_UPDATE_COMPONENTS.filter((component) => runsThere(component, spec, machine)).flatMap(
    (component): ChangedPart[] => {
      const group = fileGroupOf(component, input);
      const work = diffFileGroup(facts, component === containerd ? withDropIns(group, dropIns) : group);
      const { programs, units = [] } = component;
      const isRestarted = isResumed ? programs !== undefined : binaries.some(({ name }) => programs?.includes(name));
      if (isRestarted) return [{ component, work: withRestart(work, units) }];
      return work === undefined ? [] : [{ component, work }];
    },
  );
  const planned = parts.map(({ work }) => work).filter((work) => work.title !== '' && !isOnlyCopy(work));
  if (binaries.length + planned.length === 0) return isResumed ? { ...ONLY_RESUMED, parts } : undefined;
  // An interrupted first `up` has left these manifests to a step that disrupts nothing.
  const pending = pendingControllers(input);
  const isPending = ({ component, work }: ChangedPart) =>
    component === staticPods && work.changed.every(({ path }) => pending.includes(path));
  if (binaries.length === 0 && parts.every(isPending)) return undefined;
  const [only, ...others] = planned;
  return {
    binaries,
    parts,
    dropIns,
    isResumed,
    ...(only !== undefined && binaries.length + others.length === 0 ? { onlyPart: only.title } : {}),
    details: [...binaryLines(facts, binaries), ...planned.map(({ title, why }) => `${title}: ${why}`)],
  };
}

/** The copy of cluster.yaml changes with the machine, but is no reason to change it. */
function isOnlyCopy({ changed, idle, restarts, reloads, retired }: FileGroupDiff): boolean {
  const isQuiet = idle.length + restarts.length + reloads.length === 0 && retired === undefined;
  return isQuiet && changed.every(({ path }) => path === CLUSTER_FILE_PATH);
}

export function machineTargets({ facts }: FileGroupInput, change: MachineChange): readonly Target[] {
  const { binaries, parts, dropIns = [] } = change;
  return [
    ...binaries.map(({ installPath: name, version }) => ({ name, from: facts.binaries[name]?.version, to: version })),
    ...parts.flatMap(({ work }) => targetsOf(facts, work)),
    ...dropIns.map((one) => hostFileTarget(facts, one)),
  ];
}

function withDropIns(group: ManagedFiles, dropIns: readonly HostFileChange[]): ManagedFiles {
  const { drift = [], units } = group;
  return { ...group, drift: [...drift, ...dropIns.map((change) => ({ what: describeChange(change), units }))] };
}

const ONLY_RESUMED = {
  binaries: [],
  isResumed: true,
  onlyPart: 'check its health after the last change',
  details: ['the last run was interrupted before the health check'],
} as const;

const NO_WORK: FileGroupDiff = { changed: [], idle: [], restarts: [], reloads: [], title: '', why: '' };

export function withRestart(work: FileGroupDiff = NO_WORK, units: readonly string[]): FileGroupDiff {
  const others = work.restarts.filter((unit) => !units.includes(unit));
  return { ...work, restarts: [...others, ...units.filter((unit) => !work.idle.includes(unit))] };
}

/** `kubelet v1.36.1 to v1.36.3`: one line for all programs that go from the same version to the same one. */
function binaryLines(facts: MachineFacts, binaries: readonly BinaryArtifact[]): string[] {
  const groups = new Map<string, string[]>();
  for (const { name, installPath, version } of binaries) {
    const from = facts.alteredBinaries?.includes(installPath) ? 'altered' : facts.binaries[installPath]?.version;
    const step = `${from ?? 'none'} to ${version}`;
    groups.set(step, [...(groups.get(step) ?? []), name]);
  }
  return [...groups].map(([step, names]) => `install ${names.join(', ')}: ${step}`);
}

/** True if the node must be drained: containerd restarts, or the kubelet version changes. */
export function requiresDrain({ parts, binaries, isResumed }: MachineChange): boolean {
  const changesKubelet = binaries.some(({ name }) => kubelet.programs?.includes(name));
  return isResumed || changesKubelet || parts.some(({ component }) => component === containerd);
}

/** True when the machine's etcd member or its API server stops for a moment, or may have to. */
export function stopsControlPlane({ parts, isResumed }: MachineChange): boolean {
  // The API server reloads its authentication by itself.
  const isRestarted = ({ component, work }: ChangedPart) =>
    component === staticPods && work.changed.some(({ path }) => path.startsWith(`${MANIFESTS_DIR}/`));
  return isResumed || parts.some((part) => part.component === etcdService || isRestarted(part));
}
