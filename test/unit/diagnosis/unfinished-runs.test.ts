// An interrupted run has one next command.

import { expect, it } from 'vitest';
import type { Situation } from '../../../src/cluster/findings/finding.ts';
import { shutdownNotes } from '../../../src/cluster/health/machines/graceful-shutdown.ts';
import { parseNextBoot } from '../../../src/cluster/machines/next-boot.ts';
import type { RebootEntry } from '../../../src/cluster/nodes/reboot-progress.ts';
import { withAdvice } from '../../../src/diagnosis/advice/node-faults.ts';
import { withUnfinishedRuns } from '../../../src/diagnosis/causes/unfinished-runs.ts';
import { judgeCluster } from '../../../src/diagnosis/judge.ts';
import { situationsOf } from '../../../src/diagnosis/situations.ts';
import { unexplainedProblems } from '../../../src/diagnosis/unexplained.ts';
import { EXCLUDE_FROM_LOAD_BALANCERS, EXCLUDED_FOR_REBOOT } from '../../../src/node/kubelet/node-labels.ts';
import { API_DOWN, healthyCluster, longAfterBoot, type Seen } from '../../helpers/observed.ts';
import { makeSpec } from '../../helpers/spec/spec.ts';
import { withDead, withFacts, withNode } from '../change/up/scenario.ts';

const spec = makeSpec();
const healthy = longAfterBoot(await healthyCluster(spec));
const cordoned = withNode(healthy, 'w1', { schedulable: false, cordonedFor: 'change' });
const labels = {
  ...healthy.kube?.nodes.find(({ name }) => name === 'w1')?.labels,
  [EXCLUDE_FROM_LOAD_BALANCERS]: EXCLUDED_FOR_REBOOT,
};
const drained = withNode(cordoned, 'w1', { labels });
const notReady = (seen: Seen) => withNode(seen, 'w1', { ready: false, reason: 'unknown' });
const STOPPED = { active: false, enabled: false, isDisabled: true, activeSinceMs: 0, state: 'inactive' } as const;
const held = withFacts(notReady(drained), 'w1', ({ units }) => ({
  units: { ...units, 'kubelet.service': STOPPED, 'containerd.service': STOPPED },
}));

/** Of findings and notes. */
function commands(from: Seen, entry?: Partial<RebootEntry>, more: readonly Situation[] = []): readonly string[] {
  const reboots = entry && { w1: { stage: 'started', at: '', ...entry } as const };
  const seen = { ...from, kube: from.kube && { ...from.kube, reboots } };
  const { situations } = withAdvice(spec, seen, { situations: [...situationsOf(spec, seen), ...more] });
  const found = withUnfinishedRuns(spec, seen, situations);
  expect(unexplainedProblems(spec, seen, found)).toEqual([]);
  const notes = judgeCluster(spec, { observed: seen }).notes;
  return [...found.map(({ command }) => command), ...notes.flatMap(({ fix }) => fix ?? [])];
}

it.each<[string, Seen, Partial<RebootEntry> | undefined, string]>([
  ['a reboot, in its drain', drained, {}, 'quorate machine reboot w1'],
  ['a reboot, while the machine is down', withDead(notReady(drained), 'w1'), {}, 'quorate machine reboot w1'],
  ['a reboot that has not helped', notReady(drained), { bootId: 'former' }, 'quorate machine reboot w1 --repair'],
  ['a repair, with the kubelet disabled', held, { repair: 'held' }, 'quorate machine reboot w1 --repair'],
  ['up, after its drain', cordoned, undefined, 'quorate up'],
  ['up, with the node down', notReady(cordoned), undefined, 'quorate up'],
])('%s', (_what, seen, entry, command) => {
  expect(commands(seen, entry)).toEqual([command]);
});

it('a repair that has stopped the only control plane is finished, not undone by up', async () => {
  const single = makeSpec({ controlPlanes: 1 });
  const stopped = withFacts(await healthyCluster(single), 'cp1', ({ units }) => ({
    running: [],
    units: { ...units, 'kubelet.service': STOPPED, 'containerd.service': STOPPED },
  }));
  const seen = { ...stopped, etcd: undefined, kube: API_DOWN };
  expect(withUnfinishedRuns(single, seen, situationsOf(single, seen))).toMatchObject([
    { command: 'quorate machine reboot cp1 --repair' },
  ]);
});

it('a kubelet that a repair has just stopped gets no note that would start it', () => {
  const stopped = withFacts(drained, 'w1', ({ units }) => ({ units: { ...units, 'kubelet.service': STOPPED } }));
  const boot = parseNextBoot('boot\tinhibited\t0\nboot\tcomplete\t\n');
  const machines = { ...stopped.machines, w1: { ...(stopped.machines.w1 ?? expect.fail()), boot } };
  expect(shutdownNotes(spec, { ...stopped, machines })).toEqual([]);
});

it('a cause that would stop the run again is fixed first', () => {
  const cause = { id: 'node-broken', where: 'w1', title: '', found: [], does: '' } as const;
  const command = 'quorate machine exec w1 -- swapoff --all';
  expect(commands(drained, { repair: 'renewed' }, [{ ...cause, kind: 'repair', command }])).toEqual([command]);
});
