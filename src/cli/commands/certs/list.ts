import { Option } from 'commander';
import { type CertificateList, listCertificates } from '../../../certificates/survey.ts';
import { type Column, renderTable } from '../../../core/terminal/table.ts';
import type { Theme } from '../../../core/terminal/theme.ts';
import { CA_WARNING_DAYS } from '../../../pki/chain.ts';
import type { CertificateRow, ServedPort } from '../../../pki/inventory.ts';
import { RENEW_BELOW_DAYS } from '../../../pki/problems.ts';
import type { CommandDefinition, Invocation, Result, Session } from '../../command.ts';
import { parseDays } from '../../options/duration.ts';

export const command: CommandDefinition = {
  kind: 'CertificateList',
  description:
    'Lists certificate files, certificates in kubeconfigs and kubelet certificates: who signed each, when it expires, and whether its ports present it or an older one. For an intermediate CA, ca-chain is the certificate of its chain that expires first. -o json adds names, serial numbers and fingerprints. Works without the API, and skips unreachable machines.',
  examples: [
    ['quorate certs list', ''],
    ['quorate certs list --expiring-within 60d', 'what expires soon'],
    ['quorate certs list --machine cp1 -o json', 'as JSON'],
  ],
  takes: ['cluster'],
  options: [
    new Option('--machine <names...>', 'only certificates on these machines'),
    new Option('--expiring-within <days>', 'only certificates that expire within this time: 30d').argParser(parseDays),
  ],
};

interface ListFlags {
  readonly machine?: readonly string[];
  readonly expiringWithin?: number;
}

export async function run(session: Session, { options }: Invocation<ListFlags>): Promise<Result> {
  const { machine, expiringWithin } = options;
  const list = await listCertificates(session.ctx, await session.spec(), {
    machines: machine,
    withinDays: expiringWithin,
  });
  return { data: list, text: (theme) => render(list, theme) };
}

/** One certificate per line, followed by notes on missing certificates and skipped machines. */
function render(list: CertificateList, theme: Theme): string {
  const { style, glyphs } = theme;
  const warn = (text: string) => style.yellow(`${glyphs.warning} ${text}`);
  const memory = list.inMemory.map(({ machine, name, state }) =>
    style.dim(`${name} of ${machine}: ${state === 'silent' ? 'not responding' : 'generated in memory at startup'}`),
  );
  const lines = [
    ...list.missing.map(({ machine, name, problems }) => warn(`${name} of ${machine}: ${problems[0]?.detail ?? ''}`)),
    ...list.silent.map(({ name, reason }) => warn(`${name} was skipped: ${reason}`)),
    ...memory,
  ];
  const table =
    list.certificates.length === 0 ? 'no certificate to show' : renderTable(columns(theme), list.certificates, theme);
  return [table, ...lines].join('\n');
}

function columns({ style }: Theme): Column<CertificateRow>[] {
  return [
    { header: 'MACHINE', value: ({ machine }) => machine },
    { header: 'NAME', value: ({ name }) => name },
    { header: 'CA', value: ({ authority }) => authority },
    { header: 'EXPIRES', value: ({ ends }) => ends.slice(0, 10) },
    {
      header: 'DAYS',
      value: ({ daysLeft }) => String(daysLeft),
      align: 'right',
      paint: (text, { daysLeft, kind }) => {
        if (daysLeft < 0) return style.red(text);
        return daysLeft < (kind === 'authority' ? CA_WARNING_DAYS : RENEW_BELOW_DAYS) ? style.yellow(text) : text;
      },
    },
    {
      header: 'SERVED',
      value: ({ served }) => [...new Set(served.map(({ state }) => SERVED[state]))].join(', ') || '-',
      paint: (text, { served }) => (served.every(({ state }) => state === 'same') ? text : style.yellow(text)),
    },
    { header: 'SUBJECT', value: ({ subject }) => subject, shrinks: true },
    { header: 'PATH', value: ({ path }) => path, shrinks: true },
  ];
}

const SERVED: Readonly<Record<ServedPort['state'], string>> = {
  same: 'same as on disk',
  other: 'another one',
  'in-memory': 'in memory',
  silent: 'no answer',
};
