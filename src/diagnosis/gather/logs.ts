// Reads the logs that findings point to. They pass through the same redaction as those of a support bundle.

import { isDeepStrictEqual } from 'node:util';
import type { Situation } from '../../cluster/findings/finding.ts';
import { machineOf } from '../../cluster/findings/where.ts';
import { apiOf } from '../../cluster/kube/client.ts';
import { connectKube } from '../../cluster/kube/connect.ts';
import type { Observation } from '../../cluster/observed.ts';
import { mapLimit } from '../../core/concurrency.ts';
import type { Context } from '../../core/context.ts';
import { isPresent } from '../../core/reading.ts';
import { masked } from '../../core/secrets/secret-patterns.ts';
import type { Fleet } from '../../machines/fleet.ts';
import { type LogSource, unitLogArguments } from '../../machines/last-error.ts';
import { podLogArguments } from '../../machines/log.ts';
import { Collection } from '../../support/collection.ts';
import { API_SECRETS, learnFromApi } from '../../support/from-api.ts';
import { learnFromHost } from '../../support/from-host.ts';
import { hostFileModes, learnFromMachine } from '../../support/from-machine.ts';
import { quotesApi } from '../advice/last-errors.ts';
import type { Logs } from '../gathered.ts';

/** A component that rejects a flag prints several hundred lines of usage. */
const LINES = 1_000;
const MACHINES_AT_ONCE = 8;

/** A log that cannot be read is a warning. Throws only ABORTED. */
export async function readLogs(
  ctx: Context,
  fleet: Fleet,
  observed: Observation,
  situations: readonly Situation[],
): Promise<Logs> {
  const logs = situations.flatMap((situation, index) => {
    const [machine, { log }] = [machineOf(situation) ?? '', situation];
    const facts = observed.machines[machine]?.facts;
    return log && facts ? { index, machine, log, facts } : [];
  });
  if (logs.length === 0 && !situations.some(quotesApi)) return { read: () => '', mask: (text) => text };
  const collection = new Collection(ctx);
  await learnFromHost(collection, fleet.spec);
  await mapLimit(logs, MACHINES_AT_ONCE, ({ index, machine, log, facts }) =>
    collection.attempt(`the logs of ${machine}`, async () => {
      const remote = fleet.machine(machine);
      await learnFromMachine(ctx, collection, remote, facts.layout, '', hostFileModes(facts));
      for (const [name, argv] of Object.entries(commandsFor(log)))
        collection.add(`${index}/${name}.log`, (await remote.exec(ctx, argv, { timeoutMs: 30_000 })).stdout);
    }),
  );
  const kube = isPresent(observed.kube) && (await collection.attempt(API_SECRETS, () => connectKube(ctx, fleet)));
  if (kube)
    await learnFromApi(
      collection,
      apiOf(ctx, () => kube),
    );
  const { files, unread } = collection.clean();
  for (const { what, why } of unread) ctx.emit('warning', { text: `cannot read ${what}: ${why}` });
  return {
    read: (machine, log, part) => {
      const own = logs.find((one) => one.machine === machine && isDeepStrictEqual(one.log, log));
      return files.get(`${own?.index}/${part}.log`) ?? '';
    },
    mask: (text) => masked(text, collection.secrets.find(text)),
  };
}

function commandsFor(log: LogSource): Readonly<Record<string, readonly string[]>> {
  if ('unit' in log) return { journal: unitLogArguments(log.unit, LINES) };
  return {
    pod: podLogArguments(log.pod, { lines: LINES, follow: false }),
    // The kubelet repeats an error that still holds.
    journal: [...unitLogArguments('kubelet.service', LINES), '--since=-150s'],
  };
}
