// What `status` and the dashboard advise during a run, and after an interrupted one.

import { describe, expect, it } from 'vitest';
import { renderStatus } from '../../../src/cli/screens/status.ts';
import type { KnownRun, ObservedRun } from '../../../src/cluster/view/run.ts';
import { PLAIN_THEME } from '../../../src/core/terminal/theme.ts';
import { judgedStatus } from '../../../src/diagnosis/cluster-status.ts';
import { switchedOff, withoutQuorum } from '../../helpers/dashboard/pictures.ts';
import { healthyCluster, longAfterBoot, type Seen } from '../../helpers/observed.ts';
import { makeSpec } from '../../helpers/spec/spec.ts';
import { withDead, withFacts, withNode } from '../change/up/scenario.ts';

const spec = makeSpec();
const healthy = longAfterBoot(await healthyCluster(spec));
const cordoned = withNode(healthy, 'w1', { schedulable: false, cordonedFor: 'change' });
const off = (observed: Seen, ...names: readonly string[]) => switchedOff({ spec, observed }, ...names).observed;
const memberLost: Seen = {
  ...off(healthy, 'cp2'),
  machines: withFacts(healthy, 'cp2', () => ({ hasEtcdData: false, running: [] })).machines,
};

function runOf(command: string, machines: readonly string[], more: Partial<KnownRun> = {}): KnownRun {
  const verb = command.replace(/ (-|cp\d|w\d).*/, '');
  return { state: 'running', verb, command: `quorate ${command}`, who: 'ann@laptop', machines, hasPlan: true, ...more };
}
const statusOf = (seen: Seen, run?: ObservedRun) => judgedStatus(spec, { observed: { ...seen, run } });

function advice(seen: Seen, run?: ObservedRun): readonly string[] {
  const { situations, notes } = statusOf(seen, run);
  return [...situations.map(({ command }) => command), ...notes.flatMap(({ fix }) => fix ?? [])];
}

describe('a run in progress', () => {
  it.each<[string, Seen, KnownRun]>([
    ['a drain', cordoned, runOf('up', ['w1'])],
    ['a drain that the lock does not name yet', cordoned, runOf('up', [])],
    ['a reboot', withDead(withNode(cordoned, 'w1', { ready: false }), 'w1'), runOf('machine reboot w1', ['w1'])],
    ['a control plane that stops', off(healthy, 'cp1'), runOf('machine stop cp1', ['cp1'], { hasPlan: undefined })],
    ['a member that joins again', memberLost, runOf('etcd member replace cp2', ['cp2'])],
    ['a build', memberLost, runOf('up', [], { isWhole: true })],
  ])('gets no advice: %s', (_what, seen, run) => {
    expect(advice(seen)).not.toEqual([]);
    expect(advice(seen, run)).toEqual([]);
    const text = renderStatus(statusOf(seen, run), PLAIN_THEME);
    expect(text).toContain(`${run.command} is in progress (ann@laptop)`);
    expect(text).toContain('meanwhile: ');
    expect(text).not.toContain('interrupted');
  });

  it('does not hide a fault on another machine', () => {
    expect(advice(off(cordoned, 'w2'), runOf('up', ['w1']))).toEqual([
      'quorate machine start w2',
      'quorate node fence w2',
    ]);
  });

  it('does not hide a quorum that it has not lost alone', () => {
    const lost = withoutQuorum({ spec, observed: off(healthy, 'cp1', 'cp2') }).observed;
    expect(advice(lost, runOf('machine stop cp1', ['cp1']))).toEqual(['quorate machine start cp1 cp2']);
    expect(advice(lost, runOf('machine stop cp1 cp2', ['cp1', 'cp2']))).toEqual([]);
  });
});

describe('an interrupted run', () => {
  const killed = (command: string, machine: string, more?: Partial<KnownRun>) =>
    runOf(command, [machine], { state: 'interrupted', ...more });
  const drained = withNode(healthy, 'w1', { schedulable: false });

  it.each<[string, Seen, KnownRun, string[]]>([
    ['in its drain', cordoned, killed('upgrade --to v1.37.4', 'w1'), ['quorate upgrade --to v1.37.4']],
    ['without a trace', healthy, killed('certs rotate', 'cp1'), ['quorate certs rotate']],
    ['in a join', memberLost, killed('up', 'cp2'), ['quorate up']],
    ['after its replacement has joined', healthy, killed('machine replace cp2', 'cp2'), ['quorate up']],
    ['a restore that has left no mark', healthy, killed('restore', 'cp1'), []],
    ['a drill', healthy, killed('drill run', 'cp1', { hasPlan: undefined }), ['quorate drill heal']],
    ['node drain', drained, killed('node drain w1', 'w1', { hasPlan: undefined }), ['quorate node drain w1']],
    ['node drain, then uncordon', healthy, killed('node drain w1', 'w1', { hasPlan: undefined }), []],
    ['another run than that of the cordon', cordoned, killed('etcd defrag', 'cp1'), ['quorate up']],
  ])('has one command: %s', (_what, seen, run, commands) => expect(advice(seen, run)).toEqual(commands));
});

it('a lock that cannot be read is neither', () => {
  const status = statusOf(cordoned, { state: 'unknown', why: 'the operator lock cannot be read on cp1, cp2' });
  expect(status.situations[0]?.title).toBe(
    'a change of w1 is in progress, or was interrupted (the operator lock cannot be read on cp1, cp2)',
  );
  expect(renderStatus(status, PLAIN_THEME)).toContain('cannot tell whether a run is in progress');
});
