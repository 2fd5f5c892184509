// Both backends keep the same promises, wherever the operator is killed.
import { describe, expect, it, vi } from 'vitest';
import { rebalanceWorkloads } from '../../../../src/change/applications/rebalance-workloads.ts';
import { applyPhases } from '../../../../src/change/engine/apply.ts';
import { JOIN_PHASES } from '../../../../src/change/kubeadm/join/join.ts';
import { UPGRADE_PHASES } from '../../../../src/change/kubeadm/upgrade/upgrade.ts';
import type { Phase } from '../../../../src/change/plan/step.ts';
import { joinControlPlanes } from '../../../../src/change/up/join-control-planes.ts';
import { retireMachine } from '../../../../src/change/up/retire-machine.ts';
import { awaitRecovery, returnMachines } from '../../../../src/change/up/return-nodes.ts';
import { rollControlPlanes } from '../../../../src/change/up/roll-control-planes.ts';
import { rollWorkers } from '../../../../src/change/up/roll-workers.ts';
import type { Context } from '../../../../src/core/context.ts';
import { QuorateError } from '../../../../src/core/errors.ts';
import type { Machine } from '../../../../src/machines/machine.ts';
import { JOINING_PATH } from '../../../../src/node/paths.ts';
import type { BackendId } from '../../../../src/spec/owners.ts';
import { recordingContext } from '../../../helpers/context.ts';
import { healthyCluster } from '../../../helpers/observed.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';
import { type Host, NEW, OLD, World } from './hosts.ts';

// Pauses take no time, and move the clock.
vi.mock('node:timers/promises', () => ({ setTimeout: async (ms: number) => vi.setSystemTime(Date.now() + ms) }));
vi.useFakeTimers({ toFake: ['Date'] });

function change(ctx: Context, name: string, what: string, work: (host: Host) => unknown): void {
  World.current.change(ctx, name, what, work);
}

function setMember(ctx: Context, name: string, member: Host['member']): true {
  change(ctx, name, `member: ${member}`, (host) => Object.assign(host, { member }));
  return true;
}

