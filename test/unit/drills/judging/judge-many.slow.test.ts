import { expect, it } from 'vitest';
import type { HistoryRecord, OperationRecord } from '../../../../src/drills/history/history.ts';
import { parseHistory } from '../../../../src/drills/history/read-history.ts';
import { judgeRun } from '../../../../src/drills/judging/judge.ts';
import type { Scenario } from '../../../../src/drills/scenarios/scenario.ts';
import { cost, fault, final, header, lease, mark, replica, series, watch } from '../../../helpers/drills/build.ts';
import { cpuTimeOf } from '../../../helpers/system/cpu-time.ts';

const OPERATIONS = 100_000;
const NAMES = ['api-write-new', 'api-read-new', 'api-add-new', 'etcd-read'];

/** Ten clients of one register and one set, one operation in 40 refused, and a watch on both. */
function records(): readonly HistoryRecord[] {
  const operations: OperationRecord[] = [];
  const watched: HistoryRecord[] = [watch(0, 'listed', 0)];
  let held: string | null = null;
  for (let index = 0; index < OPERATIONS; index++) {
    const name = (['write', 'read', 'add', 'read'] as const)[index % 4] ?? 'read';
    const isOk = index % 40 !== 39;
    const base = { kind: 'op', name, series: NAMES[index % 4] ?? '', process: index % 10 } as const;
    const times = { invoke: index, complete: index + 0.9, type: isOk ? 'ok' : 'fail' } as const;
    if (name === 'read') operations.push({ ...base, key: 'r', ...times, ...(isOk ? { value: held } : {}) });
    else {
      const [key, value] = [name === 'add' ? 'set' : 'r', `v${index}`];
      operations.push({ ...base, key, value, ...times, revision: index + 1 });
      if (name === 'write') held = value;
      watched.push(watch(index + 1, 'put', index + 1, key, value));
    }
  }
  const present = operations.flatMap(({ name, value }) => (name === 'add' && value ? [value] : []));
  const names = NAMES.map((name) => series(name));
  return [
    header({ series: [...names, series('stream', 'stream')] }),
    ...[...operations, ...watched, mark(10, 'steady'), cost(11, 1), lease(1, {}), final(OPERATIONS + 2, present)],
    ...[fault(50_000, 'injecting', ['cp1']), fault(50_001, 'injected', ['cp1']), mark(OPERATIONS + 1, 'probing-ended')],
    replica('cp1'),
  ];
}

it(`judges ${OPERATIONS} operations`, async ({ annotate }) => {
  const expects = NAMES.flatMap((name) =>
    (['outage', 'acknowledged'] as const).map((metric) => ({
      title: '',
      metric: { name: metric, series: name },
      source: 'test',
    })),
  );
  const text = records()
    .map((record) => JSON.stringify(record))
    .join('\n');
  const history = parseHistory(`${text}\n`);
  let report: ReturnType<typeof judgeRun> | undefined;
  const judgedMs = cpuTimeOf(() => {
    report = judgeRun(history, { expects, faults: [] } as unknown as Scenario);
  });
  await annotate(`judged in ${judgedMs.toFixed(0)} ms of a core`);
  expect(report?.checks.filter(({ verdict }) => verdict !== 'pass')).toEqual([]);
  expect(report?.series.reduce((sum, { operations }) => sum + operations, 0)).toBe(OPERATIONS);
});
