import { describe, expect, it } from 'vitest';
import { OPERATOR_STATE_ENTRIES } from '../../../../src/change/own/wipe-machine.ts';
import { sourcesBelow } from '../../repo/sources.ts';

describe('a wipe of the host that quorate runs on', () => {
  it('keeps everything that quorate stores there for its operator', () => {
    const stored = sourcesBelow('src').flatMap(({ text }) =>
      [...text.matchAll(/join\(stateDir\(\), '([^']+)'/g)].map(([, name]) => name),
    );
    // On machines this holds faults; the script tells the two apart.
    const kept = [...OPERATOR_STATE_ENTRIES, 'drills'];
    expect(stored.length).toBeGreaterThan(5);
    expect(stored.filter((name = '') => !kept.includes(name))).toEqual([]);
  });
});
