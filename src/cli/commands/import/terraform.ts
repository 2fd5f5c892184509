import { stat } from 'node:fs/promises';
import { Argument, Option } from 'commander';
import { withTestedRelease } from '../../../artifacts/releases/upstream-ranges.ts';
import { initialClusterYaml } from '../../../cloud/first-file.ts';
import {
  compareMachines,
  sharesNoInstance,
  type TerraformChange,
  withChanges,
  withCurrentAddresses,
} from '../../../cloud/machine-changes.ts';
import { type RiskyResource, riskyResources } from '../../../cloud/plan-resources.ts';
import { readTerraform } from '../../../cloud/read-terraform.ts';
import { recordIn, type Side, withFirstRecord } from '../../../cloud/settings.ts';
import type { TerraformOutputs, TerraformPlan } from '../../../cloud/terraform.ts';
import { FAMILIES } from '../../../core/error-codes.ts';
import { messageOf, QuorateError } from '../../../core/errors.ts';
import { replaceUserFile } from '../../../core/files/atomic-file.ts';
import type { Theme } from '../../../core/terminal/theme.ts';
import { shellJoin } from '../../../core/text.ts';
import { throwIfAborted } from '../../../core/time/wait.ts';
import { listNames } from '../../../spec/checks/view.ts';
import { loadSpec, parseSpec, readSpecFile } from '../../../spec/load.ts';
import type { ClusterSpec } from '../../../spec/types.ts';
import { rewriteSpecFile, valueAt } from '../../../spec/yaml/edit.ts';
import { ownValue } from '../../../spec/yaml/values.ts';
import type { CommandDefinition, Invocation, Result, Session } from '../../command.ts';
import { DEFAULT_FILE } from '../../options/global-options.ts';
import { type ExistingMachines, inspectExistingMachines } from './existing-machines.ts';
import {
  machineRemovals,
  type RetryCommands,
  refuseDestroyed,
  refuseUnmatchedMachines,
  refuseUnsafePlan,
} from './safe-order.ts';
import { withAliases } from './ssh-aliases.ts';
import { importSettings, showValue } from './terraform-settings.ts';
import { describeResource, unexplainedError, unexplainedOf } from './unexplained.ts';

export const command: CommandDefinition = {
  kind: 'TerraformImport',
  description:
    'Writes the endpoint and the machines that Terraform or OpenTofu has created into cluster.yaml, and keeps comments and your own settings. Changes of the output cluster_yaml are written too, or listed if you have edited the same setting. Shows the diff and asks first. With a saved plan, it takes the machines that the plan destroys out of cluster.yaml, so that they leave the cluster before they are destroyed. It exits with 3 if the plan deletes, replaces or forgets other resources, or may restart several etcd members. Changes no machine.',
  examples: [
    ['quorate import terraform infra', 'after tofu apply in infra; then: quorate up'],
    ['quorate import terraform infra --dry-run', 'only show the diff'],
    ['quorate import terraform infra/fewer.tfplan', 'before a plan that removes machines; repeat it after quorate up'],
    [
      'quorate import terraform infra/next.tfplan --dry-run',
      'in a pipeline: exits with 0 only if the plan may be applied',
    ],
    ['tofu output -json | quorate import terraform - --yes', 'from a pipe, without questions'],
  ],
  takes: ['act'],
  arguments: [
    new Argument('<source>', 'a directory with a configuration, a saved plan, the JSON of either, or - for a pipe'),
  ],
  options: [
    new Option('--dry-run', 'show the diff and write nothing'),
    new Option('--keep <machines...>', 'machines of cluster.yaml that Terraform does not manage'),
    new Option('--allow <resources...>', 'addresses of resources that the plan may remove or update'),
    new Option('--prefer <side>', 'whose value wins for the settings that an import lists as different').choices([
      'file',
      'terraform',
    ]),
    new Option('-f, --file <file>', `the cluster file (default: ./${DEFAULT_FILE})`),
  ],
};

interface Flags {
  readonly dryRun?: boolean;
  readonly keep?: readonly string[];
  readonly allow?: readonly string[];
  readonly prefer?: Side;
}

/** Finds out which machines the cluster has. */
type InspectMachines = typeof inspectExistingMachines;

/** What an import works with. */
interface Import {
  readonly session: Session;
  readonly file: string;
  /** The Terraform source as the user typed it. */
  readonly source: string;
  readonly flags: Flags;
  readonly inspectMachines: InspectMachines;
}

