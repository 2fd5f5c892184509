// `quorate machine reboot` from its choice of machines to its last step, on simulated hosts.

import { beforeAll, describe, expect, it, vi } from 'vitest';
import { refuseQuorumRisk } from '../../../../../src/change/engine/gate.ts';
import {
  chooseReboots,
  type RebootRequest,
  rebootPhases,
} from '../../../../../src/change/power/reboot/reboot-machines.ts';
import { renderReboots } from '../../../../../src/cli/commands/machine/reboot.ts';
import { parseNextBoot } from '../../../../../src/cluster/machines/next-boot.ts';
import { REBOOTS } from '../../../../../src/cluster/nodes/reboot-progress.ts';
import { PLAIN_THEME } from '../../../../../src/core/terminal/theme.ts';
import { parseUpgrades } from '../../../../../src/machines/apt/upgrade.ts';
import { podOn } from '../../../../helpers/api/pod-on.ts';
import { recordingContext } from '../../../../helpers/context.ts';
import { healthyCluster, type Seen } from '../../../../helpers/observed.ts';
import type { SimulatedCluster } from '../../../../helpers/simulated-cluster/cluster.ts';
import { awaitStarts, bareClusters, toolsFor } from '../../../../helpers/simulated-cluster/steps.ts';
import { makeSpec } from '../../../../helpers/spec/spec.ts';
import stored from '../../../repo/released/stored-6e363fd0.json' with { type: 'json' };
import { ledBy, withDead, withFacts } from '../../up/scenario.ts';
import { changesOf, hold, isHeld, progressOf, setProgress, startKubelet } from './reboot-scene.ts';

// Pauses take no time, and move the clock.
vi.mock('node:timers/promises', () => ({ setTimeout: async (ms: number) => vi.setSystemTime(Date.now() + ms * 20) }));
vi.useFakeTimers({ toFake: ['Date'] });

const spec = makeSpec();
const newCluster = await bareClusters(spec);
let healthy: Seen;
beforeAll(async () => {
  const { kube, ...seen } = ledBy(await healthyCluster(spec), 'cp2');
  const proxy = { kind: 'DaemonSet', namespace: 'kube-system', name: 'kube-proxy', desired: 5, ready: 5 } as const;
  healthy = { ...seen, kube: kube && { ...kube, workloads: [...kube.workloads, proxy] } };
});

function observe(cluster: SimulatedCluster): Seen {
  return cluster.hosts.reduce((seen, { spec: { name }, isUp, bootId, state }) => {
    const required = state.rebootRequired;
    if (!isUp) return withDead(seen, name);
    const { machines, ...rest } = withFacts(seen, name, () => ({ bootId }));
    const boot = parseNextBoot(`${required ? `boot\trequired\t${required}\n` : ''}boot\tcomplete`);
    return { ...rest, machines: { ...machines, [name]: { name, state: 'running', ...machines[name], boot } } };
  }, healthy);
}

/** `killAt`: the number or the text of the change after which the operator's process ends. */
async function reboot(cluster: SimulatedCluster, request: Partial<RebootRequest> = {}, killAt: number | string = -1) {
  const ctx = recordingContext();
  let changes = 0;
  if (killAt !== -1) cluster.api.onChange = (line) => void ([changes++, line].includes(killAt) && ctx.abort.abort());
  const tools = toolsFor(ctx, cluster);
  await awaitStarts(cluster);
  const observed = observe(cluster);
  const progress = await REBOOTS.read(await tools.kube(ctx));
  const choices = chooseReboots(spec, observed, progress, { names: [], ...request });
  const phases = rebootPhases(choices, progress, request, observed);
  refuseQuorumRisk(
    spec,
    observed,
    phases.flatMap((phase) => phase.plan(spec, observed)),
  );
  for (const phase of phases) for (const step of phase.plan(spec, observe(cluster), [])) await step.run(ctx, tools);
  return { choices: Object.fromEntries(choices.map(({ machine, action }) => [machine.name, action])), ctx };
}

const bootsOf = ({ hosts }: SimulatedCluster) => hosts.map(({ state }) => state.boots);
const linesOf = (cluster: SimulatedCluster, pattern: RegExp) => changesOf(cluster).filter((line) => pattern.test(line));

