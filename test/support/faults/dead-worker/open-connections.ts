// Three psql sessions that keep their connection to the primary, and have no timeout for queries.
import type { Admin } from '../../clients/admin.ts';
import { postgresImages } from '../../upstream/postgres-images.ts';
import { until } from '../../wait.ts';
import { NAMESPACE } from './applications.ts';

const NAME = 'open-connections';

/** Milliseconds since the Unix epoch. Absent: the client still hangs. */
interface Endings {
  /** When the connection failed. */
  readonly busy?: number;
  readonly waiting?: number;
  /** The first write of a client that reconnects only after an error. */
  readonly pooled?: number;
}

// Each line of output is a kind and a time in seconds. \\watch repeats a query until it fails.
const SCRIPT = `session() { printf '%s\\n' "$1" | psql "$URI" -qAt -v ON_ERROR_STOP=1 2>/dev/null; }
{ session 'select where false \\watch 0.2' >/dev/null; echo "busy $EPOCHREALTIME"; } &
{ session 'select pg_sleep(3600)'; echo "waiting $EPOCHREALTIME"; } &
session 'create table if not exists pooled (at timestamptz)'
while sleep 0.5; do
  session "insert into pooled values (now()) returning 'pooled ' || extract(epoch from at) \\watch 0.5"
done`;

/** Needs the image on the node, where startClients puts it. `end` reports what happened after a time. */
export async function openConnections(admin: Admin, nodeName = 'cp3'): Promise<{ end(ms: number): Promise<Endings> }> {
  const image = (await postgresImages()).postgres.reference;
  const env = [
    { name: 'URI', valueFrom: { secretKeyRef: { name: 'db-app', key: 'uri' } } },
    // As long as the client that reconnects each time gives an attempt.
    { name: 'PGCONNECT_TIMEOUT', value: '3' },
  ];
  const containers = [{ name: 'psql', image, imagePullPolicy: 'Never', env, command: ['bash', '-c', SCRIPT] }];
  const spec = { nodeName, containers, tolerations: [{ operator: 'Exists' }], terminationGracePeriodSeconds: 1 };
  await admin.apply({ apiVersion: 'v1', kind: 'Pod', metadata: { name: NAME, namespace: NAMESPACE }, spec });
  const after = async (ms: number): Promise<Endings> => {
    const lines = (await admin.kubectl('-n', NAMESPACE, 'logs', NAME)).split('\n').map((line) => line.split(' '));
    const first = (kind: keyof Endings) =>
      lines.map(([name, seconds]) => (name === kind ? Number(seconds) * 1000 : 0)).find((time) => time > ms);
    return { busy: first('busy'), waiting: first('waiting'), pooled: first('pooled') };
  };
  await until('the pooled client writes', async () => (await after(0)).pooled, { everyMs: 1000 });
  const { busy, waiting } = await after(0);
  if (busy ?? waiting) throw new Error('a session has ended before the fault');
  return {
    end: async (ms) => {
      const endings = await after(ms);
      await admin.kubectl('-n', NAMESPACE, 'delete', 'pod', NAME);
      return endings;
    },
  };
}
