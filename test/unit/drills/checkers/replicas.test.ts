import { describe, expect, it } from 'vitest';
import { checkReplicas } from '../../../../src/drills/checkers/replicas.ts';
import type { ReplicaRecord } from '../../../../src/drills/history/history.ts';
import { history, replica } from '../../../helpers/drills/build.ts';

const check = (...replicas: readonly ReplicaRecord[]) => checkReplicas(history(...replicas));

describe('etcd members', () => {
  it('pass when they hold the same data', () => {
    expect(check(replica('cp1'), replica('cp2'), replica('cp3'))).toEqual({
      check: 'replicas',
      verdict: 'pass',
      detail: '3 members with the same data at revision 90',
      counts: { members: 3 },
    });
  });

  it('fail when one lacks what another has applied', () => {
    expect(check(replica('cp1'), replica('cp2', { hash: '8' }), replica('cp3'))).toMatchObject({
      verdict: 'fail',
      detail: 'cp1 and cp2 hold different data at revision 90, seen at 1000.000 s',
      anomaly: { excerpt: expect.arrayContaining(['1000.000 s  cp2  hash 8 at revision 90, compacted at 50']) },
    });
  });

  it('cannot be compared after different compactions, or if none was queried', () => {
    expect(check(replica('cp1'), replica('cp2', { hash: '8', compactRevision: '60' }))).toMatchObject({
      verdict: 'unknown',
      detail: 'cp2 and cp1 were compacted at different revisions',
    });
    expect(check()).toMatchObject({ verdict: 'unknown', detail: 'no etcd member was queried' });
  });
});
