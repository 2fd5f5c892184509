// The releases of the components that cluster.yaml can pin, from the user's Go module proxy.
import type { Context } from '../../core/context.ts';
import { throwIfAborted } from '../../core/time/wait.ts';
import { isSameMinor, type Pinnable } from '../../spec/versions/pinned-versions.ts';
import { newestFirst } from '../../spec/versions/versions.ts';
import { moduleProxies, projects } from '../build/index.ts';
import { readText, releaseNetwork } from '../download/http.ts';

/** The newest release of the same minor version. Undefined if no proxy lists one. Throws only ABORTED. */
export async function newestPatch(ctx: Context, name: Pinnable, version: string): Promise<string | undefined> {
  const network = releaseNetwork({ pausesMs: [] });
  const path = projects[name](version).modules[0]?.path;
  const lists = (await moduleProxies(ctx, process.env)).map((proxy) =>
    readText(ctx, network, `${proxy.replace(/\/$/, '')}/${path}/@v/list`).catch(() => ''),
  );
  const tags = (await Promise.all(lists)).flatMap((list) => list.split(/\s+/));
  throwIfAborted(ctx);
  return newestFirst(tags.filter((tag) => /^v[\d.]+$/.test(tag) && isSameMinor(tag, version)))[0];
}