describe('a run', () => {
  it('takes control planes first and the etcd leader last, and leaves no record', async () => {
    const cluster = newCluster();
    await reboot(cluster);
    expect(linesOf(cluster, /reboot/).map((line) => line.split(':')[0])).toEqual(['cp1', 'cp3', 'cp2', 'w1', 'w2']);
    expect(progressOf(cluster)).toBeUndefined();
  });

  it('moves all clients off a control plane before its reboot, and back afterwards', async () => {
    const cluster = newCluster();
    await reboot(cluster, { names: ['cp1'] });
    expect(changesOf(cluster).map((line) => line.replace('cp1: ', ''))).toEqual([
      ...['cordon', 'set exclusion', 'gate', 'give up the virtual IP', 'leave HAProxy', 'gate'],
      ...['stop the API server', 'reboot', 'join HAProxy', 'uncordon', 'remove exclusion'],
    ]);
  });

  it("keeps the owner's cordon and label", async () => {
    const cluster = newCluster();
    const labels = { 'node.kubernetes.io/exclude-from-external-load-balancers': '' };
    Object.assign(cluster.api.nodes.w1 ?? {}, { spec: { unschedulable: true }, metadata: { name: 'w1', labels } });
    await reboot(cluster, { names: ['w1'] });
    expect(changesOf(cluster)).toEqual(['w1: reboot']);
  });

  it('does not believe a ready pod whose container ran before the boot', async () => {
    const cluster = newCluster();
    const pod = podOn('w1', 'proxy-1', 'DaemonSet');
    cluster.objects.set('Pod', [pod]);
    cluster.api.onChange = (line) => {
      const containerStatuses = [{ containerID: `containerd://${'a'.repeat(64)}` }];
      if (line === 'w1: reboot') Object.assign(pod.status ?? {}, { containerStatuses });
    };
    await expect(reboot(cluster, { names: ['w1', 'w2'] })).rejects.toThrow('not ready: DaemonSet shop/proxy');
    expect(cluster.api.nodes.w1?.spec?.unschedulable).toBe(true);
  });

  it('does not wait for a DaemonSet that was broken before', async () => {
    const cluster = newCluster();
    cluster.objects.set('Pod', [{ ...podOn('w1', 'broken-1', 'DaemonSet'), status: {} }]);
    await reboot(cluster, { names: ['w1'] });
    expect(changesOf(cluster).at(-1)).toBe('w1: remove exclusion');
  });

  it('stops at a machine that does not return, and continues when it has', async () => {
    const cluster = newCluster();
    cluster.host('cp1').state.isDoomed = true;
    for (const _run of [1, 2]) await expect(reboot(cluster)).rejects.toMatchObject({ code: 'REBOOT_FAILED' });
    expect(bootsOf(cluster)).toEqual([1, 0, 0, 0, 0]);
    cluster.host('cp1').state.isDoomed = false;
    cluster.host('cp1').boot();
    await reboot(cluster);
    expect(bootsOf(cluster)).toEqual([2, 1, 1, 1, 1]);
  });

  it('skips a dead machine, unless it is named', async () => {
    const cluster = newCluster();
    cluster.host('w1').powerOff();
    await expect(reboot(cluster, { names: ['w1', 'w2'] })).rejects.toThrow('w1 cannot be rebooted: no route');
    expect((await reboot(cluster)).choices).toMatchObject({ w1: 'skip', w2: 'reboot' });
  });

  it('refuses a control plane while another is down', async () => {
    const cluster = newCluster();
    cluster.host('cp3').powerOff();
    await expect(reboot(cluster)).rejects.toMatchObject({ code: 'ETCD_QUORUM_AT_RISK' });
    expect(changesOf(cluster)).toEqual([]);
  });
});

