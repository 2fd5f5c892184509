import { Argument, Option } from 'commander';
import { type RenewalReport, renewCertificates } from '../../../certificates/renew.ts';
import { FAMILIES } from '../../../core/error-codes.ts';
import { QuorateError } from '../../../core/errors.ts';
import { count } from '../../../core/terminal/format.ts';
import type { Theme } from '../../../core/terminal/theme.ts';
import { formatDuration } from '../../../core/time/wait.ts';
import { changeResult, confirmPlan, skippedLines } from '../../change.ts';
import type { CommandDefinition, Invocation, Result, Session } from '../../command.ts';
import { parseDays } from '../../options/duration.ts';

export const command: CommandDefinition = {
  kind: 'CertificateRenewal',
  description:
    'Issues new certificates and keys for control planes and etcd members: all certificates, or those you name. Waits until each machine uses them and is healthy before it continues with the next. Works without the API, and after every certificate has expired. Kubelets renew their own certificates; only expired kubelet certificates are replaced. Kubeconfigs from quorate kubeconfig stay valid. Exits with 12 if it skipped a machine, or could not renew a certificate of an adopted cluster.',
  examples: [
    ['quorate certs renew', 'all certificates'],
    ['quorate certs renew apiserver etcd-server --machine cp1', 'two certificates on one machine'],
    ['quorate certs renew --within 90d', 'what expires within three months'],
  ],
  takes: ['cluster', 'act'],
  arguments: [new Argument('[names...]', 'as shown by quorate certs list')],
  options: [
    new Option('--all', 'renew every certificate (the default without names)'),
    new Option('--machine <names...>', 'only certificates on these machines'),
    new Option('--within <days>', 'only certificates that expire within this time: 30d').argParser(parseDays),
  ],
};

interface RenewFlags {
  readonly all?: boolean;
  readonly machine?: readonly string[];
  readonly within?: number;
}

export async function run(
  session: Session,
  { args: [names], options }: Invocation<RenewFlags, [names: readonly string[]]>,
): Promise<Result> {
  const { all, machine, within } = options;
  if (all && names.length > 0) throw new QuorateError('USAGE', 'pass either certificate names or --all, not both');
  const choice = {
    ...(names.length === 0 ? {} : { names }),
    machines: machine,
    withinDays: within,
  };
  const confirm = confirmPlan(session);
  return renewalResult(await renewCertificates(session.ctx, await session.spec(), choice, { confirm }));
}

export function renewalResult(report: RenewalReport): Result {
  return { ...changeResult(report, render), ...(report.notRenewed && { exitCode: FAMILIES.incomplete }) };
}

function render(
  { cluster, changes, phases, skipped, notRenewed = [], durationMs }: RenewalReport,
  theme: Theme,
): string {
  const { style, glyphs, waitedMs } = theme;
  const steps = phases.reduce((sum, phase) => sum + phase.steps, 0);
  const took = style.dim(`${count(steps, 'step')}, ${formatDuration(waitedMs ?? durationMs)}`);
  if (skipped.length + notRenewed.length === 0) {
    const done = changes === 0 ? `nothing to renew in ${cluster}` : `${cluster} uses its new certificates  ${took}`;
    return `${style.green(glyphs.ok)} ${done}`;
  }
  const done = changes === 0 ? `no certificate of ${cluster} was renewed` : `${cluster} is only partly renewed`;
  const left = notRenewed.length === 0 ? '' : `: ${count(notRenewed.length, 'certificate')} could not be renewed`;
  return [`${style.yellow(`${glyphs.warning} ${done}${left}`)}  ${took}`, ...skippedLines(skipped, theme)].join('\n');
}
