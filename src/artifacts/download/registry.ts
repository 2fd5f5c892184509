// One repository of a container registry (OCI distribution specification). Manifests and blobs are checked by digest.
import { createHash } from 'node:crypto';
import * as z from 'zod';
import type { Context } from '../../core/context.ts';
import { lockMismatchError } from '../lock.ts';
import type { Descriptor } from '../oci.ts';
import { isTransient } from './connect.ts';
import { type ReleaseNetwork, readSmallResponse } from './http.ts';
import { InterruptedError } from './interrupted.ts';
import type { ImageLocation } from './places.ts';
import { ChecksumError, type DownloadOptions, downloadVerified, RefusedError } from './resume.ts';

const OCI = 'application/vnd.oci.image';
const DOCKER = 'application/vnd.docker.distribution.manifest';
const MANIFEST_TYPES = [
  `${OCI}.index.v1+json`,
  `${DOCKER}.list.v2+json`,
  `${OCI}.manifest.v1+json`,
  `${DOCKER}.v2+json`,
];

export const descriptorSchema = z.object({
  mediaType: z.string(),
  digest: z.string().regex(/^sha256:[0-9a-f]{64}$/),
  size: z.number().int().nonnegative(),
});
const manifestSchema = z.object({ config: descriptorSchema, layers: z.array(descriptorSchema) });
const platformSchema = z.object({ os: z.string(), architecture: z.string() });
const indexSchema = z.object({ manifests: z.array(descriptorSchema.extend({ platform: platformSchema.optional() })) });
const tokenSchema = z.object({ token: z.string().optional(), access_token: z.string().optional() });

/** An image for one platform. */
interface RemoteImage {
  /** What the tag points to, usually an index of platforms. Signatures name this digest. */
  readonly tagDigest: string;
  readonly manifest: Descriptor;
  /** The manifest, byte for byte. */
  readonly body: Buffer;
  /** Configuration and layers. */
  readonly blobs: readonly Descriptor[];
}

/** All methods throw an Error with a short reason, or ABORTED. `image` also throws lockMismatchError. */
export interface Repository {
  readonly host: string;
  /** A small file below the repository, which the caller verifies. Undefined if the registry does not have it. */
  document(ctx: Context, path: string): Promise<Buffer | undefined>;
  /** The Linux image for this architecture: by the `pinned` digest if the registry has that manifest, else by tag. */
  image(ctx: Context, architecture: string, pinned?: string): Promise<RemoteImage>;
  /** Downloads a blob to a file that may already have a part of it. Throws DISK_FULL too. */
  blob(ctx: Context, blob: Descriptor, path: string, options: DownloadOptions): Promise<void>;
}

/** Sends no request yet. */
export function openRepository(network: ReleaseNetwork, place: ImageLocation): Repository {
  const { url: base, tag } = place;
  const client = clientFor(network, place);
  const { read } = client;

  const manifest = async (ctx: Context, name: string) => {
    const url = `${base}/manifests/${name}`;
    const answer = await read(ctx, url);
    if (answer.status !== 200) throw new RefusedError(`${url} returned HTTP ${answer.status}`, answer.status);
    const { body } = answer;
    const digest = `sha256:${createHash('sha256').update(body).digest('hex')}`;
    if (name !== tag && name !== digest) throw new ChecksumError(`${url} has the digest ${digest}`, digest);
    const json: unknown = JSON.parse(body.toString());
    const { mediaType = answer.headers['content-type'] ?? '' } = json as { mediaType?: string };
    return { descriptor: { mediaType, digest, size: body.length }, body, json };
  };

  return {
    host: new URL(base).host,
    document: async (ctx, path) => {
      const { status, body } = await read(ctx, `${base}/${path}`);
      if (status !== 200 && status !== 404) throw new Error(`${base}/${path} returned HTTP ${status}`);
      return status === 200 ? body : undefined;
    },
    image: async (ctx, architecture, pinned) => {
      let found = await manifest(ctx, pinned ?? tag).catch((error: unknown) => {
        if (pinned === undefined) throw error;
        if (error instanceof ChecksumError) throw lockMismatchError(`${base}@${pinned}`, error.actual, pinned);
        // Some pull-through caches fetch by tag only.
        if (error instanceof RefusedError && error.status === 404) return manifest(ctx, tag);
        throw error;
      });
      const tagDigest = found.descriptor.digest;
      const index = indexSchema.safeParse(found.json);
      if (index.success) {
        const fits = index.data.manifests.find(
          ({ platform }) => platform?.os === 'linux' && platform.architecture === architecture,
        );
        if (!fits) throw new Error(`${base}:${tag} has no image for linux/${architecture}`);
        found = await manifest(ctx, fits.digest);
      }
      const { digest } = found.descriptor;
      if (pinned !== undefined && digest !== pinned) throw lockMismatchError(`${base}:${tag}`, digest, pinned);
      const { config, layers } = manifestSchema.parse(found.json);
      return { tagDigest, manifest: found.descriptor, body: found.body, blobs: [config, ...layers] };
    },
    blob: (ctx, { digest }, path, options) =>
      downloadBlob(ctx, network, client, `${base}/blobs/${digest}`, path, options),
  };
}

