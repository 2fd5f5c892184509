import { Option } from 'commander';
import { knownArchitectures } from '../../artifacts/architectures.ts';
import { newestPatch } from '../../artifacts/releases/patches.ts';
import { lookUpReleases, type UpstreamReleases } from '../../artifacts/releases/upstream.ts';
import { rehearseUpgrade } from '../../backup/rehearse-upgrade.ts';
import { rebalanceReportOf } from '../../change/applications/rebalance.ts';
import type { ChangeOptions, ChangeReport } from '../../change/change-cluster.ts';
import { knownRecord } from '../../change/engine/known-state.ts';
import { reachedVersion, rollbackVersion } from '../../change/engine/version-change.ts';
import { upgradePathTo } from '../../change/kubeadm/climb.ts';
import { openCluster } from '../../change/open-cluster.ts';
import type { DriverOptions } from '../../change/open-fleet.ts';
import { hasReadApi, type Observation } from '../../cluster/observe/observed.ts';
import { componentStates } from '../../cluster/pinnable-versions.ts';
import type { Context } from '../../core/context.ts';
import { FAMILIES } from '../../core/error-codes.ts';
import { QuorateError } from '../../core/errors.ts';
import { ifPresent, isPresent } from '../../core/reading.ts';
import { type Column, renderTable } from '../../core/terminal/table.ts';
import type { Theme } from '../../core/terminal/theme.ts';
import { rewriteKubernetesVersion } from '../../spec/edit.ts';
import { specWithVersion } from '../../spec/load.ts';
import { isOurs, requireLevel } from '../../spec/owners.ts';
import { endOfLifeDate, isoDate, testedRelease, whyUnsupported } from '../../spec/releases.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import { withVPrefix } from '../../spec/versions.ts';
import { bundleFromFlags } from '../bundle/options.ts';
import { changeResult, confirmPlan } from '../change.ts';
import type { CommandDefinition, Invocation, Result, Session } from '../command.ts';
import { up } from '../operations/up.ts';
import { type ComponentReport, componentLines } from '../screens/component-versions.ts';
import { renderUpgradeRehearsal } from '../screens/upgrade-rehearsal.ts';
import { type UpgradeTarget, upgradeTargets } from '../upgrade-targets.ts';
import { BACKUP_API_OPTIONS, type BackupApiFlags, backupApiOptions } from './backup/shared.ts';

export const command: CommandDefinition = {
  kind: 'Upgrade',
  description:
    'Without options it shows the running versions and the releases available upstream. With --to it saves an encrypted backup, then upgrades the control planes one at a time, then the workers. Each machine must be healthy before the next one follows; if it does not recover, it is rolled back and the upgrade stops. An adopted cluster climbs through the minor versions in between. The new version is written into the cluster file. --rollback returns to the previous version, as long as nothing irreversible has happened.',
  examples: [
    ['quorate upgrade', 'show versions'],
    ['quorate upgrade --to v1.37.3 --rehearse', 'try it beside the cluster; exits with 8 if it would fail'],
    ['quorate upgrade --to v1.37.3', ''],
    ['quorate upgrade --rollback', 'undo an upgrade that stopped half-way, or the last patch release'],
  ],
  takes: ['cluster', 'act'],
  options: [
    new Option('--to <version>', 'the version to upgrade to'),
    new Option('--rollback', 'return to the previous version').conflicts('to'),
    new Option('--rehearse', 'with --to: only try the new version on your settings and a new backup').conflicts(
      'rollback',
    ),
    ...BACKUP_API_OPTIONS,
  ],
};

export interface UpgradeOptions extends ChangeOptions {
  /** A version to upgrade to, or a rollback to the previous version. */
  readonly to: string | 'previous';
}

/**
 * `quorate up` with another version of Kubernetes, which is also written into cluster.yaml. Throws VERSION_SKEW when
 * that version cannot be reached, API_UNREACHABLE when the previous version is unknown, and up's errors.
 */
export async function upgrade(ctx: Context, spec: ClusterSpec, options: UpgradeOptions): Promise<ChangeReport> {
  requireLevel(spec, 'manage', 'quorate upgrade');
  const { to } = options;
  const climbs = to !== 'previous' && !isOurs(spec, 'control-plane');
  const stops = climbs ? await upgradePathTo(ctx, await openCluster(ctx, spec, options), to) : [];
  if (stops.length > 0)
    ctx.emit('note', {
      text: `one minor version at a time, each with a plan and a backup: ${[...stops, to].join(', ')}`,
    });
  const reports: ChangeReport[] = [];
  for (const stop of stops) reports.push(await changeVersion(ctx, spec, { ...options, to: stop }));
  const last = await changeVersion(ctx, spec, options);
  const total = (field: 'changes' | 'durationMs') => reports.reduce((sum, one) => sum + one[field], last[field]);
  return {
    ...last,
    ...rebalanceReportOf([...reports, last]),
    changes: total('changes'),
    durationMs: total('durationMs'),
    phases: [...reports, last].flatMap(({ phases }) => phases),
  };
}

async function changeVersion(ctx: Context, spec: ClusterSpec, options: UpgradeOptions): Promise<ChangeReport> {
  const isRollback = options.to === 'previous';
  const version = isRollback ? await previousVersion(ctx, spec, options) : options.to;
  const writeVersion = async () => {
    if (spec.file !== undefined) await rewriteKubernetesVersion(spec.file, version);
  };
  const confirm: ChangeOptions['confirm'] = async (plan) => {
    await options.confirm?.(plan);
    // Write the version before the first change, so that `quorate up` resumes a killed upgrade.
    await writeVersion();
  };
  const verb = isRollback ? 'upgrade --rollback' : 'upgrade';
  const report = await up(ctx, await specWithVersion(spec, version), { ...options, confirm }, verb);
  // An empty plan skips the confirmation callback, but cluster.yaml may still name another version.
  await writeVersion();
  return report;
}

async function previousVersion(ctx: Context, spec: ClusterSpec, options: DriverOptions): Promise<string> {
  const { observed } = await openCluster(ctx, spec, options);
  const previous = rollbackVersion(knownRecord(observed));
  if (previous !== undefined) return previous;
  if (!isPresent(observed.kube) && observed.stored?.record === undefined)
    throw new QuorateError('API_UNREACHABLE', 'no API server responds, so the previous version is unknown');
  throw new QuorateError('VERSION_SKEW', `cluster ${spec.name} has no upgrade to roll back`, {
    hint: 'see its versions: quorate upgrade',
  });
}

export interface UpgradeReport {
  readonly cluster: string;
  /** The version that every machine has reached; absent if it cannot be read. */
  readonly version?: string;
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
  const { record, nodes = [] } = ifPresent(observed.kube) ?? {};
  const previous = rollbackVersion(record);
  return {
    cluster: spec.name,
    ...(version === undefined ? { problem: whyUnknown(observed) } : { version }),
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
    targets: await upgradeTargets(
      spec,
      version,
      upstream.versions,
      today,
      await knownArchitectures(spec),
      !isOurs(spec, 'control-plane'),
    ),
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
}

export async function run(session: Session, { options }: Invocation<UpgradeFlags>): Promise<Result> {
  const { to, rollback } = options;
  const spec = await session.spec({ showWarnings: true });
  if (options.rehearse && to === undefined)
    throw new QuorateError('USAGE', '--rehearse needs --to', { hint: 'list the versions: quorate upgrade' });
  if (to === undefined && !rollback) {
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
    ...bundleFromFlags(options),
    confirm: confirmPlan(session),
  });
  return changeResult(report);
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
