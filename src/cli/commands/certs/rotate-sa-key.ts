import { Option } from 'commander';
import type { CommandDefinition, Invocation, Result, Session } from '../../command.ts';
import { parseDuration } from '../../options/duration.ts';
import { runRotation } from './rotation.ts';

export const command: CommandDefinition = {
  kind: 'Rotation',
  description:
    'First every API server accepts tokens signed by the old or the new key. Then the API servers sign with the new key. Pods get new tokens within an hour. --finish removes the old key, and is refused during that hour. An interrupted run continues with the same command. Until the new key has signed a token, --rollback removes the new key.',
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
      'minimum time between switching keys and --finish (default 1h; with less, add-ons restart, and you restart your pods)',
    ).argParser(parseDuration),
  ],
};

interface RotateFlags {
  readonly finish?: boolean;
  readonly rollback?: boolean;
  readonly minAge?: number;
}

export function run(session: Session, { options }: Invocation<RotateFlags>): Promise<Result> {
  const { finish, rollback, minAge } = options;
  return runRotation(session, {
    kind: 'service-account',
    direction: rollback ? 'rollback' : finish ? 'finish' : 'forward',
    minAgeMs: minAge,
  });
}
