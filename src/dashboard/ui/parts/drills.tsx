import { useEffect, useRef, useState } from 'preact/hooks';
import { count } from '../../../core/terminal/format.ts';
import { FAMILIES } from '../../../drills/scenarios/families.ts';
import type { DrillEntry, DrillRequest, DrillRun, DrillsDocument } from '../../server/records.ts';
import { readErrorMessage } from '../connect.ts';
import { formatSentence } from '../model/verdict.ts';
import { Command } from './command.tsx';
import { useFetch } from './hooks.ts';
import { Timestamp } from './runs.tsx';

/** The catalogue, and earlier drills. `version` changes when a run starts or ends. */
export function Drills({ version }: { readonly version: string }) {
  const { data, error } = useFetch<DrillsDocument>('api/drills', version);
  const [family, setFamily] = useState<string>();
  const [chosen, setChosen] = useState<DrillEntry>();
  if (data === undefined) return <p class="note">{error ?? ''}</p>;
  const families = [...new Set(data.catalogue.map((entry) => entry.family))];
  const current = family ?? families[0];
  const shown = data.catalogue.filter((entry) => entry.family === current);
  return (
    <section aria-labelledby="drills">
      <div class="bar">
        <h2 id="drills">Drills</h2>
        <fieldset class="filter">
          <legend class="sr">Show drills about</legend>
          {families.map((name) => (
            <button key={name} type="button" aria-pressed={current === name} onClick={() => setFamily(name)}>
              {FAMILIES[name]}
            </button>
          ))}
        </fieldset>
      </div>
      <ul class="rows catalogue">
        {shown.map((entry) => (
          <Entry key={entry.name} entry={entry} mayStart={data.mayStart} choose={setChosen} />
        ))}
      </ul>
      <PastRuns runs={data.runs} />
      {chosen !== undefined && <StartDrill entry={chosen} cluster={data.cluster} close={() => setChosen(undefined)} />}
    </section>
  );
}

interface EntryProps {
  readonly entry: DrillEntry;
  readonly mayStart: boolean;
  readonly choose: (entry: DrillEntry) => void;
}

function Entry({ entry, mayStart, choose }: EntryProps) {
  const { name, title, skipped } = entry;
  return (
    <li>
      <div class="entry">
        <b>{title}</b>
        <span class="note">{skipped === undefined ? entry.radius.targets.join('; ') : formatSentence(skipped)}</span>
      </div>
      {skipped === undefined && mayStart && (
        <button type="button" onClick={() => choose(entry)} aria-label={`Start: ${title}`}>
          Start…
        </button>
      )}
      {skipped === undefined && !mayStart && <Command text={`quorate drill run ${name}`} />}
    </li>
  );
}

function PastRuns({ runs }: { readonly runs: readonly DrillRun[] }) {
  if (runs.length === 0) return <p class="note">No drill has run yet.</p>;
  return (
    <>
      <h3>Earlier drills</h3>
      <ul class="rows">
        {runs.map(({ id, startedAt, outcome, verdict, scenarios, hasReport }) => (
          <li key={id}>
            <span class={`outcome ${verdict ?? outcome}`}>{verdict ?? outcome}</span>
            <span class="entry">{scenarios.length > 2 ? `${scenarios.length} scenarios` : scenarios.join(', ')}</span>
            <Timestamp ms={Date.parse(startedAt)} />
            {hasReport && (
              <a href={`api/drills/${encodeURIComponent(id)}/report.html`} target="_blank" rel="noopener">
                Report
              </a>
            )}
          </li>
        ))}
      </ul>
    </>
  );
}

export interface StartDrillProps {
  readonly entry: DrillEntry;
  readonly cluster: string;
  readonly close: () => void;
}

/** Says what may break, and starts the drill once the cluster's name is typed. */
export function StartDrill({ entry: { name, title, radius }, cluster, close }: StartDrillProps) {
  const dialog = useRef<HTMLDialogElement>(null);
  const [confirm, setConfirm] = useState('');
  const [error, setError] = useState<string>();
  useEffect(() => dialog.current?.showModal(), []);
  const start = async (event: Event) => {
    event.preventDefault();
    const problem = await post({ scenario: name, confirm });
    if (problem !== undefined) return setError(problem);
    close();
    // Scroll to the top, where the effects of the drill are shown.
    window.scrollTo({ top: 0 });
  };
  return (
    <dialog ref={dialog} onClose={close} aria-labelledby="drill-title">
      <form onSubmit={start}>
        <h3 id="drill-title">{title}</h3>
        <p>Targets: {radius.targets.join('; ')}.</p>
        <p>{leftWords(radius)}</p>
        <p>The drill passes if:</p>
        <ul>
          {radius.clients.map((text) => (
            <li key={text}>{text}</li>
          ))}
        </ul>
        <label>
          <span>
            Type <b>{cluster}</b> to start
          </span>
          <input
            value={confirm}
            onInput={({ currentTarget }) => setConfirm(currentTarget.value)}
            autocomplete="off"
            spellcheck={false}
          />
        </label>
        {error !== undefined && (
          <p class="bad" role="alert">
            {error}
          </p>
        )}
        <div class="buttons">
          <button type="button" onClick={() => dialog.current?.close()}>
            Cancel
          </button>
          <button type="submit" class="main" disabled={confirm !== cluster}>
            Break it
          </button>
        </div>
      </form>
    </dialog>
  );
}

function leftWords({ toleranceLeft }: DrillEntry['radius']): string {
  if (toleranceLeft < 0) return 'During the drill, etcd loses its quorum.';
  if (toleranceLeft === 0) return 'During the drill, the cluster survives no failure.';
  return `During the drill, the cluster survives ${count(toleranceLeft, 'more failure')}.`;
}

/** Returns why the drill did not start. */
async function post(request: DrillRequest): Promise<string | undefined> {
  try {
    const answer = await fetch('api/drills', {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(request),
    });
    return answer.ok ? undefined : await readErrorMessage(answer);
  } catch {
    return 'the dashboard is unreachable';
  }
}
