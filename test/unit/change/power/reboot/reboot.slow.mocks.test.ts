// `quorate machine reboot` from its choice of machines to its last step, on simulated hosts.

import { beforeAll, describe, expect, it, vi } from 'vitest';
import { refuseQuorumRisk } from '../../../../../src/change/engine/gate.ts';
import {
  chooseReboots,
  type RebootRequest,
  rebootPhases,
} from '../../../../../src/change/power/reboot/reboot-machines.ts';
import { REBOOTS } from '../../../../../src/change/power/reboot/reboot-progress.ts';
import { renderReboots } from '../../../../../src/cli/commands/machine/reboot.ts';
import { parseNextBoot } from '../../../../../src/cluster/machines/next-boot.ts';
import { PLAIN_THEME } from '../../../../../src/core/terminal/theme.ts';
import { parseUpgrades } from '../../../../../src/machines/apt/upgrade.ts';
import { podOn, RebootingCluster } from '../../../../helpers/api/rebooting-cluster.ts';
import { recordingContext } from '../../../../helpers/context.ts';
import { healthyCluster, type Seen } from '../../../../helpers/observed.ts';
import { makeSpec } from '../../../../helpers/spec/spec.ts';
import stored from '../../../repo/released/stored-6e363fd0.json' with { type: 'json' };
import { ledBy, withDead, withFacts } from '../../up/scenario.ts';

// Pauses take no time, and move the clock.
vi.mock('node:timers/promises', () => ({ setTimeout: async (ms: number) => vi.setSystemTime(Date.now() + ms * 20) }));
vi.useFakeTimers({ toFake: ['Date'] });

const spec = makeSpec();
let healthy: Seen;
beforeAll(async () => {
  const { kube, ...seen } = ledBy(await healthyCluster(spec), 'cp2');
  const proxy = { kind: 'DaemonSet', namespace: 'kube-system', name: 'kube-proxy', desired: 5, ready: 5 } as const;
  healthy = { ...seen, kube: kube && { ...kube, workloads: [...kube.workloads, proxy] } };
});

function observe(cluster: RebootingCluster): Seen {
  return Object.entries(cluster.hosts).reduce((seen, [name, { boots, isUp, required }]) => {
    if (!isUp) return withDead(seen, name);
    const { machines, ...rest } = withFacts(seen, name, () => ({ bootId: `boot-${boots}` }));
    const boot = parseNextBoot(`${required ? `boot\trequired\t${required}\n` : ''}boot\tcomplete`);
    return { ...rest, machines: { ...machines, [name]: { name, state: 'running', ...machines[name], boot } } };
  }, healthy);
}

/** `killAt`: the number or the text of the change after which the operator's process ends. */
async function reboot(cluster: RebootingCluster, request: Partial<RebootRequest> = {}, killAt: number | string = -1) {
  const ctx = recordingContext();
  let changes = 0;
  if (killAt !== -1) cluster.onChange = (line) => void ([changes++, line].includes(killAt) && ctx.abort.abort());
  const { tools, close } = await cluster.connect(ctx);
  try {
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
  } finally {
    await close();
  }
}

const bootsOf = ({ hosts }: RebootingCluster) => Object.values(hosts).map(({ boots }) => boots);
const linesOf = ({ log }: RebootingCluster, pattern: RegExp) => log.filter((line) => pattern.test(line));

