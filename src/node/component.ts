// The form of the catalogue's entries (catalogue.ts), and the files that a machine gets from one.

import type { RegistryAccess } from '../artifacts/download/registry-access.ts';
import { memoizeByObject } from '../core/per-object.ts';
import { isOurs, type Part } from '../spec/owners.ts';
import { type ClusterSpec, etcdMachines, isNode, loadBalancers, type MachineSpec, type Role } from '../spec/types.ts';
import type { MachineFacts } from './facts/facts.ts';
import type { FileEffect, RenderedFile } from './file.ts';
import { UNITS_DIR } from './paths.ts';
import { scaledFile } from './slow-machines.ts';

/** What the files of one machine are rendered from. */
export interface NodeInput {
  readonly spec: ClusterSpec;
  /**
   * `spec` plus machines that are leaving or joined by hand, because the firewall and load balancers serve them
   * too.
   */
  readonly whole: ClusterSpec;
  /** Nodes that joined by hand. */
  readonly manualNodes?: readonly MachineSpec[];
  readonly machine: MachineSpec;
  readonly facts: MachineFacts;
  /** Absent where cluster.yaml names no registry, and when the operator's files cannot be read. */
  readonly registryAccess?: RegistryAccess;
}

/** A file of a component. Without content, this machine does not get it. */
interface FileTemplate extends FileEffect {
  readonly path: string;
  readonly mode: number;
  readonly content: (input: NodeInput) => string | undefined;
}

/** Where a component runs. */
export interface Placement {
  /** For the reference page. */
  readonly name: string;
  readonly has: (spec: ClusterSpec, machine: MachineSpec) => boolean;
}

const byRole =
  (...roles: readonly Role[]) =>
  (_spec: ClusterSpec, { role }: MachineSpec): boolean =>
    roles.includes(role);

export const PLACEMENTS = {
  all: { name: 'every machine', has: () => true },
  nodes: { name: 'control planes and workers', has: (_spec, machine) => isNode(machine) },
  controlPlanes: { name: 'control planes', has: byRole('control-plane') },
  etcdMachines: { name: 'machines of role etcd', has: byRole('etcd') },
  /** The machines that hold CA keys. */
  caHosts: { name: 'control planes, machines of role etcd', has: byRole('control-plane', 'etcd') },
  members: {
    name: 'machines with an etcd member',
    has: (spec, machine) => etcdMachines(spec).some(({ name }) => name === machine.name),
  },
  balancers: {
    name: 'machines with a load balancer',
    has: (spec, machine) => loadBalancers(spec).some(({ name }) => name === machine.name),
  },
} as const satisfies Record<string, Placement>;

/** Files whose paths depend on cluster.yaml, in directories that also hold the user's own files. */
interface ChosenFiles {
  /** Files, and directories with a slash at the end. */
  readonly places: readonly string[];
  /** Returns the same list for the same spec. A file without content is left unchanged on the machine. */
  readonly files: (spec: ClusterSpec) => readonly FileTemplate[];
}

/** One thing that quorate puts on machines. */
export interface Component {
  /** Suffix of the component's step ids: `kubelet`. */
  readonly id: string;
  /** A cluster gets the component only if quorate owns this part of it. */
  readonly part: Part;
  /** For the plan: `write kubelet configuration (2 files)`. */
  readonly what: string;
  /** For the reference page: what it is for. */
  readonly about: string;
  readonly runsOn: Placement;
  readonly files: readonly FileTemplate[];
  readonly chosen?: ChosenFiles;
  /** systemd units that are enabled and active wherever it runs, in starting order. */
  readonly units?: readonly string[];
  /** Programs that its units run: a new version restarts them. */
  readonly programs?: readonly string[];
  /** Other components' files that its units read only when they start or reload. */
  readonly watches?: readonly WatchedFile[];
  /** Runtime state that differs from the component's files. A text alone means: restarting `units` repairs it. */
  readonly drift?: (spec: ClusterSpec, machine: MachineSpec, facts: MachineFacts) => readonly (string | Drift)[];
  /** Files and directories that are written by other means. They are observed, and a reset removes them. */
  readonly owns?: readonly string[];
  /** Files and directories that its programs write. A reset deletes the files and empties the directories. */
  readonly data?: readonly string[];
  /**
   * rolled: together with a running machine's other components, one machine at a time, and rolled back if the machine
   * does not recover. in place: at once, because nothing that serves is interrupted.
   */
  readonly change: 'rolled' | 'in place';
  /** Removed from machines where cluster.yaml no longer asks for it. */
  readonly retires?: true;
  /** The cluster works without it, so a machine that has not got it yet is healthy. */
  readonly isAuxiliary?: true;
}

