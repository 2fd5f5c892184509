// Quotes each broken component's last error. Pure.

import type { Situation } from '../../cluster/findings/finding.ts';
import { machineOf } from '../../cluster/findings/where.ts';
import type { Observation } from '../../cluster/observed.ts';
import { escapeControlCharacters } from '../../core/terminal/escape.ts';
import type { LogSource } from '../../machines/last-error.ts';
import { lastErrorAbout, lastErrorOfPod, lastErrorOfUnit, shortenError } from '../../machines/last-error.ts';
import type { MachineFacts } from '../../node/facts/facts.ts';
import type { ClusterSpec } from '../../spec/types.ts';
import type { LogPart, Logs } from '../gathered.ts';
import { withKnownError } from './known-errors.ts';

export function withLastErrors(
  spec: ClusterSpec,
  observed: Observation,
  situations: readonly Situation[],
  logs: Logs,
): readonly Situation[] {
  return situations.map((situation) => {
    const [machine, { log }] = [machineOf(situation) ?? '', situation];
    const facts = observed.machines[machine]?.facts;
    const read = (part: LogPart) => (log ? logs.read(machine, log, part) : '');
    const lastError = log && facts && quote(log, facts, observed.takenAtMs, read);
    const found = quotesApi(situation) ? situation.found.map(logs.mask) : situation.found;
    return withKnownError(spec, observed, { ...situation, found, ...(lastError && { lastError }) }, read('journal'));
  });
}

/** Their evidence has messages of events and pods. */
export const quotesApi = ({ id }: Situation): boolean => id === 'addon-broken' || id === 'node-broken';

function quote(
  log: LogSource,
  { units }: MachineFacts,
  nowMs: number,
  read: (part: LogPart) => string,
): Situation['lastError'] {
  if ('unit' in log) {
    const hasExited = !units[log.unit]?.active || units[log.unit]?.crashes !== undefined;
    return quoted(log.unit.replace(/\.service$/, ''), lastErrorOfUnit(read('journal'), hasExited));
  }
  return (
    quoted('kubelet', lastErrorAbout(read('journal'), log.pod)) ?? quoted(log.pod, lastErrorOfPod(read('pod'), nowMs))
  );
}

function quoted(component: string, text: string | undefined): Situation['lastError'] {
  return text === undefined ? undefined : { component, text: escapeControlCharacters(shortenError(text, 600)) };
}