describe('a run', () => {
  it('takes control planes first and the etcd leader last, and leaves no record', async () => {
    const cluster = new RebootingCluster(spec);
    await reboot(cluster);
    expect(linesOf(cluster, /reboot/).map((line) => line.split(':')[0])).toEqual(['cp1', 'cp3', 'cp2', 'w1', 'w2']);
    expect(cluster.progress).toBeUndefined();
  });

  it('moves all clients off a control plane before its reboot, and back afterwards', async () => {
    const cluster = new RebootingCluster(spec);
    await reboot(cluster, { names: ['cp1'] });
    expect(cluster.log.map((line) => line.replace('cp1: ', ''))).toEqual([
      ...['set cordon', 'set exclusion', 'gate', 'give up the virtual IP', 'leave HAProxy', 'gate'],
      ...['stop the API server', 'reboot', 'join HAProxy', 'remove cordon', 'remove exclusion'],
    ]);
  });

  it("keeps the owner's cordon and label", async () => {
    const cluster = new RebootingCluster(spec);
    const labels = { 'node.kubernetes.io/exclude-from-external-load-balancers': '' };
    Object.assign(cluster.nodes.w1 ?? {}, { spec: { unschedulable: true }, metadata: { name: 'w1', labels } });
    await reboot(cluster, { names: ['w1'] });
    expect(cluster.log).toEqual(['w1: reboot']);
  });

  it('does not believe a ready pod whose container ran before the boot', async () => {
    const cluster = new RebootingCluster(spec);
    const pod = podOn('w1', 'proxy-1', 'DaemonSet');
    cluster.pods = [pod];
    cluster.onChange = (line) => {
      const containerStatuses = [{ containerID: `containerd://${'a'.repeat(64)}` }];
      if (line === 'w1: reboot') Object.assign(pod.status ?? {}, { containerStatuses });
    };
    await expect(reboot(cluster, { names: ['w1', 'w2'] })).rejects.toThrow('not ready: DaemonSet shop/proxy');
    expect(cluster.nodes.w1?.spec?.unschedulable).toBe(true);
  });

  it('does not wait for a DaemonSet that was broken before', async () => {
    const cluster = new RebootingCluster(spec);
    cluster.pods = [{ ...podOn('w1', 'broken-1', 'DaemonSet'), status: {} }];
    await reboot(cluster, { names: ['w1'] });
    expect(cluster.log.at(-1)).toBe('w1: remove exclusion');
  });

  it('stops at a machine that does not return, and continues when it has', async () => {
    const cluster = new RebootingCluster(spec);
    cluster.host('cp1').isDoomed = true;
    for (const _run of [1, 2]) await expect(reboot(cluster)).rejects.toMatchObject({ code: 'REBOOT_FAILED' });
    expect(bootsOf(cluster)).toEqual([1, 0, 0, 0, 0]);
    cluster.host('cp1').isDoomed = false;
    cluster.boot('cp1');
    await reboot(cluster);
    expect(bootsOf(cluster)).toEqual([2, 1, 1, 1, 1]);
  });

  it('skips a dead machine, unless it is named', async () => {
    const cluster = new RebootingCluster(spec);
    cluster.host('w1').isUp = false;
    await expect(reboot(cluster, { names: ['w1', 'w2'] })).rejects.toThrow('w1 cannot be rebooted: no route');
    expect((await reboot(cluster)).choices).toMatchObject({ w1: 'skip', w2: 'reboot' });
  });

  it('refuses a control plane while another is down', async () => {
    const cluster = new RebootingCluster(spec);
    cluster.host('cp3').isUp = false;
    await expect(reboot(cluster)).rejects.toMatchObject({ code: 'ETCD_QUORUM_AT_RISK' });
    expect(cluster.log).toEqual([]);
  });
});

