// The release workflow from the tag to the publication, in a copy of this checkout, and what users then download.
import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { execa } from 'execa';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { fetchNode, NODE_VERSION, type Platform } from '../../scripts/release/node.ts';
import { goArch } from '../../src/artifacts/platform.ts';
import { VERSION } from '../../src/cli/version.ts';
import { silentContext } from '../../src/core/context.ts';
import { startApi } from '../helpers/api/kube-server.ts';
import { newAgeKey } from '../helpers/archive.ts';
import { smallApi } from '../helpers/assess/small-api.ts';
import { missingFromManual } from '../helpers/manual/shipped-manual.ts';
import { ROOT } from '../support/cli.ts';
import { type Publishers, startPublishers } from './publishers.ts';

const PLATFORM = `linux-${goArch()}` as Platform;
const NODE_FROM = process.env.NODE_FROM || 'npm';
const PACKAGE = `quorate-${VERSION}.tgz`;
const RUN = {
  GITHUB_REF_NAME: `v${VERSION}`,
  GITHUB_SERVER_URL: 'https://example.com',
  GITHUB_REPOSITORY: 'team/quorate',
};

const directory = await mkdtemp(join(tmpdir(), 'quorate-release-'));
const cwd = join(directory, 'checkout');
const release = join(cwd, 'dist/release');
const build = (more: object = {}) =>
  execa('sh', ['scripts/ci/build-release.sh'], { cwd, env: { ...RUN, NODE_FROM, PLATFORMS: PLATFORM, ...more } });

beforeAll(async () => {
  await mkdir(cwd);
  const copy = `git ls-files -zco --exclude-standard | xargs -0 cp -a --parents -t "$0" node_modules && cd "$0" &&
    touch node_modules/.ready && git init -q && git add . && git -c user.name=test -c user.email=test@example.com commit -qm test`;
  await execa('sh', ['-c', copy, cwd], { cwd: ROOT });
  await build();
  const unpack = 'mkdir archive && tar -xzf "$0"/*.tar.gz --strip-components 1 -C archive && tar -xzf "$0"/*.tgz';
  await execa('sh', ['-c', unpack, release], { cwd: directory });
});
afterAll(() => rm(directory, { recursive: true, force: true }));

it('refuses a tag of another version', async () => {
  await expect(build({ GITHUB_REF_NAME: 'v0.0.1' })).rejects.toThrow(`package.json has version ${VERSION}`);
});

it('starts the archive, which names a clean commit', async () => {
  const { stdout } = await execa('sh', ['scripts/ci/start-archive.sh', PLATFORM], { cwd });
  expect(stdout).toMatch(/commit [0-9a-f]{12}[^-][\s\S]*cluster\.yaml is valid/);
});

it.each(['archive', 'package'])('the %s has all that its manual refers to', (name) => {
  expect(missingFromManual(join(directory, name))).toEqual([]);
});

