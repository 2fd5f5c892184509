import { Option } from 'commander';
import { changeCluster } from '../../../change/engine/change-cluster.ts';
import { describeDifference, refuseObstacles, surveyCluster } from '../../../change/kubeadm/compare.ts';
import type { Comparison, KubeadmDifference } from '../../../change/kubeadm/comparison.ts';
import { CONFIG_MAPS } from '../../../change/kubeadm/config.ts';
import { PATCHES_DIR } from '../../../change/kubeadm/host.ts';
import { applyImport, type KubeadmImport, planImport } from '../../../change/kubeadm/import.ts';
import { type OpenCluster, openCluster } from '../../../change/open/open-cluster.ts';
import { connectKube } from '../../../cluster/kube/connect.ts';
import { requireApi } from '../../../cluster/observed.ts';
import { FAMILIES } from '../../../core/error-codes.ts';
import { QuorateError } from '../../../core/errors.ts';
import type { Theme } from '../../../core/terminal/theme.ts';
import { isOurs, requireLevel } from '../../../spec/owners.ts';
import { controlPlanes } from '../../../spec/types.ts';
import type { CommandDefinition, Invocation, Result, Session } from '../../command.ts';

export const command: CommandDefinition = {
  kind: 'KubeadmImport',
  description: `For adopted clusters. Compares the static pods, the kubelet's configuration and CoreDNS with what kubeadm would write, and moves the differences into the ConfigMaps kubeadm-config and kubelet-config, or into ${PATCHES_DIR}. Nothing restarts. Joins and upgrades are refused while there are differences, because kubeadm would drop them.`,
  examples: [
    ['quorate import kubeadm --dry-run', 'only show the differences'],
    ['quorate import kubeadm', ''],
  ],
  takes: ['cluster', 'act'],
  options: [new Option('--dry-run', 'show the differences and write nothing')],
};

export interface KubeadmImportReport extends Pick<Comparison, 'differences' | 'notes'> {
  readonly cluster: string;
  /** `ConfigMap kubeadm-config`, or `cp1:PATH`. */
  readonly targets: readonly string[];
  /** Differences that cannot be imported. */
  readonly left: readonly KubeadmDifference[];
  /** Copies of the former ConfigMaps, as `cp1:PATH`. */
  readonly saved: readonly string[];
  /** false: nothing to write, or --dry-run. */
  readonly written: boolean;
}

export async function run(session: Session, { options }: Invocation<{ readonly dryRun?: boolean }>): Promise<Result> {
  const { ctx } = session;
  const spec = await session.spec();
  if (isOurs(spec, 'control-plane')) {
    throw new QuorateError('USAGE', `quorate built cluster ${spec.name}, so kubeadm does not write its files`, {
      hint: 'keep manual changes with: quorate import settings',
    });
  }
  if (!options.dryRun) requireLevel(spec, 'manage', 'quorate import kubeadm without --dry-run');
  const cluster = await openCluster(ctx, spec);
  const observed = requireApi(cluster.observed, 'cannot compare with kubeadm');
  const kube = await connectKube(ctx, cluster.fleet);
  const plan = await planImport(ctx, kube, await surveyCluster(ctx, cluster.fleet, observed, kube));
  refuseObstacles(plan.obstacles, 'the comparison with kubeadm');
  const report = reportOf(spec.name, plan);
  if (options.dryRun || report.targets.length === 0) return result(report, (theme) => renderImport(report, theme));
  refuseUnread(cluster, plan);
  let isShown = false;
  await session.confirm(`Write these settings for kubeadm in cluster ${spec.name}?`, {
    details: (theme) => {
      isShown = true;
      return renderImport(report, theme);
    },
  });
  const saved = await changeCluster(ctx, spec, { verb: 'import kubeadm' }, ({ alone }) =>
    alone(cluster, (locked) => applyImport(locked, kube, plan)),
  );
  return result({ ...report, saved, written: true }, (theme) =>
    [
      ...(isShown ? [] : [renderImport(report, theme), '']),
      `${theme.style.green(theme.glyphs.ok)} imported; nothing was restarted`,
      ...saved.map((place) => `  the former version is in ${place}`),
    ].join('\n'),
  );
}

function result(report: KubeadmImportReport, text: (theme: Theme) => string): Result {
  return { data: report, text, ...(report.left.length === 0 ? {} : { exitCode: FAMILIES.incomplete }) };
}

/** What the others have in common may not hold for a control plane that was not read. */
function refuseUnread({ fleet }: OpenCluster, { survey }: KubeadmImport): void {
  const unread = controlPlanes(fleet.spec).find(({ name }) => survey.unread.includes(name));
  if (unread === undefined) return;
  throw new QuorateError(
    'KUBEADM_UNFIT',
    `${unread.name} is unreachable or in the middle of a change, so it was not compared`,
    {
      hint: `start ${unread.name}, or remove it if it is lost: quorate reset ${unread.name}`,
    },
  );
}

function reportOf(cluster: string, { differences, notes, left, parts, patches }: KubeadmImport): KubeadmImportReport {
  const targets = [
    ...parts.map((part) => `ConfigMap ${CONFIG_MAPS[part].name}`),
    ...patches.flatMap(({ node, files }) =>
      (files.length === 0 ? [PATCHES_DIR] : files.map(({ path }) => path)).map((path) => `${node.host.name}:${path}`),
    ),
  ];
  return { cluster, differences, notes, targets, left, saved: [], written: false };
}

export function renderImport(
  { differences, notes, targets, left }: KubeadmImportReport,
  { style, glyphs }: Theme,
): string {
  const section = (title: string, lines: readonly string[]) =>
    lines.length === 0 ? [] : [style.cyan(title), ...lines.map((line) => `  ${line}`)];
  const advice = 'change these in the manifests, or with: kubectl -n kube-system edit configmap kubeadm-config';
  return [
    ...(differences.length === 0 ? [`${style.green(glyphs.ok)} kubeadm would write what runs`] : []),
    ...section('Differences', differences.map(describeDifference)),
    ...section('Imported into', targets),
    ...section('Cannot be imported', left.length === 0 ? [] : [...left.map(describeDifference), advice]),
    ...notes.map((note) => style.yellow(`${glyphs.warning} ${note}`)),
  ].join('\n');
}
