// Gets Sigstore's current trust root by The Update Framework (TUF), starting from the built-in keys.
import { mkdtempDisposable, readFile, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { TrustedRoot } from '@sigstore/protobuf-specs';
import { BaseFetcher, Updater } from 'tuf-js';
import { DownloadHTTPError } from 'tuf-js/dist/error.js';
import type { Context } from '../../core/context.ts';
import { type ReleaseNetwork, readSmallResponse } from '../download/http.ts';
import { TRUSTED_ROOT_FILE, TUF_REPOSITORY, tufRoot } from './trusted-root.ts';

const updates = new WeakMap<ReleaseNetwork, Promise<TrustedRoot>>();

/** Asks once for each network. Throws an Error with a short reason, ABORTED. */
export function currentTrustedRoot(ctx: Context, network: ReleaseNetwork): Promise<TrustedRoot> {
  const update = updates.get(network) ?? download(ctx, network);
  updates.set(network, update);
  return update;
}

/** Nothing is kept: the cache records the signer of a download, so the root is seldom needed twice. */
async function download(ctx: Context, network: ReleaseNetwork): Promise<TrustedRoot> {
  await using scratch = await mkdtempDisposable(join(tmpdir(), 'quorate-tuf-'));
  const directory = scratch.path;
  await writeFile(join(directory, 'root.json'), tufRoot());
  const updater = new Updater({
    metadataBaseUrl: TUF_REPOSITORY,
    targetBaseUrl: `${TUF_REPOSITORY}/targets`,
    metadataDir: directory,
    fetcher: new NetworkFetcher(ctx, network),
  });
  const target = await updater.getTargetInfo(TRUSTED_ROOT_FILE);
  if (target === undefined) throw new Error(`it has no ${TRUSTED_ROOT_FILE}`);
  const path = await updater.downloadTarget(target, join(directory, TRUSTED_ROOT_FILE));
  return TrustedRoot.fromJSON(JSON.parse(await readFile(path, 'utf8')));
}

/** Uses the proxy, CAs and retries of all other downloads. */
class NetworkFetcher extends BaseFetcher {
  private readonly ctx: Context;
  private readonly network: ReleaseNetwork;

  constructor(ctx: Context, network: ReleaseNetwork) {
    super();
    this.ctx = ctx;
    this.network = network;
  }

  override async fetch(url: string): ReturnType<BaseFetcher['fetch']> {
    const { status, body } = await readSmallResponse(this.ctx, this.network, url);
    if (status !== 200) throw new DownloadHTTPError(`${url} returned HTTP ${status}`, status);
    return new Blob([new Uint8Array(body)]).stream();
  }
}
