import { Option } from 'commander';
import { type ComponentOrigins, stockCache } from '../../artifacts/stock.ts';
import type { UncopiedKey } from '../../backup/archive/keys.ts';
import { uncopiedKey } from '../../backup/backup-key.ts';
import { type ChangeOptions, type ChangeReport, changeCluster } from '../../change/change-cluster.ts';
import { openCluster } from '../../change/open-cluster.ts';
import { UP } from '../../change/phases/index.ts';
import type { Context } from '../../core/context.ts';
import { inspectionRequests } from '../../doctor/machines/index.ts';
import { BRIEF_DISK_MS, preflight } from '../../doctor/preflight.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import { BUNDLE_OPTIONS, type BundleFlags, bundleOf } from '../bundle/options.ts';
import { changeResult, confirmPlan } from '../change.ts';
import type { Call, CommandDefinition, Result, Session } from '../command.ts';
import { wipeForeignOption } from '../global-options.ts';
import { showPlan } from './plan.ts';

export const WHAT_UP_DOES =
  'Compares the cluster with its file, shows what it would do, asks, does it, and waits until the cluster is healthy. If nothing has changed, it leaves the cluster alone; after an interruption it continues where it stopped. It keeps what a restore and a rehearsal need in the cache of this host.';

export const UP_OPTIONS = [
  new Option('--dry-run', 'show the plan and change nothing'),
  ...BUNDLE_OPTIONS,
  wipeForeignOption(),
];

export const command: CommandDefinition = {
  kind: 'Up',
  description: `${WHAT_UP_DOES} Without a file it builds the built-in demo: 3 control planes and 2 workers on this host, or with --single one machine that does everything.`,
  examples: [
    ['quorate up', 'the demo, or ./cluster.yaml'],
    ['quorate up --single', 'the demo on one machine, with little memory'],
    ['quorate up -f prod.yaml --dry-run', 'only show what would be done'],
    ['quorate up --yes -o json', 'in a script'],
  ],
  takes: ['cluster', 'act'],
  options: [new Option('--single', 'build the demo with one machine that does everything'), ...UP_OPTIONS],
};

export interface UpReport extends ChangeReport {
  /** The key of the backups, while this host has the only copy. */
  readonly backupKey?: UncopiedKey;
  readonly components: ComponentOrigins;
}

export interface UpOptions extends ChangeOptions {
  /** Machines whose data of another cluster may be deleted. */
  readonly wipeForeign?: readonly string[];
  /** For benchmarks, whose machines are not real. */
  readonly stock?: typeof stockCache;
}

/** Brings the cluster in line with its specification, whatever state it is in. Throws as changeCluster. */
export function up(ctx: Context, spec: ClusterSpec, options: UpOptions, verb = 'up'): Promise<UpReport> {
  return changeCluster(ctx, spec, { ...options, verb }, async ({ apply }) => {
    const looks = inspectionRequests(spec, { onlyNew: true, diskMs: BRIEF_DISK_MS });
    const cluster = await openCluster(ctx, spec, options, looks);
    await preflight(ctx, spec, cluster.observed, options.bundle);
    const { report } = await apply(cluster, UP);
    const key = await uncopiedKey(spec, cluster.observed);
    const { stock = stockCache, bundle } = options;
    const components = await stock(ctx, spec, { bundle, mayBuild: report.changes > 0 });
    return { ...report, components, ...(key === undefined ? {} : { backupKey: key }) };
  });
}

interface UpFlags extends BundleFlags {
  readonly single?: boolean;
  readonly dryRun?: boolean;
  readonly wipeForeign?: readonly string[];
}

export async function run(session: Session, { options }: Call<UpFlags>): Promise<Result> {
  const { single = false, dryRun, wipeForeign = [] } = options;
  const spec = await session.spec({ showWarnings: true, single });
  if (dryRun) return showPlan(session, spec, wipeForeign);
  const report = await up(session.ctx, spec, {
    ...bundleOf(options),
    wipeForeign,
    confirm: confirmPlan(session),
  });
  return changeResult(report);
}
