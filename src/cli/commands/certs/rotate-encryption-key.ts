import { Option } from 'commander';
import type { CommandDefinition, Invocation, Result, Session } from '../../command.ts';
import { runRotation } from './rotation.ts';

export const command: CommandDefinition = {
  kind: 'Rotation',
  description:
    "Adds a new key on every API server, encrypts every Secret with it, checks etcd's raw data for Secrets that still use the old key, and removes the old key. API servers reload the configuration within a minute; nothing is restarted. An interrupted run continues with the same command.",
  examples: [['quorate certs rotate-encryption-key', 'takes about four minutes']],
  takes: ['cluster', 'act'],
  options: [new Option('--rollback', 'remove the new key, if nothing is encrypted with it yet')],
};

export function run(session: Session, { options }: Invocation<{ readonly rollback?: boolean }>): Promise<Result> {
  return runRotation(session, { kind: 'encryption', direction: options.rollback ? 'rollback' : 'forward' });
}
