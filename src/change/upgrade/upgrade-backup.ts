// The backup before an upgrade: the way back once a rollback is no longer possible.

import { withoutSuffix } from '../../backup-archive/format.ts';
import { healthyMachines, runBackupUnit } from '../../backup-archive/run-unit.ts';
import { listArchives, ownArchives, type StoredArchive } from '../../backup-archive/store.ts';
import { describeRemovedApis, readRemovedApis } from '../../cluster/observe/removed-apis.ts';
import { hasReadApi, type Observation } from '../../cluster/observed.ts';
import { componentStates } from '../../cluster/view/pinnable-versions.ts';
import type { Context } from '../../core/context.ts';
import { hasCode, messageOf, QuorateError } from '../../core/errors.ts';
import type { Fleet } from '../../machines/fleet.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import { isOlder } from '../../spec/versions/versions.ts';
import { copyBackup, type SavedBackup } from '../backups/copy-backup.ts';
import { refreshMachineFiles } from '../backups/share-files.ts';
import { controlPlaneVersions, knownRecord } from '../open/known-state.ts';
import { SERIAL_LANE, type Step } from '../plan/step.ts';
import { rollbackVersion } from './version-change.ts';

const KUBELET = '/usr/local/bin/kubelet';
const STEP = { id: 'snapshot', lane: SERIAL_LANE, title: 'save an encrypted backup' } as const;

export function upgradeBackupSteps(spec: ClusterSpec, observed: Observation): Step[] {
  const record = knownRecord(observed);
  const to = spec.kubernetesVersion;
  const from = record?.kubernetesVersion ?? controlPlaneVersions(spec.machines, observed)[0];
  if (from === undefined || from === to) return etcdPatchSteps(spec, observed);
  const kubeletOf = (name: string) => observed.machines[name]?.facts?.binaries[KUBELET]?.version;
  const healthy = healthyMachines(spec, observed);
  // A backup is labelled with the version of the machine that makes it.
  const makers = [...healthy].sort((a, b) => Number(kubeletOf(a) === to) - Number(kubeletOf(b) === to));
  const hasBegun = healthy.some((name) => kubeletOf(name) === to);
  const run: Step['run'] = async (ctx, { fleet }) => {
    try {
      const earlier = hasBegun ? await firstSince(ctx, fleet, record?.upgradingSince) : undefined;
      if (earlier === undefined) await refreshMachineFiles(ctx, fleet, observed);
      // The first run may have been interrupted before the copy.
      const [machine = ''] = earlier?.places ?? [];
      if (earlier?.places.length === 1 && healthy.includes(machine))
        await copyBackup(ctx, fleet, observed, { name: earlier.name, machine });
      const name = earlier?.name ?? (await backUp(ctx, fleet, observed, makers));
      ctx.emit('note', { text: `the backup from before ${to} is ${name}` });
    } catch (error) {
      // A failed backup must not block a rollback, which may repair the cause.
      if (to !== rollbackVersion(record) || !hasCode(error, 'BACKUP_FAILED')) throw error;
      ctx.emit('warning', { text: `rolling back without a new backup: ${messageOf(error)}`, isLeftUndone: true });
    }
  };
  const why = `before changing from ${from} to ${to}`;
  const explain: Step['explain'] = async (ctx, { fleet }) =>
    describeRemovedApis(await readRemovedApis(ctx, fleet, observed, to)).map((warning) => ({ warning }));
  return [{ ...STEP, machine: makers[0], why, explain, run }];
}

/** Only before the first member changes. Without the API, the patch may be the repair, which nothing must block. */
function etcdPatchSteps(spec: ClusterSpec, observed: Observation): Step[] {
  const { wanted = '', machines = [] } = componentStates(spec, observed).find(({ name }) => name === 'etcd') ?? {};
  const isFirst = machines.length > 0 && machines.every(({ version }) => isOlder(version, wanted));
  if (spec.versions?.etcd !== wanted || !isFirst || !hasReadApi(observed)) return [];
  const makers = healthyMachines(spec, observed);
  const run: Step['run'] = async (ctx, { fleet }) =>
    ctx.emit('note', {
      text: `the backup from before etcd ${wanted} is ${await backUp(ctx, fleet, observed, makers)}`,
    });
  return [{ ...STEP, machine: makers[0], why: `before changing etcd to ${wanted}`, run }];
}

/** The backup that an interrupted run saved. A new backup would be from the middle of the upgrade. */
async function firstSince(ctx: Context, fleet: Fleet, since: string | undefined): Promise<StoredArchive | undefined> {
  const archives = ownArchives(await listArchives(ctx, fleet));
  return archives.findLast(({ label }) => Date.parse(label.takenAt) >= Date.parse(since ?? ''));
}

/** Returns the backup's name. Throws BACKUP_FAILED. */
async function backUp(ctx: Context, fleet: Fleet, observed: Observation, makers: readonly string[]): Promise<string> {
  const saved = await saveOnAny(ctx, fleet, makers);
  await copyBackup(ctx, fleet, observed, saved);
  return saved.name;
}

/** Tries one control plane after the other. */
async function saveOnAny(ctx: Context, fleet: Fleet, makers: readonly string[]): Promise<SavedBackup> {
  const before = await listArchives(ctx, fleet);
  const known = new Set(before.archives.map(({ name }) => name));
  // If a location could not be listed earlier, its old backups would look new.
  const unlisted = before.problems.map(({ place }) => place);
  const failures: string[] = [];
  for (const maker of makers) {
    try {
      const { archive = '' } = await runBackupUnit(ctx, fleet.machine(maker));
      return { name: withoutSuffix(archive) ?? archive, machine: maker };
    } catch (error) {
      if (!hasCode(error, 'BACKUP_FAILED', 'COMMAND_FAILED')) throw error;
      failures.push(messageOf(error));
    }
    // The unit also fails when only the upload to the bucket does.
    const { archives } = await listArchives(ctx, fleet);
    const made = archives.find(({ name, label }) => label.machine === maker && !known.has(name));
    if (made === undefined || unlisted.includes(maker)) continue;
    ctx.emit('warning', { text: `${made.name} was saved, but ${failures.at(-1)}` });
    return { name: made.name, machine: maker };
  }
  const why = failures.join('\n') || 'no control plane has a healthy etcd member';
  throw new QuorateError('BACKUP_FAILED', `the upgrade needs a backup:\n${why}`, {
    hint: 'repair backups until this succeeds: quorate backup save; then run the same command again',
  });
}
