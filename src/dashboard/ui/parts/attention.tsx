import { age } from '../../../core/terminal/format.ts';
import type { Alert, ClusterState } from '../../monitor/picture.ts';
import { formatSentence, gravestFault } from '../model/verdict.ts';
import { Command } from './command.tsx';

/** Alerts, failed health conditions, notes, and situations except the first, which is at the top of the page. */
export function ProblemsSection({ picture }: { readonly picture: ClusterState }) {
  const { situations, alerts = [], status, takenAtMs } = picture;
  const others = situations.filter((one) => one !== gravestFault(picture));
  const { warnings, undecided = [] } = status;
  const reminders = remindersOf(picture);
  if ([others, alerts, warnings, undecided, status.notes, reminders].every(({ length }) => length === 0)) return null;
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
        {undecided.map(({ id, title, detail }) => (
          <li key={id}>
            <b>Unknown: {title}</b>
            <p>{detail}</p>
          </li>
        ))}
        {reminders.map(([text, command]) => (
          <li key={command}>
            <b>{text}</b>
            <p>
              Fix: <code>{command}</code>
            </p>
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

/** What `quorate status` shows outside its notes. */
function remindersOf({ assessment, backupKey, status }: ClusterState): readonly (readonly [string, string])[] {
  const crowded = status.run?.state === 'running' ? undefined : assessment?.crowded;
  const key = 'A restore after the loss of all machines and this host needs the backup key, and only this host has it.';
  return [
    ...(crowded ? [[`Crowded on one node or zone: ${crowded.join(', ')}.`, 'quorate up --rebalance'] as const] : []),
    ...(backupKey ? [[key, backupKey.export] as const] : []),
  ];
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
