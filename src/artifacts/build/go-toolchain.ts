// The Go toolchain for builds: this host's Go if it is new enough, otherwise a release that quorate downloads.
import { constants, mkdir, readFile, rename, rm } from 'node:fs/promises';
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';
import type { Context } from '../../core/context.ts';
import { messageOf } from '../../core/errors.ts';
import { exists } from '../../core/files/file.ts';
import { cacheDir } from '../../core/files/paths.ts';
import { syncTree } from '../../core/files/sync-tree.ts';
import { runCommand } from '../../core/processes/command.ts';
import { makeStagingDir, mapDiskFullError, partialDir } from '../cache.ts';
import { type ReleaseNetwork, redactUrl, releaseNetwork } from '../download/http.ts';
import { downloadPublished } from '../download/releases.ts';
import { type DownloadOptions, downloadResumable } from '../download/resume.ts';
import { unpack } from '../download/unpack.ts';
import { goArch, isLinuxHost } from '../platform.ts';
import { withProgress } from '../progress.ts';
import { isFatal } from '../source.ts';
import { unpackModule } from './module-zip.ts';
import { findGo, goCommands, goSetting } from './tools.ts';

export interface GoRelease {
  readonly version: string;
  /** The directory of archives and checksums. */
  readonly site: string;
  /** `h1:…` of golang.org/toolchain by architecture, as in the Go checksum database. */
  readonly moduleSums: Readonly<Record<string, string>>;
}

/** What upstream builds Kubernetes v1.37.3 with. */
export const GO_VERSION = '1.26.11';
const RELEASE: GoRelease = {
  version: GO_VERSION,
  site: 'https://dl.google.com/go',
  moduleSums: {
    amd64: 'h1:KyINmJ/FQdKRmDYGuTAAXkumyeR2DyUlSNHZj7XaLFg=',
    arm64: 'h1:GFS9FmglLJxMwOSuun3qb8tBjpr8ibzOkt8tBrRLrnk=',
  },
};
/** The module that the go command itself downloads to switch versions. */
const MODULE = 'golang.org/toolchain';

/** All fields except the network are for tests. */
interface GoOptions {
  readonly network?: ReleaseNetwork;
  readonly release?: GoRelease;
  readonly env?: NodeJS.ProcessEnv;
  readonly find?: typeof findGo;
}

/**
 * The path of a go command that can build everything; downloads it if necessary. The caller holds the lock of the
 * cache. Throws an Error with the reasons of all sources, ABORTED, DISK_FULL.
 */
export async function ensureGo(ctx: Context, options: GoOptions = {}): Promise<string> {
  const { network = releaseNetwork(), release = RELEASE, env = process.env, find = findGo } = options;
  const found = await find(ctx, env);
  if (found !== undefined) return found.path;
  const target = join(cacheDir(), 'go', release.version);
  const go = join(target, 'bin/go');
  if (await exists(go, constants.X_OK)) return go;
  const staging = await makeStagingDir(`go-${release.version}`);
  // The pinned hashes are those for Linux.
  const proxies = isLinuxHost() ? await moduleProxies(ctx, env) : [];
  try {
    await withProgress(ctx, `Go ${release.version}`, 'download', {}, async (update) => {
      const reports: DownloadOptions = {
        onWait: (detail) => update({ detail }),
        onProgress: (fraction) => update(fraction === undefined ? {} : { fraction }),
      };
      const tree = await firstOf([
        () => fromSite(ctx, network, release, staging, reports),
        ...proxies.map((proxy) => () => fromProxy(ctx, network, release, proxy, staging, reports)),
      ]);
      await mapDiskFullError(target, () => mkdir(dirname(target), { recursive: true }));
      await syncTree(ctx, tree);
      await rename(tree, target);
    });
    return go;
  } finally {
    await rm(staging, { recursive: true, force: true });
  }
}

/** A small file on each host that ensureGo can use. If one of them can be downloaded, so can Go. */
export async function toolchainUrls(ctx: Context, env: NodeJS.ProcessEnv): Promise<readonly string[]> {
  const proxies = await moduleProxies(ctx, env);
  return [`${archiveUrl(RELEASE)}.sha256`, ...proxies.map((proxy) => `${moduleUrl(proxy, RELEASE)}.mod`)];
}

function archiveUrl({ site, version }: GoRelease): string {
  return `${site}/go${version}.${process.platform}-${goArch()}.tar.gz`;
}

const moduleVersion = ({ version }: GoRelease) => `v0.0.1-go${version}.${process.platform}-${goArch()}`;

function moduleUrl(proxy: string, release: GoRelease): string {
  return `${proxy.replace(/\/$/, '')}/${MODULE}/@v/${moduleVersion(release)}`;
}

async function firstOf(sources: readonly (() => Promise<string>)[]): Promise<string> {
  const reasons: string[] = [];
  for (const source of sources) {
    try {
      return await source();
    } catch (error) {
      if (isFatal(error)) throw error;
      reasons.push(messageOf(error));
    }
  }
  throw new Error(reasons.join('; '));
}

async function fromSite(
  ctx: Context,
  network: ReleaseNetwork,
  release: GoRelease,
  staging: string,
  options: DownloadOptions,
): Promise<string> {
  const url = archiveUrl(release);
  const { path } = await downloadPublished(ctx, network, { url, checksumUrl: `${url}.sha256` }, options);
  await unpack(ctx, path, staging);
  await rm(path, { force: true });
  return join(staging, 'go');
}

async function fromProxy(
  ctx: Context,
  network: ReleaseNetwork,
  release: GoRelease,
  proxy: string,
  staging: string,
  options: DownloadOptions,
): Promise<string> {
  const name = moduleVersion(release);
  const url = `${moduleUrl(proxy, release)}.zip`;
  const zip = join(partialDir(), `${name}.zip`);
  await downloadResumable(ctx, network, url, zip, options);
  const tree = join(staging, 'module');
  const sum = await mapDiskFullError(tree, () => unpackModule(zip, `${MODULE}@${name}/`, tree));
  await rm(zip, { force: true });
  if (sum !== release.moduleSums[goArch()]) throw new Error(`${redactUrl(url)} has the hash ${sum}, which is not Go's`);
  // Module zips do not store file modes.
  await runCommand(ctx, ['chmod', '-R', 'a+x', join(tree, 'bin'), join(tree, 'pkg/tool')]);
  return tree;
}

/** The proxies of the user's go command (`go help goproxy`). Without a go command, its saved settings. */
export async function moduleProxies(ctx: Context, env: NodeJS.ProcessEnv): Promise<readonly string[]> {
  const [old] = await goCommands(env);
  const setting = old === undefined ? await savedProxy(env) : await goSetting(ctx, old, 'GOPROXY');
  const listed = (env.GOPROXY || setting).split(/[,|]/).map((entry) => entry.trim());
  const end = listed.indexOf('off');
  return listed.slice(0, end < 0 ? listed.length : end).filter((entry) => /^https?:\/\//.test(entry));
}

/** Set by `go env -w GOPROXY=…`. */
async function savedProxy(env: NodeJS.ProcessEnv): Promise<string> {
  const file = env.GOENV || join(env.XDG_CONFIG_HOME || join(homedir(), '.config'), 'go/env');
  return /^GOPROXY=(.*)$/m.exec(await readFile(file, 'utf8').catch(() => ''))?.[1] ?? '';
}
