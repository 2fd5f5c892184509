// The repair of the only control plane, whose API is gone from its reboot until its kubelet starts.
import { describe, expect, it, vi } from 'vitest';
import { restartHeldNode } from '../../../../../src/change/power/reboot/finish-repair.ts';
import { chooseReboots, rebootPhases } from '../../../../../src/change/power/reboot/reboot-machines.ts';
import { findHeldServers } from '../../../../../src/change/power/reboot/restart-held-node.ts';
import { REBOOTS } from '../../../../../src/cluster/nodes/reboot-progress.ts';
import { QuorateError } from '../../../../../src/core/errors.ts';
import { recordingContext } from '../../../../helpers/context.ts';
import { healthyCluster } from '../../../../helpers/observed.ts';
import type { SimulatedCluster } from '../../../../helpers/simulated-cluster/cluster.ts';
import { RENEWED_MARK } from '../../../../helpers/simulated-cluster/maintenance.ts';
import { awaitStarts, bareClusters, toolsFor } from '../../../../helpers/simulated-cluster/steps.ts';
import { makeSpec } from '../../../../helpers/spec/spec.ts';
import { withFacts } from '../../up/scenario.ts';
import { hold, isHeld, progressOf, setProgress } from './reboot-scene.ts';

// Pauses take no time, and move the clock.
vi.mock('node:timers/promises', () => ({ setTimeout: async (ms: number) => vi.setSystemTime(Date.now() + ms * 20) }));
vi.useFakeTimers({ toFake: ['Date'] });

const spec = makeSpec({ controlPlanes: 1, workers: 0 });
const healthy = await healthyCluster(spec);
const newCluster = await bareClusters(spec);
const request = { names: ['cp1'], repair: true };
const HINT = 'the repair of cp1 is unfinished; finish it: quorate machine reboot cp1 --repair';

/** `onChange`: returns true to end the operator's process. */
async function repair(cluster: SimulatedCluster, onChange: (line: string) => boolean = () => false): Promise<void> {
  const ctx = recordingContext();
  cluster.api.onChange = (line) => void (onChange(line) && ctx.abort.abort());
  const tools = toolsFor(ctx, cluster);
  await awaitStarts(cluster);
  for (const held of cluster.hasApi ? [] : await findHeldServers(ctx, tools.fleet, healthy))
    await restartHeldNode(ctx, tools, held);
  const seen = withFacts(healthy, 'cp1', () => ({ bootId: cluster.host('cp1').bootId }));
  const progress = await REBOOTS.read(await tools.kube(ctx));
  for (const phase of rebootPhases(chooseReboots(spec, seen, progress, request), progress, request, seen))
    for (const step of phase.plan(spec, seen, [])) await step.run(ctx, tools);
}

function expectFinished(cluster: SimulatedCluster, boots: number): void {
  expect(cluster.api.log).toContain('cp1: discard');
  expect(cluster.host('cp1').state).toMatchObject({ boots, hasImageArchive: false });
  expect([isHeld(cluster, 'cp1'), progressOf(cluster)]).toEqual([false, undefined]);
}

describe('the repair of the only control plane', () => {
  it('finishes, and leaves no mark', async () => {
    const cluster = newCluster();
    await repair(cluster);
    expectFinished(cluster, 1);
    expect(cluster.host('cp1').files.has(RENEWED_MARK)).toBe(false);
  });

  it.each([false, true])('finishes after any kill, and names one next command (power cut: %s)', async (isCut) => {
    for (let killAt = 0; ; killAt++) {
      const cluster = newCluster();
      let changes = 0;
      const error = await repair(cluster, () => changes++ === killAt).catch((thrown: QuorateError) => thrown);
      if (error === undefined) return expect(killAt).toBeGreaterThan(10);
      const host = cluster.host('cp1');
      if (isHeld(cluster, 'cp1')) expect(error.hint).toBe(HINT);
      const isRebootLeft = host.state.boots === 0 && !(isCut && isHeld(cluster, 'cp1'));
      if (isCut) host.boot();
      const boots = host.state.boots + Number(isRebootLeft);
      await repair(cluster);
      expectFinished(cluster, boots);
    }
  });

  it.each(['kept', 'expired'])('finishes one that an earlier release left held, with its record %s', async (record) => {
    const cluster = newCluster();
    const { bootId } = cluster.host('cp1');
    const entry = { stage: 'started', repair: 'held', bootId, unhealthy: [], at: new Date().toISOString() };
    if (record === 'kept') setProgress(cluster, { cp1: JSON.stringify(entry) });
    await hold(cluster, 'cp1');
    cluster.host('cp1').boot();
    await repair(cluster);
    expectFinished(cluster, 1);
  });

  it('does not leave a lost connection to the engine, whose gate needs etcd', async () => {
    const lose = (times: number) => {
      let left = times;
      return (line: string) => {
        if (line === 'cp1: discard' && left-- > 0) throw new QuorateError('MACHINE_UNREACHABLE', 'connection reset');
        return false;
      };
    };
    const cluster = newCluster();
    await repair(cluster, lose(1));
    expectFinished(cluster, 1);
    await expect(repair(cluster, lose(9))).rejects.toMatchObject({ code: 'REBOOT_FAILED', hint: HINT });
  });
});
