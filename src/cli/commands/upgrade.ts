import { Option } from 'commander';
import { knownArchitectures } from '../../artifacts/architectures.ts';
import { newestPatch } from '../../artifacts/releases/patches.ts';
import { lookUpReleases, type UpstreamReleases } from '../../artifacts/releases/upstream.ts';
import { describeUntested, type VersionPair } from '../../artifacts/releases/upstream-ranges.ts';
import { rehearseUpgrade } from '../../backup/rehearse-upgrade.ts';
import { openCluster } from '../../change/open/open-cluster.ts';
import type { DriverOptions } from '../../change/open/open-fleet.ts';
import type { WorkerChoice } from '../../change/upgrade/stage/choose.ts';
import { reachedVersion, rollbackVersion } from '../../change/upgrade/version-change.ts';
import { describeHeld, nextStageCommand } from '../../cluster/findings/upgrade-stage.ts';
import { hasReadApi, type Observation } from '../../cluster/observed.ts';
import { componentStates } from '../../cluster/view/pinnable-versions.ts';
import type { Context } from '../../core/context.ts';
import { FAMILIES } from '../../core/error-codes.ts';
import { QuorateError } from '../../core/errors.ts';
import { ifPresent, isPresent } from '../../core/reading.ts';
import { type Column, renderTable } from '../../core/terminal/table.ts';
import type { Theme } from '../../core/terminal/theme.ts';
import { recordError } from '../../node/cluster-record.ts';
import { isOurs } from '../../spec/owners.ts';
import type { HeldWorkers } from '../../spec/settings/held-workers.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import { endOfLifeDate, isoDate, testedRelease, whyUnsupported } from '../../spec/versions/releases.ts';
import { withVPrefix } from '../../spec/versions/versions.ts';
import { bundleFromFlags } from '../bundle/options.ts';
import { changeResult, confirmPlan, renderChange } from '../change.ts';
import type { CommandDefinition, Invocation, Result, Session } from '../command.ts';
import { type UpgradeResult, untestedAt, upgrade } from '../operations/upgrade.ts';
import { type ComponentReport, componentLines } from '../screens/component-versions.ts';
import { renderUpgradeRehearsal } from '../screens/upgrade-rehearsal.ts';
import { type UpgradeTarget, upgradeTargets } from '../screens/upgrade-targets.ts';
import { BACKUP_API_OPTIONS, type BackupApiFlags, backupApiOptions } from './backup/shared.ts';

const WORKER_FLAGS = ['workers', 'zone', 'selector'] as const;

function workerOption(name: (typeof WORKER_FLAGS)[number], flags: string, description: string): Option {
  return new Option(flags, description).conflicts(['rehearse', ...WORKER_FLAGS.filter((other) => other !== name)]);
}

export const command: CommandDefinition = {
  kind: 'Upgrade',
  description:
    'Without options it shows the running versions and the releases available upstream. With --to it saves an encrypted backup, then upgrades the control planes one at a time, then the workers. Each machine must be healthy before the next one follows; if it does not recover, it is rolled back and the upgrade stops. An adopted cluster climbs through the minor versions in between. The new version is written into the cluster file. --rollback returns to the previous version, as long as nothing irreversible has happened. To upgrade in stages, choose the workers: the others keep their version until a later quorate upgrade.',
  examples: [
    ['quorate upgrade', 'show versions'],
    ['quorate upgrade --to v1.37.3 --rehearse', 'try it beside the cluster; exits with 8 if it would fail'],
    ['quorate upgrade --to v1.37.3', ''],
    ['quorate upgrade --to v1.37.3 --workers w1', 'the control planes and one worker; the others wait'],
    ['quorate upgrade --rollback --workers w1', 'take that worker back'],
    ['quorate upgrade --rollback', 'undo an upgrade that stopped half-way, or the last patch release'],
  ],
  takes: ['cluster', 'act'],
  options: [
    new Option('--to <version>', 'the version to upgrade to'),
    new Option('--rollback', 'return to the previous version').conflicts('to'),
    new Option('--rehearse', 'with --to: only try the new version on your settings and a new backup').conflicts(
      'rollback',
    ),
    new Option('--control-planes-only', 'upgrade no worker').conflicts(['rollback', 'rehearse', ...WORKER_FLAGS]),
    workerOption('workers', '--workers <machines...>', 'of the workers, only these'),
    workerOption('zone', '--zone <zones...>', 'of the workers, only those in these zones'),
    workerOption('selector', '-l, --selector <labels>', 'of the workers, only those whose Node matches: pool=canary'),
    ...BACKUP_API_OPTIONS,
  ],
};

