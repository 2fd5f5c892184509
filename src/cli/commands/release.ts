import { type ReleaseReport, release } from '../../adopt/release.ts';
import { FAMILIES } from '../../core/error-codes.ts';
import { count } from '../../core/terminal/format.ts';
import type { Theme } from '../../core/terminal/theme.ts';
import type { CommandDefinition, Result, Session } from '../command.ts';

export const command: CommandDefinition = {
  kind: 'Release',
  description:
    "Removes what quorate has added to an adopted cluster: marks, tools, packages, timers and its record. Nothing restarts, and kubeadm can manage the cluster as before. Backups stay, and so does quorate's load balancer, because kubelets use it. Scheduled backups and certificate renewal end. The exit code is 12 if a machine is unreachable; run the command again when it is back.",
  examples: [
    ['quorate release', 'the cluster of ./cluster.yaml; asks first'],
    ['quorate release -f prod.yaml --yes', 'without asking'],
  ],
  takes: ['cluster', 'act'],
};

export async function run(session: Session): Promise<Result> {
  const spec = await session.spec();
  const warnings = ['scheduled backups end, and certificates are no longer renewed'];
  const confirm = (machines: readonly string[]) =>
    session.confirm(
      `Remove quorate from cluster ${spec.name} and ${count(machines.length, 'host')} (${machines.join(', ')})?`,
      { warnings },
    );
  const report = await release(session.ctx, spec, { confirm });
  return {
    data: report,
    exitCode: report.skipped.length === 0 ? 0 : FAMILIES.incomplete,
    text: (theme) => render(report, theme),
  };
}

function render({ cluster, released, kept, loadBalancers, skipped }: ReleaseReport, { style, glyphs }: Theme): string {
  const places = [...new Set(kept.map(({ what }) => what))].map(
    (what) => `  kept on ${kept.flatMap((one) => (one.what === what ? one.machine : [])).join(', ')}: ${what}`,
  );
  const done = [
    `${style.green(glyphs.ok)} removed quorate from cluster ${cluster}: ${released.join(', ')}`,
    ...places,
    ...(loadBalancers.length === 0
      ? []
      : [`  kept on ${loadBalancers.join(', ')}: HAProxy and keepalived, which serve the endpoint`]),
    '  kept on this host: the backup key, which a restore needs',
  ];
  return [
    ...(released.length === 0 ? [`cluster ${cluster}: no reachable machine has anything of quorate`] : done),
    ...skipped.map(({ name, reason }) => style.yellow(`${glyphs.warning} skipped ${name}: ${reason}`)),
    ...(skipped.length === 0 ? [] : ['next: when it is reachable, run quorate release again']),
  ].join('\n');
}
