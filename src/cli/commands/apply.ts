import { QuorateError } from '../../core/errors.ts';
import type { CommandDefinition, Invocation, Result, Session } from '../command.ts';
import { runUp, UP_DESCRIPTION, UP_OPTIONS } from '../operations/run-up.ts';

export const command: CommandDefinition = {
  kind: 'Up',
  description: `${UP_DESCRIPTION} The cluster file must be named with -f, so that a script in the wrong directory never builds the demo or changes another cluster.`,
  examples: [
    ['quorate apply -f prod.yaml', ''],
    ['quorate apply -f prod.yaml --yes', 'skip the confirmation'],
  ],
  takes: ['file', 'act'],
  options: UP_OPTIONS,
};

export async function run(session: Session, call: Invocation): Promise<Result> {
  const { file, cluster } = session.options;
  if (file !== undefined && cluster === undefined) return runUp(session, call);
  const what = cluster === undefined ? 'apply needs the cluster file' : 'apply takes the cluster file, not --cluster';
  throw new QuorateError('USAGE', what, { hint: 'name it: quorate apply -f cluster.yaml' });
}
