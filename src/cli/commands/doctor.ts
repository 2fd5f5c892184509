import { stateOf } from '../../core/check.ts';
import { FAMILIES } from '../../core/error-codes.ts';
import { count } from '../../core/terminal/format.ts';
import { signOf } from '../../core/terminal/sign.ts';
import type { Theme } from '../../core/terminal/theme.ts';
import { type DoctorReport, doctor } from '../../doctor/doctor.ts';
import { installCommand } from '../../doctor/host/index.ts';
import type { CommandDefinition, Result, Session } from '../command.ts';

export const command: CommandDefinition = {
  kind: 'Doctor',
  description:
    'Checks this host first: permissions, programs, memory, disk space and speed, kernel, subnets, virtual IP, clock, and where artifacts can come from. Then all machines of the cluster: addresses, resources, disks, kernels, clocks, ports, firewalls, DNS servers, and whether they reach each other. Last, whatever else `quorate plan` would refuse, and the status of each fence device. Changes nothing, except for scratch files that measure disks. The exit code is 3 if `quorate up` would fail, and 12 if a machine is reachable but could not be inspected.',
  examples: [
    ['quorate doctor', 'for ./cluster.yaml, or the demo'],
    ['quorate doctor -f prod.yaml -o json', 'for a script'],
  ],
  takes: ['cluster'],
};

export async function run(session: Session): Promise<Result> {
  const report = await doctor(session.ctx, await session.spec({ isStrict: true }));
  return {
    data: report,
    text: (theme) => renderDoctor(report, theme),
    exitCode: report.verdict === 'failed' ? FAMILIES.precondition : report.uninspected ? FAMILIES.incomplete : 0,
  };
}

/** One line for each check with its evidence, then the fix. A single command installs all missing packages. */
export function renderDoctor({ checks, cluster, verdict, uninspected }: DoctorReport, theme: Theme): string {
  const lines = checks.flatMap(({ title, evidence, fix, packages, ...result }) => [
    `${signOf(stateOf(result), theme)} ${title}  ${theme.style.dim(evidence.replaceAll('\n', '\n    '))}`,
    ...(fix === undefined || packages !== undefined ? [] : [`    fix: ${fix.replaceAll('\n', '\n         ')}`]),
  ]);
  const packages = checks.flatMap((check) => check.packages ?? []);
  const install = packages.length === 0 ? [] : ['', 'install missing packages:', `  ${installCommand(packages)}`];
  const number = (state: string) => checks.filter((check) => check.state === state).length;
  const open = checks.filter(({ unchecked }) => unchecked).length;
  const counts = `${number('ok')} ok, ${count(number('warning'), 'warning')}, ${number('failed')} failed, ${number('skipped') - open} skipped${open === 0 ? '' : `, ${open} not checked`}`;
  const ready = `is ready for quorate up${open === 0 ? '' : ', as far as checked'}`;
  const verb = verdict === 'failed' ? 'is not ready for quorate up' : uninspected ? 'could not be checked' : ready;
  return [...lines, ...install, '', `cluster ${cluster} ${verb}: ${counts}`].join('\n');
}