describe('a repair', () => {
  const request = { names: ['w1'], repair: true };

  it('passes the quorum gate, and discards nothing before the boot', async () => {
    const cluster = newCluster();
    await reboot(cluster, { ...request, names: ['cp1'] });
    const stages = linesOf(cluster, /gate|save|hold|reboot|discard|release/).map((line) => line.replace('cp1: ', ''));
    expect(stages).toEqual(['gate', 'save', 'gate', 'hold', 'reboot', 'discard', 'release']);
  });

  it('leaves no archive of images behind when it stops before the reboot', async () => {
    for (const [place, saves] of [
      ['evict web-1', 0],
      ['cp1: save', 1],
    ] as const) {
      const cluster = newCluster();
      cluster.objects.set('Pod', [podOn('cp1', 'web-1', 'ReplicaSet')]);
      await expect(reboot(cluster, { ...request, names: ['cp1'] }, place)).rejects.toMatchObject({ code: 'ABORTED' });
      expect([linesOf(cluster, /save/).length, cluster.host('cp1').state.hasImageArchive]).toEqual([saves, false]);
    }
  });

  it('announces no outage when only the start of the node is left', () => {
    const disruptions = (['held', 'renewed'] as const).map((repair) => {
      const progress = new Map([['cp1', { stage: 'started', at: '', repair } as const]]);
      const phases = rebootPhases(chooseReboots(spec, healthy, progress, { names: ['cp1'] }), progress, {}, healthy);
      return phases.flatMap((phase) => phase.plan(spec, healthy)).filter(({ disruption }) => disruption).length;
    });
    expect(disruptions).toEqual([1, 0]);
  });

  it('evicts pods that serve, and is blocked by no other', async () => {
    const cluster = newCluster();
    const stuck = podOn('w1', 'stuck-1', 'ReplicaSet');
    Object.assign(stuck.metadata ?? {}, { deletionTimestamp: new Date().toISOString() });
    const unready = { ...podOn('w1', 'unready-1', 'ReplicaSet'), status: {} };
    cluster.objects.set('Pod', [podOn('w1', 'web-1', 'ReplicaSet'), podOn('w1', 'bare'), stuck, unready]);
    await reboot(cluster, request);
    expect(linesOf(cluster, /evict|reboot/)).toEqual(['evict web-1', 'w1: reboot']);
  });

  it('fails if an add-on that works elsewhere stays broken', async () => {
    const cluster = newCluster();
    const { metadata, ...pod } = podOn('w1', 'kube-proxy-1', 'DaemonSet');
    cluster.objects.set('Pod', [{ ...pod, metadata: { ...metadata, namespace: 'kube-system' }, status: {} }]);
    for (const _run of [1, 2])
      await expect(reboot(cluster, request)).rejects.toThrow('not ready: DaemonSet kube-system/kube-proxy');
    expect(linesOf(cluster, /discard/)).toHaveLength(2);
  });

  it.each(['nothing', 'a power cut', 'a start of the kubelet'])(
    'resumes after any kill and %s',
    async (event) => {
      for (let killAt = 0; ; killAt++) {
        const cluster = newCluster();
        const killed = await reboot(cluster, request, killAt).catch((error: unknown) => ({ error }));
        if (!('error' in killed)) return expect(killAt).toBeGreaterThan(10);
        cluster.api.onChange = () => {};
        // A plain reboot must not leave the kubelet disabled either.
        const repair = !isHeld(cluster, 'w1');
        if (event === 'a power cut') cluster.host('w1').boot();
        await awaitStarts(cluster);
        if (event === 'a start of the kubelet') await startKubelet(cluster, 'w1');
        await reboot(cluster, { ...request, repair });
        expect(changesOf(cluster)).toContain('w1: discard');
        expect([isHeld(cluster, 'w1'), progressOf(cluster)]).toEqual([false, undefined]);
        expect(cluster.api.nodes.w1?.spec?.unschedulable).toBeFalsy();
        if (event === 'nothing') expect(cluster.host('w1').state.boots).toBe(1);
      }
    },
    120_000,
  );
});

describe('a run that is killed', () => {
  it.each([false, true])(
    'after any change reboots each machine once (packages: %s)',
    async (upgradePackages) => {
      const request = { names: ['cp1', 'w1'], upgradePackages };
      for (let killAt = 0; ; killAt++) {
        const cluster = newCluster();
        for (const { state } of cluster.hosts) state.upgrades = ['linux-image'];
        const killed = await reboot(cluster, request, killAt).catch((error: unknown) => ({ error }));
        if (!('error' in killed)) return expect(killAt).toBeGreaterThan(20);
        cluster.api.onChange = () => {};
        await reboot(cluster, request);
        const left = Object.values(cluster.api.nodes).flatMap(({ spec: own, metadata }) => [
          ...(own?.unschedulable ? ['cordon'] : []),
          ...Object.keys(metadata?.labels ?? {}),
        ]);
        expect({ killAt, boots: bootsOf(cluster), left }).toEqual({ killAt, boots: [1, 0, 0, 1, 0], left: [] });
        expect([progressOf(cluster), linesOf(cluster, /HAProxy/).at(-1)]).toEqual([undefined, 'cp1: join HAProxy']);
      }
    },
    300_000,
  );

  it('is forgotten after a week', async () => {
    const cluster = newCluster();
    const entry = { stage: 'done', bootId: 'earlier', at: new Date().toISOString() };
    setProgress(cluster, { w1: JSON.stringify(entry), w2: JSON.stringify({ ...entry, at: '2020-01-01' }) });
    expect((await reboot(cluster, { names: ['w1', 'w2'] })).choices).toEqual({ w1: 'done', w2: 'reboot' });
  });
});

