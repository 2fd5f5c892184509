import { Option } from 'commander';
import { KEPT_SIDE_SOURCE, recoverSplit } from '../../../change/recovery/recover-split.ts';
import { confirmLoss, LOSS_CONFIRMATION } from '../../change.ts';
import type { CommandDefinition, Invocation, Result, Session } from '../../command.ts';
import { confirmOption } from '../../options/global-options.ts';
import { rewindLines } from '../../screens/rewind.ts';

export const command: CommandDefinition = {
  kind: 'SplitRecovery',
  description:
    'For etcd members that disagree about who is in the cluster. Stops the API servers and etcd members of one side, and moves their data to /var/lib/etcd/removed-…. Writes that only this side accepted are not in the cluster afterwards. The other side restarts too, after the pods that it lacks have stopped, and every client lists again. Asks for the name of the cluster first.',
  examples: [
    ['quorate recover split --discard cp1', ''],
    ['quorate recover split --discard cp1 --confirm demo', 'skip the confirmation'],
  ],
  takes: ['cluster', 'act'],
  options: [
    new Option('--discard <machines>', 'all machines of the side to discard: cp1')
      .argParser((text: string) => text.split(',').filter(Boolean))
      .makeOptionMandatory(),
    confirmOption(LOSS_CONFIRMATION),
  ],
};

interface SplitFlags {
  readonly discard: readonly string[];
}

export async function run(session: Session, { options }: Invocation<SplitFlags>): Promise<Result> {
  const spec = await session.spec();
  const names = options.discard.join(', ');
  const report = await recoverSplit(session.ctx, spec, {
    discard: options.discard,
    confirm: confirmLoss(session, () => `Writes that only ${names} accepted will be lost`),
  });
  return {
    data: report,
    text: ({ style, glyphs }) =>
      [
        `${style.green(glyphs.ok)} etcd is stopped on ${names}, and its data is set aside`,
        ...rewindLines(report, KEPT_SIDE_SOURCE),
        `next: ${style.cyan('quorate diagnose')}`,
      ].join('\n'),
  };
}
