// Which Kubernetes releases there are, from upstream's downloads and the user's Go module proxy. The last answer is
// stored, for hosts without a network and for completion.
import { mkdir, readFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import * as z from 'zod';
import type { Context } from '../../core/context.ts';
import { messageOf } from '../../core/errors.ts';
import { writeAtomic } from '../../core/files/atomic-file.ts';
import { cacheDir } from '../../core/files/paths.ts';
import { parseJson } from '../../core/text.ts';
import { throwIfAborted } from '../../core/time/wait.ts';
import { KUBERNETES_VERSIONS, MINOR_RELEASES, whyUnsupported } from '../../spec/versions/releases.ts';
import { newestFirst } from '../../spec/versions/versions.ts';
import { moduleProxies } from '../build/index.ts';
import { type ReleaseNetwork, readText, releaseNetwork } from '../download/http.ts';
import { discoveredReleases } from './store.ts';

const schema = z.object({
  /** 2026-12-20T19:30:00Z */
  checkedAt: z.string(),
  /** Newest first. */
  versions: z.array(z.string()),
});

export interface UpstreamReleases {
  /** Supported releases, newest first. Those that quorate lists or has installed are always among them. */
  readonly versions: readonly string[];
  /** When upstream was last asked; absent if never. */
  readonly checkedAt?: string;
  /** Why upstream could not be queried. */
  readonly problem?: string;
}

function indexPath(): string {
  return join(cacheDir(), 'releases', 'index.json');
}

/** What this host knows, without a request. */
export async function knownReleases(): Promise<UpstreamReleases> {
  const stored = schema.safeParse(parseJson(await readFile(indexPath(), 'utf8').catch(() => '')));
  const { versions = [], ...rest } = stored.success ? stored.data : {};
  return { ...rest, versions: merged(versions) };
}

/** For tests. */
interface LookUpOptions {
  readonly network?: ReleaseNetwork;
  readonly env?: NodeJS.ProcessEnv;
  readonly now?: Date;
}

/** Queries upstream. On failure, returns the reason and the previously known releases. Throws only ABORTED. */
export async function lookUpReleases(
  ctx: Context,
  // One attempt per host: the user is waiting, and an older list is good enough.
  { network = releaseNetwork({ pausesMs: [] }), env = process.env, now = new Date() }: LookUpOptions = {},
): Promise<UpstreamReleases> {
  const proxies = await moduleProxies(ctx, env);
  const answers = await Promise.allSettled([
    ...MINOR_RELEASES.map(({ minor }) =>
      readText(ctx, network, `https://dl.k8s.io/release/stable-${minor.slice(1)}.txt`),
    ),
    ...proxies.map((proxy) => readText(ctx, network, `${proxy.replace(/\/$/, '')}/k8s.io/kubernetes/@v/list`)),
  ]);
  throwIfAborted(ctx);
  const found = answers.flatMap((answer) => (answer.status === 'fulfilled' ? answer.value.trim().split(/\s+/) : []));
  const versions = merged(found);
  if (found.length === 0) {
    const failed = answers.find((answer) => answer.status === 'rejected');
    return { ...(await knownReleases()), problem: messageOf(failed?.reason) };
  }
  const index = { checkedAt: now.toISOString().replace(/\.\d+/, ''), versions };
  // Users without write access still get the answer.
  await mkdir(dirname(indexPath()), { recursive: true })
    .then(() => writeAtomic(indexPath(), `${JSON.stringify(index)}\n`, 0o644))
    .catch(() => {});
  return index;
}

function merged(found: readonly string[]): readonly string[] {
  const all = [...found, ...KUBERNETES_VERSIONS, ...discoveredReleases()];
  return newestFirst([...new Set(all)].filter((version) => whyUnsupported(version) === undefined));
}
