// Probes connections that nothing uses yet.
import { randomBytes } from 'node:crypto';
import { mapLimit } from '../../core/concurrency.ts';
import type { Context } from '../../core/context.ts';
import { scaled } from '../../core/time/time-factor.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { runProbe } from '../failover/probe.ts';
import type { ProbedPath } from '../failover/topology.ts';
import { PROBE_CONCURRENCY } from '../network/network.ts';
import datagramScript from './probe-datagrams.pl';
import type { Connection } from './required.ts';

export interface ConnectionProbe extends Connection, Pick<ProbedPath, 'state'> {}

/** Only what has not arrived gets the long round. */
const [SHORT_MS, LONG_MS] = [500, 4_000];

/** Throws only ABORTED. */
export async function probeConnections(
  ctx: Context,
  fleet: Fleet,
  connections: readonly Connection[],
): Promise<readonly ConnectionProbe[]> {
  const streams = connections.filter(({ protocol }) => protocol === 'tcp');
  const datagrams = connections.filter(({ protocol }) => protocol !== 'tcp');
  const [dialled, first] = await Promise.all([dial(ctx, fleet, streams), exchange(ctx, fleet, datagrams, SHORT_MS)]);
  const missed = first.filter(({ state }) => state !== 'open');
  const arrived = first.filter(({ state }) => state === 'open');
  return [...dialled, ...arrived, ...(await exchange(ctx, fleet, missed, LONG_MS))];
}

/** A refusal has passed the firewalls: nothing listens yet. */
async function dial(ctx: Context, fleet: Fleet, connections: readonly Connection[]): Promise<ConnectionProbe[]> {
  const targetOf = ({ to, port }: Connection) => `${to.address} ${port}`;
  const sources = [...new Set(connections.map(({ from }) => from.name))];
  const probes = await mapLimit(sources, PROBE_CONCURRENCY, async (name) => {
    const own = connections.filter(({ from }) => from.name === name);
    const answers = await runProbe(ctx, fleet.machine(name), own.map(targetOf));
    return own.map((connection): ConnectionProbe => {
      const answer = answers.get(targetOf(connection));
      return { ...connection, state: answer === undefined ? 'unchecked' : answer === 'silent' ? 'blocked' : 'open' };
    });
  });
  return probes.flat();
}

async function exchange(
  ctx: Context,
  fleet: Fleet,
  connections: readonly Connection[],
  durationMs: number,
): Promise<ConnectionProbe[]> {
  const options = { script: datagramScript, token: randomBytes(8).toString('hex'), durationMs };
  const targetOf = (end: 'from' | 'to', one: Connection) => `${end} ${one[end].address} ${one.port ?? 'vrrp'}`;
  const run = async (name: string) => {
    const targets = connections.flatMap((one) =>
      one.from.name === name ? targetOf('to', one) : one.to.name === name ? targetOf('from', one) : [],
    );
    return [
      name,
      { answers: await runProbe(ctx, fleet.machine(name), targets, options), endedMs: Date.now() },
    ] as const;
  };
  const names = new Set(connections.flatMap(({ from, to }) => [from.name, to.name]));
  const runs = new Map(await Promise.all([...names].map(run)));
  return connections.map((one) => {
    const [sender, receiver] = [runs.get(one.from.name), runs.get(one.to.name)];
    const answer = receiver?.answers.get(targetOf('from', one));
    if (answer === 'reached') return { ...one, state: 'open' };
    // Silence only counts if the sender ran at the same time.
    const overlaps = sender && receiver && Math.abs(sender.endedMs - receiver.endedMs) < scaled(durationMs) / 2;
    const isLost = overlaps && answer === 'silent' && sender.answers.has(targetOf('to', one));
    return { ...one, state: isLost ? 'blocked' : 'unchecked' };
  });
}