it.each([
  ['archive', NODE_VERSION],
  ['package', 'v26.0.0'],
  ['package', NODE_VERSION],
])('the %s prints no warning with Node.js %s', async (name, version) => {
  const ctx = silentContext();
  const home = await mkdtemp(join(directory, 'user-'));
  const node =
    name === 'archive' ? process.execPath : (await fetchNode(ctx, PLATFORM, NODE_FROM, home, version)).program;
  const env = { PATH: `${dirname(node)}:${process.env.PATH}`, HOME: home, QUORATE_STATE_DIR: home };
  const quorate = async (...args: readonly string[]) => {
    const options = { cwd: home, env, extendEnv: false, reject: false };
    const { stdout, stderr } = await execa(join(directory, name, 'quorate'), [...args, '-o', 'json'], options);
    expect.soft(stderr, args.join(' ')).toBe('');
    return JSON.parse(stdout);
  };
  expect(await quorate('version')).toMatchObject({ node: version });
  expect(await quorate('init', '--driver', 'ssh')).toMatchObject({ kind: 'Init' });
  expect(await quorate('validate')).not.toHaveProperty('error');

  const api = await startApi(ctx, smallApi());
  const kubeconfig = {
    clusters: [{ name: 'test', cluster: { server: api.kube.server, 'insecure-skip-tls-verify': true } }],
    users: [{ name: 'test', user: { token: 'test' } }],
    contexts: [{ name: 'test', context: { cluster: 'test', user: 'test' } }],
    'current-context': 'test',
  };
  await writeFile(join(home, 'kubeconfig'), JSON.stringify(kubeconfig));
  expect(await quorate('assess', '--kubeconfig', 'kubeconfig').finally(api.close)).toMatchObject({
    kind: 'Assessment',
  });

  // Node.js warns about experimental algorithms, and age uses Web Crypto.
  const { identity, recipient } = await newAgeKey();
  await mkdir(join(home, 'keys'));
  await writeFile(join(home, 'keys/demo.agekey'), identity, { mode: 0o600 });
  await quorate('backup', 'key', 'export', 'copy');
  expect(await readFile(join(home, 'keys/demo.agekey.copied'), 'utf8')).toContain(recipient);

  // A library can warn when it is loaded, and most are loaded only by commands that need a cluster.
  const program = await readFile(join(directory, name, 'dist/package/program.js'), 'utf8');
  const loads = program.match(/(?<=Promise\.resolve\(\)\.then\(\(\)=>\()[\w$]+\(\)/g) ?? [];
  expect(loads.length).toBeGreaterThan(100);
  await writeFile(join(home, 'all.cjs'), `${program}\n${loads.join(';')}`);
  expect(await execa(node, [join(home, 'all.cjs'), '--version'], { env, extendEnv: false })).toMatchObject({
    stderr: '',
  });
});

describe('a publication', () => {
  let servers: Publishers;
  const publish = () =>
    execa('sh', ['scripts/ci/publish.sh'], { cwd, env: { ...servers.env, ...RUN }, extendEnv: false });
  const changes = () => servers.state.requests.splice(0).filter((request) => !/^GET|graphql/.test(request));
  beforeEach(async () => {
    servers = await startPublishers(directory);
  });
  afterEach(() => servers.close());

  async function expectComplete(): Promise<void> {
    const { releases, assets, npm } = servers.state;
    expect(releases).toMatchObject([{ tag_name: RUN.GITHUB_REF_NAME, draft: false }]);
    for (const name of await readdir(release))
      expect(assets.get(name)?.equals(await readFile(join(release, name))), name).toBe(true);
    expect(npm?._attachments[PACKAGE]?.data === (await readFile(join(release, PACKAGE), 'base64'))).toBe(true);
    expect(npm?.versions[VERSION]).toMatchObject({ repository: { url: 'git+https://example.com/team/quorate.git' } });
  }

  it('has all files, and a rerun of all jobs changes nothing', async () => {
    await publish();
    await expectComplete();
    expect(changes()).toContain('PUT /quorate');
    await build();
    await publish();
    expect(changes()).toEqual([]);
  });

  it.each([
    ['the query of GitHub', /graphql|tags/, undefined],
    ['an upload', /^POST .*name=.*tgz$/, true],
    ['the publication of the draft', /^PATCH/, true],
    ['the query of npm', /^GET \/quorate/, false],
    ['npm publish', /^PUT/, false],
  ])('is completed by a rerun after %s has failed', async (_, request, isDraft) => {
    servers.state.refuse = request;
    await expect(publish()).rejects.toThrow('403');
    expect([servers.state.releases[0]?.draft, servers.state.npm]).toEqual([isDraft, undefined]);
    servers.state.refuse = undefined;
    await publish();
    await expectComplete();
  });

  it('adds a version to a package that exists', async () => {
    servers.state.npm = { versions: { '0.0.1': { dist: { shasum: '0' } } }, _attachments: {} };
    Object.assign(servers.state.npm, { name: 'quorate', 'dist-tags': { latest: '0.0.1' } });
    await publish();
    await expectComplete();
  });

  it('refuses a version that is public with other files', async () => {
    await publish();
    changes();
    Object.assign(servers.state.npm?.versions[VERSION]?.dist ?? {}, { shasum: 'other' });
    await expect(publish()).rejects.toThrow(/npm has .* with other files/);
    servers.state.assets.set('SHA256SUMS', Buffer.from('other\n'));
    await expect(publish()).rejects.toThrow(/GitHub has .* with other files/);
    expect(changes()).toEqual([]);
  });
});
