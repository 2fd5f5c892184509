// The arithmetic of a restore: revisions that never go back, and pods that match the API.
import { describe, expect, it } from 'vitest';
import { podMismatches } from '../../../src/backup/restore/start.ts';
import { requireApprovedSecrets } from '../../../src/backup/restore.ts';
import { highestRevision, REVISION_BUMP, revisionBump } from '../../../src/change/recovery/rewind/revision.ts';
import type { PodIdentity } from '../../../src/cluster/pods/reconcile.ts';
import { silentContext } from '../../../src/core/context.ts';
import { generateSharedMaterial } from '../../../src/pki/shared.ts';

describe('the bump of a restore', () => {
  it.each([
    ['nobody knows of anything later', 1_500, 0, 1],
    ['the cluster went on for a while', 1_500, 90_000, 1],
    ['the data is of just now', 1_500, 1_500, 1],
    ['the first restore of this archive went wrong', 1_500, 1_500 + REVISION_BUMP, 2],
    ['two went wrong', 1_500, 1_500 + 2 * REVISION_BUMP + 77, 3],
  ])('is enough when %s', (_what, revision, floor, billions) => {
    expect(revisionBump(revision, floor)).toBe(billions * REVISION_BUMP);
  });

  it('puts every revision above what was seen', () => {
    for (let seed = 1; seed < 2_000; seed++) {
      const revision = (seed * 7_919) % 5_000_000;
      const floor = (seed * 104_729_461) % (6 * REVISION_BUMP);
      const bump = revisionBump(revision, floor);
      expect(revision + bump).toBeGreaterThan(floor);
      expect(bump % REVISION_BUMP).toBe(0);
      expect(bump).toBeGreaterThan(0);
    }
  });
});

describe('what a machine knows of revisions', () => {
  it.each([
    ['', 0],
    ['revision 1528\n', 1528],
    // A restore began there; what was written since is less than a billion.
    ['restored 1000001528\n', 1_000_001_528 + REVISION_BUMP - 1],
    ['restored 1000001528\nrevision 1000001999\n', 1_000_001_528 + REVISION_BUMP - 1],
    ['some other line 5\n', 0],
    // Data that cannot be read is less than a billion above the archive.
    ['unreadable\n', 5_000 + REVISION_BUMP],
  ])('%j', (text, expected) => {
    expect(highestRevision(text, 5_000)).toBe(expected);
  });
});

describe('phantom pods', () => {
  const pod = (uid: string, more: Partial<PodIdentity> = {}): PodIdentity => ({
    uid,
    name: `default/${uid}`,
    node: 'w1',
    isRunning: true,
    ...more,
  });

  it('are none when node and API agree', () => {
    expect(podMismatches('w1', [pod('a'), pod('b', { isRunning: false }), pod('c', { node: 'w2' })], ['a'])).toEqual(
      [],
    );
  });

  it('run without being known, or are known without running', () => {
    expect(podMismatches('w1', [pod('a')], ['z'])).toEqual([
      'w1 runs pod z, which the API does not list',
      'the API lists default/a as running on w1, but the pod is not running',
    ]);
  });
});

it('a cluster with fips is not restored from a backup with secretbox', async () => {
  const ordinary = await generateSharedMaterial(silentContext());
  const approved = await generateSharedMaterial(silentContext(), Date.now(), { fips: true });
  expect(() => requireApprovedSecrets({ fips: true }, ordinary)).toThrow(/cluster without fips/);
  expect(() => requireApprovedSecrets({ fips: true }, approved)).not.toThrow();
  expect(() => requireApprovedSecrets({}, ordinary)).not.toThrow();
});