describe('a repair', () => {
  const request = { names: ['w1'], repair: true };

  it('passes the quorum gate, and discards nothing before the boot', async () => {
    const cluster = new RebootingCluster(spec);
    await reboot(cluster, { ...request, names: ['cp1'] });
    const stages = linesOf(cluster, /gate|save|hold|reboot|discard|release/).map((line) => line.replace('cp1: ', ''));
    expect(stages).toEqual(['gate', 'save', 'gate', 'hold', 'reboot', 'discard', 'release']);
  });

  it('leaves no archive of images behind when it stops before the reboot', async () => {
    for (const [place, saves] of [
      ['evict web-1', 0],
      ['cp1: save', 1],
    ] as const) {
      const cluster = new RebootingCluster(spec);
      cluster.pods = [podOn('cp1', 'web-1', 'ReplicaSet')];
      await expect(reboot(cluster, { ...request, names: ['cp1'] }, place)).rejects.toMatchObject({ code: 'ABORTED' });
      expect([linesOf(cluster, /save/).length, cluster.host('cp1').hasCopies]).toEqual([saves, false]);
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
    const cluster = new RebootingCluster(spec);
    const stuck = podOn('w1', 'stuck-1', 'ReplicaSet');
    Object.assign(stuck.metadata ?? {}, { deletionTimestamp: new Date().toISOString() });
    const unready = { ...podOn('w1', 'unready-1', 'ReplicaSet'), status: {} };
    cluster.pods = [podOn('w1', 'web-1', 'ReplicaSet'), podOn('w1', 'bare'), stuck, unready];
    await reboot(cluster, request);
    expect(linesOf(cluster, /evict|reboot/)).toEqual(['evict web-1', 'w1: reboot']);
  });

  it('fails if an add-on that works elsewhere stays broken', async () => {
    const cluster = new RebootingCluster(spec);
    const { metadata, ...pod } = podOn('w1', 'kube-proxy-1', 'DaemonSet');
    cluster.pods = [{ ...pod, metadata: { ...metadata, namespace: 'kube-system' }, status: {} }];
    for (const _run of [1, 2])
      await expect(reboot(cluster, request)).rejects.toThrow('not ready: DaemonSet kube-system/kube-proxy');
    expect(linesOf(cluster, /discard/)).toHaveLength(2);
  });

  it.each(['nothing', 'a power cut', 'a start of the kubelet'])(
    'resumes after any kill and %s',
    async (event) => {
      for (let killAt = 0; ; killAt++) {
        const cluster = new RebootingCluster(spec);
        const killed = await reboot(cluster, request, killAt).catch((error: unknown) => ({ error }));
        if (!('error' in killed)) return expect(killAt).toBeGreaterThan(10);
        cluster.onChange = () => {};
        // A plain reboot must not leave the kubelet disabled either.
        const repair = cluster.host('w1').heldAt === undefined;
        if (event === 'a power cut') cluster.boot('w1');
        if (event === 'a start of the kubelet') cluster.host('w1').heldAt = undefined;
        await reboot(cluster, { ...request, repair });
        expect(cluster.log).toContain('w1: discard');
        expect([cluster.host('w1').heldAt, cluster.progress]).toEqual([undefined, undefined]);
        expect(cluster.nodes.w1?.spec?.unschedulable).toBeFalsy();
        if (event === 'nothing') expect(cluster.host('w1').boots).toBe(1);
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
        const cluster = new RebootingCluster(spec);
        for (const host of Object.values(cluster.hosts)) host.upgrades = ['linux-image'];
        const killed = await reboot(cluster, request, killAt).catch((error: unknown) => ({ error }));
        if (!('error' in killed)) return expect(killAt).toBeGreaterThan(20);
        cluster.onChange = () => {};
        await reboot(cluster, request);
        const left = Object.values(cluster.nodes).flatMap(({ spec: own, metadata }) => [
          ...(own?.unschedulable ? ['cordon'] : []),
          ...Object.keys(metadata?.labels ?? {}),
        ]);
        expect({ killAt, boots: bootsOf(cluster), left }).toEqual({ killAt, boots: [1, 0, 0, 1, 0], left: [] });
        expect([cluster.progress, linesOf(cluster, /HAProxy/).at(-1)]).toEqual([undefined, 'cp1: join HAProxy']);
      }
    },
    300_000,
  );

  it('is forgotten after a week', async () => {
    const cluster = new RebootingCluster(spec);
    const entry = { stage: 'done', bootId: 'earlier', at: new Date().toISOString() };
    cluster.progress = { data: { w1: JSON.stringify(entry), w2: JSON.stringify({ ...entry, at: '2020-01-01' }) } };
    expect((await reboot(cluster, { names: ['w1', 'w2'] })).choices).toEqual({ w1: 'done', w2: 'reboot' });
  });
});

describe('--if-required', () => {
  it('touches only machines that ask for a reboot', async () => {
    const cluster = new RebootingCluster(spec);
    cluster.host('w2').required = 'a new kernel';
    await reboot(cluster, { ifRequired: true });
    expect([bootsOf(cluster), linesOf(cluster, /^(cp|w1)/)]).toEqual([[0, 0, 0, 0, 1], []]);
  });

  it('with --upgrade-packages decides after the upgrade, and drains only for packages', async () => {
    const cluster = new RebootingCluster(spec);
    cluster.host('w1').upgrades = ['linux-image'];
    cluster.host('w2').upgrades = ['tzdata'];
    await reboot(cluster, { ifRequired: true, upgradePackages: true });
    expect(linesOf(cluster, /cordon|install|reboot/)).toEqual([
      ...['w1: set cordon', 'w1: install', 'w1: reboot', 'w1: remove cordon'],
      ...['w2: set cordon', 'w2: install', 'w2: remove cordon'],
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
  const { tools, close } = await new RebootingCluster(single).connect(ctx);
  const choices = chooseReboots(single, observed, new Map(), { names: [] });
  const steps = rebootPhases(choices, new Map(), {}, observed).flatMap((phase) => phase.plan(single, observed));
  expect(await steps.find(({ machine }) => machine === 'cp1')?.explain?.(ctx, tools)).toEqual([
    { warning: 'cp1 is the only control plane: the API is down until it has booted' },
    { warning: 'cp1 is the only node: all pods stop until it has booted' },
  ]);
  await close();
});

it.each(stored.repairs)('finishes a repair that 6e363fd0 has left: $host, $record', async ({ record, host }) => {
  const { at, repair } = JSON.parse(record) as { readonly at: string; readonly repair: string };
  vi.setSystemTime(at);
  const cluster = new RebootingCluster(spec);
  cluster.progress = { data: { w1: record } };
  Object.assign(cluster.host('w1'), host);
  await reboot(cluster, { names: ['w1'], repair: true });
  expect(linesOf(cluster, /discard/)).toHaveLength(repair === 'held' ? 1 : 0);
  const { boots, heldAt } = cluster.host('w1');
  expect([boots, heldAt, cluster.progress]).toEqual([1, undefined, undefined]);
});
