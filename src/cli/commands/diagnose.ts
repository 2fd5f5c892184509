import type { InspectionProgress } from '../../cluster/observe/progress.ts';
import { FAMILIES } from '../../core/error-codes.ts';
import type { Diagnosis } from '../../diagnosis/diagnose.ts';
import { diagnose } from '../../diagnosis/diagnose.ts';
import type { CommandDefinition, Result, Session } from '../command.ts';
import { exitCodeOf, type PartialReading, renderPartialReading, untilTimeout } from '../operations/until-timeout.ts';
import { renderDiagnosis } from '../screens/diagnosis.ts';

export const command: CommandDefinition = {
  kind: 'Diagnosis',
  description:
    'Shows what has failed, and the command that repairs or inspects it. A disk that hangs, fails or is slow, and a link that loses packets or flaps, come first. For each node it names the lowest broken layer (machine, runtime, kubelet, static pods, pod network, add-ons), and quotes the last error of that component, with secrets masked. It lists every failed health check that these findings do not explain. A setting of the host or an object in the API that explains a failure comes first, with its own fix. It reads what components report about themselves: warnings of controllers that still hold, limits, and the crashes, OOM kills and elections of the last hour. The repair of a node is advised only if the evidence lies in what it discards, or if there is none. If it knows no cause, it shows how the machine differs from its healthy peers. Changes nothing. Exits with 6 if it finds a cause, and with 7 if the cluster is unhealthy for another reason; with 12 if that could not be decided. After --timeout it shows what it has read, and advises nothing.',
  examples: [
    ['quorate diagnose', ''],
    ['quorate diagnose -o json', 'for a script that alerts someone'],
    ['quorate recover quorum --survivor cp1 --lost cp2,cp3', 'when two of three are permanently lost'],
  ],
  takes: ['cluster', 'timeout'],
};

export async function run(session: Session): Promise<Result> {
  const spec = await session.spec({ warnIfLab: true });
  const whole = async (progress?: InspectionProgress) => resultOf(await diagnose(session.ctx, spec, { progress }));
  return untilTimeout(session, spec, whole, partialDiagnosis);
}

/** What has not been read may be the cause, so it names no repair. */
function partialDiagnosis(reading: PartialReading): Result {
  const { cluster, conditions, unread } = reading;
  const problems = conditions.filter(({ state }) => state === 'failed');
  const undecided = conditions.filter(({ unchecked }) => unchecked);
  const data = { cluster, situations: [], checks: [], problems, unexplained: [], undecided, unread };
  return { data, text: (theme) => renderPartialReading(reading, theme), exitCode: exitCodeOf(reading) };
}

function resultOf(diagnosis: Diagnosis): Result {
  const { situations, problems, undecided } = diagnosis;
  const otherwise = undecided === undefined ? 0 : FAMILIES.incomplete;
  const exitCode = situations.length > 0 ? FAMILIES.etcd : problems.length > 0 ? FAMILIES.kube : otherwise;
  return { data: diagnosis, text: (theme) => renderDiagnosis(diagnosis, theme), exitCode };
}