export async function run(session: Session, call: Invocation<Flags, [source: string]>): Promise<Result> {
  return importTerraform(session, call, inspectExistingMachines);
}

/** Throws the errors of readTerraform, loadSpec and inspectExistingMachines, MACHINE_IN_CLUSTER and PLAN_UNSAFE. */
export async function importTerraform(
  session: Session,
  { args: [source], options: flags }: Invocation<Flags, [source: string]>,
  inspectMachines: InspectMachines,
): Promise<Result> {
  const work: Import = { session, file: session.options.file ?? DEFAULT_FILE, source, flags, inspectMachines };
  const { content, apply } = await readTerraform(session.ctx, source, session.io.stdin);
  if (content.kind === 'plan') return importPlan(work, content, apply);
  return (await exists(work.file)) ? importMachines(work, content) : writeFirst(work, content);
}

async function importMachines(work: Import, outputs: TerraformOutputs): Promise<Result> {
  const { spec } = await loadSpec(work.file);
  const text = await readSpecFile(work.file);
  refuseLocal(spec, work);
  refuseOtherCluster(spec, text, outputs, work);
  const { found, notes: sshNotes } = await withAliases(work.session.ctx, outputs, spec.machines);
  const { keep = [], prefer } = work.flags;
  const { changes, endpoint, missing, exchanged } = compareMachines(spec, found, keep);
  const isRisky = missing.length + exchanged.length > 0 || endpoint !== undefined;
  const standing = isRisky
    ? await work.inspectMachines(work.session.ctx, withCurrentAddresses(spec, found, missing))
    : undefined;
  if (standing !== undefined) refuseDestroyed(standing, { missing, exchanged, ...again(work) });
  const isMoved = endpoint !== undefined && standing?.isBuilt === false;
  const all = [...(isMoved ? [endpoint] : []), ...changes, ...machineRemovals(spec, missing)];
  const withMachines = (before: string) => withChanges(before, spec, all);
  // Throws SPEC_INVALID, so that an error of the machines is not put down to the settings.
  parseSpec(withMachines(text), `${work.file} with Terraform's machines`);
  const added = changes.flatMap(({ change, machine }) => (change === 'add' ? (machine ?? []) : []));
  const same = `${again(work).same}${keep.length === 0 ? '' : ` --keep ${shellJoin(keep)}`}`;
  const options = { prefer, added, same, isWriting: all.length > 0 };
  const settings = importSettings(withMachines(text), found.clusterYaml, options);
  return write(work, spec, {
    changes: [...all, ...settings.changes],
    notes: [...(endpoint === undefined || isMoved ? [] : [endpointNote(endpoint)]), ...sshNotes, ...settings.notes],
    next: ['quorate', 'up'],
    edit: (before) => settings.edit(withMachines(before)),
  });
}

/** The kubelets of a running cluster are configured with the endpoint. */
function endpointNote({ fields: [field] }: TerraformChange): string {
  return `Terraform's load balancer is ${field?.to}; a running cluster keeps its endpoint, ${field?.from}, until you change it: docs/guides/change-the-endpoint.md`;
}

async function importPlan(work: Import, plan: TerraformPlan, apply?: readonly string[]): Promise<Result> {
  const { spec } = await loadSpec(work.file);
  const risky = riskyResources(plan.resources, [...plan.machines, ...spec.machines]);
  const standing = await judgePlan(work, spec, plan, risky);
  const named = plan.destroys.filter((name) => spec.machines.some((machine) => machine.name === name));
  const others = risky.map(describeResource);
  // A cluster.yaml without machines would be invalid.
  if (named.length > 0 && named.length < spec.machines.length) {
    const used = plan.destroys.filter((name) => standing?.has(name));
    const notes = used.length === 0 ? [] : [`do not apply the plan yet: ${listNames(used)} still in the cluster`];
    const outcome = { changes: machineRemovals(spec, named), notes, next: ['quorate', 'up'] };
    const result = await write(work, spec, used.length === 0 ? outcome : { ...outcome, mayApply: false });
    return work.flags.dryRun && used.length > 0 ? { ...result, exitCode: FAMILIES.precondition } : result;
  }
  const left = [...plan.destroys, ...plan.replaces];
  const notes = [
    ...(left.length > 0 ? [`not in the cluster: ${left.join(', ')}`] : []),
    ...(standing?.isBuilt === false ? [`cluster ${spec.name} does not exist on these machines`] : []),
    ...(left.length === 0 && risky.every(({ action }) => action === 'update') ? ['the plan destroys no machine'] : []),
    ...others,
    ...(plan.isPartial ? ['the plan is partial: check the next one too'] : []),
  ];
  return write(work, spec, { changes: [], notes, mayApply: true, ...(apply ? { next: apply } : {}) });
}

