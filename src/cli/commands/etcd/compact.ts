import { InvalidArgumentError, Option } from 'commander';
import { type ChangeOptions, changeCluster } from '../../../change/engine/change-cluster.ts';
import { openEtcd } from '../../../change/etcd/open-etcd.ts';
import type { Phase } from '../../../change/plan/step.ts';
import type { Context } from '../../../core/context.ts';
import type { Theme } from '../../../core/terminal/theme.ts';
import type { ClusterSpec } from '../../../spec/types.ts';
import type { CommandDefinition, Invocation, Result, Session } from '../../command.ts';
import { type CompactionResult, compactSteps } from '../../operations/etcd-compact.ts';

/** Enough for clients that read a long list in pages. */
const DEFAULT_KEEP = 1000;

export const command: CommandDefinition = {
  kind: 'EtcdCompaction',
  description:
    'Deletes all but the newest revisions, and waits until their space is free inside the database files. API servers compact etcd every five minutes, so you need this only after many writes. To shrink the files themselves, run quorate etcd defrag.',
  examples: [
    ['quorate etcd compact', 'keep the newest 1000 revisions'],
    ['quorate etcd compact --keep 0', 'keep none'],
  ],
  takes: ['cluster', 'act'],
  options: [
    new Option('--keep <revisions>', 'how many of the newest revisions to keep')
      .argParser(parseCount)
      .default(DEFAULT_KEEP),
  ],
};

function parseCount(text: string): number {
  if (/^\d{1,15}$/.test(text)) return Number(text);
  throw new InvalidArgumentError('Expected a number, 0 or more.');
}

export interface CompactReport {
  readonly cluster: string;
  /** How many of the newest revisions are kept. */
  readonly keep: number;
  /** The oldest revision that can still be read; absent if etcd has fewer than `keep` revisions. */
  readonly revision?: number;
  /** false: etcd was already compacted that far. */
  readonly compacted: boolean;
  readonly durationMs: number;
}

/** Needs no confirmation, because clients do not notice. Throws ETCD_UNAVAILABLE. */
export function compact(
  ctx: Context,
  spec: ClusterSpec,
  keep: number,
  options: ChangeOptions = {},
): Promise<CompactReport> {
  return changeCluster(ctx, spec, { ...options, verb: 'etcd compact' }, async ({ apply }) => {
    const phase: Phase<CompactionResult> = {
      id: 'compact-etcd',
      title: 'Compact etcd',
      needs: 'best-effort',
      plan: (_spec, observed) => compactSteps(observed, keep),
    };
    const { report, results } = await apply(await openEtcd(ctx, spec, options), { phases: [phase] });
    const [done] = results;
    return {
      cluster: spec.name,
      keep,
      ...(done === undefined ? {} : { revision: done.revision }),
      compacted: done?.isNew ?? false,
      durationMs: report.durationMs,
    };
  });
}

export async function run(session: Session, { options }: Invocation<{ readonly keep: number }>): Promise<Result> {
  const report = await compact(session.ctx, await session.spec(), options.keep);
  return { data: report, text: (theme) => render(report, theme) };
}

function render({ keep, revision, compacted }: CompactReport, { style, glyphs }: Theme): string {
  const ok = style.green(glyphs.ok);
  if (revision === undefined) return `${ok} etcd has fewer than ${keep} revisions; nothing to do`;
  if (!compacted) return `${ok} already compacted beyond revision ${revision}`;
  return `${ok} compacted to revision ${revision}, keeping the newest ${keep}; to shrink the files: quorate etcd defrag`;
}
