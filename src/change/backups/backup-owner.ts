// Tells control planes which cluster their backups belong to.
import { type BackupOwner, parseOwner } from '../../backup-archive/format.ts';
import { withClaim } from '../../backup-archive/owners.ts';
import { listArchives } from '../../backup-archive/store.ts';
import type { Observation } from '../../cluster/observed.ts';
import type { Context } from '../../core/context.ts';
import { textFile } from '../../node/file.ts';
import { BACKUP_OWNER_PATH, BACKUP_STATE_DIR, RECIPIENTS_PATH } from '../../node/paths.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import { type Phase, SERIAL_LANE, type Step } from '../plan/step.ts';
import type { Toolbox } from '../plan/toolbox.ts';
import { namesOf, outdated, planesOf } from './backup-key.ts';

/** For clusters that quorate did not form. */
export const markBackups: Phase = {
  id: 'mark-backups',
  title: "Give backups the cluster's ID",
  needs: 'api',
  plan: (spec, observed) => backupOwnerSteps(spec, observed),
};

export function backupOwnerSteps(spec: ClusterSpec, observed: Observation): Step[] {
  const planes = planesOf(spec, observed);
  const targets = outdated(planes, BACKUP_OWNER_PATH);
  if (targets.length === 0) return [];
  // Such a machine has labelled its backups without an ID until now.
  const hasUnmarked = targets.some(
    ({ name, files }) => !(BACKUP_OWNER_PATH in files) && observed.machines[name]?.facts?.backup !== undefined,
  );
  const names = planes.map(({ name }) => name);
  return [
    {
      id: 'backup-owner',
      lane: SERIAL_LANE,
      title: `write the cluster's ID for backups to ${namesOf(targets)}`,
      why: 'another cluster can have the same name',
      run: (ctx, tools) => writeOwner(ctx, tools, names, hasUnmarked ? { until: new Date().toISOString() } : {}),
    },
  ];
}

interface Claim {
  /** The cluster has made backups without an ID until this time. */
  readonly until?: string | undefined;
  /** As a backup has it. */
  readonly earlier?: Partial<BackupOwner>;
}

/** The ID is the UID of kube-system. It lives in etcd, so only a new cluster has a new one. */
export async function writeOwner(
  ctx: Context,
  { fleet, kube }: Pick<Toolbox, 'fleet' | 'kube'>,
  names: readonly string[],
  { until, earlier = {} }: Claim,
): Promise<void> {
  const { metadata } = await (await kube(ctx)).get('Namespace', { name: 'kube-system' });
  const clusterId = metadata?.uid ?? '';
  const machines = names.map((name) => fleet.machine(name));
  const stored = await Promise.all(
    machines.map(async (one) => parseOwner(Buffer.from((await one.readFile(ctx, BACKUP_OWNER_PATH)) ?? '').toString())),
  );
  const claims = [...stored, earlier].flatMap((one) => (one?.clusterId === clusterId && one.claimsUntil) || []);
  const clusterCreatedAt = inSeconds(metadata?.creationTimestamp ?? '');
  let owner: BackupOwner = { clusterId, clusterCreatedAt, claimsUntil: claims.sort().at(-1) };
  if (until !== undefined) {
    const labels = (await listArchives(ctx, fleet)).archives.map(({ label }) => label);
    owner = withClaim(owner, inSeconds(until), labels);
  }
  for (const [index, machine] of machines.entries()) {
    const before = stored[index]?.clusterId ?? clusterId;
    // The records of the replaced cluster's backups. The time of the recipients says when the first backup is due.
    if (before !== clusterId) {
      await machine.exec(ctx, ['rm', '-f', ...RECORDS.map((name) => `${BACKUP_STATE_DIR}/${name}.json`)]);
      await machine.exec(ctx, ['touch', '-c', RECIPIENTS_PATH]);
    }
    await machine.writeFiles(ctx, [textFile(BACKUP_OWNER_PATH, `${JSON.stringify(owner)}\n`)]);
  }
}

const RECORDS = ['state', 'copy', 'rehearsal'];

/** As labels have their times: the backup script compares them as text. */
function inSeconds(time: string | Date): string {
  return new Date(time).toISOString().replace(/\.\d+/, '');
}
