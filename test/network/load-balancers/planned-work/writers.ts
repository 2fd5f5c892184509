// Clients that create ConfigMaps while something happens.
import { setTimeout as sleep } from 'node:timers/promises';
import type { Client, Reply } from '../../../../src/drills/probes/operation.ts';
import { DEADLINE_MS } from '../../../support/wait.ts';

export const CONFIG_MAPS = '/api/v1/namespaces/kube-system/configmaps';

/** The names of the ConfigMaps, by the response that their request got. */
export type Outcomes = Record<string, string[]>;

function outcomeOf(reply: Reply): string {
  if (reply.kind === 'none') return reply.error;
  if (reply.status < 300) return 'created';
  return `${reply.status} ${/"message":"(.*?)"[,}]/.exec(reply.body)?.[1] ?? reply.body.trim()}`;
}

/** Each client sends one request at a time, and its last one after `event`. */
export async function whileWriting(
  clients: readonly Client[],
  pauseMs: number,
  event: Promise<unknown>,
): Promise<Outcomes> {
  const outcomes: Outcomes = {};
  let hasEnded = false;
  const write = async (client: Client) => {
    const name = crypto.randomUUID();
    const body = JSON.stringify({ metadata: { name } });
    const request = { method: 'POST', path: CONFIG_MAPS, contentType: 'application/json', body } as const;
    const outcome = outcomeOf(await client.ask(request, DEADLINE_MS));
    outcomes[outcome] = [...(outcomes[outcome] ?? []), name];
  };
  const writers = clients.map(async (client, index) => {
    await sleep((pauseMs * index) / clients.length);
    while (!hasEnded) await write(client).then(() => sleep(pauseMs));
    await write(client);
  });
  await event;
  hasEnded = true;
  await Promise.all(writers);
  return outcomes;
}