vi.mock('../../../../src/cluster/etcd/etcdctl.ts', async (original) => ({
  ...(await original<object>()),
  readEtcd: async () => World.current.etcd(),
}));
vi.mock('../../../../src/cluster/etcd/membership.ts', () => ({
  addLearner: async (ctx: Context, _via: Machine, name: string) => String(setMember(ctx, name, 'learner')),
  promoteLearner: async (ctx: Context, _via: Machine, id: string) => setMember(ctx, id, 'voter'),
  removeMember: async (ctx: Context, _via: Machine, id: string) => setMember(ctx, id, undefined),
  readMemberStatus: async () => ({ knowsLeader: true, leads: false }),
  memberDeadlineMs: async () => 1_000,
}));
vi.mock('../../../../src/change/machine/await-node.ts', () => ({
  waitUntilHealthy: async (
    ctx: Context,
    _tools: unknown,
    { machine, kubelet }: { machine: string; kubelet?: string },
  ) => World.current.requireHealthy(ctx, machine, kubelet),
}));
vi.mock('../../../../src/change/etcd/etcd-version.ts', () => ({
  hasEtcdVersionSkew: () => false,
  prepareEtcdVersion: async () => {},
}));
vi.mock('../../../../src/change/own/try-api-server.ts', () => ({
  validateApiServerConfig: async () => {},
  parseFailureReason: () => '',
}));
vi.mock('../../../../src/change/upgrade/upgrade-backup.ts', () => ({ upgradeBackupSteps: () => [] }));
vi.mock('../../../../src/change/software/software.ts', async (original) => ({
  ...(await original<object>()),
  installBinaries: async (
    ctx: Context,
    _tools: unknown,
    name: string,
    _facts: unknown,
    missing: readonly Record<string, string>[],
  ) => {
    for (const { name: program, installPath = '', version = '' } of missing)
      change(ctx, name, `install ${program}`, (host) => {
        host.binaries[installPath] = { version, sha256: '' };
        if (program === 'kubelet') host.kubelet = version;
      });
  },
}));
vi.mock('../../../../src/change/kubeadm/upgrade-software.ts', () => ({
  programsOf: () => [],
  outdatedSources: async () => [],
  stageSoftware: async () => {},
  stageVersions: async () => {},
  installVersion: async (ctx: Context, { name }: Machine, _layout: unknown, kubelet: string) =>
    change(ctx, name, 'install kubelet', (host) => Object.assign(host, { kubelet })),
}));
vi.mock('../../../../src/change/kubeadm/host.ts', async (original) => ({
  ...(await original<object>()),
  runKubeadm: async (ctx: Context, { name }: Machine) =>
    change(ctx, name, 'kubeadm upgrade', (host) => Object.assign(host, { pods: World.current.spec.kubernetesVersion })),
}));
vi.mock('../../../../src/change/kubeadm/config.ts', () => ({
  readKubeadmConfig: async () => ({ cluster: { kubernetesVersion: OLD } }),
}));
vi.mock('../../../../src/change/kubeadm/node-software.ts', () => ({ programVersion: async () => OLD }));
vi.mock('../../../../src/change/kubeadm/join/owners-balancer.ts', () => ({
  backendAdvice: () => undefined,
  copyBalancerPods: async () => {},
  verifyBackend: async () => {},
}));
vi.mock('../../../../src/change/kubeadm/join/join-files.ts', () => ({
  hostsLine: async () => undefined,
  planFiles: async () => ({ kept: [] }),
  markJoining: async (ctx: Context, { name }: Machine) =>
    change(ctx, name, 'mark', ({ marks }) => Object.assign(marks, { [JOINING_PATH]: '' })),
  copyFiles: async (ctx: Context, { name }: Machine) =>
    change(ctx, name, 'copy keys', (host) => Object.assign(host, { hasKeys: true })),
}));
vi.mock('../../../../src/change/kubeadm/join/run-join.ts', async (original) => ({
  ...(await original<object>()),
  runJoin: async (
    ctx: Context,
    _tools: unknown,
    { machine: { name } }: { machine: Machine },
    phases: readonly string[],
  ) => {
    if (phases.includes('etcd-join')) for (const member of ['learner', 'voter'] as const) setMember(ctx, name, member);
    if (phases.includes('control-plane-prepare/control-plane'))
      change(ctx, name, 'start the API server', (host) => Object.assign(host, { api: 'running' }));
    if (phases.includes('control-plane-join')) change(ctx, name, 'register', () => World.current.startKubelet(name));
    return '';
  },
}));
vi.mock('../../../../src/change/kubeadm/reset-node.ts', () => ({
  resetNode: async (ctx: Context, { name }: Machine) => {
    change(ctx, name, 'wipe', (host) => World.current.wipe(name, host));
    return [];
  },
}));

const pick = (phases: readonly Phase[], ...ids: readonly string[]) => phases.filter(({ id }) => ids.includes(id));
const UP: Readonly<Record<BackendId, readonly Phase[]>> = {
  own: [
    returnMachines,
    joinControlPlanes,
    rollControlPlanes,
    returnMachines,
    rollWorkers,
    awaitRecovery,
    rebalanceWorkloads,
  ],
  kubeadm: [
    returnMachines,
    ...pick(JOIN_PHASES, 'kubeadm-join-control-planes'),
    ...pick(UPGRADE_PHASES, 'kubeadm-upgrade-control-planes', 'kubeadm-upgrade-workers'),
    returnMachines,
    awaitRecovery,
    rebalanceWorkloads,
  ],
};

