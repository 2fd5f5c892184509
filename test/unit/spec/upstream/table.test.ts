// The table of flags, fields and gates. test/main/flags.test.ts compares it with the real binaries.
import { describe, expect, it } from 'vitest';
import { supportedKubernetesVersions } from '../../../../src/artifacts/components.ts';
import { findEntry, minorOf, NEWEST_MINOR, UPSTREAM } from '../../../../src/spec/upstream/table.ts';
import { parseVersion } from '../../../../src/spec/versions/versions.ts';

describe('what Kubernetes accepts', () => {
  it('has a table for every minor that can be installed', () => {
    const minors = new Set(supportedKubernetesVersions().map((version) => parseVersion(version)?.minor));
    expect([...minors].filter((minor) => !UPSTREAM.minors.includes(minor ?? 0))).toEqual([]);
  });

  it('takes the newest table for later versions', () => {
    expect(minorOf('v1.99.0')).toBe(NEWEST_MINOR);
    expect(minorOf('v1.35.4')).toBe(35);
  });

  it('says since or until when a name exists', () => {
    const entries = { later: 'int 36-', former: 'text -35', moved: 'text -35, int 36-', gap: 'bool 35-35' };
    expect(findEntry(entries, 'later', 35)).toEqual({ absence: 'exists since v1.36' });
    expect(findEntry(entries, 'former', 36)).toEqual({ absence: 'was removed in v1.36' });
    expect(findEntry(entries, 'moved', 36)).toEqual({ kind: 'int' });
    expect(findEntry(entries, 'gap', 37)).toEqual({ absence: 'was removed in v1.36' });
    expect(findEntry(entries, 'constructor', 36)).toEqual({});
  });
});
