// What quorate's commands cost in real clusters of different sizes.
import { rmSync } from 'node:fs';
import { parseDocument } from 'yaml';
import { mapLimit } from '../../src/core/concurrency.ts';
import type { Context } from '../../src/core/context.ts';
import { formatDuration } from '../../src/core/time/wait.ts';
import type { Fleet } from '../../src/machines/fleet.ts';
import { SHARED_DISK_SETTINGS } from '../../src/spec/settings/kubelet-values.ts';
import { makeLab, startServer } from '../../test/machines/drivers/ssh-subject.ts';
import { onMachines } from '../machines.ts';
import { runQuorate, writeClusterFile } from '../quorate.ts';
import { type Figures, say } from '../report.ts';
import { countFailovers, countMarkedDown } from '../roles.ts';
import { benchCluster } from '../spec.ts';
import { measureIdle } from './idle.ts';

/** Passed, failed, could not be checked. */
const VERDICTS = [0, 7, 12];

export function measureMachines(ctx: Context, machines: number): Promise<Figures> {
  const cluster = benchCluster({ machines });
  return onMachines(ctx, cluster, (fleet) => measureCommands(ctx, fleet, cluster.yaml));
}

/** Local machines with sshd, which quorate knows only as hosts. */
export async function measureHosts(ctx: Context, machines: number): Promise<Figures> {
  const lab = makeLab();
  try {
    return await onMachines(ctx, benchCluster({ machines }), async (fleet) => {
      await mapLimit(fleet.machines, 5, ({ name }) => startServer(ctx, lab, fleet.machine(name)));
      const document = parseDocument(benchCluster({ machines, keyPath: lab.keyPath }).yaml);
      document.setIn(['spec', 'kubelet', 'evictionHard'], SHARED_DISK_SETTINGS.evictionHard);
      return measureCommands(ctx, fleet, String(document));
    });
  } finally {
    rmSync(lab.directory, { recursive: true, force: true });
  }
}

async function measureCommands(ctx: Context, fleet: Fleet, yaml: string): Promise<Figures> {
  const figures: Record<string, number> = {};
  const measure = async (title: string, args: readonly string[], exitCodes?: readonly number[]) => {
    const { exitCode, totalMs, cpuMs, peakBytes } = await runQuorate(ctx, args, exitCodes);
    const usage = `own CPU time ${formatDuration(cpuMs)}, peak RSS ${Math.round(peakBytes / 1e6)} MB`;
    say(`  ${title} took ${formatDuration(totalMs)} (${usage})`);
    figures[`${title}, s`] = totalMs / 1000;
    return exitCode;
  };
  writeClusterFile(yaml);
  await measure('first `up`', ['up', '--yes']);
  const markedDown = await countMarkedDown(ctx, fleet);
  Object.assign(figures, await measureIdle(ctx));
  await measure('`up` with nothing to do', ['up', '--yes']);
  await measure('`status`', ['status']);
  const verdict = await measure('`health`', ['health'], VERDICTS);
  await measure('`assess`', ['assess'], VERDICTS);
  Object.assign(figures, await countFailovers(ctx, fleet));
  figures['false alarms: HAProxy marked an API server down'] = (await countMarkedDown(ctx, fleet)) - markedDown;
  figures['false alarms: `health` did not pass'] = Number(verdict !== 0);
  const document = parseDocument(yaml);
  document.setIn(['spec', 'apiServer', 'extraArgs', 'event-ttl'], '2h');
  document.setIn(['spec', 'kubelet', 'maxPods'], 100);
  writeClusterFile(String(document));
  await measure('rolling change', ['up', '--yes']);
  return figures;
}
