// A restore, after the database and its volume have moved to another host.
import { expect } from 'vitest';
import type { RestoreReport } from '../../../src/backup/restore.ts';
import { CLUSTER, json } from '../../support/cli.ts';
import { rack } from '../../support/hosts/site.ts';
import { kubectl } from '../../support/kubectl.ts';
import { DATABASE, databaseNode, moveDatabase } from '../applications/database.ts';
import { san } from '../applications/san.ts';
import { withVolumeNews } from '../applications/volume-news.ts';
import { print, type Step, secondsSince } from '../step.ts';

export const restore: Step = {
  name: 'restore',
  title: "the database's volume has moved since the backup: it is named, and never mounted on two hosts",
  isOutage: true,
  run: async ({ api, database, checkNow }) => {
    const from = await databaseNode();
    // A restore loses what is written to the API after the backup.
    await api.stop();
    await json('backup', 'save');
    const to = await withVolumeNews(moveDatabase());
    await database.untilWritten();
    expect(await san.mountedOn(DATABASE)).toEqual([to]);
    await kubectl(['annotate', '--overwrite', 'pvc', DATABASE, 'after-the-backup=true']);

    const startMs = Date.now();
    const report = await withVolumeNews(json<RestoreReport>('restore', 'latest', '--confirm', CLUSTER));
    print(`the restore takes ${secondsSince(startMs)}; ${await san.describe(DATABASE)}`);
    await checkNow();
    await api.start('restored');
    expect(await san.takeReports()).toEqual([]);
    expect(report.movedVolumes).toEqual([{ name: DATABASE, from: [from], to }]);
    expect(report, JSON.stringify(report)).not.toHaveProperty('leftUndone');
    expect(await kubectl(['get', 'pvc', DATABASE, '-o', 'yaml'])).not.toContain('after-the-backup');

    await withVolumeNews(database.untilWritten());
    print(`PostgreSQL writes ${secondsSince(startMs)} after the restore began`);
    const host = await databaseNode();
    expect([await rack.volumes.attachedTo(DATABASE), await san.mountedOn(DATABASE)]).toEqual([host, [host]]);
  },
};
