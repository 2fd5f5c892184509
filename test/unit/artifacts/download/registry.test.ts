import { execFileSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { partialDir } from '../../../../src/artifacts/cache.ts';
import { requiredArtifacts } from '../../../../src/artifacts/catalog.ts';
import { releaseNetwork } from '../../../../src/artifacts/download/http.ts';
import { type ImageSource, pulledRecipe, registrySource } from '../../../../src/artifacts/download/images.ts';
import { listArtifacts } from '../../../../src/artifacts/list.ts';
import { archiveDigest, storeArchive, textEntry } from '../../../../src/artifacts/oci.ts';
import { goArch } from '../../../../src/artifacts/platform.ts';
import { pullArtifacts } from '../../../../src/artifacts/pull.ts';
import type { ImageArtifact } from '../../../../src/artifacts/types.ts';
import { type Place, startServer } from '../../../helpers/artifacts/downloads.ts';
import { digestOf, type FakeRegistry, fakeRegistry, remoteImage } from '../../../helpers/artifacts/registry.ts';
import { fakeSource } from '../support/fake-source.ts';
import { recordingContext, useSandbox } from '../support/sandbox.ts';

const BASE = [{ name: 'etc/passwd', mode: 0o644, content: 'root:x:0:0::/root:/sbin/nologin\n' }];
const program = (name: string) => (architecture: string) => [
  { name, mode: 0o755, content: `${name} for ${architecture}` },
];
const etcd = await remoteImage('docker', BASE, program('etcd'));
const coredns = await remoteImage('oci', BASE, program('coredns'));
const architecture = goArch() as 'amd64' | 'arm64';

describe('images from a registry', () => {
  useSandbox();
  let place: Place;
  let registry: FakeRegistry;

  beforeEach(async () => {
    registry = fakeRegistry({ 'etcd:3.6.16-0': etcd, 'coredns/coredns:v1.14.2': coredns });
    place = await startServer(registry.listener);
  });
  afterEach(() => place.close());

  /** The catalog's artifact, in the registry of this test. */
  function image(name: string): ImageArtifact {
    const found = requiredArtifacts({ kubernetesVersion: 'v1.36.3' }).find(
      (artifact) => artifact.kind === 'image' && artifact.name === name,
    ) as ImageArtifact;
    return { ...found, reference: found.reference.replace(/^[^/]+/, `127.0.0.1:${place.port}`) };
  }

  async function pull(...images: ImageArtifact[]) {
    const { ctx, events } = recordingContext();
    const failures = await registrySource(releaseNetwork({ env: {}, pausesMs: [5] }))(ctx, images);
    return { reasons: [...failures.values()], events };
  }

  it("are stored as upstream made them for this host's architecture, layers in common fetched once", async () => {
    const wanted = [image('etcd'), image('coredns')];
    const { reasons, events } = await pull(...wanted);
    expect(reasons).toEqual([]);
    const stored = await listArtifacts(wanted);
    expect(stored).toMatchObject([
      { state: 'cached', source: 'registry' },
      { state: 'cached', source: 'registry' },
    ]);
    const digests = await Promise.all(stored.map(({ path = '' }) => archiveDigest(path)));
    expect(digests).toEqual([etcd, coredns].map(({ manifests }) => digestOf(manifests[architecture].text)));
    const base = registry.asked.filter((path) => path.endsWith(digestOf(etcd.blobs[0] ?? '')));
    expect(base).toHaveLength(1);
    expect(readdirSync(partialDir())).toEqual([]);
    expect(events.filter(({ code }) => code === 'artifact.ready')).toHaveLength(2);
  });

  it('are archives that tar reads, with every blob under its own digest', async () => {
    const wanted = image('etcd');
    await pull(wanted);
    const path = (await listArtifacts([wanted]))[0]?.path ?? '';
    const names = execFileSync('tar', ['-tf', path]).toString().split('\n');
    const { layers, config } = JSON.parse(etcd.manifests[architecture].text);
    for (const { digest } of [config, ...layers]) expect(names).toContain(`blobs/${digest.replace(':', '/')}`);
    expect(JSON.parse(execFileSync('tar', ['-xOf', path, 'index.json']).toString()).manifests).toEqual([
      expect.objectContaining({
        digest: digestOf(etcd.manifests[architecture].text),
        annotations: expect.objectContaining({ 'io.containerd.image.name': wanted.reference }),
      }),
    ]);
  });

  it('survive a token that expires and a connection that breaks', async () => {
    const troubles = [401, 'cut'] as const;
    let count = 0;
    registry.answer = (request, response) => {
      if (!request.url?.includes('/blobs/')) return;
      const trouble = troubles[count++];
      if (trouble === 'cut') response.destroy();
      else if (trouble !== undefined) response.writeHead(trouble).end();
    };
    expect((await pull(image('etcd'))).reasons).toEqual([]);
    expect(registry.asked.filter((path) => path === '/token')).toHaveLength(2);
  });

  it('are refused with other content than their digest names', async () => {
    registry.answer = (request, response) => {
      if (request.url?.includes('/blobs/')) response.end('something else');
    };
    await expect(pull(image('etcd'))).rejects.toThrow(
      /\/blobs\/sha256:\w+ has sha256 \w+, but the published checksum is \w+$/,
    );
    expect((await listArtifacts([image('etcd')]))[0]?.state).toBe('missing');
  });

  it('are packed here when the registry does not have them', async () => {
    const { ctx, events } = recordingContext();
    const images = requiredArtifacts({ kubernetesVersion: 'v1.36.3' }).filter(
      ({ kind, name }) => kind === 'image' && ['etcd', 'pause'].includes(name),
    );
    const build = fakeSource('build', 'everything');
    const pulled = await pullArtifacts(ctx, images, {
      sources: [build],
      images: async (_ctx, wanted) => new Map(wanted.map((one) => [one, 'returned HTTP 404'])),
    });
    expect(pulled).toHaveLength(2);
    const note = 'packing 2 of 2 images here, because they could not be pulled: returned HTTP 404';
    expect(events).toContainEqual(expect.objectContaining({ code: 'note', data: { text: note } }));
    expect((await listArtifacts(images)).map(({ source }) => source)).toEqual(['pack', 'pack']);
  });

  it('replace packed ones where this is asked for, and only then', async () => {
    const packed = image('etcd');
    const { ctx, events } = recordingContext();
    const silent = async (_ctx: unknown, images: readonly ImageArtifact[]) =>
      new Map(images.map((one) => [one, 'no answer']));
    const build = fakeSource('build', 'everything');
    await pullArtifacts(ctx, [packed], { sources: [build], images: silent });
    const sourceOf = async () => (await listArtifacts([packed]))[0]?.source;

    events.length = 0;
    const [kept] = await pullArtifacts(ctx, [packed], { sources: [], images: silent, replacesPacked: true });
    expect(kept).toBeDefined();
    expect(await sourceOf()).toBe('pack');
    const note = 'keeping 1 of 1 image as packed here, because they could not be pulled: no answer';
    expect(events).toContainEqual(expect.objectContaining({ code: 'note', data: { text: note } }));

    let asked = 0;
    const answering: ImageSource = async (_ctx, images) => {
      asked += images.length;
      const entries = [textEntry('index.json', "upstream's")];
      for (const one of images)
        await storeArchive(ctx, one, entries, { source: 'registry', tookMs: 1, recipe: pulledRecipe(one) });
      return new Map();
    };
    await pullArtifacts(ctx, [packed], { sources: [], images: answering });
    expect(asked).toBe(0);
    await pullArtifacts(ctx, [packed], { sources: [], images: answering, replacesPacked: true });
    expect(await sourceOf()).toBe('registry');
    await pullArtifacts(ctx, [packed], { sources: [], images: answering, replacesPacked: true });
    expect(asked).toBe(1);
  });
});
