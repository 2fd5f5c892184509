// Users' scripts and files rely on these lists. Before you remove an entry, read docs/development/releases.md.
import { describe, expect, it } from 'vitest';
import { INTERFACES } from '../../../scripts/released/interface.ts';
import { missingFrom, readList } from '../../../scripts/released/list.ts';
import { ROOT } from './sources.ts';

describe('the released interface', () => {
  it.each(Object.entries(INTERFACES))('still has every entry of released/%s.tsv', async (name, read) => {
    const released = readList(ROOT, name);
    expect(released).not.toEqual([]);
    expect(missingFrom(await read(ROOT), released)).toEqual([]);
  });
});
