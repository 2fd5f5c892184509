// An interrupted restore: what the marks on the machines mean, and what the next command does with them.
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { beginRestore, pinnedLatest, unlessContinued } from '../../../src/backup/restore/resume.ts';
import type { ArchiveLabel, ArchiveMeta } from '../../../src/backup-archive/format.ts';
import { makePlan } from '../../../src/change/engine/plan.ts';
import { type Phase, withObserved } from '../../../src/change/plan/step.ts';
import { removeRewindMarks } from '../../../src/change/up/remove-rewind-marks.ts';
import { withOwnFacts } from '../../../src/cluster/machines/foreign.ts';
import { unfinishedRewind } from '../../../src/cluster/view/unfinished-rewind.ts';
import { situationsOf } from '../../../src/diagnosis/situations.ts';
import type { MachineFacts } from '../../../src/node/facts/facts.ts';
import { parseRewindMark, type RewindMark } from '../../../src/node/facts/rewind-mark.ts';
import { renderScript } from '../../../src/node/scripts/script.ts';
import { healthyCluster, type Seen } from '../../helpers/observed.ts';
import { makeSpec } from '../../helpers/spec/spec.ts';
import { useDirectory } from '../../helpers/system/directory.ts';
import { withDead, withFacts } from '../change/up/scenario.ts';

const directory = useDirectory();
const spec = makeSpec();
const healthy = await healthyCluster(spec);
const PLANES = ['cp1', 'cp2', 'cp3'];
const [OLDER, NEWER] = ['2026-11-21T06:00:00Z', '2026-11-21T12:00:00Z'].map((takenAt, index) => ({
  name: `backup-${index}`,
  takenAt,
  contentHash: 'hash',
  wasLatest: false,
})) as [Required<RewindMark>['backup'], Required<RewindMark>['backup']];
const RESTORE: RewindMark = {
  ...{ format: 1, cluster: spec.name, verb: 'restore', serial: 1, stage: 'begun' },
  ...{ members: PLANES, leaving: [], backup: OLDER },
};
const EMPTY: Partial<MachineFacts> = { hasEtcdData: false, running: [], startedMs: {} };

const changed = (seen: Seen, names: readonly string[], facts: Partial<MachineFacts>): Seen =>
  names.reduce((all, name) => withFacts(all, name, () => facts), seen);
const marked = (more: Partial<RewindMark> = {}, names = PLANES): Seen =>
  changed(healthy, names, { rewind: { ...RESTORE, ...more } });
const stepsOf = (phase: Phase, seen: Seen) => withObserved(phase, seen)?.plan(spec) ?? [];
const advice = (seen: Seen) => situationsOf(spec, seen).map(({ command }) => command);

describe('a mark', () => {
  it.each([
    ['no member has data', changed(marked(), PLANES, EMPTY)],
    ['the members have data', marked()],
    ['a machine is down', withDead(marked(), 'cp2')],
    ['an empty host has replaced a machine', changed(marked({}, ['cp1', 'cp3']), ['cp2'], EMPTY)],
    ["a worker runs an application's etcd", changed(marked(), ['w1'], { running: ['etcd'], hasEtcdData: true })],
    ['the API has started', marked({ stage: 'api-started' })],
  ])('names its backup and stops `up`, if %s', (_what, seen) => {
    expect(advice(seen)).toEqual(['quorate restore backup-0']);
    expect(() => makePlan(spec, seen, [removeRewindMarks])).toThrow('the restore of backup-0 is unfinished');
    expect(stepsOf(removeRewindMarks, seen)).toEqual([]);
  });

  it('is stale on a machine that was down at the end, and `up` removes it', () => {
    const seen = marked({}, ['cp3']);
    expect([advice(seen), stepsOf(removeRewindMarks, seen).map(({ id }) => id)]).toEqual([[], ['cp3/unmark']]);
  });

  it('is stale if all other members have been replaced since', () => {
    const seen = changed(marked({ members: ['old1', 'old2', 'cp3'] }, ['cp3']), ['cp1'], {
      startedMs: { 'kube-apiserver': 1 },
    });
    expect(unfinishedRewind(seen)).toBeUndefined();
  });

  it('stops nothing once only checks are left', () => {
    const seen = marked({ stage: 'checks' });
    expect([advice(seen), stepsOf(removeRewindMarks, seen).length]).toEqual([['quorate restore backup-0'], 3]);
  });

  it('yields to a newer one', () => {
    const seen = changed(marked(), ['cp2'], { rewind: { ...RESTORE, serial: 2, backup: NEWER } });
    expect(advice(seen)).toEqual(['quorate restore backup-1']);
  });

  it.each([
    ['recover quorum', 'quorate recover quorum --survivor cp1 --lost cp2,cp3'],
    ['recover split', 'quorate recover split --discard cp2,cp3'],
  ] as const)('of `%s` counts although the members that leave have data', (verb, command) => {
    expect(advice(marked({ verb, members: ['cp1'], leaving: ['cp2', 'cp3'] }, ['cp1']))).toEqual([command]);
  });

  it('counts if it cannot be read', () => {
    const seen = changed(healthy, PLANES, { rewind: parseRewindMark('{"format":2}') });
    expect(() => makePlan(spec, seen, [removeRewindMarks])).toThrow('a restore is unfinished');
    expect(parseRewindMark(JSON.stringify(RESTORE))).toEqual(RESTORE);
  });

  it("makes the backup's keys on an empty host our own", () => {
    const foreign = [{ name: 'Kubernetes', place: '/etc/kubernetes/pki/ca.crt' }];
    const isForeign = (cluster: string) => {
      const { machines } = changed(marked({ cluster }), ['cp1'], { cluster: undefined, foreign });
      return withOwnFacts({ spec, wipeForeign: [] }, Object.values(machines))[0]?.facts?.foreign !== undefined;
    };
    expect([isForeign(spec.name), isForeign('other')]).toEqual([false, true]);
  });
});