describe('--if-required', () => {
  it('touches only machines that ask for a reboot', async () => {
    const cluster = newCluster();
    cluster.host('w2').state.rebootRequired = 'a new kernel';
    await reboot(cluster, { ifRequired: true });
    expect([bootsOf(cluster), linesOf(cluster, /^(cp|w1)/)]).toEqual([[0, 0, 0, 0, 1], []]);
  });

  it('with --upgrade-packages decides after the upgrade, and drains only for packages', async () => {
    const cluster = newCluster();
    for (const { state } of cluster.hosts) state.upgrades = [];
    cluster.host('w1').state.upgrades = ['linux-image'];
    cluster.host('w2').state.upgrades = ['tzdata'];
    await reboot(cluster, { ifRequired: true, upgradePackages: true });
    expect(linesOf(cluster, /cordon|install|reboot/)).toEqual([
      ...['w1: cordon', 'w1: install', 'w1: reboot', 'w1: uncordon'],
      ...['w2: cordon', 'w2: install', 'w2: uncordon'],
    ]);
  });
});

it('with --runtime returns to a machine that an interrupted run has upgraded without it', () => {
  const actionAfter = (runtime?: string) => {
    const progress = new Map([['w1', { stage: 'done', at: '', bootId: 'old', upgraded: 1, runtime } as const]]);
    return chooseReboots(spec, healthy, progress, { names: ['w1'], upgradePackages: true, runtime: 'patch' })[0]
      ?.action;
  };
  expect([actionAfter(), actionAfter('patch')]).toEqual(['reboot', 'done']);
});

it('says once which update of the runtime it held back', () => {
  const { heldBack } = parseUpgrades('tzdata\nkept runc 1.1.5-1 1.1.12-1 excluded\n');
  const machines = ['w1', 'w2'].map((name) => ({ name, rebooted: false, heldBack }));
  expect(renderReboots({ cluster: 'demo', machines, skipped: [], durationMs: 0 }, PLAIN_THEME)).toContain(
    'w1, w2: runc 1.1.12-1 is held back, and 1.1.5-1 is installed: to install it, add: --runtime patch',
  );
});

it('warns that a single machine takes the API and all pods with it', async () => {
  const single = makeSpec({ controlPlanes: 1, workers: 0 });
  const observed = await healthyCluster(single);
  const ctx = recordingContext();
  const newSingle = await bareClusters(single);
  const tools = toolsFor(ctx, newSingle());
  const choices = chooseReboots(single, observed, new Map(), { names: [] });
  const steps = rebootPhases(choices, new Map(), {}, observed).flatMap((phase) => phase.plan(single, observed));
  expect(await steps.find(({ machine }) => machine === 'cp1')?.explain?.(ctx, tools)).toEqual([
    { warning: 'cp1 is the only control plane: the API is down until it has booted' },
    { warning: 'cp1 is the only node: all pods stop until it has booted' },
  ]);
});

it.each(stored.repairs)('finishes a repair that 6e363fd0 has left: $host, $record', async ({ record, host }) => {
  const { at, repair } = JSON.parse(record) as { readonly at: string; readonly repair: string };
  vi.setSystemTime(at);
  const cluster = newCluster();
  const w1 = cluster.host('w1');
  setProgress(cluster, { w1: record.replace('boot-0', w1.bootId) });
  if ('heldAt' in host) await hold(cluster, 'w1');
  if (host.boots > 0) w1.boot();
  await reboot(cluster, { names: ['w1'], repair: true });
  expect(linesOf(cluster, /discard/)).toHaveLength(repair === 'held' ? 1 : 0);
  expect([w1.state.boots, isHeld(cluster, 'w1'), progressOf(cluster)]).toEqual([1, false, undefined]);
});
