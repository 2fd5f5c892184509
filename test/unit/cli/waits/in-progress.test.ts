// What a command says when its --timeout ends it.
import { describe, expect, it } from 'vitest';
import { watchInProgress } from '../../../../src/cli/waits/in-progress.ts';
import { EventBus } from '../../../../src/core/events.ts';

const wait = (condition: string, detail?: string) => ({
  condition,
  elapsedMs: 0,
  ...(detail === undefined ? {} : { detail }),
});
const step = { phase: 'form-cluster', step: 'w1/packages', machine: 'w1', title: 'install 3 packages' };

describe('--timeout', () => {
  it('names first what was missing and why, then what was not finished', () => {
    const bus = new EventBus();
    const inProgress = watchInProgress();
    bus.subscribe(inProgress.onEvent);
    bus.emit('step.started', step);
    bus.emit('step.started', { ...step, step: 'w2/packages', machine: 'w2' });
    bus.emit('step.finished', { ...step, outcome: 'ok', durationMs: 1 });
    bus.emit('condition.changed', { ...wait('etcd answers', 'no member answers'), state: 'running' });
    bus.emit('condition.changed', { ...wait('node w2 has registered', 'registered so far: cp1'), state: 'running' });
    bus.emit('condition.changed', { ...wait('etcd answers'), state: 'ok' });
    expect(inProgress.describe(120_000)).toBe(
      [
        'not met: node w2 has registered: registered so far: cp1',
        'not finished: w2: install 3 packages',
        'the command exceeded its --timeout of 2 min',
      ].join('\n'),
    );
  });

  it('says only that it expired when nothing was in progress', () => {
    expect(watchInProgress().describe(1_000)).toBe('the command exceeded its --timeout of 1.0 s');
  });
});

it('tells the diagnosis whether the command is a run, and which machines it is changing', () => {
  const { onEvent, isRun, machines } = watchInProgress();
  expect([isRun(), machines()]).toEqual([false, []]);
  onEvent({ t: 0, code: 'run.started', data: { verb: 'up', cluster: 'demo' } });
  onEvent({ t: 0, code: 'step.started', data: { phase: 'roll', step: 'w1', machine: 'w1', title: 'change' } });
  expect([isRun(), machines()]).toEqual([true, ['w1']]);
});
