// What the backup script removes, and what it does with a bucket.
import { execFileSync } from 'node:child_process';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { parseLabel } from '../../../../src/backup-archive/format.ts';
import {
  backup,
  dir,
  directory,
  missing,
  names,
  OWNER,
  older,
  put,
  setUp,
  state,
  useDirectories,
} from './backup-machine.ts';

useDirectories();

describe.skipIf(missing.length > 0)('retention', () => {
  const ago = (days: number) => new Date(Date.now() - days * 86_400_000).toISOString().replace(/\.\d+/, '');

  it('removes what is older, of whichever machine, and nothing of other clusters', () => {
    setUp();
    const kept = [older(directory, ago(1)), older(directory, ago(6.9), 'cp2')];
    older(directory, ago(7.1), 'cp2');
    older(directory, ago(30));
    older(directory, ago(30), 'cp3', { takenAt: 'broken' });
    for (const name of ['demo-b-20200101T000000Z-cp1.json', 'demo-b-20200101T000000Z-cp1.tar.age', 'notes.json'])
      writeFileSync(join(directory, name), '{}');
    backup('run');
    const left = names().filter((name) => !name.includes(String(state().archive).replace('.tar.age', '')));
    expect(left).toEqual(
      [
        ...kept.flatMap((name) => [`${name}.json`, `${name}.tar.age`]),
        'demo-b-20200101T000000Z-cp1.json',
        'demo-b-20200101T000000Z-cp1.tar.age',
        'notes.json',
      ].sort(),
    );
  });

  it('keeps the newest good one however old it is, while no newer one can be made', () => {
    setUp();
    const good = older(directory, ago(90));
    older(directory, ago(100));
    older(directory, ago(80), 'cp1', { sizeBytes: 7 });
    put('bin/etcdctl', '#!/bin/sh\nexit 1\n', 0o755);
    backup('run');
    expect(state().outcome).toBe('failed');
    expect(names()).toEqual([`${good}.json`, `${good}.tar.age`]);
  });

  it('keeps an older one when the newest has the right size and other content', () => {
    setUp();
    const sha256 = execFileSync('sha256sum', { input: 'sealed', encoding: 'utf8' }).slice(0, 64);
    const good = older(directory, ago(90), 'cp1', { sha256 });
    writeFileSync(join(directory, `${older(directory, ago(80), 'cp1', { sha256 })}.tar.age`), 'rotten');
    put('bin/etcdctl', '#!/bin/sh\nexit 1\n', 0o755);
    backup('run');
    expect(names()).toEqual([`${good}.json`, `${good}.tar.age`]);
  });

  it('is in the bucket as in the directory, and the archive is there before its label', () => {
    setUp({ bucket: true });
    const remote = join(dir, 's3/b/p');
    const kept = older(remote, ago(2), 'cp9');
    older(remote, ago(8), 'cp9');
    older(remote, ago(9), 'cp8', false);
    expect(backup('run')).toMatchObject({ status: 0 });
    const name = String(state().archive).replace('.tar.age', '');
    expect(names(remote)).toEqual([kept, name].flatMap((each) => [`${each}.json`, `${each}.tar.age`]).sort());
    expect(readFileSync(join(remote, `${name}.tar.age`))).toEqual(readFileSync(join(directory, `${name}.tar.age`)));
  });

  it('never crosses to another cluster of the same name, in the directory or in the bucket', () => {
    setUp({ bucket: true });
    put('etc/quorate/backup/owner.json', JSON.stringify({ ...OWNER, clusterCreatedAt: ago(20), claimsUntil: ago(10) }));
    const withoutId = { clusterId: undefined };
    const places = [directory, join(dir, 's3/b/p')];
    const kept = places.map((place) => {
      older(place, ago(9));
      older(place, ago(15), 'cp1', withoutId);
      older(place, ago(16), 'cp1', false);
      return [
        older(place, ago(40), 'cp1', false),
        older(place, ago(30), 'cp1', withoutId),
        older(place, ago(25), 'cp1', { clusterId: 'another' }),
        older(place, ago(12), 'cp1', { clusterId: 'another' }),
        older(place, ago(8), 'cp1', withoutId),
      ];
    });
    expect(backup('run')).toMatchObject({ status: 0 });
    for (const [index, place] of places.entries()) {
      const archives = names(place).filter((name) => name.endsWith('.age'));
      expect(archives).toEqual([...(kept[index] ?? []).map((name) => `${name}.tar.age`), state().archive]);
    }
  });

  it("does not take another cluster's backup for the last good one", () => {
    setUp();
    const own = older(directory, ago(90));
    older(directory, ago(1), 'cp1', { clusterId: 'another' });
    put('bin/etcdctl', '#!/bin/sh\nexit 1\n', 0o755);
    backup('run');
    expect(names()).toContain(`${own}.tar.age`);
  });

  it.each([
    ['has no ID yet', () => rmSync(join(dir, 'etc/quorate/backup/owner.json'))],
    [
      'has the data of another cluster in etcd',
      () => {
        const etcdctl = readFileSync(join(dir, 'bin/etcdctl'), 'utf8');
        const namespace = "'get /registry/namespaces/kube-system') echo kube-system another ;;\nget*)";
        put('bin/etcdctl', etcdctl.replace('get*)', namespace), 0o755);
      },
    ],
  ])('removes nothing, and labels name no cluster, on a machine that %s', (_what, change) => {
    setUp();
    change();
    const old = [older(directory, ago(30)), older(directory, ago(40), 'cp1', { clusterId: undefined })];
    expect(backup('run')).toMatchObject({ status: 0 });
    expect(names()).toEqual(expect.arrayContaining(old.map((name) => `${name}.tar.age`)));
    expect(parseLabel(readFileSync(join(directory, names().at(-2) ?? ''), 'utf8'), '').clusterId).toBeUndefined();
  });
});

describe.skipIf(missing.length > 0)('the bucket', () => {
  const REASON = 'Failed to copyto: NoSuchBucket: The specified bucket does not exist';

  it("fails a backup and a try with the store's reason, not with the request's ID", () => {
    setUp({ bucket: true });
    put('said', `2027/01/05 14:00:00 ${REASON}\n\tstatus code: 404, request id: 1, host id: 2\n`);
    put('bin/rclone', `#!/bin/sh\ncat ${dir}/said >&2\nexit 1\n`, 0o755);
    backup('run');
    expect(state()).toMatchObject({ outcome: 'failed', error: REASON });
    expect(state().lastSuccess).toBeUndefined();
    expect(names()).toHaveLength(2);
    const { status, stderr } = backup('try_bucket');
    expect([status, stderr.trim().split('\n').at(-1)]).toEqual([1, REASON]);
  });

  it('keeps nothing of a try, and is recorded once it has a backup', () => {
    setUp({ bucket: true });
    expect(backup('try_bucket')).toMatchObject({ status: 0, stdout: '' });
    expect(names(join(dir, 's3/b/p'))).toEqual([]);
    backup('run');
    expect(state().uploadedTo).toBe('https://s3.example.com/b/p');
  });
});
