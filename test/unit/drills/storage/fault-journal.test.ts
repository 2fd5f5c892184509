import { existsSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import type { OutstandingFault } from '../../../../src/cluster/observe/drill-faults.ts';
import { forgetFaults, forgetTargets, openFaultJournal } from '../../../../src/drills/storage/fault-journal.ts';
import { runIds } from '../../../../src/drills/storage/store.ts';
import { useDirectory } from '../../../helpers/system/directory.ts';

const dir = useDirectory('QUORATE_STATE_DIR');

const file = () => join(dir, 'drills', 'demo', 'faults.json');
const fault = (id: string, fields: Partial<OutstandingFault> = {}): OutstandingFault => ({
  id,
  fault: 'network-isolate',
  targets: ['cp1'],
  options: { direction: 'both' },
  title: 'cp1 is isolated',
  run: 'r1',
  since: '2026-11-21T21:36:00.000Z',
  operator: { pid: 1, startTicks: '1', bootId: 'b', pidNamespace: 'n' },
  ...fields,
});

describe('the journal of faults', () => {
  it('has on the disk what was added when add returns, for whoever opens it next', async () => {
    await openFaultJournal('demo').add(fault('1'));
    expect(JSON.parse(readFileSync(file(), 'utf8')).faults).toEqual([fault('1')]);
    expect(statSync(file()).mode & 0o777).toBe(0o600);
    expect(await openFaultJournal('demo').list()).toHaveLength(1);
    expect(await openFaultJournal('lab').list()).toEqual([]);
  });

  it('keeps all of those that are added or removed at once', async () => {
    const journal = openFaultJournal('demo');
    await Promise.all(['1', '2', '3', '4'].map((id) => journal.add(fault(id))));
    await Promise.all([journal.remove('2'), journal.add(fault('5')), journal.remove('4')]);
    expect((await journal.list()).map(({ id }) => id)).toEqual(['1', '3', '5']);
  });

  it('replaces one of the same run, refuses one of another run, and goes on after a refusal', async () => {
    const journal = openFaultJournal('demo');
    await journal.add(fault('1'));
    await journal.add(fault('1', { title: 'anew' }));
    await expect(journal.add(fault('1', { run: 'r2' }))).rejects.toMatchObject({ code: 'DRILL_FAULTS_LEFT' });
    expect(await journal.list()).toEqual([fault('1', { title: 'anew' })]);
  });

  it('says nothing of a fault that is not there', async () => {
    await openFaultJournal('demo').remove('9');
    expect(existsSync(file())).toBe(false);
  });

  it.each(['', '{"faults": [', '[]', '{"faults": [{"id": 1}]}'])(
    'refuses a damaged file with a way out: %s',
    async (text) => {
      mkdirSync(join(dir, 'drills', 'demo'), { recursive: true });
      writeFileSync(file(), text);
      const journal = openFaultJournal('demo');
      const error = { code: 'DRILL_JOURNAL_DAMAGED', message: expect.stringContaining(file()) };
      await expect(journal.list()).rejects.toMatchObject(error);
      await expect(journal.add(fault('1'))).rejects.toMatchObject(error);
      expect(readFileSync(file(), 'utf8')).toBe(text);
      await forgetFaults('demo');
      expect(await journal.list()).toEqual([]);
    },
  );

  it('forgets what went with a machine, and keeps what others still have', async () => {
    const journal = openFaultJournal('demo');
    await journal.add(fault('1', { targets: ['cp1'] }));
    await journal.add(fault('2', { targets: ['cp1', 'cp2'] }));
    await forgetTargets('demo', ['cp1']);
    expect((await journal.list()).map(({ id, targets }) => [id, targets])).toEqual([['2', ['cp2']]]);
  });

  it('is not listed as a run', async () => {
    await openFaultJournal('demo').add(fault('1'));
    expect(await runIds()).toEqual([]);
  });
});