async function downloadBlob(
  ctx: Context,
  network: ReleaseNetwork,
  { logIn, headers }: ReturnType<typeof clientFor>,
  url: string,
  path: string,
  options: DownloadOptions,
): Promise<void> {
  const sha256 = url.slice(url.lastIndexOf(':') + 1);
  const download = () => downloadVerified(ctx, network, url, sha256, path, { ...options, headers: headers() });
  try {
    // Tokens expire after minutes. The second download continues the first.
    await download().catch(async (error: unknown) => {
      if (!(error instanceof RefusedError && error.status === 401)) throw error;
      await logIn(ctx);
      await download();
    });
  } catch (error) {
    // The registry has served the manifest, so it ought to have the layer.
    const isLacking = error instanceof RefusedError && (error.status === 404 || isTransient(error.status));
    throw isLacking ? new InterruptedError(error.message) : error;
  }
}

/** Sends requests to one repository, with the authentication that the registry asks for. */
function clientFor(network: ReleaseNetwork, place: ImageLocation) {
  let challenge: string | undefined;
  let authorization: Record<string, string> = {};

  const logIn = async (ctx: Context) => {
    authorization = { authorization: await answerTo(ctx, network, place, challenge) };
  };

  const read = async (ctx: Context, url: string) => {
    const ask = () =>
      readSmallResponse(ctx, network, url, { headers: { accept: MANIFEST_TYPES.join(', '), ...authorization } });
    let answer = await ask();
    if (answer.status === 401) {
      challenge = answer.headers['www-authenticate'];
      await logIn(ctx);
      answer = await ask();
    }
    if (answer.status === 401 && place.credential) throw new Error(`${new URL(url).host} rejected the credentials`);
    return answer;
  };

  return { read, logIn, headers: () => authorization };
}

/** The Authorization header that a registry asks for (distribution specification, "Token Authentication"). */
async function answerTo(
  ctx: Context,
  network: ReleaseNetwork,
  { url: base, credential }: ImageLocation,
  challenge = '',
): Promise<string> {
  if (/^basic /i.test(challenge) && credential !== undefined) return `Basic ${credential}`;
  const fields = new Map([...challenge.matchAll(/(\w+)="([^"]*)"/g)].map(([, name = '', value = '']) => [name, value]));
  const realm = fields.get('realm') ?? '';
  const isSafe = URL.canParse(realm) && (realm.startsWith('https:') || base.startsWith('http:'));
  const { host, pathname } = new URL(base);
  if (!/^bearer /i.test(challenge) || !isSafe) {
    throw new Error(`${host} requires credentials, and registries.credentialsFile has none for it`);
  }
  const url = new URL(realm);
  url.searchParams.set('service', fields.get('service') ?? '');
  url.searchParams.set('scope', fields.get('scope') ?? `repository:${pathname.replace('/v2/', '')}:pull`);
  const headers: Record<string, string> = credential === undefined ? {} : { authorization: `Basic ${credential}` };
  const { status, body } = await readSmallResponse(ctx, network, url.href, { headers });
  if (status === 401 && credential !== undefined) throw new Error(`${url.host} rejected the credentials for ${host}`);
  if (status !== 200) throw new Error(`${url.host} returned HTTP ${status} for the token request`);
  const { token, access_token } = tokenSchema.parse(JSON.parse(body.toString()));
  return `Bearer ${token ?? access_token ?? ''}`;
}
