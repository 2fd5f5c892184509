// Whose backups are whose, when clusters have had the same name.
import { describe, expect, it } from 'vitest';
import type { ArchiveLabel, BackupOwner } from '../../../src/backup-archive/format.ts';
import { withClaim } from '../../../src/backup-archive/owners.ts';
import { chooseArchive, type LocationListing, mergeListings, ownArchives } from '../../../src/backup-archive/store.ts';
import { contents, labelOf } from '../../helpers/archive.ts';

const day = (number: number) => `2026-11-${number}T00:00:00Z`;
const nameOf = (number: number) => `demo-202611${number}T000000Z-cp1`;
const OLD: BackupOwner = { clusterId: 'aaaaaaaa-1', clusterCreatedAt: day(10) };
const NEW: BackupOwner = { clusterId: 'bbbbbbbb-2', clusterCreatedAt: day(20) };

function made(number: number, revision: number, more: Partial<ArchiveLabel> = {}): ArchiveLabel {
  const { meta } = contents({ takenAt: day(number), revision });
  return { ...labelOf(meta, nameOf(number), Buffer.from(nameOf(number)), 'age1same'), ...more };
}

function listOf(labels: readonly ArchiveLabel[], ...planes: readonly Omit<LocationListing, 'place'>[]) {
  const listed = labels.map((one) => ({
    name: one.archive.replace('.tar.age', ''),
    label: JSON.stringify(one),
    sizeBytes: one.sizeBytes,
  }));
  return mergeListings([{ place: 's3', listed }, ...planes.map((one) => ({ place: 'cp1', ...one }))], 'demo');
}

const latest = (...args: Parameters<typeof listOf>) => chooseArchive(listOf(...args), 'latest').name;

describe('latest', () => {
  const both = [made(11, 900, OLD), made(21, 9000, NEW)];

  it('is the newest backup of the cluster on the machines', () => {
    expect(latest(both, { owner: NEW })).toBe(nameOf(21));
    expect(latest(both, { owner: OLD })).toBe(nameOf(11));
  });

  it.each([OLD, {}])("is not an earlier cluster's backup with %j, while the new one has none", (owner) => {
    expect(() => latest([made(11, 900, owner)], { owner: NEW })).toThrow(/only those of another.*\n.*20261111/);
  });

  it('is found on empty hosts if one cluster has backups, also across its update', () => {
    expect(latest([made(11, 900), made(12, 1_000_000_950)])).toBe(nameOf(12));
    expect(latest([made(11, 900), made(13, 950, { ...OLD, claimsUntil: day(12) })])).toBe(nameOf(13));
  });

  it.each<[string, readonly ArchiveLabel[]]>([
    ['IDs', both],
    ['an ID and none', [made(11, 900), made(21, 9000, NEW)]],
    ['a revision that falls', [made(11, 9000), made(21, 900)]],
    ['keys', [made(11, 900), made(21, 9000, { recipients: ['age1other'] })]],
  ])('is not guessed on empty hosts, where backups differ by %s', (_how, labels) => {
    expect(() => latest(labels)).toThrow(/ambiguous.*\n.*20261121.*\n.*20261111/);
    expect(chooseArchive(listOf(labels), nameOf(11)).name).toBe(nameOf(11));
  });

  it('is not guessed if the control planes disagree', () => {
    expect(() => latest(both, { owner: OLD }, { owner: NEW })).toThrow(/ambiguous/);
  });

  it('follows the last backup of control planes that have no ID yet', () => {
    expect(latest([made(11, 9000), made(21, 900)], { made: `${nameOf(21)}.tar.age` })).toBe(nameOf(21));
  });
});

describe('an updated cluster', () => {
  const owned = (owner: BackupOwner, labels: readonly ArchiveLabel[]) =>
    ownArchives(listOf(labels, { owner: withClaim(owner, day(25), labels) })).map(({ name }) => name);

  it('owns the backups without an ID from its creation until its update', () => {
    const labels = [made(11, 100), made(21, 900), made(22, 950), made(26, 990)];
    expect(owned(NEW, labels)).toEqual([nameOf(22), nameOf(21)]);
  });

  it('owns none of them if another cluster has made backups in that time', () => {
    expect(owned(OLD, [made(11, 9000), made(21, 900), made(23, 1_000_009_000)])).toEqual([]);
  });

  it('keeps its claim through the restore of an older backup', () => {
    expect(withClaim({ ...OLD, claimsUntil: day(25) }, day(12), []).claimsUntil).toBe(day(25));
  });
});
