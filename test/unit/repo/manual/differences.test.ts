import { describe, expect, it } from 'vitest';
import { differences } from '../../../helpers/manual/differences.ts';

const of = (sections: Record<string, string>) => new Map(Object.entries(sections));

describe('differences in golden files', () => {
  it('show added, changed and absent sections, and no others', () => {
    const reference = of({ same: 'a\n', changed: 'pod:\n  cpu: 1\n  memory: 1\n', gone: 'b\n' });
    const actual = of({ same: 'a\n', changed: 'pod:\n  cpu: 1\n  memory: 2\n', fresh: 'c\n' });
    expect(differences(reference, actual)).toBe(
      '=== changed: changed\n@ pod:\n-   memory: 1\n+   memory: 2\n=== added: fresh\nc\n=== absent: gone\n',
    );
  });

  it('show lines that were only moved', () => {
    expect(differences(of({ file: 'a\nb' }), of({ file: 'b\na' }))).toBe('=== changed: file\n- a\n+ a\n');
  });
});
