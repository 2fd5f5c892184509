// `quorate up` with another version of Kubernetes, for all machines or in stages.

import { describeUntested, untestedPairs, type VersionPair } from '../../artifacts/releases/upstream-ranges.ts';
import { rebalanceReportOf } from '../../change/applications/rebalance.ts';
import type { ChangeOptions, ChangeReport } from '../../change/engine/change-cluster.ts';
import { refuseUnreadableRecord } from '../../change/engine/guards/versions.ts';
import { upgradePathTo } from '../../change/kubeadm/upgrade/upgrade-path.ts';
import { knownRecord } from '../../change/open/known-state.ts';
import { type OpenCluster, openCluster } from '../../change/open/open-cluster.ts';
import { type ChosenStage, chooseStage, type WorkerChoice } from '../../change/upgrade/stage/choose.ts';
import { recordStage } from '../../change/upgrade/stage/record.ts';
import { rollbackVersion } from '../../change/upgrade/version-change.ts';
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import { isPresent } from '../../core/reading.ts';
import { specWithVersion } from '../../spec/load.ts';
import { isOurs, requireLevel } from '../../spec/owners.ts';
import type { HeldWorkers } from '../../spec/settings/held-workers.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import { rewriteKubernetesVersion } from '../../spec/yaml/edit.ts';
import { up } from './up.ts';

export interface UpgradeOptions extends ChangeOptions {
  /** A version to upgrade to, or a rollback to the previous version. */
  readonly to: string | 'previous';
  /** Default: all. */
  readonly workers?: WorkerChoice;
}

export interface UpgradeResult extends ChangeReport {
  readonly kubernetesVersion: string;
  /** The workers that later stages upgrade. */
  readonly heldWorkers?: HeldWorkers;
  readonly untested: readonly VersionPair[];
}

/** The pairs that upstream has not tested. The owner of an adopted cluster chooses its components. */
export function untestedAt(spec: ClusterSpec, kubernetesVersion: string): readonly VersionPair[] {
  return isOurs(spec, 'runtime') ? untestedPairs({ ...spec, kubernetesVersion }) : [];
}

/**
 * Also writes the version into cluster.yaml. Throws VERSION_SKEW when that version cannot be reached, API_UNREACHABLE
 * when the previous version is unknown, and the errors of chooseStage and up.
 */
export async function upgrade(ctx: Context, spec: ClusterSpec, options: UpgradeOptions): Promise<UpgradeResult> {
  requireLevel(spec, 'manage', 'quorate upgrade');
  const { to, workers } = options;
  let opened: OpenCluster | undefined;
  const cluster = async () => (opened ??= await openCluster(ctx, spec, options));
  const stage = workers
    ? await chooseStage(ctx, await cluster(), to, workers)
    : { version: to === 'previous' ? previousVersion(spec, await cluster()) : to, held: {} };
  const climbs = to !== 'previous' && !isOurs(spec, 'control-plane');
  const stops = climbs ? await upgradePathTo(ctx, await cluster(), to) : [];
  if (stops.length > 0)
    ctx.emit('note', {
      text: `one minor version at a time, each with a plan and a backup: ${[...stops, to].join(', ')}`,
    });
  const untested = untestedAt(spec, stage.version);
  for (const text of describeUntested(untested)) ctx.emit('note', { text });
  const reports: ChangeReport[] = [];
  for (const version of stops) reports.push(await changeVersion(ctx, spec, { ...stage, version }, options));
  const last = await changeVersion(ctx, spec, stage, options);
  const total = (field: 'changes' | 'durationMs') => reports.reduce((sum, one) => sum + one[field], last[field]);
  return {
    ...last,
    ...rebalanceReportOf([...reports, last]),
    kubernetesVersion: stage.version,
    ...(Object.keys(stage.held).length === 0 ? {} : { heldWorkers: stage.held }),
    untested,
    changes: total('changes'),
    durationMs: total('durationMs'),
    phases: [...reports, last].flatMap(({ phases }) => phases),
  };
}

async function changeVersion(
  ctx: Context,
  spec: ClusterSpec,
  { version, held }: ChosenStage,
  options: UpgradeOptions,
): Promise<ChangeReport> {
  const writeVersion = async () => {
    if (spec.file !== undefined) await rewriteKubernetesVersion(spec.file, version);
  };
  const isStaged = Object.keys(held).length > 0;
  const confirm: ChangeOptions['confirm'] = async (plan, evidence) => {
    await options.confirm?.(plan, evidence);
    // Write the version before the first change, so that `quorate up` resumes a killed upgrade.
    if (!isStaged) await writeVersion();
  };
  // A rollback of the whole cluster upgrades no worker that is further behind.
  const stage = options.to === 'previous' && !isStaged ? undefined : ({ held, isChosen: true } as const);
  const wanted = { ...(await specWithVersion(spec, version)), stage };
  const first = isStaged ? [recordStage(writeVersion)] : [];
  const verb = options.to === 'previous' ? 'upgrade --rollback' : 'upgrade';
  const report = await up(ctx, wanted, { ...options, confirm, first }, verb);
  // An empty plan skips the confirmation callback, but cluster.yaml may still name another version.
  await writeVersion();
  return report;
}

function previousVersion(spec: ClusterSpec, { observed }: OpenCluster): string {
  refuseUnreadableRecord(observed);
  const previous = rollbackVersion(knownRecord(observed));
  if (previous !== undefined) return previous;
  if (!isPresent(observed.kube) && observed.stored?.record === undefined)
    throw new QuorateError('API_UNREACHABLE', 'no API server responds, so the previous version is unknown');
  throw new QuorateError('VERSION_SKEW', `cluster ${spec.name} has no upgrade to roll back`, {
    hint: 'see its versions: quorate upgrade',
  });
}
