import { request } from 'node:http';
import { afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { QuorateError } from '../../../src/core/errors.ts';
import type { ClusterState, Update } from '../../../src/dashboard/monitor/picture.ts';
import type { Asset } from '../../../src/dashboard/server/assets.ts';
import { type Dashboard, startDashboard } from '../../../src/dashboard/server/listen.ts';
import type { RecordStore } from '../../../src/dashboard/server/records.ts';
import { type Replay, replay } from '../../helpers/dashboard/replay.ts';
import { twoPictures } from '../../helpers/manual/pictures.ts';

let pictures: readonly [ClusterState, ClusterState];
let dashboard: Dashboard;
let source: Replay;
let started: string[];
let cookie: string;

const asset = (type: string, text: string): Asset => {
  const identity = new Uint8Array(Buffer.from(text));
  return { type, etag: `"${text.length}"`, bodies: { br: identity, gzip: identity, identity } };
};
const assets = new Map([
  ['index.html', asset('text/html; charset=utf-8', '<!doctype html><title>page</title>')],
  ['app.js', asset('text/javascript; charset=utf-8', 'void 0;')],
]);
const records: RecordStore = {
  runs: async () => [],
  run: async (id) => {
    throw new QuorateError('RUN_NOT_FOUND', `no run "${id}"`);
  },
  drills: async () => ({ catalogue: [], runs: [] }),
  drillReport: async (id) => {
    if (id !== 'one') throw new QuorateError('DRILL_RUN_NOT_FOUND', `no run "${id}"`);
    return '<script>1</script>';
  },
};
const withDrills: RecordStore = {
  ...records,
  startDrill: async (scenario) => {
    if (started.length > 0) throw new QuorateError('LOCKED', 'busy');
    started.push(scenario);
  },
};

interface Answer {
  readonly status: number;
  readonly headers: Readonly<Record<string, string | string[] | undefined>>;
  readonly body: string;
}

/** node:http, for fetch does not let a test name its host, nor where it comes from. */
function ask(path: string, headers: Record<string, string> = { cookie }, method = 'GET', body = ''): Promise<Answer> {
  const { port } = new URL(dashboard.url);
  return new Promise((resolve, reject) => {
    const outgoing = request({ host: '127.0.0.1', port, path, method, headers }, (answer) => {
      let text = '';
      answer.setEncoding('utf8').on('data', (chunk: string) => {
        text += chunk;
      });
      answer.on('end', () => resolve({ status: answer.statusCode ?? 0, headers: answer.headers, body: text }));
    });
    outgoing.on('error', reject).end(body);
  });
}

const host = () => new URL(dashboard.url).host;
const ours = () => ({ cookie, origin: `http://${host()}`, 'content-type': 'application/json' });
const startDrill = (headers: Record<string, string>, confirm = 'demo') =>
  ask('/api/drills', headers, 'POST', JSON.stringify({ scenario: 'api-server-kill', confirm }));

async function open(own: RecordStore): Promise<void> {
  source = replay({ pictures });
  started = [];
  dashboard = await startDashboard({ cluster: 'demo', source, records: own, assets }, { port: 0 });
  const { headers } = await ask(`/?token=${dashboard.token}`, {});
  cookie = String(headers['set-cookie']).split(';')[0] ?? '';
}

beforeAll(async () => {
  pictures = await twoPictures();
});
beforeEach(() => open(withDrills));
afterEach(() => dashboard.close());

describe('access control', () => {
  it('exchanges the token for a cookie that scripts and other sites cannot read', async () => {
    const { status, headers } = await ask(`/?token=${dashboard.token}`, {});
    expect({ status, location: headers.location }).toEqual({ status: 303, location: '/' });
    expect(String(headers['set-cookie'])).toMatch(/; Path=\/; HttpOnly; SameSite=Strict$/);
    expect(String(headers['set-cookie'])).not.toContain(dashboard.token);
    expect((await ask('/')).body).toContain('<title>page</title>');
  });

  it.each([
    '/',
    '/app.js',
    '/api/picture',
    '/api/events',
    '/api/connections',
    '/?token=wrong',
    '/api/picture?token=wrong',
  ])('refuses a client without the token or the cookie: %s', async (path) => {
    expect((await ask(path, {})).status).toBe(401);
    expect((await ask(path, { cookie: `${cookie.split('=')[0]}=wrong` })).status).toBe(401);
  });

  it('refuses other host names, to prevent DNS rebinding', async () => {
    expect((await ask('/api/picture', { cookie, host: 'evil.example' })).status).toBe(421);
    expect((await ask('/api/picture', { cookie, host: 'evil.example:7867' })).status).toBe(421);
    for (const name of ['localhost:9000', '[::1]:1', '127.0.0.1']) {
      expect((await ask('/api/picture', { cookie, host: name })).status).toBe(200);
    }
  });

  it('lets a link on another site work, by reloading after the browser withholds the cookie', async () => {
    const { status, headers } = await ask('/', { 'sec-fetch-site': 'cross-site' });
    expect({ status, refresh: headers.refresh }).toEqual({ status: 200, refresh: '0; url=/' });
  });

  it('tells browsers to run nothing but our own files, and to keep nothing', async () => {
    const { headers } = await ask('/api/picture');
    expect(headers['content-security-policy']).toMatch(
      /default-src 'none'; script-src 'self'; style-src 'self'.*frame-ancestors 'none'/,
    );
    expect(headers).toMatchObject({ 'x-content-type-options': 'nosniff', 'cache-control': 'no-store' });
    expect(headers).not.toHaveProperty('access-control-allow-origin');
  });
});

describe('an address that others can reach', () => {
  const parts = () => ({ cluster: 'demo', source, records, assets });

  it.each(['0.0.0.0', '::', '192.0.2.1'])('is refused unless explicitly allowed: %s', async (address) => {
    await expect(startDashboard(parts(), { address, port: 0 })).rejects.toMatchObject({ code: 'DASHBOARD_EXPOSED' });
  });

  it('is always refused if drills can be started, because the token is sent in clear text', async () => {
    const options = { address: '192.0.2.1', port: 0, mayBeReached: true };
    const refused = startDashboard({ ...parts(), records: withDrills }, options);
    await expect(refused).rejects.toMatchObject({
      code: 'DASHBOARD_EXPOSED',
      hint: expect.stringContaining('omit --allow-drills'),
    });
  });

  it('is printed as other hosts open it, if the server listens on all addresses', async () => {
    const everywhere = await startDashboard(parts(), { address: '0.0.0.0', port: 0, mayBeReached: true });
    try {
      expect(everywhere.urls.join()).not.toContain('0.0.0.0');
      for (const url of everywhere.urls) expect((await fetch(url, { redirect: 'manual' })).status).toBe(303);
    } finally {
      await everywhere.close();
    }
  });

  it('must be an IP address, because requests to a host name are refused', async () => {
    const options = { address: 'example.org', port: 0, mayBeReached: true };
    await expect(startDashboard(parts(), options)).rejects.toMatchObject({ code: 'USAGE' });
  });

  it('reports a requested port that is taken, and otherwise finds a free port', async () => {
    const port = Number(new URL(dashboard.url).port);
    await expect(startDashboard(parts(), { port })).rejects.toMatchObject({ code: 'DASHBOARD_PORT_TAKEN' });
  });
});

describe('starting a drill', () => {
  it('needs the name of the cluster', async () => {
    expect((await startDrill(ours(), 'other')).status).toBe(400);
    expect(started).toEqual([]);
    expect((await startDrill(ours())).status).toBe(202);
    expect(started).toEqual(['api-server-kill']);
  });

  it('answers 409 while something is running', async () => {
    await startDrill(ours());
    const { status, body } = await startDrill(ours());
    expect(status).toBe(409);
    expect(JSON.parse(body)).toMatchObject({ error: { code: 'LOCKED', message: 'busy' } });
  });

  it('is refused to other sites, whatever cookie comes along', async () => {
    const without = { cookie, 'content-type': 'application/json' };
    const cases = [
      without,
      { ...ours(), origin: 'http://evil.example' },
      { ...ours(), origin: 'null' },
      { ...ours(), 'sec-fetch-site': 'cross-site' },
      { ...ours(), 'content-type': 'text/plain' },
    ];
    for (const headers of cases) expect((await startDrill(headers)).status).toBe(403);
    expect(started).toEqual([]);
  });

  it('is refused by a read-only dashboard', async () => {
    await dashboard.close();
    await open(records);
    expect((await startDrill(ours())).status).toBe(403);
    expect(JSON.parse((await ask('/api/drills')).body)).toMatchObject({ mayStart: false, cluster: 'demo' });
  });
});

describe('the server', () => {
  it('serves the picture', async () => {
    expect(JSON.parse((await ask('/api/picture')).body)).toEqual(JSON.parse(JSON.stringify(pictures[0])));
  });

  it('serves drill reports in a sandbox without network access', async () => {
    const { body, headers } = await ask('/api/drills/one/report.html');
    expect(body).toContain('<script>');
    expect(headers['content-security-policy']).toMatch(/^sandbox allow-scripts; default-src 'none'/);
  });

  it.each([
    '/api/drills/..%2f..%2fetc%2fpasswd/report.html',
    '/api/drills/%2e%2e/report.html',
    '/api/runs/..%2fx',
    '/..%2f..%2fpackage.json',
    '/package.json',
  ])('serves no other files: %s', async (path) => {
    expect([400, 404]).toContain((await ask(path)).status);
  });
});

describe('the event stream', () => {
  /** Reads updates until there are `count`. */
  async function updates(count: number, act: () => void): Promise<readonly Update[]> {
    const controller = new AbortController();
    const answer = await fetch(`http://${host()}/api/events`, { headers: { cookie }, signal: controller.signal });
    const found: Update[] = [];
    let text = '';
    for await (const chunk of answer.body as unknown as AsyncIterable<Uint8Array>) {
      text += Buffer.from(chunk).toString();
      const events = text.split('\n\n');
      text = events.pop() ?? '';
      for (const event of events) {
        const data = /^data: (.*)$/m.exec(event)?.[1];
        if (data !== undefined) found.push(JSON.parse(data) as Update);
      }
      if (found.length === 1) act();
      if (found.length >= count) break;
    }
    controller.abort();
    return found;
  }

  it('begins with the picture, and tells what comes', async () => {
    const activity = { t: 1, run: 'r', text: '<img onerror=alert(1)>', level: 'info' } as const;
    const found = await updates(3, () => {
      source.next();
      source.tell({ type: 'activity', data: activity });
    });
    expect(found.map(({ type }) => type)).toEqual(['picture', 'picture', 'activity']);
    expect(found[1]).toMatchObject({ data: { situations: [{ command: 'quorate machine start cp1' }] } });
    expect(found[2]?.data).toEqual(activity);
  });
});
