// Two clients that write through the virtual IP while something happens. Neither retries a failed request.
import type { Context } from '../src/core/context.ts';
import { messageOf } from '../src/core/errors.ts';
import { sleep, waitFor } from '../src/core/time/wait.ts';
import type { Client } from '../src/drills/probes/operation.ts';
import { type Api, endpointClient, read, send, writeRequest } from './api.ts';
import { say } from './report.ts';
import { longestGap } from './statistics.ts';

/** Writes that overlap go to different objects, so that they do not conflict. */
const OBJECTS = 16;

export interface Written {
  readonly sent: number;
  readonly failed: number;
  /** The longest time between two acknowledged writes. */
  readonly gapMs: number;
}

export interface Writes {
  /** A new connection for each request, like kubectl. */
  readonly fresh: Written;
  /** One HTTP/2 connection, like a controller. */
  readonly kept: Written;
}

export interface WriterOptions {
  readonly intervalMs: number;
  /** The kept connection starts at the API server with this address. */
  readonly server?: string;
}

/** Ends when `event` has ended and both clients write again. */
export async function whileWriting(
  ctx: Context,
  api: Api,
  { intervalMs, server }: WriterOptions,
  event: () => Promise<unknown>,
): Promise<Writes> {
  const kept = startWriter('kept', await connectionTo(ctx, api, server), intervalMs);
  const fresh = startWriter('fresh', endpointClient(api), intervalMs);
  try {
    await sleep(1_000, ctx);
    await event();
    const endedMs = performance.now();
    const wait = { condition: 'both clients write', deadlineMs: 120_000 };
    await waitFor(ctx, wait, async () => Math.min(kept.lastMs(), fresh.lastMs()) > endedMs || 'no acknowledgement');
  } finally {
    await Promise.all([fresh.stop(), kept.stop()]);
  }
  return { fresh: fresh.written(), kept: kept.written() };
}

/** Otherwise luck would decide whether a fault hits the connection. */
async function connectionTo(ctx: Context, api: Api, server: string | undefined): Promise<Client> {
  let client = endpointClient(api, 'reused');
  if (server === undefined) return client;
  await waitFor(ctx, { condition: `a connection reaches ${server}`, deadlineMs: 120_000, intervalMs: 50 }, async () => {
    client.close();
    client = endpointClient(api, 'reused');
    const versions = await read<{ serverAddressByClientCIDRs: { serverAddress: string }[] }>(client, '/api');
    const reached = versions.serverAddressByClientCIDRs[0]?.serverAddress ?? 'no address';
    return reached.startsWith(`${server}:`) || reached;
  });
  return client;
}

interface Writer {
  lastMs(): number;
  stop(): Promise<void>;
  written(): Written;
}

function startWriter(name: string, client: Client, intervalMs: number): Writer {
  const acknowledged: number[] = [];
  const requests: Promise<unknown>[] = [];
  const errors = new Map<string, number>();
  const fail = (reason: string) => {
    if (!errors.has(reason)) say(`  ${name} connection: ${reason}`);
    errors.set(reason, (errors.get(reason) ?? 0) + 1);
  };
  const timer = setInterval(() => {
    const request = send(client, writeRequest(`bench-${name}-${requests.length % OBJECTS}`));
    requests.push(
      request.then(
        () => acknowledged.push(performance.now()),
        (error: unknown) => fail(messageOf(error)),
      ),
    );
  }, intervalMs);
  return {
    lastMs: () => acknowledged.at(-1) ?? 0,
    stop: async () => {
      clearInterval(timer);
      await Promise.all(requests);
      client.close();
      // With the time, the run's journal and the machines' logs show the cause.
      const gapMs = longestGap(acknowledged);
      const began = acknowledged.find((time, i) => (acknowledged[i + 1] ?? time) - time === gapMs);
      if (began === undefined) return;
      say(`  ${name} connection: longest outage began at ${new Date(performance.timeOrigin + began).toISOString()}`);
    },
    written: () => ({
      sent: requests.length,
      failed: requests.length - acknowledged.length,
      gapMs: longestGap(acknowledged),
    }),
  };
}
