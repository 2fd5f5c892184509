// Questions and operations on a cluster with data in it.

import { readEtcd } from '../../src/cluster/etcd/etcdctl.ts';
import { COMPONENT_LEASES } from '../../src/cluster/kube/elections.ts';
import type { Context } from '../../src/core/context.ts';
import { runCommand } from '../../src/core/processes/command.ts';
import { sleep } from '../../src/core/time/wait.ts';
import type { Fleet } from '../../src/machines/fleet.ts';
import { upUsed } from '../../test/support/applications/used-cluster.ts';
import type { Machine } from '../../test/support/clusters.ts';
import { type Api, endpointClient, openApi, readLease } from '../api.ts';
import { onMachines, providerOf } from '../machines.ts';
import { CLUSTER_FILE, type CommandRun, PROGRAM, runQuorate, writeClusterFile } from '../quorate.ts';
import { type Figures, say } from '../report.ts';
import { findPlanes } from '../roles.ts';
import { benchCluster } from '../spec.ts';
import { median } from '../statistics.ts';
import { whileWriting } from '../writers.ts';

const REPEATS = 3;
/** The controllers of a restored cluster first look at every object. */
const SETTLE_MS = 45_000;
const HOUR_MS = 3_600_000;
const MB = 1e6;
const MEMORY = { machines: ({ role }: Machine) => (role === 'worker' ? {} : { local: { memory: '7GiB' } }) };
const CLUSTER = { machines: 4, more: MEMORY };

export function measureUsed(ctx: Context, pods: number): Promise<Figures> {
  return onMachines(ctx, benchCluster(CLUSTER), async (fleet) => {
    const quorate = async (...args: readonly string[]) =>
      (await runCommand(ctx, [PROGRAM, '--file', CLUSTER_FILE, ...args], { timeoutMs: HOUR_MS })).stdout;
    await upUsed(quorate, fleet.spec, pods);
    await untilHealthy(ctx);
    await sleep(SETTLE_MS, ctx);
    const [member] = (await readEtcd(ctx, fleet.controlPlanes)).members;
    const figures = { "etcd's data, MiB": (member?.status?.dbInUseBytes ?? 0) / 1024 ** 2 };
    for (const measure of [questions, powerCut, rollingChange, backups]) {
      const more = await measure(ctx, fleet);
      say(`  ${JSON.stringify(more)}`);
      Object.assign(figures, more);
    }
    return figures;
  });
}

const untilHealthy = (ctx: Context): Promise<CommandRun> => runQuorate(ctx, ['health', '--wait', '15m']);

function rowsOf(command: string, runs: readonly CommandRun[]): Figures {
  return {
    [`\`${command}\`, s`]: median(runs.map(({ totalMs }) => totalMs)) / 1000,
    [`\`${command}\`: its own process, MB`]: median(runs.map(({ peakBytes }) => peakBytes)) / MB,
  };
}

async function questions(ctx: Context): Promise<Figures> {
  const figures = {};
  for (const command of ['status', 'health', 'plan', 'diagnose']) {
    const runs: CommandRun[] = [];
    for (let pass = 0; pass < REPEATS; pass++) runs.push(await runQuorate(ctx, [command]));
    Object.assign(figures, rowsOf(command, runs));
  }
  return figures;
}

async function transitions(api: Api): Promise<number> {
  const leases = await Promise.all(COMPONENT_LEASES.map((name) => readLease(endpointClient(api), name)));
  return leases.reduce((sum, { leaseTransitions = 0 }) => sum + leaseTransitions, 0);
}

async function underLoad(ctx: Context, fleet: Fleet, title: string, event: () => Promise<unknown>): Promise<Figures> {
  const api = await openApi(ctx, fleet);
  const [before, startMs] = [await transitions(api), Date.now()];
  const { fresh, kept } = await whileWriting(ctx, api, { intervalMs: 500 }, event);
  return {
    [`${title}, s`]: (Date.now() - startMs) / 1000,
    [`${title}: requests sent`]: fresh.sent + kept.sent,
    [`${title}: requests failed`]: fresh.failed + kept.failed,
    [`${title}: leases that changed hands`]: (await transitions(api)) - before,
  };
}

async function powerCut(ctx: Context, fleet: Fleet): Promise<Figures> {
  const { holder } = await findPlanes(ctx, fleet);
  return underLoad(ctx, fleet, 'power cut, until healthy', async () => {
    await providerOf(fleet).kill(ctx, fleet.spec, holder);
    await providerOf(fleet).start(ctx, fleet.spec, holder);
    await untilHealthy(ctx);
  });
}

function rollingChange(ctx: Context, fleet: Fleet): Promise<Figures> {
  writeClusterFile(
    benchCluster({ ...CLUSTER, more: { ...MEMORY, apiServer: { extraArgs: { 'event-ttl': '2h' } } } }).yaml,
  );
  return underLoad(ctx, fleet, 'rolling change', () => runQuorate(ctx, ['up', '--yes']));
}

async function backups(ctx: Context, { spec }: Fleet): Promise<Figures> {
  return {
    ...rowsOf('backup save', [await runQuorate(ctx, ['backup', 'save'])]),
    ...rowsOf('backup rehearse', [await runQuorate(ctx, ['backup', 'rehearse', 'latest'])]),
    ...rowsOf('restore', [await runQuorate(ctx, ['restore', 'latest', '--confirm', spec.name])]),
  };
}
