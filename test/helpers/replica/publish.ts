// Release files and images at upstream's addresses and in its shapes, signed by generated keys.

import { mkdirSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { gzipSync } from 'node:zlib';
import type { TrustedRoot } from '@sigstore/protobuf-specs';
import { type Header, pack } from 'tar-stream';
import type { BinaryRecipe } from '../../../src/artifacts/recipes/recipe-types.ts';
import { binaryRecipes, recipesOfImage } from '../../../src/artifacts/recipes/recipes.ts';
import type { OpenPgpKey } from '../../../src/artifacts/signatures/openpgp.ts';
import { type FileSigning, type KeylessSigner, signerOfImage } from '../../../src/artifacts/signatures/signers.ts';
import type { Artifact, ImageArtifact } from '../../../src/artifacts/types.ts';
import type { PinnedVersions } from '../../../src/spec/versions/pinned-versions.ts';
import { newOpenPgpKey } from '../artifacts/openpgp.ts';
import { digestOf, TYPES } from '../artifacts/registry.ts';
import { attestationOf, newCa, type TestSigner } from '../artifacts/signing.ts';
import type { Routes } from './server.ts';

export type Entry = Partial<Header> & {
  readonly name: string;
  readonly content?: Buffer;
  readonly pax?: Readonly<Record<string, string>>;
};

export interface ReplicaContent {
  readonly kubernetesVersion: string;
  /** These releases are published too. */
  readonly versions?: PinnedVersions;
  readonly artifacts: readonly Artifact[];
  /** One with real binaries has them for this host only, and serves them for both. */
  readonly binary: (recipe: BinaryRecipe, architecture: string) => Buffer;
  /** `nft` with its libraries, which the images of kube-proxy and flannel have. */
  readonly nft?: readonly Entry[];
  /** By name: images that need more than their Go binaries to start. */
  readonly packed?: Readonly<Record<string, PackedImage>>;
}

export interface PackedImage {
  /** A tar. */
  readonly layer: Buffer;
  readonly config: object;
}

export interface Published {
  readonly routes: Routes;
  /** What takes the place of Sigstore's root and of runc's keys. */
  readonly root: TrustedRoot;
  readonly runcKey: OpenPgpKey;
  /** Serves a content at a URL. */
  put(url: string, content: string | Buffer): void;
}

interface Publisher extends Pick<Published, 'put'> {
  signerFor(signer: KeylessSigner): Promise<TestSigner>;
  signAsRunc(content: Buffer): string;
  /** The tar.gz of these entries, and the digest of the tar. Equal entries are compressed once. */
  archive(entries: readonly Entry[] | Buffer): Promise<{ readonly gzipped: Buffer; readonly diffId: string }>;
}

const ARCHITECTURES: readonly string[] = ['amd64', 'arm64'];
/** Release managers pack archives under their own accounts. */
export const ARCHIVE_OWNER = 1000;

export async function publish(directory: string, content: ReplicaContent): Promise<Published> {
  mkdirSync(directory, { recursive: true });
  const routes: Routes = new Map();
  const ca = await newCa();
  const runcKey = newOpenPgpKey('ed25519');
  const compressed = new Map<string, Buffer>();
  const publisher: Publisher = {
    put: (url, bytes) => {
      const path = join(directory, digestOf(bytes));
      writeFileSync(path, bytes);
      routes.set(url, path);
    },
    signerFor: ({ identities: [identity = ''], issuer }) => ca.signer(identity, issuer),
    signAsRunc: (bytes) => runcKey.signatureOf(bytes).armored,
    archive: async (entries) => {
      const bytes = Buffer.isBuffer(entries) ? entries : await tarOf(entries);
      const diffId = digestOf(bytes);
      const gzipped = compressed.get(diffId) ?? gzipSync(bytes, { level: 1 });
      compressed.set(diffId, gzipped);
      return { gzipped, diffId };
    },
  };
  await publishFiles(publisher, content);
  const pinned = content.artifacts.filter(({ name }) => /^(runc|containerd|ctr|etcd)/.test(name));
  if (content.versions) await publishFiles(publisher, { ...content, artifacts: pinned }, content.versions);
  for (const image of content.artifacts) if (image.kind === 'image') await publishImage(publisher, image, content);
  return { routes, root: ca.root, runcKey, put: publisher.put };
}

function tarOf(entries: readonly Entry[]): Promise<Buffer> {
  const tar = pack();
  for (const { content = Buffer.alloc(0), ...header } of entries) tar.entry({ mtime: new Date(0), ...header }, content);
  tar.finalize();
  return buffer(tar);
}

async function publishFiles(
  publisher: Publisher,
  { kubernetesVersion, artifacts, binary }: ReplicaContent,
  pins?: PinnedVersions,
) {
  // One list of sums, and one attestation, can cover the files of both architectures.
  const sums = new Map<string, string>();
  const attested = new Map<string, readonly string[]>();
  for (const architecture of ARCHITECTURES) {
    const recipes = binaryRecipes(kubernetesVersion, architecture, 'linux', pins).filter((recipe) =>
      artifacts.some(({ kind, name }) => kind === 'binary' && name === recipe.name),
    );
    for (const group of Map.groupBy(recipes, ({ release }) => release?.url ?? '').values()) {
      const [first] = group;
      if (first?.release === undefined) continue;
      const { url, checksumUrl, entry, signing } = first.release;
      const entries = group.map((recipe) => ({
        name: recipe.release?.entry ?? '',
        ...{ mode: 0o775, uid: ARCHIVE_OWNER, gid: ARCHIVE_OWNER },
        content: binary(recipe, architecture),
      }));
      const file = entry === undefined ? binary(first, architecture) : (await publisher.archive(entries)).gzipped;
      const sum = digestOf(file).slice('sha256:'.length);
      const line = url.startsWith('https://dl.k8s.io/') ? sum : `${sum}  ${basename(url)}\n`;
      sums.set(checksumUrl, (sums.get(checksumUrl) ?? '') + line);
      publisher.put(url, file);
      if (signing !== undefined) await signFile(publisher, url, file, signing, attested);
    }
  }
  for (const [url, text] of sums) publisher.put(url, text);
}

async function signFile(
  { put, signerFor, signAsRunc }: Publisher,
  url: string,
  file: Buffer,
  signing: FileSigning,
  attested: Map<string, readonly string[]>,
): Promise<void> {
  if (signing.format === 'openpgp') return put(`${url}.asc`, signAsRunc(file));
  const signer = await signerFor(signing.signer);
  if (signing.format === 'cosign') {
    put(`${url}.sig`, signer.sign(file));
    return put(`${url}.cert`, btoa(signer.certificate.toString()));
  }
  const { href } = new URL(signing.file, url);
  const digests = [...(attested.get(href) ?? []), digestOf(file)];
  attested.set(href, digests);
  put(href, `${attestationOf(digests, signer)}\n`);
}

const text = (name: string, content: string): Entry => ({ name, mode: 0o644, content: Buffer.from(content) });
/** As in distroless: small layers that all images share. */
const BASE_LAYERS: readonly (readonly Entry[])[] = [
  [text('etc/passwd', 'root:x:0:0::/root:/sbin/nologin\nnonroot:x:65532:65532::/home/nonroot:/sbin/nologin\n')],
  [text('etc/group', 'root:x:0:\nnonroot:x:65532:\n')],
  [text('etc/nsswitch.conf', 'hosts: files dns\n')],
  [{ name: 'tmp', type: 'directory', mode: 0o1777 }],
];
/** cap_net_bind_service=ep, as struct vfs_cap_data of revision 2. */
const MAY_BIND = { 'SCHILY.xattr.security.capability': '\x01\0\0\x02\0\x04'.padEnd(20, '\0') };

async function publishImage(publisher: Publisher, artifact: ImageArtifact, content: ReplicaContent) {
  const { name, reference, version } = artifact;
  const { binary, nft = [] } = content;
  const packed = content.packed?.[name];
  const served = reference.replace(/^docker\.io\//, 'registry-1.docker.io/');
  const base = `https://${served.replace('/', '/v2/').replace(/:[^:]+$/, '')}`;
  const add = (kind: 'blobs' | 'manifests', mediaType: string, bytes: string | Buffer) => {
    publisher.put(`${base}/${kind}/${digestOf(bytes)}`, bytes);
    return { mediaType, digest: digestOf(bytes), size: Buffer.byteLength(bytes) };
  };
  const isKubernetes = reference.startsWith('registry.k8s.io/');
  const types = TYPES[isKubernetes ? 'docker' : 'oci'];
  const { image, binaries } = recipesOfImage(artifact);
  const pax = ['coredns', 'kube-apiserver'].includes(name) ? { pax: MAY_BIND } : {};
  const config = packed?.config ?? {
    Env: ['PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin'],
    Entrypoint: name.startsWith('kube-') ? ['/go-runner'] : image.entrypoint,
    User: name === 'coredns' ? 'nonroot:nonroot' : image.user,
  };
  const manifests = [];
  for (const architecture of ARCHITECTURES) {
    const own = binaries.map((recipe, index) => [
      { name: image.files[index]?.path.slice(1) ?? '', mode: 0o755, content: binary(recipe, architecture), ...pax },
    ]);
    const tools = ['kube-proxy', 'flannel'].includes(name) ? [nft] : [];
    const layers = packed === undefined ? [...BASE_LAYERS, ...tools, ...own] : [packed.layer];
    const archives = await Promise.all(layers.map(publisher.archive));
    const rootfs = { type: 'layers', diff_ids: archives.map(({ diffId }) => diffId) };
    const manifest = {
      schemaVersion: 2,
      mediaType: types.manifest,
      config: add('blobs', types.config, JSON.stringify({ architecture, os: 'linux', config, rootfs })),
      layers: archives.map(({ gzipped }) => add('blobs', types.layer, gzipped)),
    };
    const platform = { architecture, os: 'linux' };
    manifests.push({ ...add('manifests', types.manifest, JSON.stringify(manifest)), platform });
  }
  // BuildKit lists its provenance as a platform.
  const provenance = {
    ...add('manifests', types.manifest, '{}'),
    platform: { architecture: 'unknown', os: 'unknown' },
  };
  const listed = isKubernetes ? manifests : [provenance, ...manifests];
  const index = JSON.stringify({ schemaVersion: 2, mediaType: types.index, manifests: listed });
  const { digest } = add('manifests', types.index, index);
  publisher.put(`${base}/manifests/${version}`, index);

  const expected = signerOfImage(artifact);
  if (expected === undefined) return;
  const signer = await publisher.signerFor(expected);
  const tag = `${base}/manifests/${digest.replace(':', '-')}`;
  if (isKubernetes) {
    const claim = JSON.stringify({ critical: { image: { 'docker-manifest-digest': digest } } });
    const annotations = {
      'dev.cosignproject.cosign/signature': signer.sign(claim),
      'dev.sigstore.cosign/certificate': signer.certificate.toString(),
    };
    const layer = { ...add('blobs', 'application/vnd.dev.cosign.simplesigning.v1+json', claim), annotations };
    return publisher.put(`${tag}.sig`, JSON.stringify({ layers: [layer] }));
  }
  const bundle = add('blobs', 'application/vnd.dev.sigstore.bundle.v0.3+json', attestationOf(digest, signer));
  const referrer = add('manifests', types.manifest, JSON.stringify({ layers: [bundle] }));
  publisher.put(tag, JSON.stringify({ manifests: [referrer] }));
}