/** Returns the run's error code. `killAt`: the number of the change after which the operator's process ends. */
async function run(world: World, phases: readonly Phase[], killAt = -1): Promise<string | undefined> {
  const ctx = recordingContext();
  let changes = 0;
  world.api.onChange = () => {
    requireSafe(world);
    if (changes++ === killAt) ctx.abort.abort();
  };
  const tools = world.tools(ctx);
  try {
    for (const phase of phases) await applyPhases(ctx, tools, world.observe(), [phase]);
    return ctx.signal.aborted ? 'ABORTED' : undefined;
  } catch (error) {
    if (!(error instanceof QuorateError)) throw error;
    return ctx.signal.aborted ? 'ABORTED' : error.code;
  }
}

const unsafe: string[] = [];

/** After every single change. */
function requireSafe({ hosts, api }: World): void {
  const planes = Object.entries(hosts).filter(([name]) => name.startsWith('cp'));
  const out = planes.filter(([name, { saved }]) => saved !== undefined || api.nodes[name]?.spec?.unschedulable);
  if (out.length > 1) unsafe.push(`two control planes are out after ${api.log.at(-1)}`);
  if (planes.some(([, { member, api: server }]) => server === 'running' && member !== 'voter'))
    unsafe.push(`an API server has no member after ${api.log.at(-1)}`);
}

