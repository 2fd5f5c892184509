// Container images as a registry has them, and a small registry that wants a token.
import { createHash } from 'node:crypto';
import type { RequestListener } from 'node:http';
import { gzipSync } from 'node:zlib';
import { packFiles, type TarFile } from '../../../src/core/formats/tar.ts';

/** `sha256:…` of a content. */
export const digestOf = (content: string | Uint8Array) =>
  `sha256:${createHash('sha256').update(content).digest('hex')}`;

/** A document of a registry with its type. */
export interface Document {
  readonly type: string;
  readonly text: string;
}

/** An image for two architectures; both have one layer in common, as images of one project have. */
export interface RemoteImage {
  readonly index: Document;
  readonly manifests: Readonly<Record<'amd64' | 'arm64', Document>>;
  readonly blobs: readonly Uint8Array[];
}

const DOCKER = 'application/vnd.docker';
const OCI = 'application/vnd.oci.image';
/** Registries have both kinds. */
export const TYPES = {
  docker: {
    index: `${DOCKER}.distribution.manifest.list.v2+json`,
    manifest: `${DOCKER}.distribution.manifest.v2+json`,
    config: `${DOCKER}.container.image.v1+json`,
    layer: `${DOCKER}.image.rootfs.diff.tar.gzip`,
  },
  oci: {
    index: `${OCI}.index.v1+json`,
    manifest: `${OCI}.manifest.v1+json`,
    config: `${OCI}.config.v1+json`,
    layer: `${OCI}.layer.v1.tar+gzip`,
  },
} as const;

/** Makes an image; `files` differ by architecture, `base` does not. */
export async function remoteImage(
  kind: keyof typeof TYPES,
  base: readonly TarFile[],
  files: (architecture: string) => readonly TarFile[],
  config: object = {},
): Promise<RemoteImage> {
  const types = TYPES[kind];
  const blobs: Uint8Array[] = [];
  const describe = (mediaType: string, content: string | Uint8Array) => ({
    mediaType,
    digest: digestOf(content),
    size: Buffer.byteLength(content),
  });
  const manifestFor = async (architecture: string): Promise<Document> => {
    const tars = await Promise.all([base, files(architecture)].map(packFiles));
    const layers = tars.map((tar) => gzipSync(tar));
    const diffIds = tars.map(digestOf);
    const text = JSON.stringify({ architecture, os: 'linux', config, rootfs: { type: 'layers', diff_ids: diffIds } });
    blobs.push(...layers, Buffer.from(text));
    const document = {
      schemaVersion: 2,
      mediaType: types.manifest,
      config: describe(types.config, text),
      layers: layers.map((layer) => describe(types.layer, layer)),
    };
    return { type: types.manifest, text: JSON.stringify(document) };
  };
  const manifests = { amd64: await manifestFor('amd64'), arm64: await manifestFor('arm64') };
  const entries = Object.entries(manifests).map(([architecture, { type, text }]) => ({
    ...describe(type, text),
    platform: { architecture, os: 'linux' },
  }));
  const index = JSON.stringify({ schemaVersion: 2, mediaType: types.index, manifests: entries });
  return { index: { type: types.index, text: index }, manifests, blobs };
}

/** What the registry was asked for, and ways to make it fail. */
export interface FakeRegistry {
  readonly listener: RequestListener;
  readonly asked: string[];
  /** Called for each request with a token; true when it has answered. */
  answer?: RequestListener | undefined;
}

/** Serves images by `repository:tag`, to those who bring the token of that repository. */
export function fakeRegistry(images: Readonly<Record<string, RemoteImage>>): FakeRegistry {
  const contents = new Map<string, { readonly type: string; readonly body: string | Uint8Array }>();
  for (const [name, { index, manifests, blobs }] of Object.entries(images)) {
    const [repository = '', tag = ''] = name.split(':');
    const keep = (place: string, type: string, body: string | Uint8Array) =>
      contents.set(`/v2/${repository}/${place}`, { type, body });
    keep(`manifests/${tag}`, index.type, index.text);
    for (const { type, text } of [index, ...Object.values(manifests)]) keep(`manifests/${digestOf(text)}`, type, text);
    for (const blob of blobs) keep(`blobs/${digestOf(blob)}`, 'application/octet-stream', blob);
  }
  const registry: FakeRegistry = {
    asked: [],
    listener: (request, response) => {
      const url = new URL(request.url ?? '', `http://${request.headers.host}`);
      registry.asked.push(url.pathname);
      if (url.pathname === '/token') return response.end(JSON.stringify({ token: url.searchParams.get('scope') }));
      const scope = `repository:${/^\/v2\/(.+)\/(manifests|blobs)\//.exec(url.pathname)?.[1]}:pull`;
      if (request.headers.authorization !== `Bearer ${scope}`) {
        const challenge = `Bearer realm="${url.origin}/token",service="fake",scope="${scope}"`;
        return response.writeHead(401, { 'www-authenticate': challenge }).end();
      }
      registry.answer?.(request, response);
      if (response.writableEnded || response.destroyed) return response;
      const found = contents.get(url.pathname);
      if (!found) return response.writeHead(404).end();
      return response.writeHead(200, { 'content-type': found.type }).end(found.body);
    },
  };
  return registry;
}
