// A restore's part in keeping revoked access revoked (src/change/recovery/rewind/revocations.ts).

import type { ChangePlan } from '../../change/plan/change-plan.ts';
import { keepingRevocations } from '../../change/recovery/rewind/revocations.ts';
import { END_TOKENS_COMMAND } from '../../cluster/kube/access/access.ts';
import type { Observation } from '../../cluster/observed.ts';
import type { Context } from '../../core/context.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { certificatePath, SA_PUB_PATH } from '../../pki/names.ts';
import { etcdMachines } from '../../spec/types.ts';
import type { OpenBackup } from '../open-backup.ts';
import { etcdPrefixOf } from '../saved-machines.ts';
import { BACKUP_SOURCE } from './rewind.ts';
import { storedIn } from './stored.ts';

/** Changes nothing. Throws ARCHIVE_DAMAGED. */
export async function withRevocations(
  ctx: Context,
  fleet: Fleet,
  observed: Observation,
  backup: OpenBackup,
  plan: ChangePlan,
): Promise<ChangePlan> {
  await warnOfOlderKeys(ctx, fleet, observed, backup);
  const prefix = etcdPrefixOf(backup);
  const { access } = await storedIn(backup);
  const members = etcdMachines(fleet.spec).map(({ name }) => name);
  const saved = { access, revision: backup.meta.revision };
  const rewind = { source: BACKUP_SOURCE, members, witnesses: members, prefix, saved };
  return { ...plan, phases: await keepingRevocations(ctx, fleet, observed, rewind, plan.phases) };
}

const ROTATED = [
  { path: SA_PUB_PATH, what: 'key of service accounts', signed: 'tokens', command: END_TOKENS_COMMAND },
  { path: certificatePath('ca'), what: 'CA', signed: 'kubeconfigs', command: 'quorate certs rotate-ca' },
] as const;

/** A rotation revokes too, but the restored pods and nodes need the backup's keys. */
async function warnOfOlderKeys(ctx: Context, fleet: Fleet, { machines }: Observation, { files }: OpenBackup) {
  const plane = fleet.controlPlanes.find(({ name }) => machines[name]?.facts !== undefined);
  for (const { path, what, signed, command } of ROTATED) {
    const saved = files.get(path.slice(1));
    const present = saved && (await plane?.readFile(ctx, path));
    if (!saved || !present || Buffer.from(present).includes(Buffer.from(saved).toString().trim())) continue;
    const text = `the backup has another ${what} than ${plane?.name}, so all ${signed} from the time of the backup get access again. To end that afterwards: ${command}`;
    ctx.emit('warning', { text });
  }
}