describe.each(['own', 'kubeadm'] as const)('the backend %s', { timeout: 600_000 }, (backend) => {
  const adopted = backend === 'kubeadm' ? ({ adopted: { id: 'id', ca: 'ca', level: 'manage' } } as const) : {};
  const specAt = (kubernetesVersion: string, more: object = {}) =>
    makeSpec({ prefix: '10.0.0', workers: 2, overrides: { kubernetesVersion, ...more } });

  async function cluster(version: string, empty: readonly string[] = [], more: object = {}): Promise<World> {
    const world = new World(
      backend,
      { ...specAt(version, more), ...adopted },
      await healthyCluster(specAt(OLD, more)),
      empty,
    );
    for (const name of ['cp1', 'cp2', 'cp3']) world.api.apps.tainted.add(name);
    world.api.apps.add({ name: 'db', kind: 'StatefulSet', nodes: ['cp1', 'w1', 'w2'], isPinned: true, startMs: 8_000 });
    world.api.apps.add({ name: 'web', nodes: ['w1', 'w1'], startMs: 8_000 });
    return world;
  }

  /** Kills `first` after each of its changes in turn, and lets `rest` finish. */
  async function killEverywhere(
    make: () => Promise<World>,
    first: readonly Phase[],
    rest: (world: World) => Promise<void>,
  ) {
    for (let killAt = 0; ; killAt++) {
      unsafe.length = 0;
      const world = await make();
      const outcome = await run(world, first, killAt);
      if (outcome !== 'ABORTED') return expect(killAt, `changes until ${outcome ?? 'the end'}`).toBeGreaterThan(5);
      const after = `killed after ${world.api.log.at(-1)}`;
      await rest(world).catch((error: Error) => expect.fail(`${after}: ${error.message}\n${world.api.log.join('\n')}`));
      const left = Object.entries(world.hosts).flatMap(([name, { saved, marks, isInBalancer, api }]) => [
        // On a kubeadm host, an archive without its mark is only staged, like the new programs beside it.
        ...(saved && backend === 'own' ? [`${name}: saved state`] : Object.keys(marks)),
        ...(world.api.nodes[name]?.spec?.unschedulable ? [`${name}: cordon`] : []),
        ...(isInBalancer && api !== 'aside' ? [] : [`${name}: gets no requests`]),
      ]);
      expect({ after, left, maps: world.api.maps, unsafe }).toEqual({ after, left: [], maps: {}, unsafe: [] });
      expect({ after, ...world.api.apps.fewest }).toEqual({
        after,
        db: expect.toSatisfy((n) => n >= 2),
        web: expect.toSatisfy((n) => n >= 1),
      });
    }
  }

  const versionsOf = ({ api }: World) => [
    ...new Set(Object.values(api.nodes).map(({ status }) => status?.nodeInfo?.kubeletVersion)),
  ];
  const planesOf = (world: World) =>
    ['cp1', 'cp2', 'cp3'].map((name) => `${world.host(name).member} ${world.host(name).api}`);
  const WHOLE = Array(3).fill('voter running');

  it('finishes a join', async () => {
    await killEverywhere(
      () => cluster(OLD, ['cp2', 'cp3']),
      UP[backend],
      async (world) => {
        expect(await run(world, UP[backend])).toBeUndefined();
        expect([planesOf(world), Object.keys(world.api.nodes).length]).toEqual([WHOLE, 5]);
      },
    );
  });

  it('finishes an upgrade, and keeps a majority and the last replica', async () => {
    await killEverywhere(
      () => cluster(NEW),
      UP[backend],
      async (world) => {
        expect(await run(world, UP[backend])).toBeUndefined();
        expect([versionsOf(world), planesOf(world), world.api.apps.ready('db')]).toEqual([[NEW], WHOLE, 3]);
      },
    );
  });

  it('finishes a rollback', async () => {
    const failing = async () => Object.assign(await cluster(NEW), { badVersion: NEW });
    await killEverywhere(failing, UP[backend], async (world) => {
      expect(await run(world, UP[backend])).toBe('ROLLED_BACK');
      expect([versionsOf(world), planesOf(world)]).toEqual([[OLD], WHOLE]);
    });
  });

  it('goes back when cluster.yaml gets its former version after the kill', async () => {
    const failing = async () => Object.assign(await cluster(NEW), { badVersion: NEW });
    await killEverywhere(failing, UP[backend], async (world) => {
      world.spec = { ...world.spec, kubernetesVersion: OLD };
      expect(await run(world, UP[backend])).toBeUndefined();
      expect([versionsOf(world), planesOf(world)]).toEqual([[OLD], WHOLE]);
    });
  });

  it('does not repeat a change that was rolled back when the uncordon loses its connection', async () => {
    const world = Object.assign(await cluster(NEW), { badVersion: NEW });
    world.api.onRequest = (line) => {
      if (line.startsWith('PATCH /api/v1/nodes') && world.api.log.some((done) => done.endsWith('roll back')))
        throw new QuorateError('API_UNREACHABLE', 'connection reset');
    };
    expect(await run(world, UP[backend])).toBe('ROLLED_BACK');
    expect(world.api.log.filter((line) => line.endsWith('install kubelet'))).toHaveLength(1);
  });

  const reset = [retireMachine('cp1', 'Reset', 'requested'), rebalanceWorkloads];

  it('finishes a removal', async () => {
    await killEverywhere(
      () => cluster(OLD),
      reset,
      async (world) => {
        expect(await run(world, reset)).toBeUndefined();
        expect([planesOf(world), world.api.nodes.cp1, world.host('cp1').hasKeys]).toEqual([
          ['undefined none', ...WHOLE.slice(1)],
          undefined,
          false,
        ]);
      },
    );
  });

  it("never removes the only backend of the owner's load balancer, and up brings it back", async () => {
    const external = { loadBalancer: { type: 'external', detectionSeconds: 0 } };
    const fragile = async () => Object.assign(await cluster(OLD, [], external), { onlyBackend: 'cp1' });
    await killEverywhere(fragile, reset, async (world) => {
      expect(await run(world, reset)).toBe('ENDPOINT_IN_USE');
      expect(planesOf(world)).toEqual(WHOLE);
      expect(await run(world, UP[backend])).toBeUndefined();
    });
    await killEverywhere(fragile, reset, async (world) => {
      expect([await run(world, UP[backend]), planesOf(world)]).toEqual([undefined, WHOLE]);
    });
  });

  it('finishes what a released version has left: a cordon and evicted pods, without a record', async () => {
    const world = await cluster(NEW);
    await run(world, UP[backend], world.api.log.length + 24);
    world.api.objects.delete(world.api.objects.get('ConfigMap', 'quorate-awaited') ?? {});
    expect([await run(world, UP[backend]), versionsOf(world), world.api.apps.fewest.db]).toEqual([undefined, [NEW], 2]);
  });
});