/** Throws unless the plan is safe once its machines have left. Undefined: there was no need to ask the cluster. */
async function judgePlan(
  work: Import,
  spec: ClusterSpec,
  plan: TerraformPlan,
  risky: readonly RiskyResource[],
): Promise<ExistingMachines | undefined> {
  const unexplained = (standing?: ExistingMachines) =>
    unexplainedOf(spec, plan, risky, work.flags.allow ?? [], standing);
  if (plan.isOutputUnknown && risky.every(({ action }) => action === 'update')) {
    throw new QuorateError('TERRAFORM_UNREADABLE', 'the plan does not show which machines will remain', {
      hint: 'plan fewer changes at a time, for example with: tofu plan -target=RESOURCE',
    });
  }
  if (plan.destroys.length + plan.replaces.length + unexplained().length === 0) return undefined;
  refuseUnmatchedMachines(spec, plan, again(work));
  const standing = await work.inspectMachines(work.session.ctx, spec).catch((error: unknown) => {
    throwIfAborted(work.session.ctx);
    throw unexplained().length === 0 ? error : unexplainedError(spec, unexplained(), again(work), messageOf(error));
  });
  const { foreign = [] } = standing;
  if (!standing.isBuilt && foreign.length > 0 && unexplained().length > 0)
    throw unexplainedError(spec, unexplained(), again(work), `another tool's cluster is on ${listNames(foreign)}`);
  refuseUnsafePlan(standing, spec, plan, again(work));
  const open = unexplained(standing);
  if (open.length > 0) throw unexplainedError(spec, open, again(work));
  return standing;
}

interface Outcome extends Pick<TerraformReport, 'changes' | 'notes' | 'mayApply'> {
  /** Formats an argv as a command line. Adds -f FILE to quorate commands. */
  readonly next?: readonly string[];
  /** Default: writes `changes`. */
  readonly edit?: (text: string) => string;
}

async function write(work: Import, spec: ClusterSpec, { next, edit, ...outcome }: Outcome): Promise<Result> {
  const { session, file, flags } = work;
  const { changes } = outcome;
  const isOwn = next?.[0] === 'quorate';
  const command = next && shellJoin([...next, ...(isOwn ? fileOption(file) : [])]);
  const result = (written: boolean): Result => {
    const report: TerraformReport = {
      cluster: spec.name,
      file,
      written,
      ...outcome,
      ...(command === undefined || (isOwn && !(written && changes.length > 0)) ? {} : { next: command }),
    };
    return { data: report, text: (theme) => renderImport(report, theme) };
  };
  const change = edit ?? ((text: string) => withChanges(text, spec, changes));
  const text = await readSpecFile(file);
  if (change(text) === text) return result(false);
  // Throws SPEC_INVALID before anything is written.
  parseSpec(change(text), `${file} with Terraform's machines`);
  if (flags.dryRun) return result(false);
  await session.confirm(changes.length === 0 ? `Record Terraform's settings in ${file}?` : `Write this to ${file}?`, {
    details: (theme) => renderImport({ cluster: spec.name, file, written: false, ...outcome }, theme),
  });
  await rewriteSpecFile(file, change);
  return result(true);
}

