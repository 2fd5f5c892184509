// The parts of GitHub's API and of an npm registry that a publication uses, for the real gh and npm.
import { once } from 'node:events';
import { mkdtemp, writeFile } from 'node:fs/promises';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { createAdaptorServer } from '@hono/node-server';
import { Hono } from 'hono';

export interface Published {
  readonly releases: { tag_name: string; draft: boolean }[];
  readonly assets: Map<string, Buffer>;
  /** The document that `npm publish` has sent. */
  npm?: { versions: Record<string, { dist: { shasum: string } }>; _attachments: Record<string, { data: string }> };
  advisories: object;
  /** Requests such as `PUT /quorate` that get an error. */
  refuse?: RegExp;
  readonly requests: string[];
}

/** gh uses plain HTTP for this host. It resolves no name, because all of its requests go to a Unix socket. */
const GITHUB = 'github.localhost';
const RELEASES = '/repos/team/quorate/releases';

function github({ releases, assets }: Published): Hono {
  const url = `http://api.${GITHUB}${RELEASES}/1`;
  const release = () => ({
    ...releases[0],
    ...{ id: 1, url, upload_url: `${url}/assets{?name,label}` },
    assets: [...assets.keys()].map((name) => ({ name, url: `${url}/assets/${name}` })),
  });
  const app = new Hono();
  app.post('/graphql', async (c) => {
    const found = releases[0] ? { databaseId: 1, isDraft: releases[0].draft } : null;
    const isForTag = (await c.req.text()).includes('ref(');
    return c.json({ data: { repository: isForTag ? { ref: { id: 'tag' } } : { release: found } } });
  });
  // GitHub does not find a draft by its tag, and accepts several drafts for one tag.
  app.get(`${RELEASES}/tags/:tag`, (c) => (releases[0]?.draft === false ? c.json(release()) : c.notFound()));
  app.post(RELEASES, async (c) => {
    releases.push(await c.req.json());
    return c.json(release(), 201);
  });
  app.get(`${RELEASES}/1`, (c) => c.json(release()));
  app.patch(`${RELEASES}/1`, async (c) => {
    Object.assign(releases[0] ?? {}, await c.req.json());
    return c.json(release());
  });
  app.post(`${RELEASES}/1/assets`, async (c) => {
    const name = c.req.query('name') ?? '';
    if (assets.has(name) || !releases[0]?.draft) return c.json({ message: 'Validation Failed' }, 422);
    assets.set(name, Buffer.from(await c.req.arrayBuffer()));
    return c.json({ name }, 201);
  });
  app.get(`${RELEASES}/1/assets/:name`, (c) => c.text(String(assets.get(c.req.param('name')))));
  app.delete(`${RELEASES}/1/assets/:name`, (c) =>
    assets.delete(c.req.param('name')) ? c.body(null, 204) : c.notFound(),
  );
  return app;
}

function registry(state: Published): Hono {
  const app = new Hono();
  app.get('/quorate', (c) => (state.npm ? c.json({ ...state.npm, _attachments: undefined }) : c.notFound()));
  app.put('/quorate', async (c) => {
    const sent = await c.req.json<NonNullable<Published['npm']>>();
    if (Object.keys(sent.versions).some((version) => state.npm?.versions[version])) return c.json({}, 403);
    state.npm = sent;
    return c.json({}, 201);
  });
  app.post('/-/npm/v1/security/advisories/bulk', (c) => c.json(state.advisories));
  return app;
}

export interface Publishers {
  readonly state: Published;
  /** A whole environment, so that no credential or registry of this host's user is used. */
  readonly env: Readonly<Record<string, string>>;
  close(): void;
}

export async function startPublishers(directory: string): Promise<Publishers> {
  const state: Published = { releases: [], assets: new Map(), advisories: {}, requests: [] };
  const app = new Hono().use(async (c, next) => {
    const request = `${c.req.method} ${c.req.path}${new URL(c.req.url).search}`;
    state.requests.push(request);
    return state.refuse?.test(request) ? c.json({ message: 'Forbidden' }, 403) : next();
  });
  // gh aborts its other uploads when one fails.
  app.onError(({ message }, c) => c.json({ message }, 500));
  app.route('/', github(state)).route('/', registry(state));
  const home = await mkdtemp(join(directory, 'home-'));
  const serve = () => createAdaptorServer({ fetch: app.fetch, overrideGlobalObjects: false });
  const servers = [serve().listen(0, '127.0.0.1'), serve().listen(join(home, 'socket'))] as const;
  await Promise.all(servers.map((server) => once(server, 'listening')));
  const address = `//127.0.0.1:${(servers[0].address() as AddressInfo).port}/`;
  await writeFile(join(home, 'config.yml'), `http_unix_socket: ${join(home, 'socket')}\n`);
  await writeFile(join(home, '.npmrc'), `${address}:_authToken=test\nupdate-notifier=false\nnoproxy=127.0.0.1\n`);
  const env = {
    ...{ PATH: process.env.PATH ?? '', HOME: home, npm_config_registry: `http:${address}` },
    ...{ GH_CONFIG_DIR: home, GH_HOST: GITHUB, GH_TOKEN: 'test', GH_ENTERPRISE_TOKEN: 'test' },
    ...{ GH_NO_UPDATE_NOTIFIER: '1', DO_NOT_TRACK: '1' },
  };
  return { state, env, close: () => void servers.map((server) => server.close()) };
}
