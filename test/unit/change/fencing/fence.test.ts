import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, describe, expect, it } from 'vitest';
import {
  type ChosenDevice,
  type FenceEvidence,
  type FenceOptions,
  fenceNode,
  unfenceNode,
} from '../../../../src/change/fencing/fence-node.ts';
import { returnNodes } from '../../../../src/change/up/return-nodes.ts';
import { fenceQuestion } from '../../../../src/cli/commands/node/fence.ts';
import type { Io } from '../../../../src/cli/io.ts';
import { openSession } from '../../../../src/cli/session.ts';
import { OUT_OF_SERVICE } from '../../../../src/cluster/fencing/fence.ts';
import { noteOf } from '../../../../src/cluster/findings/views.ts';
import { maintenanceNotes } from '../../../../src/cluster/health/machines/maintenance.ts';
import { QuorateError } from '../../../../src/core/errors.ts';
import type { MachineProvider, MachineStatus } from '../../../../src/machines/machine.ts';
import type { ClusterSpec } from '../../../../src/spec/types.ts';
import { podOn } from '../../../helpers/api/pod-on.ts';
import { recordingContext } from '../../../helpers/context.ts';
import { healthyCluster } from '../../../helpers/observed.ts';
import type { SimulatedCluster } from '../../../helpers/simulated-cluster/cluster.ts';
import { awaitStarts, bareClusters, toolsFor } from '../../../helpers/simulated-cluster/steps.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';
import { skipPauses } from '../../../helpers/system/pauses.ts';
import { withDead, withFacts, withNode } from '../up/scenario.ts';

skipPauses();

const newCluster = await bareClusters(makeSpec());
const agree: FenceOptions = { confirm: async () => {} };
const directories: string[] = [];
afterEach(() => {
  for (const directory of directories.splice(0)) rmSync(directory, { recursive: true });
});

/** w1 has lost its power. */
async function withDeadWorker(overrides: Partial<ClusterSpec> = {}) {
  const cluster = newCluster(overrides);
  cluster.host('w1').powerOff();
  cluster.objects.set('Pod', [
    podOn('w1', 'db-0', 'StatefulSet'),
    podOn('w1', 'proxy-1', 'DaemonSet', { tolerations: [{ operator: 'Exists' }] }),
    podOn('w2', 'db-1', 'StatefulSet'),
  ]);
  const ctx = recordingContext();
  return { cluster, ctx, tools: toolsFor(ctx, cluster) };
}

/** The machine runs commands again, without a new boot. */
function wake(cluster: SimulatedCluster): void {
  cluster.host('w1').state.isOff = false;
}

function keepRenewing({ api, objects }: SimulatedCluster): void {
  const { spec } = objects.get('Lease', 'w1') ?? expect.fail('w1 has a Lease');
  api.onRequest = () => Object.assign(spec, { renewTime: new Date(api.requests.length).toISOString() });
}

