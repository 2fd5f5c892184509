// One run, put together from the events in its journal. Pure.
import type { ErrorData, EventData, Outcome, QuorateEvent } from '../../core/events.ts';

/** interrupted: its process is gone, and the journal has no end. */
export type RunOutcome = Outcome | 'running' | 'interrupted';

/** Times are milliseconds since the Unix epoch. */
interface Span {
  readonly title: string;
  readonly startedMs: number;
  /** Absent when it did not end. */
  readonly durationMs?: number;
  readonly outcome: RunOutcome;
}

export interface RunStep extends Span {
  readonly id: string;
  readonly machine?: string;
  readonly error?: ErrorData;
}

export interface RunPhase extends Span {
  readonly id: string;
  /** The steps that started. */
  readonly steps: readonly RunStep[];
}

export interface RunSummary {
  /** The name of its journal without the suffix. */
  readonly id: string;
  readonly verb: string;
  readonly cluster: string;
  readonly startedMs: number;
  /** Until the run's end, or its last event. */
  readonly durationMs: number;
  readonly outcome: RunOutcome;
  /** How many steps succeeded. */
  readonly steps: number;
  /** The journal. */
  readonly path: string;
}

export interface RunReport extends RunSummary {
  readonly phases: readonly RunPhase[];
  readonly error?: ErrorData;
  /** Lines of the journal that could not be read. */
  readonly damagedLines: number;
}

export interface RunJournal {
  readonly id: string;
  readonly path: string;
  readonly events: readonly QuorateEvent[];
  readonly damagedLines: number;
}

type Of<C extends QuorateEvent['code']> = Extract<QuorateEvent, { code: C }>;

export function findRunStart({ events }: RunJournal): Of<'run.started'> | undefined {
  return eventsOf(events, 'run.started')[0];
}

/** `isRunning`: the run's process is alive. Returns undefined for a journal without a run. */
export function runReport(journal: RunJournal, isRunning: boolean): RunReport | undefined {
  const { id, path, events, damagedLines } = journal;
  const start = findRunStart(journal);
  if (start === undefined) return undefined;
  const end = eventsOf(events, 'run.finished')[0];
  const open: RunOutcome = isRunning && end === undefined ? 'running' : 'interrupted';
  const phases = phasesOf(events, open);
  const error = end?.data.error;
  return {
    id,
    verb: start.data.verb,
    cluster: start.data.cluster,
    startedMs: start.t,
    durationMs: end?.data.durationMs ?? (events.at(-1)?.t ?? start.t) - start.t,
    outcome: end?.data.outcome ?? open,
    steps: phases.flatMap(({ steps }) => steps).filter(({ outcome }) => outcome === 'ok').length,
    path,
    phases,
    error,
    damagedLines,
  };
}

export function runSummary({ phases: _, error: __, damagedLines: ___, ...summary }: RunReport): RunSummary {
  return summary;
}

function phasesOf(events: readonly QuorateEvent[], open: RunOutcome): RunPhase[] {
  const ends = new Map(eventsOf(events, 'phase.finished').map(({ data }) => [data.phase, data]));
  return eventsOf(events, 'phase.started').map(({ t, data }) => ({
    id: data.phase,
    title: data.title,
    startedMs: t,
    ...endOf(ends.get(data.phase), open),
    steps: stepsOf(events, data.phase, open),
  }));
}

function stepsOf(events: readonly QuorateEvent[], phase: string, open: RunOutcome): RunStep[] {
  const ends = new Map(eventsOf(events, 'step.finished').map(({ data }) => [`${data.phase} ${data.step}`, data]));
  return eventsOf(events, 'step.started')
    .filter(({ data }) => data.phase === phase)
    .map(({ t, data: { step, machine, title } }) => {
      const end = ends.get(`${phase} ${step}`);
      return {
        id: step,
        machine,
        title,
        startedMs: t,
        ...endOf(end, open),
        ...(end?.error === undefined ? {} : { error: end.error }),
      };
    });
}

function endOf(
  end: Pick<EventData['phase.finished'], 'outcome' | 'durationMs'> | undefined,
  open: RunOutcome,
): { outcome: RunOutcome; durationMs?: number } {
  return end === undefined ? { outcome: open } : { outcome: end.outcome, durationMs: end.durationMs };
}

function eventsOf<C extends QuorateEvent['code']>(events: readonly QuorateEvent[], code: C): Of<C>[] {
  return events.filter((event): event is Of<C> => event.code === code);
}
