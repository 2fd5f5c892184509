// quorate's reader of snapshots finds what the real etcd returns.

import { truncate } from 'node:fs/promises';
import { join } from 'node:path';
import { execa } from 'execa';
import { expect, it, onTestFinished } from 'vitest';
import { sharedScan } from '../../src/backup/restore/stored.ts';
import { readSnapshotKeys } from '../../src/backup-archive/snapshot-keys.ts';
import { useDirectory } from '../helpers/system/directory.ts';
import { freePort } from '../helpers/system/free-port.ts';
import { artifactPath } from '../support/artifacts.ts';
import { until } from '../support/wait.ts';

const directory = useDirectory();

it('reads an empty, a small, a rewritten, a compacted and a defragmented database, and refuses half of one', async () => {
  const [client, peer] = [`http://127.0.0.1:${await freePort()}`, `http://127.0.0.1:${await freePort()}`];
  const flags = [`--listen-client-urls=${client}`, `--advertise-client-urls=${client}`, `--listen-peer-urls=${peer}`];
  const etcd = execa(await artifactPath('etcd'), [`--data-dir=${directory}/data`, '--unsafe-no-fsync', ...flags], {
    reject: false,
    stdio: 'ignore',
  });
  onTestFinished(() => void etcd.kill('SIGKILL'));
  const call = async (method: string, body: object) => {
    const response = await fetch(`${client}/v3/${method}`, { method: 'POST', body: JSON.stringify(body) });
    expect(response.status).toBe(200);
    return (await response.json()) as { header: { revision: string }; kvs?: { key: string; value?: string }[] };
  };
  const put = (key: string, value: string) => call('kv/put', { key: btoa(key), value: btoa(value) });
  const path = join(directory, 'snapshot.db');
  const read = () => readSnapshotKeys(path, ['/pods/'], (_key, value) => value.toString());
  const expectSame = async (count: number): Promise<void> => {
    await execa(await artifactPath('etcdctl'), [`--endpoints=${client}`, 'snapshot', 'save', path]);
    const { kvs = [] } = await call('kv/range', { key: btoa('/pods/'), range_end: btoa('/pods0') });
    expect(kvs).toHaveLength(count);
    const wanted = kvs.map(({ key, value = '' }) => [atob(key), atob(value)] as const);
    expect(await read()).toEqual(new Map(wanted));
    const scan = sharedScan(path);
    const shared = [scan(['/pods/'], (_key, value) => String(value)), scan(['/pods/5'], (_key, value) => value.length)];
    const lengths = wanted
      .filter(([key]) => key.startsWith('/pods/5'))
      .map(([key, value]) => [key, value.length] as const);
    expect(await Promise.all(shared)).toEqual([new Map(wanted), new Map(lengths)]);
  };

  await until('etcd responds', () => call('kv/range', { key: btoa('/') }));
  await expectSame(0);
  await put('/pods/0', '');
  await expectSame(1);
  // Enough for branch pages below branch pages, and for values of many pages.
  for (let n = 0; n < 1500; n++) await put(`/pods/${n % 500}`, `${n} `.repeat(n % 100 === 99 ? 50_000 : 300));
  await put('/podsecurity/0', 'another prefix');
  for (let n = 0; n < 500; n += 5) await call('kv/deleterange', { key: btoa(`/pods/${n}`) });
  const { header } = await put('/pods/5', 'again');
  await expectSame(401);
  await call('kv/compaction', { revision: header.revision, physical: true });
  await expectSame(401);
  await call('maintenance/defragment', {});
  await expectSame(401);
  await truncate(path, 100_000);
  await expect(read()).rejects.toMatchObject({ code: 'ARCHIVE_DAMAGED' });
});
