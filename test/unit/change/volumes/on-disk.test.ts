// What the removal of a local machine would delete, and what outlives its disk.
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, expect, it, vi } from 'vitest';
import { namesToConfirm } from '../../../../src/change/plan/irreversible.ts';
import { diskDeleted } from '../../../../src/change/volumes/lost-data.ts';
import type { Fleet } from '../../../../src/machines/fleet.ts';
import { keepMovedVolumes } from '../../../../src/machines/local/disk.ts';
import { clusterDir, machineLayout } from '../../../../src/machines/local/layout.ts';
import { LOCAL_VOLUMES_DIR } from '../../../../src/node/paths.ts';
import { recordingContext } from '../../../helpers/context.ts';

afterEach(() => vi.unstubAllEnvs());

it('the gate counts every only copy, and the old copy of a moved volume leaves the disk before it goes', async () => {
  const state = mkdtempSync(join(tmpdir(), 'on-disk-'));
  vi.stubEnv('QUORATE_STATE_DIR', state);
  const { upper, dir } = machineLayout('demo', 'w1');
  const files = [
    'pvc-1_shop_stays/file',
    'pvc-3_shop_moved',
    '.quorate-deleted/1700000000_pvc-3/pvc-3_shop_moved/file',
    '.quorate-deleted/1700000000_pvc-3/.moved-to',
    '.quorate-deleted/1700000000_pvc-4/pvc-4_shop_deleted/file',
    '.quorate-deleted/leaving_pvc-5/pvc-5_shop_sealed/file',
  ];
  for (const path of files.map((file) => join(upper, LOCAL_VOLUMES_DIR, file))) {
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, 'data');
  }
  const fleet = { provider: { filesOf: () => upper } } as unknown as Fleet;
  const names = namesToConfirm(await diskDeleted(fleet, 'w1'));
  expect(names).toEqual(['shop/stays', 'shop/deleted@pvc-4', 'shop/sealed@pvc-5']);
  await keepMovedVolumes(recordingContext(), 'demo', 'w1');
  rmSync(dir, { recursive: true });
  const kept = join(clusterDir('demo'), 'moved-volume-w1-1700000000_pvc-3/pvc-3_shop_moved/file');
  expect(readFileSync(kept, 'utf8')).toBe('data');
  rmSync(state, { recursive: true });
});