/** A setting that is not in effect, and the units whose restart applies it. */
export interface Drift {
  readonly what: string;
  readonly units: readonly string[];
  /** The machine is healthy nevertheless. */
  readonly isAuxiliary?: true;
}

/** A file, and the unit that has to notice when it changes. */
export type WatchedFile = { readonly path: string } & Pick<FileEffect, 'restarts' | 'reloads'>;

/** Whether quorate puts a component on a machine. Ask this, not `runsOn`, which ignores who owns the part. */
export function runsThere({ part, runsOn }: Component, spec: ClusterSpec, machine: MachineSpec): boolean {
  return isOurs(spec, part) && runsOn.has(spec, machine);
}

/** The files that a machine gets from a component; none where it does not run. */
export function filesOf(component: Component, input: NodeInput): readonly RenderedFile[] {
  return renderedFor(input)(component);
}

/** Several phases of a plan ask for the same files. */
const renderedFor = memoizeByObject((input: NodeInput) =>
  memoizeByObject((component: Component) => renderFiles(component, input)),
);

function renderFiles(component: Component, input: NodeInput): readonly RenderedFile[] {
  if (!runsThere(component, input.whole, input.machine)) return [];
  const { files, chosen, units = [] } = component;
  return [...files, ...(chosen?.files(input.spec) ?? [])].flatMap((template) => {
    const content = template.content(input);
    if (content === undefined) return [];
    // Files in `chosen` contain the user's own text.
    const text = files.includes(template) ? scaledFile(input.spec, template.path, content) : content;
    return [withoutReaders(render(template, text, units), input.spec)];
  });
}

export function driftOf(
  component: Component,
  spec: ClusterSpec,
  machine: MachineSpec,
  facts: MachineFacts,
): readonly Drift[] {
  const { drift, units = [] } = component;
  if (drift === undefined || !runsThere(component, spec, machine)) return [];
  return drift(spec, machine, facts).map((one) => (typeof one === 'string' ? { what: one, units } : one));
}

/** Makes a file private: cluster.yaml is copied to machines, and its proxy URLs can contain passwords. */
function withoutReaders(file: RenderedFile, { proxy }: ClusterSpec): RenderedFile {
  const secrets = [proxy?.http, proxy?.https].filter((url) => url?.includes('@'));
  return secrets.some((url = '') => String(file.content).includes(url)) ? { ...file, mode: file.mode & 0o700 } : file;
}

/** Machines that get the same file share one object, so that it is digested once. */
const latest = new WeakMap<FileTemplate, RenderedFile>();

function render(template: FileTemplate, content: string, units: readonly string[]): RenderedFile {
  const known = latest.get(template);
  if (known?.content === content) return known;
  // A long-running unit restarts when its file changes. Units that timers start need no restart.
  const unit = units.find((name) => template.path === unitPath(name));
  const file = { ...template, content, ...(unit === undefined ? {} : { restarts: unit }) };
  latest.set(template, file);
  return file;
}

/** Where quorate writes a unit. */
export function unitPath(unit: string): string {
  return `${UNITS_DIR}/${unit}`;
}

/** The text of a timer. `lines` say when it starts the service of the same name. */
export function timerUnit(description: string, lines: readonly string[]): string {
  const install = '[Install]\nWantedBy=timers.target\n';
  return `[Unit]\nDescription=quorate: ${description}\n\n[Timer]\n${lines.join('\n')}\n\n${install}`;
}

/** Path of quorate's drop-in for a packaged unit. The file also shows that quorate has configured the service. */
export function dropInPath(unit: string): string {
  return `${UNITS_DIR}/${unit}.d/10-quorate.conf`;
}
