import { type CertificateCheck, checkAllCertificates } from '../../../certificates/survey.ts';
import { FAMILIES } from '../../../core/error-codes.ts';
import type { Theme } from '../../../core/terminal/theme.ts';
import type { CommandDefinition, Result, Session } from '../../command.ts';
import { renderConditions } from '../../screens/conditions.ts';

export const command: CommandDefinition = {
  kind: 'CertificateCheck',
  description:
    'Checks that no certificate has expired or will soon, that each has the right CA, subject and names, that ports present the certificates on disk, that machines share the same CAs, and that the last automatic renewal succeeded. Exits with 7 if a check fails, and with 12 if something could not be read. Works without the API.',
  examples: [
    ['quorate certs check', ''],
    ['quorate certs check -o json', 'for monitoring'],
  ],
  takes: ['cluster'],
};

export async function run(session: Session): Promise<Result> {
  const report = await checkAllCertificates(session.ctx, await session.spec());
  return { data: report, text: (theme) => render(report, theme), exitCode: exitCodeOf(report) };
}

export function exitCodeOf({ good, conditions }: CertificateCheck): number {
  if (conditions.some(({ state }) => state === 'failed')) return FAMILIES.kube;
  return good ? 0 : FAMILIES.incomplete;
}

function render({ cluster, conditions, good, unchecked, warnings = [] }: CertificateCheck, theme: Theme): string {
  const { style, glyphs } = theme;
  const failures = conditions.filter(({ state }) => state === 'failed').length;
  const verdict = good
    ? style.green(`all certificates of ${cluster} are valid`)
    : failures === 0
      ? style.yellow(`not all certificates of ${cluster} could be checked`)
      : style.red(`${failures} of ${conditions.length} checks failed for the certificates of ${cluster}`);
  const gaps = unchecked.map((gap) => `${style.yellow(glyphs.unknown)} ${gap}`);
  const notes = warnings.map((text) => `${style.yellow(glyphs.warning)} ${text}`);
  return [renderConditions(conditions, theme), ...gaps, ...notes, '', verdict].join('\n');
}
