// A restored cluster makes its backups with the ID and the key that it had.
import { findCreatedKeys, keepKeys, recipientOf } from '../../backup-archive/keys.ts';
import { type Plane, planesOf } from '../../change/backups/backup-key.ts';
import { writeOwner } from '../../change/backups/backup-owner.ts';
import { type Phase, SERIAL_LANE } from '../../change/plan/step.ts';
import type { Context } from '../../core/context.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { rootFile } from '../../node/file.ts';
import { encryptedIdentityPath, recipientsFile } from '../../node/jobs/backup.ts';
import { RECIPIENTS_PATH } from '../../node/paths.ts';
import { CIPHER_FORMATS, cipherNameOf } from '../../spec/settings/backup-ciphers.ts';
import type { OpenBackup } from '../open-backup.ts';

/** After the API has started, and before the steps that would create a new key. */
export function continueBackups(backup: OpenBackup): Phase {
  const { meta } = backup;
  return {
    id: 'continue-backups',
    title: 'Continue the backups',
    plan: (spec, observed) => [
      {
        id: 'backup-owner',
        lane: SERIAL_LANE,
        title: "write the restored cluster's ID for backups",
        why: 'the machines may have had another cluster, or none',
        run: async (ctx, tools) => {
          const planes = planesOf(spec, observed);
          const names = planes.map(({ name }) => name);
          // Later backups without an ID may be those of a cluster that was built in between.
          const until = meta.clusterId === undefined ? meta.takenAt : undefined;
          await writeOwner(ctx, tools, names, { until, earlier: meta });
          await keepKey(ctx, tools.fleet, planes, backup);
        },
      },
    ],
  };
}

/** On empty hosts, so that the exported key or the passphrase also decrypts new backups. */
async function keepKey(ctx: Context, fleet: Fleet, planes: readonly Plane[], { label, keys }: OpenBackup) {
  const { spec } = fleet;
  if (spec.etcd.snapshots.recipients.length > 0) return;
  await keepKeys(spec.name, keys?.created ?? []);
  if (planes.some(({ files }) => RECIPIENTS_PATH in files)) return;
  const cipher = cipherNameOf(spec);
  // Anyone who can write to the bucket can add a recipient to a label, so only those with a key at hand count.
  const recipients = (await Promise.all((keys?.identities ?? []).map(recipientOf))).filter(
    (one) => label?.recipients.includes(one) && one.startsWith(CIPHER_FORMATS[cipher].recipientPrefix),
  );
  if (label?.lockedIdentity !== undefined && recipients.length > 0) {
    const files = [
      rootFile(encryptedIdentityPath(spec), label.lockedIdentity),
      recipientsFile([...new Set(recipients)]),
    ];
    for (const { name } of planes) await fleet.machine(name).writeFiles(ctx, files);
    return;
  }
  const [next] = await findCreatedKeys(spec.name, cipher, ctx);
  if (next !== undefined && keys?.identities.includes(next.identity)) return;
  ctx.emit('warning', {
    text: 'new backups have another key than the restored one; keep a copy of it: quorate backup key export FILE',
    isLeftUndone: true,
  });
}
