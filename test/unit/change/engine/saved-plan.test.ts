import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { inputDifferences, type Moment, stepDifferences } from '../../../../src/change/engine/saved/compare.ts';
import { digestWith } from '../../../../src/change/engine/saved/digests.ts';
import { effectsOf } from '../../../../src/change/engine/saved/effects.ts';
import {
  readSavedPlan,
  refuseOtherFile,
  type SavedPlan,
  type SavedStep,
  savedPlanText,
} from '../../../../src/change/engine/saved/file.ts';
import type { Irreversible } from '../../../../src/change/plan/irreversible.ts';

const step = (more: Partial<SavedStep> = {}): SavedStep => ({
  id: 'w1/roll',
  phase: 'Change',
  machine: 'w1',
  title: 'write it',
  effects: [],
  ...more,
});
const writing = (...targets: NonNullable<SavedStep['targets']>) => step({ targets });
const [A, B] = [
  { name: '/a', state: '1' },
  { name: '/b', state: '2' },
];

describe('the steps of a saved plan', () => {
  const START: Moment = { isRunning: false, followUps: new Set(['w1/uncordon', 'w2/uncordon']), isBuilt: () => false };
  const LATER = { ...START, isRunning: true };
  const BUILT = { ...START, isBuilt: () => true };
  const loss = step({ effects: ['the data of claim shop/db (pv) is deleted'] });

  it.each<[string, SavedStep, SavedStep, Moment]>([
    ['a part of a step', writing(A, B), { ...writing(B), title: 'write less' }, START],
    ['its files under another id', writing(A, B), { ...writing(B), id: 'w1/kubelet' }, START],
    ['a file that the run itself has written before', writing(A), writing({ ...A, state: '3' }), LATER],
    ['the end of an interrupted step', step(), step({ id: 'w1/uncordon' }), START],
    ['any file of a machine that it builds', step(), { ...writing(A), id: 'w1/runtime' }, BUILT],
  ])('cover %s', (_what, saved, now, moment) => {
    expect(stepDifferences([saved], [now], moment)).toEqual([]);
  });

  it.each<[string, SavedStep, SavedStep, Moment]>([
    ['w1: new step: write it', step(), step({ id: 'w1/wipe' }), LATER],
    ['w2: new step: write it', step(), step({ id: 'w2/uncordon', machine: 'w2' }), START],
    ['w1: /b would change too', writing(A), writing(A, B), LATER],
    ['w1: /a has changed since the plan', writing(A), writing({ ...A, state: '3' }), START],
    ['w1: /a has been changed by hand since the plan', writing(A), writing({ ...A, byHand: 'x' }), LATER],
    ['w1: /a has been changed by hand since the plan', writing(A), writing({ ...A, byHand: 'x' }), BUILT],
    ['w1: "write it" has become "delete it"', step(), step({ title: 'delete it' }), START],
    ['w1: write it: now the data of claim shop/db (pv) is deleted', step(), loss, { ...BUILT, isRunning: true }],
  ])('do not cover: %s', (text, saved, now, moment) => {
    expect(stepDifferences([saved], [now], moment)).toEqual([text]);
  });
});

