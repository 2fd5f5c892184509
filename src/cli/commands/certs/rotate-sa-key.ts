import { Option } from 'commander';
import type { Call, CommandDefinition, Result, Session } from '../../command.ts';
import { parseDuration } from '../../duration.ts';
import { runRotation } from './rotation.ts';

export const command: CommandDefinition = {
  kind: 'Rotation',
  description:
    'First every API server accepts tokens of the old and the new key, then they sign with the new one. Pods get new tokens within an hour. After that, --finish removes the old key; before, it is refused. An interrupted run continues with the same command. Until the new key has signed a token, --rollback removes it again.',
  examples: [
    ['quorate certs rotate-sa-key', 'accept both keys, sign with the new one'],
    ['quorate certs rotate-sa-key --finish', 'an hour later: remove the old key'],
  ],
  takes: ['cluster', 'act'],
  options: [
    new Option('--finish', 'remove the old key').conflicts('rollback'),
    new Option('--rollback', 'remove the new key, if it has signed nothing yet'),
    new Option(
      '--min-age <duration>',
      'how long the new key must have signed before --finish (default 1h; less only if every pod was restarted)',
    ).argParser(parseDuration),
  ],
};

interface RotateFlags {
  readonly finish?: boolean;
  readonly rollback?: boolean;
  readonly minAge?: number;
}

export function run(session: Session, { options }: Call<RotateFlags>): Promise<Result> {
  const { finish, rollback, minAge } = options;
  return runRotation(session, {
    kind: 'service-account',
    direction: rollback ? 'rollback' : finish ? 'finish' : 'forward',
    minAgeMs: minAge,
  });
}
