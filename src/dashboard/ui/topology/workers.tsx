import { useMemo, useState } from 'preact/hooks';
import { count } from '../../../core/terminal/format.ts';
import type { Worker, WorkerState } from '../model/machines.ts';
import { memo } from '../parts/hooks.ts';

/** Above this count, workers are drawn as small squares without names. */
const NAMED = 48;
/** Names listed below the squares. */
const LISTED = 40;

const FILTERS: readonly (readonly [WorkerState | 'all', string])[] = [
  ['all', 'All'],
  ['ready', 'Ready'],
  ['cordoned', 'Cordoned'],
  ['down', 'Not ready'],
];

export function Workers({ workers }: { readonly workers: readonly Worker[] }) {
  const [text, setText] = useState('');
  const [state, setState] = useState<WorkerState | 'all'>('all');
  const isDense = workers.length > NAMED;
  const isChosen = (worker: Worker) =>
    (state === 'all' || worker.state === state || (state === 'down' && worker.state === 'unknown')) &&
    (text === '' || worker.name.includes(text) || worker.zone === text);
  const chosen = workers.filter(isChosen);
  const isFiltered = text !== '' || state !== 'all';
  const listed = isFiltered ? chosen : workers.filter((worker) => worker.state !== 'ready');
  return (
    <div class="workers">
      <div class="bar">
        <h3>Workers</h3>
        <Tally workers={workers} />
        {workers.length > 12 && <Filter text={text} setText={setText} state={state} setState={setState} />}
      </div>
      {isDense ? (
        <>
          <Field workers={workers} isChosen={isFiltered ? isChosen : undefined} />
          <Tiles workers={listed.slice(0, LISTED)} />
          {listed.length > LISTED && <p class="note">and {count(listed.length - LISTED, 'other')}</p>}
        </>
      ) : (
        <Tiles workers={chosen} />
      )}
      {isFiltered && chosen.length === 0 && <p class="note">No worker matches.</p>}
    </div>
  );
}

function Tally({ workers }: { readonly workers: readonly Worker[] }) {
  return <p class="note">{tallyWords(workers)}</p>;
}

function tallyWords(workers: readonly Worker[]): string {
  if (workers.length === 0) return 'none: pods run on the control planes';
  if (workers.every(({ state }) => state === 'unknown'))
    return `${workers.length}; their state is unknown without the API`;
  const ready = workers.filter(({ state }) => state === 'ready' || state === 'cordoned');
  return `${ready.length} of ${workers.length} ready`;
}

interface FilterProps {
  readonly text: string;
  readonly setText: (text: string) => void;
  readonly state: WorkerState | 'all';
  readonly setState: (state: WorkerState | 'all') => void;
}

function Filter({ text, setText, state, setState }: FilterProps) {
  return (
    <search class="filter">
      <fieldset>
        <legend class="sr">Filter workers by state</legend>
        {FILTERS.map(([value, label]) => (
          <button key={value} type="button" aria-pressed={state === value} onClick={() => setState(value)}>
            {label}
          </button>
        ))}
      </fieldset>
      <input
        type="search"
        aria-label="Name or zone"
        placeholder="Name or zone"
        value={text}
        onInput={(event) => setText(event.currentTarget.value.trim())}
      />
    </search>
  );
}

function Tiles({ workers }: { readonly workers: readonly Worker[] }) {
  return (
    <ul class="tiles">
      {workers.map((worker) => (
        <Tile key={worker.name} {...worker} />
      ))}
    </ul>
  );
}

const Tile = memo(({ name, zone, state, word }: Worker) => (
  <li class={`tile ${state}`} title={`${name}: ${word}`}>
    <b dir="auto">{name}</b>
    <span>{word !== 'Ready' ? word : zone === '' ? '' : `zone ${zone}`}</span>
  </li>
));

interface FieldProps {
  readonly workers: readonly Worker[];
  readonly isChosen: ((worker: Worker) => boolean) | undefined;
}

/** Hidden from screen readers, which have the list below. */
function Field({ workers, isChosen }: FieldProps) {
  // Compares all squares at once, because there may be hundreds.
  const shown = workers
    .map((worker) => `${worker.name} ${worker.state} ${worker.word} ${isChosen?.(worker)}`)
    .join('\n');
  return useMemo(
    () => (
      <div class="field" aria-hidden="true">
        {workers.map((worker) => (
          <Square
            key={worker.name}
            name={worker.name}
            state={worker.state}
            word={worker.word}
            isFaint={isChosen?.(worker) === false}
          />
        ))}
      </div>
    ),
    [shown],
  );
}

const Square = memo(
  ({ name, state, word, isFaint }: Pick<Worker, 'name' | 'state' | 'word'> & { readonly isFaint: boolean }) => (
    <i class={isFaint ? `${state} faint` : state} title={`${name}: ${word}`} />
  ),
);