describe('the effects of a saved plan', () => {
  const ledger = { name: 'pvc-2', claim: 'shop/ledger', machine: 'w1' };
  const losing = (effect: Irreversible['effect'], volume = { ...ledger, name: 'pvc-1', claim: 'shop/cache' }) =>
    ({ effect, name: volume.claim, text: '', volume }) as const;
  const OFF = { effect: 'frees-pods', name: 'w1', text: '' } as const;
  const differences = (effects: string[], ...declared: Irreversible[]) => {
    const now = step({ effects: effectsOf({ id: '', lane: '', title: '', why: '', run: async () => {}, declared }) });
    return stepDifferences([step({ effects })], [now], { isRunning: true, followUps: new Set(), isBuilt: () => false });
  };
  /** As 1ec69dd6 saved them, when data was confirmed by machine. */
  const RELEASED = [
    'the data of claim shop/ledger (pvc-2) is moved',
    'strands data of w1',
    'the data of claim shop/cache (pvc-1) is deleted',
    'deletes data of w1',
    'frees pods of w1',
  ];

  it('cover what the plan has shown', () => {
    expect(differences(RELEASED, losing('strands-data'), losing('deletes-data'), OFF)).toEqual([]);
  });

  it.each<[string, Irreversible]>([
    ['the data of claim shop/ledger (pvc-2) is orphaned', losing('strands-data', ledger)],
    ['the data of claim shop/ledger (pvc-2) is deleted', losing('deletes-data', ledger)],
    ['the data of claim shop/ledger (pvc-3) is deleted', losing('deletes-data', { ...ledger, name: 'pvc-3' })],
    ['switches w1 off', { ...OFF, device: 'BMC' }],
  ])('do not cover: %s', (text, effect) => {
    expect(differences(RELEASED, effect)).toEqual([`w1: write it: now ${text}`]);
  });
});

it('names the inputs that differ, but not a file that only this host can read', () => {
  const saved = ['a', 'b', 'c'].map((name) => ({ name, digest: '1' }));
  const now = [{ name: 'a', digest: '2' }, { name: 'b' }, { name: 'd', digest: '1' }, { name: 'e', digest: '1' }];
  expect(inputDifferences([...saved, { name: 'd' }], now)).toEqual([
    'a has changed',
    'b cannot be read on this host',
    'c was removed',
    'e was added',
  ]);
});

it("gives a password another digest in each plan, and without the cluster's key", async () => {
  const digests = [
    digestWith('a', 'key'),
    digestWith('b', 'key'),
    digestWith('a', 'guess'),
    digestWith('a', undefined),
  ];
  expect(new Set(await Promise.all(digests.map((digest) => digest('hunter2')))).size).toBe(4);
});

describe('the file', () => {
  const directory = mkdtempSync(join(tmpdir(), 'saved-plan-'));
  afterAll(() => rmSync(directory, { recursive: true }));
  const plan: SavedPlan = {
    cluster: 'prod',
    quorate: '1.0.0',
    options: [],
    salt: 'ab',
    inputs: [{ name: 'a' }],
    joining: [],
    unreachable: [],
    steps: [writing(A)],
  };
  const text = savedPlanText(plan);
  function stored(content: string | Buffer): string {
    writeFileSync(join(directory, 'plan'), content);
    return join(directory, 'plan');
  }

  it.each([
    ['as it is', text],
    ['with CRLF and a byte order mark', Buffer.from(`\ufeff${text.replaceAll('\n', '\r\n')}`)],
    ['with its keys in another order', JSON.stringify(Object.fromEntries(Object.entries(JSON.parse(text)).sort()))],
  ])('is read %s', async (_how, content) => {
    expect(await readSavedPlan(stored(content), '')).toEqual(plan);
  });

  it.each([
    ['it is empty', ''],
    ['not UTF-8', Buffer.from(text, 'utf16le')],
    ['damaged or cut short', text.slice(0, 200)],
    ['its checksum does not match', text.replace('/a', '/b')],
    ['its checksum does not match', text.replace('"steps"', '"stops"')],
    ['it has format 2', text.replace('"format": 1', '"format": 2')],
    ['not a file that --out has written', '{ "kind": "Plan" }'],
    ['not a file that --out has written', 'kind: Cluster\n'],
  ])('is refused: %s', async (why, content) => {
    await expect(readSavedPlan(stored(content), 'plan again')).rejects.toMatchObject({
      code: 'PLAN_UNUSABLE',
      message: expect.stringContaining(why),
      hint: 'plan again',
    });
  });

  it('replaces only a saved plan', async () => {
    await refuseOtherFile(stored(text));
    await refuseOtherFile(join(directory, 'new'));
    for (const path of [stored('kind: Cluster\n'), directory])
      await expect(refuseOtherFile(path)).rejects.toThrow('exists and is not a saved plan');
  });
});
