import { beforeAll, describe, expect, it } from 'vitest';
import type { Point } from '../../../../src/dashboard/monitor/picture.ts';
import { faultSpans, latestValues, toChartData } from '../../../../src/dashboard/ui/curves/table.ts';
import { INITIAL_STATE, RETENTION_MS, withUpdate } from '../../../../src/dashboard/ui/model/live.ts';
import { controlPlaneModels, workersOf } from '../../../../src/dashboard/ui/model/machines.ts';
import { formatSentence, verdictOf, voterSlots } from '../../../../src/dashboard/ui/model/verdict.ts';
import { healthyModel, type Model, pictureOf, switchedOff } from '../../../helpers/dashboard/pictures.ts';

let healthy: Model;
beforeAll(async () => {
  healthy = await healthyModel();
});

const point = (t: number, values: Point['values'], series: Point['series'] = 'etcd-fsync'): Point => ({
  t,
  series,
  values,
});

describe('the verdict', () => {
  it('is bad when the endpoint is unreachable, whatever etcd reports', () => {
    const observed = { ...healthy.observed, endpoint: { ready: false, detail: 'connection refused' } };
    const { tone, headline, detail } = verdictOf(pictureOf({ ...healthy, observed }));
    expect([tone, headline]).toEqual(['bad', 'The API is unreachable']);
    expect(detail).toContain('connection refused');
  });

  it('does not call the quorum lost when no machine can be reached', () => {
    const { kube: _kube, etcd: _etcd, ...rest } = healthy.observed;
    const states = Object.keys(rest.machines).map((name) => [name, { name, state: 'unreachable' }]);
    const observed = { ...rest, machines: Object.fromEntries(states) };
    expect(verdictOf(pictureOf({ ...healthy, observed })).headline).toBe('Quorum unknown');
  });

  it('says what all voters together would survive, where some are down', () => {
    expect(verdictOf(pictureOf(switchedOff(healthy, 'cp2'))).detail).toContain(
      'With all voters up, the cluster survives 1.',
    );
    expect(verdictOf(pictureOf(healthy)).detail).toBe('3 of 3 etcd voters up, 2 needed.');
  });

  it('fills the places that writes need first', () => {
    const quorum = { voters: 3, up: 2, needed: 2, survives: 0, designed: 1 };
    expect(voterSlots(quorum).map(({ isUp, isNeeded }) => [isUp, isNeeded])).toEqual([
      [true, true],
      [true, true],
      [false, false],
    ]);
  });
});

describe('texts', () => {
  it.each([
    ['boots it', 'Boots it.'],
    ['etcd does not answer', 'etcd does not answer.'],
    ['cp2 is a learner', 'cp2 is a learner.'],
    ['is it?', 'Is it?'],
  ])('%s', (text, expected) => expect(formatSentence(text)).toBe(expected));
});

describe('machines', () => {
  it('show who leads, and nothing that works on a machine that is off', () => {
    const [first, second] = controlPlaneModels(pictureOf(switchedOff(healthy, 'cp1')).status, 'control-plane');
    expect(first?.down).toBe('switched off');
    expect(first?.parts.map(({ word }) => word)).toEqual(['down', 'down', 'down', 'down']);
    expect(second?.parts.map(({ word }) => word)).toEqual(['ready', 'leads', 'leads', 'leader']);
  });

  it('tell a worker that is cordoned from one that is not ready', () => {
    const { status } = pictureOf(healthy);
    const machines = status.machines.map((machine) =>
      machine.name === 'w1' ? { ...machine, schedulable: false } : machine,
    );
    const [first, second] = workersOf({ ...status, machines });
    expect([first?.word, second?.word]).toEqual(['Ready, cordoned', 'Ready']);
  });
});

describe('curves', () => {
  it('have a gap where nobody answered', () => {
    const curves = toChartData([point(1000, { cp1: 2, cp2: 3 }), point(2000, { cp1: null, cp2: 4 })]);
    expect(curves).toEqual({
      names: ['cp1', 'cp2'],
      columns: [
        [1, 2],
        [2, null],
        [3, 4],
      ],
    });
    expect(latestValues(curves)).toEqual([
      ['cp1', null],
      ['cp2', 4],
    ]);
  });

  it('show how much a counter has grown, over a new start of its process too', () => {
    const points = [5, 6, null, 0, 2].map((value, index) => point(index, { cp1: value }));
    expect(toChartData(points, { isCounter: true }).columns[1]).toEqual([0, 1, null, 1, 3]);
  });

  it('mark a fault until it is healed', () => {
    const line = { run: 'x', text: '', level: 'info' as const };
    const injected = { ...line, t: 1000, fault: 'injected' as const };
    expect(faultSpans([injected, { ...line, t: 4000, fault: 'healed' }])).toEqual([{ from: 1, to: 4 }]);
    expect(faultSpans([injected])).toEqual([{ from: 1 }]);
  });

  it('take a point once, and forget the old ones', () => {
    const first = withUpdate(INITIAL_STATE, { type: 'points', data: [point(0, { cp1: 1 }), point(1000, { cp1: 2 })] });
    const again = withUpdate(first, {
      type: 'points',
      data: [point(1000, { cp1: 2 }), point(RETENTION_MS + 500, { cp1: 3 })],
    });
    expect(again.points['etcd-fsync']?.map(({ t }) => t)).toEqual([1000, RETENTION_MS + 500]);
    const earlier = withUpdate(again, { type: 'points', data: [point(900, { cp1: 1 })] });
    expect(earlier.points['etcd-fsync']?.map(({ t }) => t)).toEqual([900, 1000, RETENTION_MS + 500]);
  });
});
