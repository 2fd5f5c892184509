import { type KeyReport, showKey } from '../../../../backup/backup-key.ts';
import type { Theme } from '../../../../core/terminal/theme.ts';
import type { CommandDefinition, Result, Session } from '../../../command.ts';

export const command: CommandDefinition = {
  kind: 'SnapshotKey',
  description:
    'Shows the public keys that backups are encrypted for, where the private keys are, and whether backups contain a passphrase-protected key. Shows no secret.',
  examples: [['quorate backup key show', '']],
  takes: ['cluster'],
};

export async function run(session: Session): Promise<Result> {
  const report = await showKey(session.ctx, await session.spec());
  return { data: report, text: (theme) => render(report, theme) };
}

function render(report: KeyReport, { style, glyphs }: Theme): string {
  const { cluster, recipients, source, identityPath, identities, isLocked } = report;
  const rows = recipients.map(({ recipient, isHere, copies }) => {
    const places = [...(isHere ? ['this host'] : []), ...copies];
    return `  ${recipient}${places.length === 0 ? '' : style.green(`  its private key is on ${places.join(', ')}`)}`;
  });
  const none =
    isLocked === undefined
      ? '  unknown: no control plane is reachable'
      : report.unreachable.length > 0
        ? `  unknown: ${report.unreachable.join(', ')} cannot be read, and the other control planes have no key`
        : '  none yet: quorate up creates a key';
  const canOpen = recipients.length === 0 || recipients.some(({ isHere, copies }) => isHere || copies.length > 0);
  const locked = isLocked ? 'yes, every backup contains the encrypted key' : 'no';
  return [
    `Public keys (${source}):`,
    ...(rows.length === 0 ? [none] : rows),
    `Private keys on this host: ${identities === 0 ? `none at ${identityPath}` : `${identities} in ${identityPath}`}`,
    ...(isLocked === undefined ? [] : [`With a passphrase: ${locked}`]),
    ...(canOpen ? [] : [style.yellow(`${glyphs.warning} this host cannot decrypt the backups of ${cluster}`)]),
  ].join('\n');
}
