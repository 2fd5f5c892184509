// Applications against failures, with a filter.
import type { JSX } from 'preact';
import type { Application, Failure } from '../findings.ts';
import { rowOf } from './application-words.ts';
import { scenarioId } from './picture.tsx';
import { type Assessment, isLoss, isReached, outcomeOf, type Shown, toneOf } from './words.ts';

/** More columns would not fit a screen. The failures that harm most get one. */
const MAX_COLUMNS = 24;

/** The page's only script. Its hash is in the Content-Security-Policy. */
export const FILTER_SCRIPT = `
const form = document.getElementById('filter');
const apply = () => {
  const words = form.elements.words.value.toLowerCase().split(' ');
  const rows = [...document.querySelectorAll('.matrix tbody tr')];
  for (const row of rows) {
    const isWanted = !form.elements.harmed.checked || !row.querySelector('.outcome.ok');
    const text = [row.textContent, row.dataset.failures].join(' ').toLowerCase();
    row.hidden = !isWanted || !words.every((word) => text.includes(word));
  }
  form.elements.count.value = rows.filter((row) => !row.hidden).length + ' of ' + rows.length;
};
if (form) {
  form.hidden = false;
  form.oninput = apply;
  form.onsubmit = (event) => event.preventDefault();
  apply();
}
`;

const KINDS: Readonly<Record<Application['kind'], string>> = {
  host: 'host name',
  route: 'route',
  service: 'exposed Service',
  workload: 'host port or tunnel',
  cluster: 'cluster',
  internal: 'internal',
  controller: 'controller',
  monitoring: 'monitoring',
};

const LEGEND = {
  failed: 'stays down',
  warning: 'stops and returns',
  unknown: 'has an unknown outcome',
  accepted: 'stops, which is accepted',
} as const;

const labelOf = ({ kind, name }: Failure): string => (kind === 'zone' ? `zone ${name}` : name);

function columnsOf({ applications }: Assessment): { shown: string[]; hidden: number } {
  const harm = new Map<string, number>();
  for (const one of applications)
    for (const label of one.failures.map(labelOf)) harm.set(label, (harm.get(label) ?? 0) + (isReached(one) ? 100 : 1));
  const shown = [...harm]
    .sort((a, b) => b[1] - a[1])
    .slice(0, MAX_COLUMNS)
    .map(([label]) => label);
  const zonesLast = (a: string, b: string) =>
    Number(a.startsWith('zone ')) - Number(b.startsWith('zone ')) || a.localeCompare(b, 'en', { numeric: true });
  return { shown: shown.sort(zonesLast), hidden: harm.size - shown.length };
}

export function Matrix({ report, scenarios }: { report: Assessment; scenarios: readonly Shown[] }): JSX.Element {
  const { shown, hidden } = columnsOf(report);
  const links = new Map(
    scenarios.flatMap((each, index) =>
      [...(isLoss(each) ? each.names : []), ...(each.zones ?? []).map((zone) => `zone ${zone}`)].map(
        (label) => [label, `#${scenarioId(index)}`] as const,
      ),
    ),
  );
  const ordered = [...report.applications.filter(isReached), ...report.applications.filter((one) => !isReached(one))];
  return (
    <>
      <form id="filter" class="bar" hidden>
        <input name="words" type="search" size={26} placeholder="Name, cause, node or zone" aria-label="Filter" />
        <label>
          <input name="harmed" type="checkbox" /> only what stops
        </label>
        <output name="count" class="note" />
      </form>
      <div class="scroll">
        <table class="matrix">
          <thead>
            <tr>
              <th scope="col">Application</th>
              <th scope="col">Weakest link</th>
              {shown.map((label) => (
                <th key={label} scope="col" class="cell">
                  <a href={links.get(label)} title={label}>
                    {label}
                  </a>
                </th>
              ))}
            </tr>
          </thead>
          <tbody>
            {ordered.map((one) => (
              <Row key={`${one.kind} ${one.name}`} application={one} columns={shown} />
            ))}
          </tbody>
        </table>
      </div>
      {shown.length > 0 && (
        <p class="note key">
          <span>If that node or zone fails, the application:</span>
          {Object.entries(LEGEND).map(([tone, text]) => (
            <span key={tone} class={`sign ${tone}`}>
              {text}
            </span>
          ))}
          <span>An empty cell: it keeps serving.</span>
        </p>
      )}
      {hidden > 0 && <p class="note">{hidden} more failures stop something. They are listed below.</p>}
    </>
  );
}

function Row({ application, columns }: { application: Application; columns: readonly string[] }): JSX.Element {
  const { tone, name, outcome, reason } = rowOf(application);
  const outcomes = new Map(application.failures.map((failure) => [labelOf(failure), failure.outcome]));
  return (
    <tr data-failures={[...outcomes.keys()].join(' ')}>
      <th scope="row">
        {name} <span class="note">{KINDS[application.kind]}</span>
      </th>
      <td>
        <b class={`outcome sign ${tone}`}>{outcome}</b> {reason}
      </td>
      {columns.map((label) => {
        const own = outcomes.get(label);
        const cell = own && `cell sign ${application.accepted === undefined ? toneOf({ outcome: own }) : 'accepted'}`;
        return <td key={label} class={cell ?? 'cell'} title={own && `${label}: ${outcomeOf({ outcome: own })}`} />;
      })}
    </tr>
  );
}