/** From the module's own cluster.yaml, if it has one. */
async function writeFirst({ session, file, flags }: Import, outputs: TerraformOutputs): Promise<Result> {
  const { clusterYaml } = outputs;
  const source = `the output "${clusterYaml === undefined ? 'quorate' : 'cluster_yaml'}"`;
  // Parsed separately, so that errors have this text's line numbers.
  const listed = clusterYaml === undefined ? [] : parseSpec(clusterYaml, source).spec.machines;
  const { found, notes: sshNotes } = await withAliases(session.ctx, outputs, listed);
  const text = clusterYaml ?? withTestedRelease((version) => initialClusterYaml(found, version));
  const { spec } = parseSpec(text, source);
  const notes = [
    ...(clusterYaml === undefined
      ? [`check these before the first quorate up: name ${spec.name}, load balancer ${spec.loadBalancer.type}`]
      : []),
    ...sshNotes,
  ];
  const written = flags.dryRun !== true;
  if (written) await replaceUserFile(file, clusterYaml === undefined ? text : withFirstRecord(text, clusterYaml));
  const changes = spec.machines.map(({ name, role, address }): TerraformChange => {
    const fields = Object.entries({ role, address }).map(([field, to]) => ({ field, to }));
    return { change: 'add', machine: name, fields };
  });
  const next = shellJoin(['quorate', 'up', ...fileOption(file)]);
  const report: TerraformReport = { cluster: spec.name, file, written, changes, notes, ...(written && { next }) };
  return { data: report, text: (theme) => renderImport(report, theme) };
}

function refuseLocal({ machines }: ClusterSpec, { file, source }: Import): void {
  const local = machines.filter(({ driver }) => driver === 'local').map(({ name }) => name);
  if (local.length === 0) return;
  throw new QuorateError('USAGE', `${file} describes machines on this host: ${local.join(', ')}`, {
    hint: `write Terraform's machines to another file: ${shellJoin(['quorate', 'import', 'terraform', source, '-f', 'cloud.yaml'])}`,
  });
}

/** Outputs with another name and none of the file's instances would overwrite all its machines. Throws USAGE. */
function refuseOtherCluster(spec: ClusterSpec, text: string, found: TerraformOutputs, { file, source }: Import): void {
  const path = ['metadata', 'name'];
  const name = found.name ?? valueAt(found.clusterYaml ?? '', path);
  const known = [spec.name, ownValue(recordIn(text), path)];
  if (typeof name !== 'string' || known.includes(name) || !sharesNoInstance(spec, found.machines)) return;
  throw new QuorateError('USAGE', `${file} describes cluster ${spec.name}, and ${source} the machines of ${name}`, {
    hint: `name the file of that cluster: ${shellJoin(['quorate', 'import', 'terraform', source, '-f', `${name}.yaml`])}`,
  });
}

/** The command line that repeats this import, for hints. */
function again({ file, source, flags: { allow = [] } }: Import): RetryCommands {
  const option = fileOption(file);
  const allowed = allow.length === 0 ? [] : ['--allow', ...allow];
  return { same: shellJoin(['quorate', 'import', 'terraform', source, ...option, ...allowed]), option };
}

function fileOption(file: string): readonly string[] {
  return file === DEFAULT_FILE ? [] : ['-f', file];
}

async function exists(path: string): Promise<boolean> {
  return stat(path).then(
    () => true,
    () => false,
  );
}

export interface TerraformReport {
  readonly cluster: string;
  readonly file: string;
  /** false: nothing to write, or --dry-run. */
  readonly written: boolean;
  readonly changes: readonly TerraformChange[];
  readonly notes: readonly string[];
  /** For a plan: true if it destroys no machine that is still in the cluster. */
  readonly mayApply?: boolean;
  /** The next command. */
  readonly next?: string;
}

export function renderImport({ file, written, changes, notes, mayApply, next }: TerraformReport, theme: Theme): string {
  const { style, glyphs } = theme;
  const done = written ? `${style.green(glyphs.ok)} wrote ${file}` : style.cyan(`For ${file}`);
  const nothing = mayApply ? 'the plan may be applied' : `${file} already has Terraform's machines`;
  return [
    ...(changes.length === 0 && !written ? [`${style.green(glyphs.ok)} ${nothing}`] : [done]),
    ...changes.map((change) => changeLine(change, theme)),
    ...notes.map((note) => `  ${note}`),
    ...(next === undefined ? [] : [`next: ${style.bold(next)}`]),
  ].join('\n');
}

function changeLine({ change, machine = '', fields }: TerraformChange, { style }: Theme): string {
  const values = fields.map(({ field, from, to }) => {
    const text = `${field}: ${showValue(to)}`;
    return change !== 'update' || from === undefined ? text : `${text} (was ${showValue(from)})`;
  });
  const mark = { add: style.green('+'), update: style.yellow('~'), remove: style.red('-') }[change];
  return `  ${mark} ${machine === '' ? '' : `${machine}  `}${values.join(', ')}`;
}
