import { Argument, Option } from 'commander';
import {
  exportObjects,
  irreversibleOf,
  type RestoreObjectsOptions,
  restoreObjects,
} from '../../../backup/objects/restore.ts';
import { FAMILIES } from '../../../core/error-codes.ts';
import { writeYaml } from '../../../core/formats/yaml.ts';
import { unscaled } from '../../../core/time/time-factor.ts';
import type { CommandDefinition, Invocation, Result, Session } from '../../command.ts';
import { confirmEffects } from '../../irreversible.ts';
import { parseDuration } from '../../options/duration.ts';
import { confirmOption } from '../../options/global-options.ts';
import { objectWarnings, renderObjects, unreadableText } from '../../screens/backup-objects.ts';
import { ARCHIVE_ARGUMENT, BACKUP_API_OPTIONS, type BackupApiFlags, backupApiOptions } from './shared.ts';

export const command: CommandDefinition = {
  kind: 'BackupRestore',
  description:
    'Brings a namespace or single objects back from a backup, and leaves the rest of the cluster alone. Shows a plan first. Objects that exist are kept. A claim binds to its old volume if that survived; if the data is gone, nothing is changed without --empty-volumes. Jobs and other one-time work run again only if you name them. Waits for the restored workloads, then names what differs from the backup. After an interruption, run it again. Exits with 12 if an object was refused, a kind could not be read, or a workload did not become ready. To rewind the whole cluster, use quorate restore.',
  examples: [
    ['quorate backup restore latest -n shop', 'a deleted namespace'],
    ['quorate backup restore latest -n shop configmap/settings --overwrite', 'undo an edit'],
    ['quorate backup restore latest -n shop --yaml > shop.yaml', 'only print the objects'],
  ],
  takes: ['cluster', 'act'],
  diagnosesWaits: false,
  arguments: [ARCHIVE_ARGUMENT, new Argument('[objects...]', 'as KIND/NAME (default: the whole namespace)')],
  options: [
    new Option('-n, --namespace <name>', 'the namespace to restore, or that of the objects'),
    new Option('--dry-run', 'only show the plan'),
    new Option('--overwrite', 'replace objects that differ, except claims, volumes, snapshots, Jobs and CRDs'),
    new Option('--empty-volumes', 'give new, empty volumes to claims whose data is gone'),
    new Option('--wait <duration>', 'fail unless the workloads are ready in this time (default: 5m)').argParser(
      parseDuration,
    ),
    confirmOption('the last primary of a CloudNativePG cluster whose volumes do not show it: shop/db-2'),
    new Option('--no-wait', 'do not check whether they become ready'),
    new Option('--yaml', 'print the objects instead; the cluster may be down').conflicts([
      'dryRun',
      'overwrite',
      'emptyVolumes',
    ]),
    new Option('--show-secrets', 'with --yaml, print Secrets too'),
    ...BACKUP_API_OPTIONS,
  ],
};

const DEFAULT_WAIT_MS = 300_000;

interface RestoreFlags extends BackupApiFlags {
  readonly namespace?: string;
  readonly dryRun?: boolean;
  readonly overwrite?: boolean;
  readonly emptyVolumes?: boolean;
  readonly wait?: number | false;
  readonly yaml?: boolean;
  readonly showSecrets?: boolean;
}

export async function run(
  session: Session,
  { args: [wanted, names], options: flags }: Invocation<RestoreFlags, [string, string[]]>,
): Promise<Result> {
  const { ctx } = session;
  const spec = await session.spec();
  const { namespace, dryRun, overwrite, emptyVolumes, showSecrets } = flags;
  const options = { ...backupApiOptions(flags), namespace, names, dryRun, overwrite, emptyVolumes, showSecrets };
  if (flags.yaml) {
    const data = await exportObjects(ctx, spec, wanted, options);
    for (const one of data.unreadable) ctx.emit('warning', { text: unreadableText(one) });
    const exitCode = data.unreadable.length > 0 ? FAMILIES.incomplete : 0;
    return { data, text: () => data.items.map((one) => writeYaml(one)).join('---\n'), exitCode };
  }
  const confirm: RestoreObjectsOptions['confirm'] = async (plan, evidence) =>
    evidence.confirm(
      await confirmEffects(session, {
        text: `Restore these objects into cluster ${plan.cluster}?`,
        details: (theme) => renderObjects({ ...plan, dryRun: true }, theme),
        warnings: objectWarnings(plan),
        irreversible: irreversibleOf(plan),
      }),
    );
  const { confirmed } = session.options;
  const wait = flags.wait === false ? undefined : flags.wait ? unscaled(flags.wait) : DEFAULT_WAIT_MS;
  const report = await restoreObjects(ctx, spec, wanted, { ...options, wait, confirm, confirmed });
  const isWhole =
    report.unreadable.length === 0 &&
    report.objects.every(({ error }) => error === undefined) &&
    !report.readiness?.some(({ state }) => state === 'not-ready');
  return { data: report, text: (theme) => renderObjects(report, theme), exitCode: isWhole ? 0 : FAMILIES.incomplete };
}
