// Upstream's real manifests, from an empty cache: their pinned digests, and the objects that add-ons take from them.
import { once } from 'node:events';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import { lazyBundle } from '../../src/artifacts/bundle/open.ts';
import { artifactFile, writeBundle } from '../../src/artifacts/bundle/write.ts';
import { requiredArtifacts } from '../../src/artifacts/catalog.ts';
import { releaseNetwork } from '../../src/artifacts/download/http.ts';
import { listArtifacts } from '../../src/artifacts/list.ts';
import { pullArtifacts } from '../../src/artifacts/pull.ts';
import { fetchManifest } from '../../src/artifacts/recipes/manifests.ts';
import type { CachedArtifact, ManifestArtifact } from '../../src/artifacts/types.ts';
import { addonKey } from '../../src/cluster/kube/addons.ts';
import { silentContext } from '../../src/core/context.ts';
import { addonObjects } from '../../src/node/addons/index.ts';
import { isUpstreamPatch, parseManifest, patchUpstream } from '../../src/node/addons/upstream.ts';
import { APPLICATIONS } from '../helpers/api/applications.ts';
import { makeSpec } from '../helpers/spec/spec.ts';

const ctx = silentContext();
const spec = { ...makeSpec(), ...APPLICATIONS };
const required = requiredArtifacts(spec);
const wanted = required.filter(({ kind }) => kind === 'manifest');
let scratch = '';
let cached: readonly CachedArtifact[];

beforeAll(async () => {
  scratch = await mkdtemp(join(tmpdir(), 'quorate-manifests-'));
  vi.stubEnv('QUORATE_CACHE_DIR', join(scratch, 'first'));
  cached = await pullArtifacts(ctx, wanted);
  return async () => {
    vi.unstubAllEnvs();
    await rm(scratch, { recursive: true, force: true });
  };
});

it("add-ons use every object of upstream's but MetalLB's webhook, with images that quorate loads", async () => {
  const manifest = (await Promise.all(cached.map(({ path }) => readFile(path, 'utf8')))).flatMap(parseManifest);
  const patches = addonObjects(spec, { caCertificate: '' }).filter(isUpstreamPatch);
  const objects = patches.map((patch) => patchUpstream(manifest, patch));
  expect(manifest.map(addonKey).filter((key) => !objects.map(addonKey).includes(key))).toEqual([
    'Secret/metallb-system/metallb-webhook-cert',
    'Service/metallb-system/metallb-webhook-service',
    'ValidatingWebhookConfiguration//metallb-webhook-configuration',
  ]);
  const images = [...JSON.stringify(objects).matchAll(/"image":"([^"]+)"/g)].map(([, reference]) => reference);
  expect(images).toHaveLength(3);
  for (const reference of images) expect(required).toContainEqual(expect.objectContaining({ reference }));
});

it.each([
  ['as published', '', 'download'],
  ['changed on the way', '# changed\n', 'build'],
])('a download that is %s leaves the pinned file in the cache', async (_what, added, source) => {
  const [{ artifact, path, sha256 }] = cached as [CachedArtifact];
  const text = (await readFile(path, 'utf8')) + added;
  const server = createServer((_request, response) => response.end(text)).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
  vi.stubEnv('QUORATE_CACHE_DIR', join(scratch, source));
  await fetchManifest(ctx, artifact as ManifestArtifact, {
    ...releaseNetwork(),
    open: (context) => releaseNetwork().open(context, url),
  });
  expect(await listArtifacts([artifact])).toMatchObject([{ sha256, source }]);
});

it('a bundle carries them to another cache', async () => {
  const directory = join(scratch, 'bundle');
  await writeBundle(ctx, directory, cached.map(artifactFile));
  vi.stubEnv('QUORATE_CACHE_DIR', join(scratch, 'second'));
  await pullArtifacts(ctx, wanted, { bundle: lazyBundle(directory) });
  expect(await listArtifacts(wanted)).toMatchObject(cached.map(({ sha256 }) => ({ sha256, source: 'bundle' })));
});
