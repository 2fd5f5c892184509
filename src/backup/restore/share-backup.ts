// Another operator can finish a restore only with a backup that is on a machine or in the bucket.
import { join } from 'node:path';
import { LABEL_SUFFIX, withoutSuffix } from '../../backup-archive/format.ts';
import { copiesDirectory } from '../../backup-archive/on-this-host.ts';
import { THIS_HOST } from '../../backup-archive/store.ts';
import { PREPARE_COPY_SCRIPT } from '../../change/backups/copy-backup.ts';
import type { Observation } from '../../cluster/observed.ts';
import type { Context } from '../../core/context.ts';
import { messageOf } from '../../core/errors.ts';
import { lastLine } from '../../core/text.ts';
import { throwIfAborted } from '../../core/time/wait.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { runScript } from '../../node/scripts/script.ts';
import type { FoundBackup } from '../open-backup.ts';

/** Copies a backup that only this host has to a control plane. Returns what `restore` takes. Throws only ABORTED. */
export async function shareBackup(ctx: Context, fleet: Fleet, seen: Observation, found: FoundBackup): Promise<string> {
  const isFile = 'path' in found;
  if (!isFile && found.places.some((place) => place !== THIS_HOST)) return found.name;
  const local = isFile ? found.path : join(copiesDirectory(fleet.spec.name), found.label.archive);
  const { label } = found;
  const host = fleet.controlPlanes.find(({ name }) => seen.machines[name]?.facts !== undefined);
  const name = withoutSuffix(label?.archive ?? '');
  // Without a label, an archive does not count. A label is not encrypted, so its name may lead out of the directory.
  if (label === undefined || host === undefined || name === undefined || !/^[\w.-]+$/.test(name)) return local;
  const { directory } = fleet.spec.etcd.snapshots;
  try {
    const args = [directory, label.archive, `${label.sizeBytes}`];
    const isPresent = (await runScript(ctx, host, PREPARE_COPY_SCRIPT, args)).stdout.trim() === 'present';
    if (!isPresent) await host.upload(ctx, local, `${directory}/${label.archive}`, 0o600);
    const path = `${directory}/${name}${LABEL_SUFFIX}`;
    if ((await host.readFile(ctx, path)) === undefined)
      await host.writeFiles(ctx, [{ path, content: `${JSON.stringify(label, null, 2)}\n`, mode: 0o600 }]);
    return name;
  } catch (error) {
    throwIfAborted(ctx);
    const why = lastLine(messageOf(error));
    ctx.emit('warning', { text: `keep ${local} until the restore has ended: ${host.name} took no copy: ${why}` });
    return local;
  }
}
