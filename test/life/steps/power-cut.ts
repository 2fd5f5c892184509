// The database's host loses power, with and without the fence watcher. Its BMC keeps its standby power.
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'vitest';
import type { V1Node } from '../../../src/cluster/kube/api-types.ts';
import { silentContext } from '../../../src/core/context.ts';
import { CLUSTER_FILE, quorate } from '../../support/cli.ts';
import {
  podMoments,
  renderTimeline,
  type Sources,
  volumeMoments,
  watcherMoments,
} from '../../support/fencing/timeline.ts';
import type { WatcherUnit } from '../../support/hosts/management-host.ts';
import { rack } from '../../support/hosts/site.ts';
import { get, kubectl } from '../../support/kubectl.ts';
import { until } from '../../support/wait.ts';
import { DATABASE, databaseNode } from '../applications/database.ts';
import { san } from '../applications/san.ts';
import { withVolumeNews } from '../applications/volume-news.ts';
import { untilCovered, withWatcher } from '../fence-watcher.ts';
import { print, type Step, secondsSince } from '../step.ts';

const GIVE_UP_MS = 600_000;

export const powerCut: Step = {
  name: 'power-cut',
  title: "the database's host loses power: the watcher fences it, and PostgreSQL writes on another host",
  isOutage: true,
  run: async ({ database }) => {
    const host = await databaseNode();
    await withWatcher([host], {}, async (watcher) => {
      await untilCovered(watcher, [host]);
      await database.untilWritten();
      await withoutPower(host, async (cutMs) => {
        await watcher.logs(new RegExp(`${host} Fenced: `));
        await withVolumeNews(database.untilWritten());
        print(await timelineOf(host, cutMs, watcher, database.lastWriteMs));
        expect(await san.mountedOn(DATABASE)).toEqual([await databaseNode()]);
        await database.expectNothingLost();
      });
      await watcher.logs(new RegExp(`${host} Unfenced: `));
    });
  },
};

export const powerCutUnwatched: Step = {
  name: 'power-cut-unwatched',
  title: "the database's host loses power without a watcher: diagnose names what waits, and nothing moves",
  isOutage: true,
  run: async ({ database }) => {
    const host = await databaseNode();
    await database.untilWritten();
    await withoutPower(host, async (cutMs) => {
      const isLost = async () => (await readyCondition(host))?.status === 'Unknown';
      await until(`${host} is unreachable`, isLost, { everyMs: 5_000 });
      const lastMs = database.lastWriteMs;
      const { stdout, stderr } = await quorate(['diagnose', '-o', 'json', '-f', CLUSTER_FILE]);
      const waits = `StatefulSet default/${DATABASE} waits for volume ${DATABASE} (claim default/${DATABASE})`;
      expect(stdout, stdout + stderr).toContain(`${waits}, which is still attached to ${host}`);
      print(`diagnose: ${waits}`);
      while (database.lastWriteMs === lastMs && Date.now() - cutMs < GIVE_UP_MS) await sleep(1_000);
      const result = database.lastWriteMs === lastMs ? 'still takes no writes' : 'writes on another host';
      print(`without the watcher, PostgreSQL ${result} ${secondsSince(cutMs)} after the power cut`);
      print(await san.describe(DATABASE));
    });
    await withVolumeNews(database.untilWritten());
  },
};

/** The host returns also after a failure, so that the step can be repeated. */
export async function withoutPower(host: string, work: (cutMs: number) => Promise<void>): Promise<void> {
  const leader = await kubectl([
    '-n',
    'kube-system',
    'get',
    'lease/kube-controller-manager',
    '-o',
    'jsonpath={.spec.holderIdentity}',
  ]);
  print(`${host} loses power; the controller manager leads on ${leader.split('_')[0]}`);
  const cutMs = Date.now();
  await rack.cutPower(host);
  try {
    await work(cutMs);
  } finally {
    await rack.switchOn(host);
  }
}

async function readyCondition(host: string) {
  const { status } = await get<V1Node>('node', host, '--request-timeout=10s');
  return status?.conditions?.find(({ type }) => type === 'Ready');
}

async function timelineOf(host: string, cutMs: number, { lines }: WatcherUnit, rowMs: number): Promise<string> {
  const sources: Sources = {
    kubectl,
    run: async (name, argv) => (await rack.console(name).exec(silentContext(), argv)).stdout,
  };
  return renderTimeline(cutMs, [
    ...watcherMoments(lines, host),
    ...(await podMoments(sources, `${DATABASE}-0`)),
    ...(await volumeMoments(sources, DATABASE, await databaseNode(), cutMs)),
    ['PostgreSQL acknowledges a row', rowMs],
  ]);
}
