import { Argument, Option } from 'commander';
import { type ChangeOptions, changeCluster } from '../../../change/engine/change-cluster.ts';
import type { DefragResult } from '../../../change/etcd/defrag-member.ts';
import { openEtcd } from '../../../change/etcd/open-etcd.ts';
import type { Phase } from '../../../change/plan/step.ts';
import type { Context } from '../../../core/context.ts';
import type { Theme } from '../../../core/terminal/theme.ts';
import { formatDuration } from '../../../core/time/wait.ts';
import type { ClusterSpec } from '../../../spec/types.ts';
import { confirmPlan } from '../../change.ts';
import type { CommandDefinition, Invocation, Result, Session } from '../../command.ts';
import {
  chooseToDefrag,
  defragmentedLines,
  defragSteps,
  type SkippedMember,
  skippedLines,
} from '../../operations/etcd-defrag.ts';

export const command: CommandDefinition = {
  kind: 'EtcdDefrag',
  description:
    "Rewrites each member's database file if it is larger than 100 MiB and more than 45 % unused; --force rewrites all files. Members are defragmented one at a time, the leader last, and only while etcd keeps its quorum. A member does not respond while its file is rewritten, which takes about ten seconds per gigabyte. If that takes more than a few seconds, HAProxy moves the clients of its API server to the others.",
  examples: [
    ['quorate etcd defrag', 'members that have much unused space'],
    ['quorate etcd defrag --force --yes', 'every member, without asking'],
    ['quorate etcd defrag cp2 --force', 'one member'],
  ],
  takes: ['cluster', 'act'],
  arguments: [new Argument('[members...]', 'names, IDs or addresses, as shown by quorate etcd members (default: all)')],
  options: [new Option('--force', 'include members with small files or little unused space')],
};

export interface DefragReport {
  readonly cluster: string;
  /** In the order in which they were defragmented. */
  readonly defragmented: readonly DefragResult[];
  readonly skipped: readonly SkippedMember[];
  readonly durationMs: number;
}

/**
 * Defragments the members named, or all. Throws ETCD_MEMBER_NOT_FOUND, ETCD_UNAVAILABLE, and changeCluster's errors.
 */
export function defragment(
  ctx: Context,
  spec: ClusterSpec,
  words: readonly string[],
  { force, ...options }: ChangeOptions & { readonly force: boolean },
): Promise<DefragReport> {
  return changeCluster(ctx, spec, { ...options, verb: 'etcd defrag' }, async ({ apply }) => {
    const etcd = await openEtcd(ctx, spec, options);
    const { skipped } = chooseToDefrag(spec, etcd.observed, words, force);
    const { report, results } = await apply(etcd, { phases: [defragPhase(words, force)] });
    return { cluster: spec.name, defragmented: results, skipped, durationMs: report.durationMs };
  });
}

export function defragPhase(words: readonly string[], force: boolean): Phase<DefragResult> {
  return {
    id: 'defragment-etcd',
    title: 'Defragment etcd, one member at a time',
    needs: 'best-effort',
    plan: (spec, observed) =>
      defragSteps(
        chooseToDefrag(spec, observed, words, force).machines,
        force ? 'requested' : 'a large part of its file is unused',
      ),
  };
}

export async function run(
  session: Session,
  { args: [members], options: { force = false } }: Invocation<{ readonly force?: boolean }, [members: string[]]>,
): Promise<Result> {
  const confirm = confirmPlan(session);
  const report = await defragment(session.ctx, await session.spec(), members, { force, confirm });
  return { data: report, text: (theme) => render(report, theme) };
}

function render({ defragmented, skipped, durationMs }: DefragReport, theme: Theme): string {
  const { style, glyphs } = theme;
  const end =
    defragmented.length > 0
      ? `  ${style.dim(formatDuration(theme.waitedMs ?? durationMs))}`
      : `${glyphs.ok} nothing to do; --force defragments the members anyway`;
  return [...defragmentedLines(defragmented, theme), ...skippedLines(skipped, theme), end].join('\n');
}
