import { age } from '../../../core/terminal/format.ts';
import type { Alert, ClusterState } from '../../monitor/picture.ts';
import { formatSentence } from '../model/verdict.ts';
import { Command } from './command.tsx';

/** Alerts, failed health conditions, notes, and situations except the first, which is at the top of the page. */
export function ProblemsSection({ picture }: { readonly picture: ClusterState }) {
  const { situations, alerts = [], status, takenAtMs } = picture;
  const others = situations.slice(1);
  if (others.length + alerts.length + status.warnings.length + status.notes.length === 0) return null;
  return (
    <section aria-labelledby="attention">
      <h2 id="attention">Needs attention</h2>
      <ul class="issues">
        {others.map(({ id, title, does, command }) => (
          <li key={`${id} ${command}`}>
            <b>{formatSentence(title)}</b>
            <p>
              <Command text={command} /> {formatSentence(does)}
            </p>
          </li>
        ))}
        {alerts.map((alert) => (
          <AlertItem key={`${alert.name} ${alert.summary}`} alert={alert} now={takenAtMs} />
        ))}
        {status.warnings.map(({ id, title, detail }) => (
          <li key={id}>
            <span>
              <span class="sr">failed: </span>
              <span class="not">{title}</span>
            </span>
            <p>{detail}</p>
          </li>
        ))}
        {status.notes.map(({ id, text, fix, fixKind, more }) => (
          <li key={text}>
            <b>{id === 'next-boot' ? text : formatSentence(text)}</b>
            {fix !== undefined && (
              <p>
                {fixKind === 'inspect' ? 'Inspect' : 'Fix'}: <code>{fix}</code>
              </p>
            )}
            <p>More: {more}</p>
          </li>
        ))}
      </ul>
    </section>
  );
}

function AlertItem({ alert, now }: { readonly alert: Alert; readonly now: number }) {
  const { name, severity, state, summary, activeAtMs, runbookUrl } = alert;
  return (
    <li>
      <b>
        {name} <span class={`tag ${state}`}>{`${severity}, ${state} for ${age(now - activeAtMs)}`}</span>
      </b>
      <p>
        {formatSentence(summary)}{' '}
        {runbookUrl?.startsWith('https://') && (
          <a href={runbookUrl} target="_blank" rel="noopener noreferrer">
            What to do
          </a>
        )}
      </p>
    </li>
  );
}
