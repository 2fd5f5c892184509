// The dashboard's routes. All are read-only except the route that starts drills, if that is allowed.
import { type Context, Hono } from 'hono';
import { compress } from 'hono/compress';
import type { StatusCode } from 'hono/utils/http-status';
import { QuorateError, toQuorateError } from '../../core/errors.ts';
import type { Connections } from '../monitor/connections.ts';
import type { ClusterStateSource } from '../monitor/source.ts';
import {
  type AccessKeys,
  REPORT_CSP,
  requireKnownHost,
  requireSameOrigin,
  requireSession,
  secureHeaders,
} from './access.ts';
import { type Asset, negotiateEncoding } from './assets.ts';
import { streamUpdates } from './event-stream.ts';
import type { DrillRequest, DrillsDocument, RecordStore } from './records.ts';

export interface DashboardDependencies {
  readonly cluster: string;
  readonly source: ClusterStateSource;
  readonly records: RecordStore;
  /** Absent for clusters that record no connections. */
  readonly connections?: { latest(): Connections | null };
  readonly assets: ReadonlyMap<string, Asset>;
  readonly keys: AccessKeys;
  /** Different for each dashboard on this host: its port. */
  readonly instance: string;
}

const COMPRESSED = ['/api/picture', '/api/series', '/api/connections', '/api/runs', '/api/runs/*', '/api/drills'];

export function dashboardApp(parts: DashboardDependencies): Hono {
  const { source, records, connections, assets, keys, instance } = parts;
  const app = new Hono();
  app.use(secureHeaders, requireKnownHost, requireSession(keys, instance), requireSameOrigin);
  // Not the event stream: compression would delay it.
  for (const path of COMPRESSED) app.use(path, compress());
  app.get('/', (c) => sendAsset(c, assets.get('index.html')));
  app.get('/api/picture', (c) => c.json(source.current()));
  app.get('/api/series', (c) => c.json(source.series()));
  app.get('/api/connections', (c) => c.json(connections?.latest() ?? null));
  app.get('/api/events', (c) => streamUpdates(c, source));
  app.get('/api/runs', async (c) => c.json(await records.runs()));
  app.get('/api/runs/:id', async (c) => c.json(await records.run(c.req.param('id'))));
  addDrills(app, parts);
  app.get('/:name', (c) => sendAsset(c, assets.get(c.req.param('name'))));
  app.notFound((c) => c.text('Not found.\n', 404));
  app.onError((thrown, c) => sendError(c, thrown));
  return app;
}

function addDrills(app: Hono, { cluster, records }: DashboardDependencies): void {
  const { startDrill } = records;
  app.get('/api/drills', async (c) => {
    const document: DrillsDocument = { cluster, ...(await records.drills()), mayStart: startDrill !== undefined };
    return c.json(document);
  });
  app.get('/api/drills/:run/report.html', async (c) =>
    c.html(await records.drillReport(c.req.param('run')), 200, { 'content-security-policy': REPORT_CSP }),
  );
  app.post('/api/drills', async (c) => {
    if (startDrill === undefined) return c.text('This dashboard is read-only. Start it with --allow-drills.\n', 403);
    const { scenario, confirm } = await readRequest(c);
    if (confirm !== cluster)
      throw new QuorateError('CONFIRMATION_NEEDED', `"${confirm}" does not match the cluster name`);
    await startDrill(scenario);
    return c.json({ scenario }, 202);
  });
}

async function readRequest(c: Context): Promise<DrillRequest> {
  const body = (await c.req.json().catch(() => undefined)) as Partial<DrillRequest> | null | undefined;
  if (typeof body?.scenario === 'string' && typeof body.confirm === 'string') return body as DrillRequest;
  throw new QuorateError('USAGE', 'invalid request body: expected { scenario, confirm }');
}

function sendAsset(c: Context, asset: Asset | undefined): Response | Promise<Response> {
  if (asset === undefined) return c.notFound();
  // no-cache: the browser asks each time whether its copy is still current.
  const headers = { etag: asset.etag, 'cache-control': 'no-cache', vary: 'accept-encoding' };
  if (c.req.header('if-none-match') === asset.etag) return c.body(null, 304, headers);
  const coding = negotiateEncoding(c.req.header('accept-encoding') ?? '');
  const encoded: Record<string, string> = coding === 'identity' ? {} : { 'content-encoding': coding };
  return c.body(asset.bodies[coding], 200, { ...headers, ...encoded, 'content-type': asset.type });
}

/** All other error codes map to 500. */
const STATUS: Readonly<Record<string, StatusCode>> = {
  USAGE: 400,
  CONFIRMATION_NEEDED: 400,
  DRILL_BEYOND_TOLERANCE: 403,
  DRILL_NOT_FOUND: 404,
  DRILL_RUN_NOT_FOUND: 404,
  RUN_NOT_FOUND: 404,
  DRILL_IMPOSSIBLE: 409,
  DRILL_FAULTS_LEFT: 409,
  DRILL_NOT_STEADY: 409,
  LOCKED: 409,
};

/** Same format as `-o json`. */
function sendError(c: Context, thrown: unknown): Response {
  const { code, message, hint, family } = toQuorateError(thrown);
  c.status(STATUS[code] ?? 500);
  return c.json({ error: { code, message, hint, family } });
}
