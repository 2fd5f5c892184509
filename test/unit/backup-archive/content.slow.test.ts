import { createHash } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { compareHashKV } from '../../../src/backup/rehearse.ts';
import { countDifferences, keyspaceDifferences, readKeyspaceSummary } from '../../../src/backup-archive/content.ts';
import { parseHashKV } from '../../../src/cluster/etcd/hash-kv.ts';
import { runCommand } from '../../../src/core/processes/command.ts';
import { recordingContext } from '../../helpers/context.ts';
import { type StoredKey, writeEtcdctl } from '../../helpers/machines/etcdctl.ts';
import { useDirectory } from '../../helpers/system/directory.ts';

const directory = useDirectory();

const KEYS: readonly StoredKey[] = [
  { key: '/registry/apiregistration.k8s.io/apiservices/v1.', revision: 4, version: 1 },
  { key: '/registry/events/default/a', revision: 9, version: 1, lease: 77 },
  { key: '/registry/health', revision: 15, version: 1 },
  { key: "/registry/pods/default/'a'", revision: 12, version: 3 },
  { key: '/registry/pods/default/\\"quoted\\" \\t : b', revision: 13, version: 4 },
  { key: '/registry/ranges/serviceips', revision: 14, version: 1 },
  { key: 'compact_rev_key', revision: 16, version: 2 },
].sort((a, b) => (JSON.parse(`"${a.key}"`) < JSON.parse(`"${b.key}"`) ? -1 : 1));

const digest = (keys: readonly StoredKey[], breaksAt?: string) =>
  readKeyspaceSummary(recordingContext(), { name: 'this host', exec: runCommand }, 99, [
    writeEtcdctl(directory, keys, breaksAt),
  ]);

const hashOf = (keys: readonly StoredKey[]) =>
  createHash('sha256')
    .update(keys.map(({ key, revision = 5, version = 1 }) => `${key}\t${revision}\t${version}\n`).join(''))
    .digest('hex');

describe('the digest over keys', () => {
  it('covers key, revision and version of keys without a lease, and counts them by resource', async () => {
    expect(await digest(KEYS)).toEqual({
      contentHash: hashOf(KEYS.filter(({ lease }) => lease === undefined)),
      keys: 6,
      objects: { 'apiregistration.k8s.io/apiservices': 1, pods: 2, ranges: 1 },
    });
  });

  it('is read in pages of one revision, whatever the keys are called', async () => {
    const name = (i: number) => String(i).padStart(5, '0');
    // More names than a page has that can only be shown escaped.
    const keys = Array.from({ length: 1300 }, (_, i) => ({
      key: `/registry/configmaps/x/${name(i)}${i > 400 && i < 1100 ? '\\"' : "'"}`,
    }));
    expect(await digest(keys)).toEqual({ contentHash: hashOf(keys), keys: 1300, objects: { configmaps: 1300 } });
    const asked = (await readFile(join(directory, 'asked'), 'utf8')).trim().split('\n');
    expect(asked.length).toBeGreaterThan(2);
    for (const words of asked) expect(words).toContain('"--rev=99"');
    expect(asked[0]).toContain('"--limit=500"');
  });

  it('is refused for a truncated list', async () => {
    const failure = { code: 'ETCD_UNAVAILABLE', message: expect.stringMatching(/deadline exceeded/) };
    await expect(digest(KEYS, 'compact_rev_key')).rejects.toMatchObject(failure);
    await expect(digest([])).rejects.toMatchObject({ message: expect.stringMatching(/not complete/) });
  });

  it.each([
    ['/registry/pods/ns/a', { pods: 1 }],
    ['/registry/example.com/things/ns/a', { 'example.com/things': 1 }],
    ['/registry/services/specs/ns/a', { services: 1 }],
    ['/registry/health', {}],
    ['compact_rev_key', {}],
    ['/other/pods/a', {}],
  ])('%s counts as %j', async (key, objects) => {
    expect((await digest([{ key }])).objects).toEqual(objects);
  });

  it('differences name the resource, and how many', () => {
    expect(countDifferences({ pods: 3, a: 1 }, { pods: 2, b: 1 })).toEqual([
      'a: 0 instead of 1',
      'b: 1 instead of 0',
      'pods: 2 instead of 3',
    ]);
    expect(countDifferences({ pods: 3 }, { pods: 3 })).toEqual([]);
    const content = { contentHash: 'a'.repeat(64), keys: 3, objects: { pods: 3 } };
    expect(keyspaceDifferences(content, { ...content })).toEqual([]);
    expect(keyspaceDifferences(content, { ...content, keys: 4, contentHash: 'b'.repeat(64) })).toEqual([
      '4 keys instead of 3',
      'a different content hash',
    ]);
  });
});

describe("etcd's own hash", () => {
  it('is read as text, for its numbers have 64 bits', () => {
    const text =
      '[{"HashKV":{"header":{"revision":3507},"hash":540858292,"compact_revision":9007199254740993,"hash_revision":1}}]';
    expect(parseHashKV(text)).toEqual({ hash: '540858292', compactRevision: '9007199254740993' });
    expect(parseHashKV('[{"HashKV":{"hash":1}}]')).toEqual({ hash: '1', compactRevision: '0' });
    // Before the first compaction.
    expect(parseHashKV('[{"HashKV":{"hash":1,"compact_revision":-1}}]').compactRevision).toBe('-1');
    expect(() => parseHashKV('[]')).toThrow(/no hash/);
  });

  it('is compared behind the same compaction only', () => {
    const found = { hash: '1', compactRevision: '5' };
    expect(compareHashKV(found, found)).toMatch(/compacted to revision 5/);
    expect(() => compareHashKV({ ...found, hash: '2' }, found)).toThrow(/running cluster had 2/);
    expect(() => compareHashKV({ hash: '2', compactRevision: '4' }, found)).toThrow(/compacted in between/);
  });
});
