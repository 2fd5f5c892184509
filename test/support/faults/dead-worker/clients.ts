// Clients that start attempts at a fixed rate and never retry: four in a pod, and one outside the cluster.
import { get } from 'node:http';
import type { Admin } from '../../clients/admin.ts';
import { query } from '../../clients/postgres.ts';
import { postgresImages } from '../../upstream/postgres-images.ts';
import { until } from '../../wait.ts';
import { NAMESPACE } from './applications.ts';

export const KINDS = ['connect', 'forbidden', 'lookup', 'write', 'gateway'] as const;

/** Times are milliseconds since the Unix epoch: local machines share this host's clock. */
export interface Attempt {
  readonly kind: (typeof KINDS)[number];
  readonly startMs: number;
  readonly endMs: number;
  readonly isOk: boolean;
}

export interface Clients {
  attempts(): Promise<readonly Attempt[]>;
  /** Waits for an acknowledged write that started after this time. */
  firstWriteAfter(ms: number): Promise<Attempt>;
  /** Acknowledged rows that the primary lacks. */
  lostRows(): Promise<readonly Attempt[]>;
  stop(): Promise<void>;
}

// glibc's resolver keeps its defaults: two attempts of 5 s.
const SCRIPT = `connect() { timeout 5 bash -c ': </dev/tcp/$WEB_SERVICE_HOST/80'; }
forbidden() { timeout 5 bash -c ': </dev/tcp/$FORBIDDEN_SERVICE_HOST/80'; }
lookup() { getent ahostsv4 web; }
write() { timeout 3 psql "$URI" -qc "insert into writes values ($1)"; }
attempt() { start=\${EPOCHREALTIME/./}; start=\${start%???}; $1 $start >/dev/null 2>&1; echo "$1 $? $start $EPOCHREALTIME"; }
every() { while sleep $1; do attempt $2 & done; }
until psql "$URI" -qc 'create table if not exists writes (ms bigint)' 2>/dev/null; do sleep 1; done
every 0.1 connect & every 0.5 forbidden & every 0.5 lookup & every 0.5 write`;

/** The pod runs on a control plane, so that it outlasts every worker. Returns when each client has succeeded. */
export async function startClients(admin: Admin, nodeName = 'cp3'): Promise<Clients> {
  const { reference: image, archive } = (await postgresImages()).postgres;
  await admin.importImage(nodeName, archive);
  const env = [{ name: 'URI', valueFrom: { secretKeyRef: { name: 'db-app', key: 'uri' } } }];
  const containers = [{ name: 'clients', image, imagePullPolicy: 'Never', env, command: ['bash', '-c', SCRIPT] }];
  const spec = { nodeName, containers, tolerations: [{ operator: 'Exists' }], terminationGracePeriodSeconds: 1 };
  await admin.apply({ apiVersion: 'v1', kind: 'Pod', metadata: { name: 'clients', namespace: NAMESPACE }, spec });
  const host = await admin.kubectl('-n', 'traefik', 'get', 'service/traefik', '-o', 'jsonpath={..ingress[0].ip}');
  const outside: Attempt[] = [];
  const timer = setInterval(async () => outside.push(await request(host)), 100).unref();
  const attempts = async () => [...outside, ...parse(await admin.kubectl('-n', NAMESPACE, 'logs', 'clients'))];
  const work = (all: readonly Attempt[]) => KINDS.every((kind) => all.some((one) => one.kind === kind && one.isOk));
  await until('all clients succeed', async () => work(await attempts()), { everyMs: 2000 });
  return {
    attempts,
    firstWriteAfter: (ms) => {
      const first = async () =>
        (await attempts()).find(({ kind, isOk, startMs }) => kind === 'write' && isOk && startMs > ms);
      return until('the database takes writes', first, { everyMs: 5000 });
    },
    lostRows: async () => {
      const acknowledged = (await attempts()).filter(({ kind, isOk }) => kind === 'write' && isOk);
      const rows = new Set((await query(admin, NAMESPACE, 'select ms from writes')).map(Number));
      return acknowledged.filter(({ startMs }) => !rows.has(startMs));
    },
    stop: async () => {
      clearInterval(timer);
      await admin.kubectl('-n', NAMESPACE, 'delete', 'pod', 'clients');
    },
  };
}

function parse(log: string): readonly Attempt[] {
  return log.split('\n').flatMap((line) => {
    const [name, exitCode, start, end] = line.split(' ');
    const kind = KINDS.find((one) => one === name);
    return kind ? { kind, isOk: exitCode === '0', startMs: Number(start), endMs: Number(end) * 1000 } : [];
  });
}

function request(host: string): Promise<Attempt> {
  const startMs = Date.now();
  return new Promise((resolve) => {
    const end = (isOk: boolean) => resolve({ kind: 'gateway', startMs, endMs: Date.now(), isOk });
    const options = { host, path: '/hostname', agent: false, signal: AbortSignal.timeout(5000) };
    get(options, (response) => end(response.resume().statusCode === 200)).on('error', () => end(false));
  });
}
