import { Option } from 'commander';
import { recoverQuorum, SURVIVOR_SOURCE } from '../../../change/recovery/recover-quorum.ts';
import { adviceFor } from '../../../cluster/advice/advice.ts';
import { changeResult, confirmLoss, LOSS_CONFIRMATION, renderChange, skippedLines } from '../../change.ts';
import type { CommandDefinition, Invocation, Result, Session } from '../../command.ts';
import { confirmOption } from '../../options/global-options.ts';
import { rewindLines } from '../../screens/rewind.ts';

export const command: CommandDefinition = {
  kind: 'QuorumRecovery',
  description:
    "For etcd members that are permanently lost, or that keep exiting on damaged data. Stops what is left of them, sets their data aside, and keeps every write on the disk of the survivor: temporary empty members on the survivor's machine restore the quorum until the lost members are removed from etcd. etcd and the API servers restart, after the pods that the survivor's data lacks have stopped, and every client lists again. Then new members join, as in cluster.yaml; in an adopted cluster, nothing is deleted and you join them afterwards. Asks for the name of the cluster first.",
  examples: [
    ['quorate recover quorum --survivor cp1 --lost cp2,cp3', ''],
    ['quorate recover quorum --survivor cp1 --lost cp2,cp3 --confirm demo', 'skip the confirmation'],
  ],
  takes: ['cluster', 'act'],
  options: [
    new Option('--survivor <machine>', 'the machine whose member has the newest data').makeOptionMandatory(),
    new Option('--lost <machines>', 'the machines whose data is permanently lost: cp2,cp3')
      .argParser((text: string) => text.split(',').filter(Boolean))
      .makeOptionMandatory(),
    confirmOption(LOSS_CONFIRMATION),
  ],
};

interface QuorumFlags {
  readonly survivor: string;
  readonly lost: readonly string[];
}

export async function run(session: Session, { options }: Invocation<QuorumFlags>): Promise<Result> {
  const spec = await session.spec();
  const { survivor, lost } = options;
  const [advice, names] = [adviceFor(spec), lost.join(', ')];
  const report = await recoverQuorum(session.ctx, spec, {
    survivor,
    lost,
    confirm: confirmLoss(session, () => advice.lostMachines(names)),
  });
  const text = advice.quorumRecovered?.(spec.name, names);
  const stopped = rewindLines(report, SURVIVOR_SOURCE);
  if (text === undefined) return changeResult(report, (_report, theme) => renderChange(report, theme, stopped));
  return changeResult(report, ({ skipped }, theme) =>
    [`${theme.style.green(theme.glyphs.ok)} ${text}`, ...stopped, ...skippedLines(skipped, theme)].join('\n'),
  );
}