describe('the next restore', () => {
  const metaOf = (backup: typeof OLDER) => backup as unknown as ArchiveMeta;
  const begin = (backup: typeof OLDER, wasLatest: boolean, seen: Seen) => {
    const found = { name: backup.name, label: {} as ArchiveLabel, places: ['cp1'] };
    return stepsOf(beginRestore({ found, meta: metaOf(backup), wasLatest }, PLANES), seen).map(({ id }) => id);
  };
  const replacing: Phase = { id: 'data', title: '', plan: () => [{ id: 'replace' } as never] };
  const replacesData = (backup: typeof OLDER, seen: Seen) =>
    unlessContinued(metaOf(backup), [replacing]).flatMap((phase) => stepsOf(phase, seen)).length > 0;

  it('takes another backup only by its name', () => {
    expect(() => begin(NEWER, true, marked())).toThrow('the restore of backup-0 is unfinished');
    expect([begin(NEWER, false, marked()), begin(OLDER, true, marked())]).toEqual([['begin'], ['begin']]);
  });

  it('means by `latest` what the interrupted one meant', () => {
    const backup = { ...OLDER, wasLatest: true };
    expect([marked({ backup }), marked(), marked({ backup }, ['cp3'])].map(pinnedLatest)).toEqual([
      'backup-0',
      'latest',
      'latest',
    ]);
  });

  it('keeps the writes since the API has started', () => {
    const started = marked({ stage: 'api-started' });
    for (const seen of [started, changed(started, ['cp1'], EMPTY), withDead(withDead(started, 'cp1'), 'cp2')])
      expect([begin(OLDER, false, seen), replacesData(OLDER, seen)]).toEqual([['continue'], false]);
  });

  it('starts over before that, with another backup, and if the data is lost again', () => {
    const started = marked({ stage: 'api-started' });
    const lost = changed(started, ['cp1', 'cp2'], EMPTY);
    expect([replacesData(OLDER, marked()), replacesData(NEWER, started), replacesData(OLDER, lost)]).not.toContain(
      false,
    );
  });
});

it('retention spares the backup of an unfinished restore', () => {
  const path = join(directory, 'unfinished.json');
  const script = renderScript('. lib/retention-rule.sh\nremovable ours 100\n', { REWIND_MARK_PATH: path });
  const input = ['1 ours good backup-0', '2 ours good backup-1', '3 ours good backup-2\n'].join('\n');
  const removable = () => execFileSync('sh', ['-c', script], { input, encoding: 'utf8' });
  expect(removable()).toBe('1 backup-0\n2 backup-1\n');
  writeFileSync(path, JSON.stringify(RESTORE));
  expect(removable()).toBe('2 backup-1\n');
});
