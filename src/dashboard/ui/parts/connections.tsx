import { type BlockedConnection, totalBlocked, whyBlocked } from '../../../cluster/cilium/hubble/blocked-text.ts';
import { age, count } from '../../../core/terminal/format.ts';
import type { Connections } from '../../monitor/connections.ts';
import { formatSentence } from '../model/verdict.ts';
import { Command } from './command.tsx';
import { usePolled } from './hooks.ts';

const EVERY_MS = 5_000;

/** Renders nothing for clusters that record no connections. */
export function BlockedConnections() {
  const [ref, { data, error }] = usePolled<Connections>('api/connections', EVERY_MS);
  return (
    <div ref={ref}>
      {data && (
        <section aria-labelledby="blocked">
          <h2 id="blocked">Blocked connections, last 10 minutes</h2>
          <Problems connections={data} error={error} />
          {data.blocked.length === 0 ? (
            <p class="note">{data.isReady ? 'None.' : 'Querying the nodes…'}</p>
          ) : (
            <ul class="blocked">
              {data.blocked.map((row) => (
                <Row key={`${row.from} ${row.to} ${row.port} ${whyBlocked(row)}`} row={row} />
              ))}
            </ul>
          )}
          {data.others > 0 && <p class="note">And {count(data.others, 'more connection')}.</p>}
          <p class="note live">
            <Command text="quorate hubble observe --follow" /> Shows all connections, live.
          </p>
        </section>
      )}
    </div>
  );
}

interface ProblemsProps {
  readonly connections: Connections;
  readonly error: string | undefined;
}

function Problems({ connections: { problem, silent }, error }: ProblemsProps) {
  const broken = error ?? problem;
  return (
    <>
      {broken !== undefined && <p class="note bad">{formatSentence(broken)}</p>}
      {silent.map(({ node, reason }) => (
        <p key={node} class="note bad">
          The connections of {node} are missing: {reason}
        </p>
      ))}
    </>
  );
}

function Row({ row }: { readonly row: BlockedConnection }) {
  const { from, to, port, nodes, perMinute, lastMs } = row;
  return (
    <li>
      <p class="ends">
        <b>{from}</b> <span class="sr">to</span>
        <span class="to" aria-hidden="true">
          →
        </span>{' '}
        <b>{to}</b> <span class="port">{port}</span>
      </p>
      <p class="why">
        {formatSentence(whyBlocked(row))} <span class="where">Seen on {nodes.join(', ')}.</span>
      </p>
      <Minutes perMinute={perMinute} />
      <p class="often">
        <b>{totalBlocked(row)}</b> {totalBlocked(row) === 1 ? 'packet' : 'packets'}, {age(Date.now() - lastMs)} ago
      </p>
    </li>
  );
}

const WIDTH = 6;
const HEIGHT = 22;

/** A bar for each minute. */
function Minutes({ perMinute }: Pick<BlockedConnection, 'perMinute'>) {
  const most = Math.max(1, ...perMinute);
  return (
    <svg class="minutes" width={perMinute.length * (WIDTH + 2)} height={HEIGHT} aria-hidden="true">
      <title>{`Packets per minute: ${perMinute.join(', ')}`}</title>
      {perMinute.map((packets, index) => {
        const height = packets === 0 ? 1 : Math.max(3, (packets / most) * HEIGHT);
        return (
          <rect
            key={index}
            class={packets === 0 ? 'none' : undefined}
            x={index * (WIDTH + 2)}
            y={HEIGHT - height}
            width={WIDTH}
            height={height}
          />
        );
      })}
    </svg>
  );
}
