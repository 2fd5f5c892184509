// What the commands that rotate keys share.

import { type RotateOptions, type RotateReport, rotate } from '../../../certificates/rotate.ts';
import { count } from '../../../core/terminal/format.ts';
import type { Theme } from '../../../core/terminal/theme.ts';
import { formatDuration } from '../../../core/time/wait.ts';
import type { RotationKind, RotationStage } from '../../../pki/rotation.ts';
import { planSummary } from '../../change.ts';
import type { Result, Session } from '../../command.ts';

export async function runRotation(session: Session, options: Omit<RotateOptions, 'confirm'>): Promise<Result> {
  const report = await rotate(session.ctx, await session.spec(), {
    ...options,
    confirm: (plan, stage) => session.confirm(`Run stage "${stage}" on cluster ${plan.cluster}?`, planSummary(plan)),
  });
  // `kind` is the kind of the JSON document.
  const { kind: rotation, ...data } = report;
  return { data: { rotation, ...data }, text: (theme) => render(report, theme) };
}

const NAMES: Readonly<Record<RotationKind, string>> = {
  authorities: 'the three CAs',
  'service-account': 'the service account key',
  encryption: 'the encryption key',
};

function render(report: RotateReport, theme: Theme): string {
  const { style, glyphs, waitedMs } = theme;
  const { kind, state, stages, behind, durationMs } = report;
  const verdict = stages.length === 0 ? 'nothing to do' : state === undefined ? 'complete' : `in stage "${state}"`;
  const workloads =
    behind?.workloads.map((workload) => `${workload.kind} ${workload.namespace}/${workload.name}`) ?? [];
  const old = [...workloads, ...(behind?.pods ?? [])];
  const warning = `${glyphs.warning} these workloads loaded only the old CAs, and may need a restart before the next stage:`;
  const next = nextCommands(kind, state, stages.at(-1)?.stage);
  return [
    `${style.green(glyphs.ok)} rotation of ${NAMES[kind]}: ${verdict}  ${style.dim(formatDuration(waitedMs ?? durationMs))}`,
    ...stages.map(
      ({ stage, steps, durationMs: took }) => `  ${stage.padEnd(9)} ${count(steps, 'step')}, ${formatDuration(took)}`,
    ),
    ...(old.length === 0 ? [] : [style.yellow(warning), ...old.map((name) => `    ${name}`)]),
    ...(next.length === 0 ? [] : ['', 'next:', ...next.map(([what, why]) => `  ${style.bold(what)}  ${why}`)]),
  ].join('\n');
}

function nextCommands(
  kind: RotationKind,
  state: RotationStage | undefined,
  last: RotationStage | undefined,
): readonly (readonly [command: string, why: string])[] {
  const kubeconfig = 'quorate kubeconfig --merge';
  const goOn = 'quorate certs rotate-ca';
  if (state === 'trusted') {
    return [
      [kubeconfig, 'for every user, before the next stage: the new kubeconfig trusts both CAs'],
      [goOn, 'continue'],
    ];
  }
  if (state === 'reissued') {
    return [
      [kubeconfig, 'for every user, before the last stage: gets a certificate signed by the new CA'],
      [goOn, 'continue; the last stage cannot be rolled back'],
    ];
  }
  if (state === 'signed') return [['quorate certs rotate-sa-key --finish', 'in an hour: remove the old key']];
  const isRefused = kind === 'authorities' && last === 'distrust';
  return isRefused ? [[kubeconfig, 'for every user: older kubeconfigs no longer work']] : [];
}