describe('a fence', () => {
  it('taints the node, then deletes the pods that do not tolerate the taint, by UID', async () => {
    const { cluster, ctx, tools } = await withDeadWorker();
    expect(await fenceNode(ctx, tools, 'w1', agree)).toEqual({
      node: 'w1',
      evidence: 'operator',
      deleted: ['shop/db-0'],
      freedLeases: [],
    });
    expect(cluster.api.log).toEqual([
      'w1: set taint',
      'delete db-0 {"gracePeriodSeconds":0,"preconditions":{"uid":"db-0"}}',
    ]);
  });

  it('frees the leader Lease of a pod before its replacement can start', async () => {
    const { cluster, ctx, tools } = await withDeadWorker();
    const spec = { holderIdentity: 'db-0', leaseDurationSeconds: 15, renewTime: new Date().toISOString() };
    const metadata = { namespace: 'shop', name: 'db' };
    cluster.objects.add({ apiVersion: 'coordination.k8s.io/v1', kind: 'Lease', metadata, spec });
    expect((await fenceNode(ctx, tools, 'w1', agree)).freedLeases).toEqual(['shop/db']);
    const writes = cluster.api.requests.filter((request) => !request.startsWith('GET '));
    expect(writes.map((request) => request.split('/').at(-2))).toEqual(['nodes', 'leases', 'pods']);
  });

  it.each<[string, (cluster: SimulatedCluster) => unknown]>([
    ['it runs commands', wake],
    ['its kubelet renews its Lease', keepRenewing],
    [
      '10.88.0.21 answers connections from cp1',
      (cluster) => Object.assign(cluster.host('w1').state, { refusesConnections: true }),
    ],
  ])('is refused, whatever the operator says, if %s', async (sign, show) => {
    const { cluster, ctx, tools } = await withDeadWorker();
    show(cluster);
    await expect(fenceNode(ctx, tools, 'w1', { ...agree, isKnownOff: true })).rejects.toThrow(`still answers: ${sign}`);
    expect(cluster.api.log).toEqual([]);
  });

  it('is refused if the machine starts during the question', async () => {
    const { cluster, ctx, tools } = await withDeadWorker();
    const confirm = async () => keepRenewing(cluster);
    await expect(fenceNode(ctx, tools, 'w1', { confirm })).rejects.toMatchObject({ code: 'FENCE_REFUSED' });
    expect(cluster.api.log).toEqual([]);
  });

  it.each<[Partial<MachineStatus>, string]>([
    [{ state: 'stopped' }, 'driver'],
    [{ state: 'running' }, 'FENCE_REFUSED'],
    [{ state: 'stopped', detail: '3 processes without a supervisor' }, 'FENCE_REFUSED'],
  ])('of a local machine that is %o: %s', async (status, outcome) => {
    const { ctx, tools } = await withDeadWorker();
    const provider = { status: async () => [{ name: 'w1', ...status }] } as unknown as MachineProvider;
    const fenced = fenceNode(ctx, { ...tools, fleet: { ...tools.fleet, provider } }, 'w1', agree);
    expect(await fenced.then(({ evidence }) => evidence).catch(({ code }: QuorateError) => code)).toBe(outcome);
  });

  it('goes on although one control plane refuses the login', async () => {
    const { ctx, tools } = await withDeadWorker();
    const exec = () => Promise.reject(new QuorateError('SSH_AUTH_FAILED', 'cp1 refuses the key'));
    const controlPlanes = tools.fleet.controlPlanes.map((plane) => (plane.name === 'cp1' ? { ...plane, exec } : plane));
    const report = await fenceNode(ctx, { ...tools, fleet: { ...tools.fleet, controlPlanes } }, 'w1', agree);
    expect(report.deleted).toEqual(['shop/db-0']);
  });

  it('warns of pods that nothing recreates', async () => {
    const { cluster, ctx, tools } = await withDeadWorker();
    cluster.objects.add({ apiVersion: 'v1', kind: 'Pod', ...podOn('w1', 'debug') });
    const said: string[] = [];
    await fenceNode(ctx, tools, 'w1', { confirm: async (_evidence, _pods, warnings) => void said.push(...warnings) });
    expect(said).toEqual(['these pods have no controller, and are not recreated: shop/debug']);
  });
});

describe('the power command', () => {
  async function withCommand(script: string) {
    const directory = mkdtempSync(join(tmpdir(), 'quorate-fence-'));
    directories.push(directory);
    const powerOffCommand = ['sh', '-c', `echo "$QUORATE_MACHINE $QUORATE_ADDRESS" > ran; ${script}`, 'hunter2'];
    const file = join(directory, 'cluster.yaml');
    return { ...(await withDeadWorker({ powerOffCommand, file })), ran: join(directory, 'ran') };
  }

  it('runs beside cluster.yaml with the name of the machine, and its arguments stay out of events', async () => {
    const { ctx, tools, ran } = await withCommand('true');
    expect(await fenceNode(ctx, tools, 'w1', agree)).toMatchObject({ evidence: 'command' });
    expect(readFileSync(ran, 'utf8')).toBe('w1 10.88.0.21\n');
    expect(JSON.stringify(ctx.events)).not.toContain('hunter2');
  });

  it('is no evidence if it fails', async () => {
    const { cluster, ctx, tools } = await withCommand('echo no route to the BMC >&2; exit 1');
    await expect(fenceNode(ctx, tools, 'w1', agree)).rejects.toThrow('no route to the BMC');
    expect(cluster.api.log).toEqual([]);
  });

  it('does not run for a machine that answers', async () => {
    const { cluster, ctx, tools, ran } = await withCommand('true');
    wake(cluster);
    await expect(fenceNode(ctx, tools, 'w1', agree)).rejects.toMatchObject({ code: 'FENCE_REFUSED' });
    expect(existsSync(ran)).toBe(false);
  });
});

