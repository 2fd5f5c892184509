import { type ChangeOptions, changeCluster } from '../../../../change/engine/change-cluster.ts';
import type { DefragResult } from '../../../../change/etcd/defrag-member.ts';
import { findHealthyVoter } from '../../../../change/etcd/healthy-member.ts';
import { openEtcd } from '../../../../change/etcd/open-etcd.ts';
import { type Phase, SERIAL_LANE, type Step } from '../../../../change/plan/step.ts';
import { readEtcd } from '../../../../cluster/etcd/etcdctl.ts';
import { checkWrite, disarmAlarms } from '../../../../cluster/etcd/maintenance.ts';
import type { EtcdAlarm } from '../../../../cluster/status/etcd-status.ts';
import { type ClusterView, clusterView } from '../../../../cluster/view/view.ts';
import type { Context } from '../../../../core/context.ts';
import { QuorateError } from '../../../../core/errors.ts';
import { count } from '../../../../core/terminal/format.ts';
import type { Theme } from '../../../../core/terminal/theme.ts';
import { formatDuration } from '../../../../core/time/wait.ts';
import type { ClusterSpec } from '../../../../spec/types.ts';
import { confirmPlan } from '../../../change.ts';
import type { CommandDefinition, Result, Session } from '../../../command.ts';
import { type CompactionResult, compactSteps } from '../../../operations/etcd-compact.ts';
import {
  chooseToDefrag,
  defragmentedLines,
  defragSteps,
  type SkippedMember,
  skippedLines,
} from '../../../operations/etcd-defrag.ts';

export const command: CommandDefinition = {
  kind: 'EtcdAlarmsCleared',
  description:
    'For NOSPACE: deletes all old revisions, defragments every member one at a time while etcd keeps its quorum, disarms the alarm, and writes and deletes a key to prove that writes work. CORRUPT is refused, because a corrupt member must be replaced: quorate etcd member replace.',
  examples: [
    ['quorate etcd alarms clear', 'show the plan, and ask'],
    ['quorate etcd alarms clear --yes', 'skip the confirmation'],
  ],
  takes: ['cluster', 'act'],
};

export interface ClearReport {
  readonly cluster: string;
  /** The alarms that were found. */
  readonly alarms: readonly EtcdAlarm[];
  readonly revision?: number;
  readonly defragmented: readonly DefragResult[];
  readonly skipped: readonly SkippedMember[];
  /** A key was written and deleted. */
  readonly writable: boolean;
  readonly durationMs: number;
}

/** Throws ETCD_ALARMED for CORRUPT and when the alarm comes back, ETCD_UNAVAILABLE, and changeCluster's errors. */
export function clearAlarms(ctx: Context, spec: ClusterSpec, options: ChangeOptions): Promise<ClearReport> {
  return changeCluster(ctx, spec, { ...options, verb: 'etcd alarms clear' }, async ({ apply }) => {
    const etcd = await openEtcd(ctx, spec, options);
    const { alarms } = clusterView(spec, etcd.observed);
    const skipped = isFull(alarms) ? chooseToDefrag(spec, etcd.observed, [], true).skipped : [];
    const { report, results } = await apply(etcd, { phases: [clearAlarmsPhase] });
    const compacted = results.find((result) => result !== undefined && 'revision' in result);
    return {
      cluster: spec.name,
      alarms,
      ...(compacted === undefined ? {} : { revision: compacted.revision }),
      defragmented: results.filter((result) => result !== undefined && 'beforeBytes' in result),
      skipped,
      writable: report.changes > 0,
      durationMs: report.durationMs,
    };
  });
}

/** Also clears the alarms of members that have left. */
export const clearAlarmsPhase: Phase<CompactionResult | DefragResult | undefined> = {
  id: 'clear-alarms',
  title: 'Clear etcd alarms',
  needs: 'best-effort',
  plan: (spec, observed) => {
    const { alarms, members } = clusterView(spec, observed);
    refuseCorrupt(members);
    if (alarms.length === 0) return [];
    const whose = alarms.map(({ alarm, memberId, member }) => `${alarm} on ${member ?? `${memberId}, which has left`}`);
    if (!isFull(alarms)) return [disarmStep(whose.join(', '))];
    const { machines } = chooseToDefrag(spec, observed, [], true);
    return [
      ...compactSteps(observed, 0),
      ...defragSteps(machines, 'the database has reached its quota'),
      disarmStep(whose.join(', ')),
    ];
  },
};

function isFull(alarms: readonly EtcdAlarm[]): boolean {
  return alarms.some(({ alarm }) => alarm === 'NOSPACE');
}

function refuseCorrupt(members: ClusterView['members']): void {
  const names = members.filter(({ alarms }) => alarms.includes('CORRUPT')).map(({ name }) => name);
  if (names.length === 0) return;
  throw new QuorateError('ETCD_ALARMED', `CORRUPT: the data of ${names.join(', ')} differs from the other members`, {
    hint: `replace the member: ${names.map((name) => `quorate etcd member replace ${name}`).join(' && ')}`,
    data: { members: names },
  });
}

function disarmStep(why: string): Step<undefined> {
  return {
    id: 'disarm',
    lane: SERIAL_LANE,
    title: 'clear the alarms, and write a key to verify that writes work',
    why,
    run: async (ctx, tools) => {
      const { via } = await findHealthyVoter(ctx, tools);
      await disarmAlarms(ctx, via);
      await checkWrite(ctx, via);
      const { alarms } = clusterView(tools.fleet.spec, { etcd: await readEtcd(ctx, [via]) });
      if (alarms.length === 0) return undefined;
      throw new QuorateError('ETCD_ALARMED', `etcd raised ${alarms.map(({ alarm }) => alarm).join(', ')} again`, {
        hint: 'live data fills the quota (see quorate etcd status): delete some objects, then run the same command again',
      });
    },
  };
}

export async function run(session: Session): Promise<Result> {
  const report = await clearAlarms(session.ctx, await session.spec(), { confirm: confirmPlan(session) });
  return { data: report, text: (theme) => render(report, theme) };
}

function render({ alarms, revision, defragmented, skipped, durationMs }: ClearReport, theme: Theme): string {
  const { style, glyphs } = theme;
  if (alarms.length === 0) return `${style.green(glyphs.ok)} no alarms; nothing to do`;
  const found = alarms.map(({ alarm, member, memberId }) => `${alarm} on ${member ?? memberId}`).join(', ');
  const cleared = `${count(alarms.length, 'alarm')} cleared; writes work`;
  return [
    `  found: ${found}`,
    ...(revision === undefined ? [] : [`  compacted to revision ${revision}`]),
    ...defragmentedLines(defragmented, theme),
    ...skippedLines(skipped, theme),
    `${style.green(glyphs.ok)} ${cleared}  ${style.dim(formatDuration(theme.waitedMs ?? durationMs))}`,
  ].join('\n');
}
