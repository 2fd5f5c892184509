// Levels of API Priority and Fairness that reject or queue requests. Each API server counts for itself.

import type { V1FlowSchema } from '../../cluster/kube/api-types.ts';
import type { KubeClient } from '../../cluster/kube/client.ts';
import { listKind } from '../../cluster/kube/objects.ts';
import type { Context } from '../../core/context.ts';
import { sleep } from '../../core/time/wait.ts';
import type { ThrottledLevel } from '../reports/types.ts';

const DUMP = '/debug/api_priority_and_fairness/dump_priority_levels';
/** The counters are totals since the server's start, so only a second reading shows the present. */
const PAUSE_MS = 2_500;
const MAINTAINED = 'apf.kubernetes.io/autoupdate-spec';

interface Level {
  readonly rejected: number;
  readonly waiting: number;
}

/** `kube`: a client of that machine's API server. Throws the errors of KubeClient. */
export async function readThrottling(
  ctx: Context,
  kube: KubeClient,
  machine: string,
): Promise<readonly ThrottledLevel[]> {
  const before = await readLevels(kube);
  if (![...before.values()].some(({ rejected, waiting }) => rejected + waiting > 0)) return [];
  await sleep(PAUSE_MS, ctx);
  const throttled = [...(await readLevels(kube))].flatMap(([name, now]) => {
    const then = before.get(name) ?? now;
    const level = {
      name,
      machine,
      rejected: now.rejected - then.rejected,
      waiting: Math.min(now.waiting, then.waiting),
    };
    return level.rejected > 0 || level.waiting > 0 ? level : [];
  });
  const schemas =
    throttled.length === 0 ? [] : await listKind<V1FlowSchema>(kube, ['flowcontrol.apiserver.k8s.io/v1', 'FlowSchema']);
  return throttled.map((level) => ({
    ...level,
    usersSchemas: schemas
      .filter(
        ({ metadata, spec }) =>
          spec?.priorityLevelConfiguration.name === level.name && metadata?.annotations?.[MAINTAINED] !== 'true',
      )
      .map(({ metadata }) => metadata?.name ?? ''),
  }));
}

async function readLevels(kube: KubeClient): Promise<ReadonlyMap<string, Level>> {
  const { text } = await kube.send('read the priority levels', DUMP, { headers: { accept: '*/*' } });
  const [header = [], ...rows] = text.split('\n').map((line) => line.split(',').map((cell) => cell.trim()));
  return new Map(
    rows.map((row) => {
      const number = (column: string) => Number(row[header.indexOf(column)]) || 0;
      return [row[0] ?? '', { rejected: number('RejectedRequests'), waiting: number('WaitingRequests') }];
    }),
  );
}
