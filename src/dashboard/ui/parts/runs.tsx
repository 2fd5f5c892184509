import { useState } from 'preact/hooks';
import type { RunOutcome, RunReport, RunSummary } from '../../../change/records/run-report.ts';
import { age, count, formatDuration } from '../../../core/terminal/format.ts';
import { useFetch } from './hooks.ts';

/** More are shown on request. */
const SHOWN = 8;

/** What quorate has done to this cluster, the newest first. */
export function Runs({ runs, heardAtMs }: { readonly runs: readonly RunSummary[]; readonly heardAtMs: number }) {
  const [isAll, setAll] = useState(false);
  const sorted = [...runs].sort((a, b) => b.startedMs - a.startedMs);
  return (
    <section aria-labelledby="runs">
      <h2 id="runs">Journal</h2>
      {runs.length === 0 && <p class="note">No command on this host has changed this cluster yet.</p>}
      <ul class="rows">
        {(isAll ? sorted : sorted.slice(0, SHOWN)).map((run) => (
          <Run key={run.id} run={run} nowMs={heardAtMs} />
        ))}
      </ul>
      {!isAll && sorted.length > SHOWN && (
        <button type="button" class="more" onClick={() => setAll(true)}>
          Show all {sorted.length}
        </button>
      )}
    </section>
  );
}

function Run({ run, nowMs }: { readonly run: RunSummary; readonly nowMs: number }) {
  const [isOpen, setOpen] = useState(false);
  const { id, verb, startedMs, durationMs, outcome, steps } = run;
  const isRunning = outcome === 'running';
  const took = `${steps === 0 ? '' : `${count(steps, 'step')}, `}${formatDuration(durationMs)}`;
  return (
    <li>
      <details onToggle={({ currentTarget }) => setOpen(currentTarget.open)}>
        <summary>
          <b>{verb}</b>
          <OutcomeLabel outcome={outcome} />
          <span class="fact">{isRunning ? `for ${age(nowMs - startedMs)}` : took}</span>
          <Timestamp ms={startedMs} />
        </summary>
        {isOpen && <Phases id={id} version={isRunning ? String(nowMs) : outcome} />}
      </details>
    </li>
  );
}

export function OutcomeLabel({ outcome }: { readonly outcome: RunOutcome }) {
  return <span class={`outcome ${outcome}`}>{outcome}</span>;
}

/** In the time zone of the reader. */
export function Timestamp({ ms }: { readonly ms: number }) {
  const date = new Date(ms);
  const text = date.toLocaleString('en-GB', { day: 'numeric', month: 'short', hour: '2-digit', minute: '2-digit' });
  return <time dateTime={date.toISOString()}>{text}</time>;
}

function Phases({ id, version }: { readonly id: string; readonly version: string }) {
  const { data: run, error } = useFetch<RunReport>(`api/runs/${encodeURIComponent(id)}`, version);
  if (run === undefined) return <p class="note">{error ?? 'Reading…'}</p>;
  return (
    <ol class="phases">
      {run.phases.map((phase) => (
        <li key={phase.id}>
          <b>{phase.title}</b> <OutcomeLabel outcome={phase.outcome} />
          <ul>
            {phase.steps.map((step) => (
              <li key={step.id}>
                <span>{step.machine === undefined ? step.title : `${step.machine}: ${step.title}`}</span>
                <span class="fact">
                  {step.durationMs === undefined ? step.outcome : formatDuration(step.durationMs)}
                </span>
                {step.error !== undefined && <p class="bad">{step.error.message}</p>}
              </li>
            ))}
          </ul>
        </li>
      ))}
      {run.error !== undefined && <li class="bad">{`${run.error.message}. ${run.error.hint}`}</li>}
    </ol>
  );
}