export interface UpgradeReport {
  readonly cluster: string;
  /** The version that every machine has reached, except held workers; absent if it cannot be read. */
  readonly version?: string;
  /** Between the stages of an upgrade. */
  readonly heldWorkers?: HeldWorkers;
  /** Why the version cannot be read. */
  readonly problem?: string;
  /** The version in cluster.yaml. */
  readonly wanted: string;
  /** An upgrade that has not finished. */
  readonly upgradingTo?: string;
  /** A rollback that has not finished. */
  readonly rollingBackTo?: string;
  /** What --rollback would return to. */
  readonly previous?: string;
  readonly nodes: readonly { readonly name: string; readonly version: string }[];
  /** runc, containerd and etcd. Empty for an adopted cluster. */
  readonly components: readonly ComponentReport[];
  /** Releases, newest first, and whether the cluster can be upgraded to them. */
  readonly targets: readonly UpgradeTarget[];
  /** The pairs that upstream has not tested, at the running version and at those that can be reached. */
  readonly untested: readonly VersionPair[];
  /** When upstream was last asked for releases; absent if never. */
  readonly releasesCheckedAt?: string;
  /** Why upstream could not be queried. */
  readonly releasesProblem?: string;
}

interface ReportOptions extends DriverOptions {
  /** For tests. */
  readonly releases?: (ctx: Context) => Promise<UpstreamReleases>;
  readonly patches?: typeof newestPatch;
  readonly today?: string;
}

/** The versions that run, and those that the cluster can be upgraded to. */
export async function upgradeReport(
  ctx: Context,
  spec: ClusterSpec,
  { releases = lookUpReleases, patches = newestPatch, today = isoDate(), ...options }: ReportOptions = {},
): Promise<UpgradeReport> {
  const [{ observed }, upstream] = await Promise.all([openCluster(ctx, spec, options), releases(ctx)]);
  const version = hasReadApi(observed) ? reachedVersion(observed) : undefined;
  const { record, unreadableRecord, nodes = [] } = ifPresent(observed.kube) ?? {};
  if (unreadableRecord) ctx.emit('warning', { text: recordError(unreadableRecord).message });
  const previous = rollbackVersion(record);
  const targets = await upgradeTargets(
    spec,
    version,
    upstream.versions,
    today,
    await knownArchitectures(spec),
    !isOurs(spec, 'control-plane'),
  );
  const inReach = [
    ...targets.flatMap((target) => (target.ok ? target.version : [])),
    version ?? spec.kubernetesVersion,
  ];
  return {
    cluster: spec.name,
    ...(version === undefined ? { problem: whyUnknown(observed) } : { version }),
    ...(record?.heldWorkers === undefined ? {} : { heldWorkers: record.heldWorkers }),
    wanted: spec.kubernetesVersion,
    ...(record?.upgradingTo === undefined ? {} : { upgradingTo: record.upgradingTo }),
    ...(record?.rollingBackTo === undefined ? {} : { rollingBackTo: record.rollingBackTo }),
    previous,
    nodes: nodes.map((node) => ({ name: node.name, version: node.version })),
    components: await Promise.all(
      componentStates(spec, observed).map(async (one) => ({
        ...one,
        newest: upstream.problem === undefined ? await patches(ctx, one.name, one.wanted) : undefined,
      })),
    ),
    targets,
    untested: [...new Set(inReach)].flatMap((one) => untestedAt(spec, one)),
    releasesCheckedAt: upstream.checkedAt,
    releasesProblem: upstream.problem,
  };
}

function whyUnknown({ kube }: Observation): string {
  return isPresent(kube) ? 'the cluster has no record of its version' : 'the API is unreachable';
}

interface UpgradeFlags extends BackupApiFlags {
  readonly rehearse?: boolean;
  readonly to?: string;
  readonly rollback?: boolean;
  readonly controlPlanesOnly?: boolean;
  readonly workers?: readonly string[];
  readonly zone?: readonly string[];
  readonly selector?: string;
}

/** Undefined: all workers. An unset variable in a script must not choose all of them. Throws USAGE. */
export function workerChoice({ controlPlanesOnly, workers, zone, selector }: UpgradeFlags): WorkerChoice | undefined {
  const empty = (flag: string) =>
    new QuorateError('USAGE', `${flag} is empty`, { hint: 'to upgrade no worker, use --control-planes-only' });
  const listed = (flag: string, values: readonly string[]) => {
    const words = values.flatMap((value) => value.split(',')).flatMap((word) => word.trim() || []);
    if (words.length === 0) throw empty(flag);
    return words;
  };
  if (workers !== undefined) return { names: listed('--workers', workers) };
  if (zone !== undefined) return { zones: listed('--zone', zone) };
  if (selector?.trim() === '') throw empty('--selector');
  if (selector !== undefined) return { selector };
  return controlPlanesOnly ? { names: [] } : undefined;
}