describe('with --yes', () => {
  async function ask(evidence: FenceEvidence, flags = {}, powerOffCommand = ['./off'], device?: ChosenDevice) {
    const stream = { write: () => true, on: () => {}, off: () => {} };
    const io = { stdin: {}, stdout: stream, stderr: stream, env: {} } as unknown as Io;
    const { session, close } = openSession(io, { yes: true, output: 'plain' } as never, false);
    const question = fenceQuestion(session, makeSpec({ overrides: { powerOffCommand } }), 'w1', flags);
    return question(evidence, [], [], device)
      .catch((error: QuorateError) => error)
      .finally(close);
  }

  it("the driver's evidence is enough, and nothing else is", async () => {
    expect(await ask('driver')).toBeUndefined();
    expect(await ask('operator')).toMatchObject({ hint: expect.stringContaining('node fence w1 --confirm w1') });
    expect(await ask('operator', { confirm: 'w2' })).toMatchObject({ code: 'ABORTED' });
    expect(await ask('operator', { confirm: 'w1' })).toBeUndefined();
  });

  it('a device is enough only if it is trusted', async () => {
    expect(await ask('agent', {}, [], { title: 'BMC', isTrusted: true })).toBeUndefined();
    expect((await ask('agent', {}, [], { title: 'BMC', isTrusted: false }))?.hint).toContain('--confirm w1');
  });

  it('a command runs only with the digest that was shown beside it', async () => {
    const refusal = await ask('command');
    expect(refusal?.message).toContain('["./off"]');
    const allowCommand = refusal?.hint.split(' ').at(-1);
    expect(await ask('command', { allowCommand })).toBeUndefined();
    expect(await ask('command', { allowCommand }, ['./other'])).toMatchObject({ code: 'CONFIRMATION_NEEDED' });
  });
});

describe('the return', () => {
  it('needs a new boot', async () => {
    const { cluster, ctx, tools } = await withDeadWorker();
    await fenceNode(ctx, tools, 'w1', agree);
    wake(cluster);
    await expect(unfenceNode(ctx, tools, 'w1')).rejects.toThrow('has not booted since it was declared off');
    cluster.host('w1').boot();
    await awaitStarts(cluster);
    await unfenceNode(ctx, tools, 'w1');
    expect(cluster.api.nodes.w1).toMatchObject({ spec: { taints: [] } });
    expect(cluster.api.nodes.w1?.metadata?.labels).toEqual({});
  });

  it('is advised by notes at each stage, and up removes only its own taint', async () => {
    const spec = makeSpec();
    const healthy = withFacts(await healthyCluster(spec), 'w1', () => ({ bootId: 'new' }));
    const fenced = (boot?: string) =>
      withNode(healthy, 'w1', { taints: [OUT_OF_SERVICE], labels: boot ? { 'quorate/fenced-boot-id': boot } : {} });
    const stages = [
      healthy,
      withDead(healthy, 'w1'),
      withDead(fenced('old'), 'w1'),
      fenced('old'),
      fenced('new'),
      fenced(),
    ];
    expect(
      stages.map((observed) => [
        ...maintenanceNotes(spec, observed)
          .map(noteOf)
          .map(({ id, fix }) => fix ?? id),
        ...returnNodes.plan(spec, observed).map(({ id }) => id),
      ]),
    ).toEqual([
      [],
      ['quorate node fence w1'],
      ['node-fenced'],
      ['quorate node unfence w1', 'w1/unfence'],
      ['quorate machine reboot w1'],
      ['quorate node unfence w1'],
    ]);
  });
});
