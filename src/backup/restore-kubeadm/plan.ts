// The restore of a kubeadm cluster: the owner's files and data come back, and nothing is rendered.

import type { BundleOpener } from '../../artifacts/bundle/open.ts';
import { minorVersionNumber } from '../../backup-archive/format.ts';
import { checkBucketAfterRestore } from '../../change/backups/check-backups.ts';
import type { ChangePlan } from '../../change/plan/change-plan.ts';
import { rejoinAdvice, replacedFilesDir } from '../../change/recovery/fence-kubeadm.ts';
import { recordEnd, recordStage } from '../../change/recovery/rewind/progress.ts';
import { markMachines } from '../../change/up/adopt-machines.ts';
import { ADOPTION_PHASES } from '../../change/up/phases.ts';
import { checkRestoredVolumes } from '../../change/volumes/guard-volumes.ts';
import type { Observation } from '../../cluster/observed.ts';
import type { Context } from '../../core/context.ts';
import { QuorateError } from '../../core/errors.ts';
import type { Fleet } from '../../machines/fleet.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import type { OpenBackup } from '../open-backup.ts';
import { canRead, type Etcdutl, nearestEtcdutl } from '../programs.ts';
import { continueBackups } from '../restore/continue-backups.ts';
import { compareData } from '../restore/etcd.ts';
import { newRevision } from '../restore/fence.ts';
import { beginRestore, type ChosenBackup, unlessContinued } from '../restore/resume.ts';
import { rewindPhases } from '../restore/rewind.ts';
import { resumeNodes } from '../restore/start.ts';
import { requireFitHosts, requireOthersOff } from './hosts.ts';
import { fencePhase, filesPhase, type KubeadmSource, membersPhase, startPhase } from './phases.ts';
import { chooseTargets } from './targets.ts';
import { verifyPhase } from './verify.ts';

/** Changes nothing. Throws ARCHIVE_VERSION, and the errors of chooseTargets, requireFitHosts and requireOthersOff. */
export async function planKubeadmRestore(
  ctx: Context,
  fleet: Fleet,
  observed: Observation,
  backup: OpenBackup,
  chosen: ChosenBackup,
  etcdToken: string,
  bundle: BundleOpener | undefined,
): Promise<{ readonly plan: ChangePlan; readonly notes: readonly string[] }> {
  const { meta, snapshotPath, label } = backup;
  const etcdutl = await nearestEtcdutl(ctx, meta.etcdVersion, bundle);
  const targets = chooseTargets(fleet.spec, observed, backup);
  const versions = versionWarnings(fleet.spec, backup, etcdutl);
  await requireFitHosts(ctx, fleet, observed, targets.restored);
  const others = await requireOthersOff(ctx, fleet, observed, targets, backup);
  const off = others.map((name) => `${name} is no member of the restored etcd: keep it off until it has been reset`);
  for (const text of [...targets.warnings, ...versions, ...off]) ctx.emit('warning', { text });
  const paths: Record<string, string> = {};
  for (const { saved } of targets.restored) {
    const arch = observed.machines[saved.name]?.facts?.arch;
    if (saved.layout.member) paths[saved.name] = (await nearestEtcdutl(ctx, meta.etcdVersion, bundle, arch)).path;
  }
  const savedDir = replacedFilesDir();
  const source: KubeadmSource = { meta, snapshotPath, label, etcdToken, etcdutl: paths, savedDir, ...targets };
  const dataDirs = new Map(
    targets.restored.flatMap(({ saved: { name, layout } }) =>
      layout.member?.dataDir ? [[name, layout.member.dataDir] as const] : [],
    ),
  );
  const rewind = rewindPhases(backup, [...dataDirs.keys()]);
  const phases = [
    beginRestore(chosen, [...dataDirs.keys()]),
    markMachines,
    ...unlessContinued(meta, [
      fencePhase(source),
      filesPhase(source),
      membersPhase(source),
      compareData(source, dataDirs),
      ...rewind.beforeApi,
    ]),
    recordStage('api-started', (results) => newRevision(source, results)),
    startPhase(source),
    checkRestoredVolumes(meta.takenAt),
    resumeNodes(source),
    ...rewind.afterNodes,
    continueBackups(backup),
    recordStage('checks'),
    ...ADOPTION_PHASES.map((phase) => ({ ...phase, isRepeat: true as const })),
    checkBucketAfterRestore,
    ...rewind.atEnd,
    verifyPhase(source),
    recordEnd,
  ];
  const places = [...new Set(dataDirs.values())].map((dataDir) => `${dataDir}/before-restore-*`);
  const notes = [
    `replaced data and files, if there were any, are in ${[...places, savedDir].join(' and ')}`,
    ...targets.leftOut.map(({ machine }) => rejoinAdvice(fleet.spec, machine)),
    ...off,
    ...(targets.hasEndpoint
      ? []
      : [`the backup is from before the endpoint ${fleet.spec.endpoint.url}; add it again: quorate up`]),
  ];
  return { plan: { phases, mode: 'recovery' }, notes };
}

/** Throws ARCHIVE_VERSION for a snapshot that no etcdutl of quorate's can restore. */
function versionWarnings(
  { kubernetesVersion }: ClusterSpec,
  { meta }: OpenBackup,
  etcdutl: Etcdutl,
): readonly string[] {
  if (!canRead(etcdutl.version, meta.etcdVersion)) {
    const text = `the backup is from etcd ${meta.etcdVersion}, and quorate's etcdutl ${etcdutl.version} cannot restore it`;
    throw new QuorateError('ARCHIVE_VERSION', text, {
      hint: 'get its snapshot for your own etcdutl: age -d -i KEY ARCHIVE | tar -x snapshot.db',
    });
  }
  const isOlder = minorVersionNumber(meta.etcdVersion) < minorVersionNumber(etcdutl.version);
  return [
    ...(isOlder ? [`etcdutl ${etcdutl.version} restores the data of etcd ${meta.etcdVersion}, which is untested`] : []),
    ...(meta.kubernetesVersion === kubernetesVersion
      ? []
      : [`the cluster returns to Kubernetes ${meta.kubernetesVersion}; cluster.yaml says ${kubernetesVersion}`]),
  ];
}