export async function run(session: Session, { options }: Invocation<UpgradeFlags>): Promise<Result> {
  const { to, rollback } = options;
  const spec = await session.spec({ showWarnings: true, isStrict: !rollback });
  if (options.rehearse && to === undefined)
    throw new QuorateError('USAGE', '--rehearse needs --to', { hint: 'list the versions: quorate upgrade' });
  const workers = workerChoice(options);
  if (to === undefined && !rollback) {
    if (workers !== undefined)
      throw new QuorateError('USAGE', 'a stage needs --to or --rollback', {
        hint: 'see the versions: quorate upgrade',
      });
    const report = await upgradeReport(session.ctx, spec);
    const text = (theme: Theme) => renderVersions(report, theme);
    return { data: report, text, ...(report.problem === undefined ? {} : { exitCode: FAMILIES.connect }) };
  }
  const reason = to === undefined ? undefined : whyUnsupported(to, !isOurs(spec, 'control-plane'));
  if (reason !== undefined) {
    throw new QuorateError('USAGE', `Kubernetes ${to} ${reason}`, {
      hint: `list the available versions: quorate upgrade, or try ${testedRelease(to ?? '')}`,
    });
  }
  if (options.rehearse && to !== undefined) {
    const tried = await rehearseUpgrade(session.ctx, spec, withVPrefix(to), backupApiOptions(options));
    const exitCode = tried.outcome === 'ok' ? 0 : FAMILIES['drill-failed'];
    return { data: tried, text: (theme) => renderUpgradeRehearsal(tried, theme), exitCode };
  }
  const report = await upgrade(session.ctx, spec, {
    to: to === undefined ? 'previous' : withVPrefix(to),
    workers,
    ...bundleFromFlags(options),
    confirm: confirmPlan(session),
  });
  return changeResult(report, renderUpgrade);
}

function renderUpgrade(report: UpgradeResult, theme: Theme): string {
  return renderChange(report, theme, stageLines(report.heldWorkers, report.kubernetesVersion));
}

function stageLines(held: HeldWorkers | undefined, version: string): readonly string[] {
  if (held === undefined) return [];
  return [
    describeHeld(held),
    `to upgrade some: ${nextStageCommand(version)} --workers ${Object.keys(held)[0]}`,
    `to upgrade all: ${nextStageCommand(version)}`,
  ];
}

export function renderVersions(report: UpgradeReport, theme: Theme): string {
  const { style, glyphs } = theme;
  const { problem, upgradingTo, rollingBackTo, previous } = report;
  const nodes = [...new Set(report.nodes.map(({ version }) => version))].map((version) => {
    const names = report.nodes.filter((node) => node.version === version).map(({ name }) => name);
    return `  ${version}  ${names.join(', ')}`;
  });
  const warnings = [
    ...(problem === undefined ? [] : [`${problem}; see: quorate status`]),
    ...(upgradingTo === undefined ? [] : [`the upgrade to ${upgradingTo} has not finished`]),
    ...(rollingBackTo === undefined ? [] : [`the rollback to ${rollingBackTo} has not finished`]),
    ...upstreamWarning(report),
  ];
  const recommended = report.targets.find((target) => target.recommended);
  return [
    `${style.bold(report.cluster)}  Kubernetes ${report.version ?? 'unknown'}; cluster.yaml has ${report.wanted}`,
    ...warnings.map((text) => `${style.yellow(glyphs.warning)} ${text}`),
    ...(nodes.length === 0 ? [] : [style.cyan('Nodes'), ...nodes]),
    ...componentLines(report.components, theme),
    style.cyan('Releases'),
    renderTargets(report.targets, theme),
    ...describeUntested(report.untested).map((text) => `  ${text}`),
    ...stageLines(report.heldWorkers, upgradingTo ?? report.version ?? report.wanted),
    ...(recommended === undefined ? [] : [`recommended: quorate upgrade --to ${recommended.version}`]),
    ...(previous === undefined ? [] : [`to return to ${previous}: quorate upgrade --rollback`]),
  ].join('\n');
}

function renderTargets(targets: readonly UpgradeTarget[], theme: Theme): string {
  const { green, dim, yellow } = theme.style;
  const today = isoDate();
  const columns: readonly Column<UpgradeTarget>[] = [
    { header: 'VERSION', value: ({ version }) => version, paint: (text, { ok }) => (ok ? green(text) : dim(text)) },
    { header: 'AVAILABLE', value: ({ availability }) => (availability === 'cached' ? 'on this host' : 'released') },
    {
      header: 'END OF LIFE',
      value: ({ endOfLife }) => endOfLife,
      paint: (text, { version }) => (endOfLifeDate(version, today) === undefined ? text : yellow(text)),
    },
    { header: 'FROM HERE', value: ({ reason }) => reason },
  ];
  return renderTable(columns, targets, theme, '  ');
}

function upstreamWarning({ releasesCheckedAt, releasesProblem }: UpgradeReport): readonly string[] {
  if (releasesProblem === undefined) return [];
  const known = releasesCheckedAt === undefined ? 'the one built into quorate' : `as of ${releasesCheckedAt}`;
  return [`cannot check upstream for new releases (${releasesProblem}); the list is ${known}`];
}
