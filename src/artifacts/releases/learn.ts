// Finds the component versions of a Kubernetes release that is not listed: from the release's kubeadm, or from
// kubeadm's source code if only a module proxy is reachable.
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Context } from '../../core/context.ts';
import { messageOf, QuorateError } from '../../core/errors.ts';
import { runCommand } from '../../core/processes/command.ts';
import { fetchSourceCode, projects } from '../build/index.ts';
import { type BundleOpener, bundleSource } from '../bundle/open.ts';
import { binaryKey, lookUpCache, withCacheLock } from '../cache.ts';
import { isKnownRelease, requireSupported } from '../components.ts';
import { type ReleaseNetwork, releaseNetwork } from '../download/http.ts';
import { downloadSource } from '../download/releases.ts';
import { isLinuxHost } from '../platform.ts';
import type { BinaryRecipe } from '../recipes/recipe-types.ts';
import { recipeOfBinary } from '../recipes/recipes.ts';
import { type BinarySource, isFatal } from '../source.ts';
import { type KubeadmVersions, storeKubeadmVersions } from './store.ts';

export interface DiscoveryOptions {
  /** Tried before the network. */
  readonly bundle?: BundleOpener;
  /** Asks a machine that runs the release. Returns the output of `kubeadm config images list`, or throws. */
  readonly askMachine?: () => Promise<string>;
  /** For tests. */
  readonly network?: ReleaseNetwork;
}

/**
 * Learns the component versions of a release, unless they are already known. Throws SPEC_UNSUPPORTED,
 * ARTIFACT_UNAVAILABLE with the reasons of all sources, ABORTED, DISK_FULL.
 */
export async function discoverRelease(ctx: Context, version: string, options: DiscoveryOptions = {}): Promise<void> {
  requireSupported(version);
  if (isKnownRelease(version)) return;
  const { askMachine, network = releaseNetwork() } = options;
  const kubeadm = recipeOfBinary({ kind: 'binary', name: 'kubeadm', version, installPath: '' });
  const sources: readonly (readonly [name: string, ask: () => Promise<KubeadmVersions>])[] = [
    ['cache', () => askCached(ctx, kubeadm)],
    ...(askMachine === undefined ? [] : [['machines', async () => parseKubeadmImages(await askMachine())] as const]),
    ['download', () => askObtained(ctx, kubeadm, network, options.bundle)],
    ['build', () => readSource(ctx, version, network)],
  ];
  const reasons: string[] = [];
  for (const [name, ask] of sources) {
    try {
      const parts = await ask();
      await storeKubeadmVersions(version, parts);
      const { etcd, coredns, pause } = parts;
      ctx.emit('note', { text: `kubeadm ${version} uses etcd ${etcd}, CoreDNS ${coredns} and pause ${pause}` });
      return;
    } catch (error) {
      if (isFatal(error)) throw error;
      reasons.push(`${name}: ${messageOf(error).replace(/\s+/g, ' ')}`);
    }
  }
  throw new QuorateError('ARTIFACT_UNAVAILABLE', `Kubernetes ${version} was not found:\n  ${reasons.join('\n  ')}`, {
    hint: 'list the available releases: quorate upgrade; without a network, pass --bundle DIR made on another host',
    data: { kubernetesVersion: version },
  });
}

const ONLY_LINUX = 'kubeadm runs only on Linux';

async function askCached(ctx: Context, kubeadm: BinaryRecipe): Promise<KubeadmVersions> {
  if (!isLinuxHost()) throw new Error(ONLY_LINUX);
  const found = await lookUpCache(binaryKey(kubeadm));
  if (found.state !== 'cached') throw new Error(`kubeadm is ${found.state}`);
  const argv = [found.entry.path, 'config', 'images', 'list', '--kubernetes-version', kubeadm.version];
  return parseKubeadmImages((await runCommand(ctx, argv)).stdout);
}

/** This download is not wasted: every machine needs kubeadm anyway. */
async function askObtained(
  ctx: Context,
  kubeadm: BinaryRecipe,
  network: ReleaseNetwork,
  opener?: BundleOpener,
): Promise<KubeadmVersions> {
  if (!isLinuxHost()) throw new Error(ONLY_LINUX);
  const bundle = opener === undefined ? [] : [bundleSource(await opener(ctx))];
  const reasons: string[] = [];
  const obtain = async (source: BinarySource) => {
    const failures = await source.obtain(ctx, [kubeadm]);
    reasons.push(...[...failures.values()].map(({ reason }) => reason));
    return failures.size === 0;
  };
  const isThere = await withCacheLock(ctx, async () => {
    for (const source of [...bundle, downloadSource(network)]) if (await obtain(source)) return true;
    return false;
  });
  if (!isThere) throw new Error(reasons.join('; '));
  return await askCached(ctx, kubeadm);
}

async function readSource(ctx: Context, version: string, network: ReleaseNetwork): Promise<KubeadmVersions> {
  const text = await withCacheLock(ctx, async () => {
    const directory = await fetchSourceCode(ctx, projects.kubernetes(version), network);
    return await readFile(join(directory, 'cmd/kubeadm/app/constants/constants.go'), 'utf8');
  });
  return parseKubeadmConstants(text);
}

/** The tags in the output of `kubeadm config images list`. Throws an Error if one is missing. */
export function parseKubeadmImages(output: string): KubeadmVersions {
  return partsFrom((name) => new RegExp(`/${name}:(\\S+)$`, 'm').exec(output)?.[1]);
}

const CONSTANTS = { etcd: 'DefaultEtcdVersion', coredns: 'CoreDNSVersion', pause: 'PauseVersion' } as const;

/** The tags in kubeadm's constants.go. Throws an Error if one is missing. */
export function parseKubeadmConstants(text: string): KubeadmVersions {
  return partsFrom((name) => new RegExp(`^\\s*${CONSTANTS[name]} = "([^"]+)"$`, 'm').exec(text)?.[1]);
}

function partsFrom(tagOf: (name: keyof KubeadmVersions) => string | undefined): KubeadmVersions {
  const required = (name: keyof KubeadmVersions): string => {
    const tag = tagOf(name);
    if (tag === undefined) throw new Error(`kubeadm does not name ${name}`);
    return tag;
  };
  // etcd's tag has no v and ends in the number of its build: 3.6.8-0.
  return {
    etcd: `v${required('etcd').replace(/-\d+$/, '')}`,
    coredns: required('coredns'),
    pause: required('pause'),
  };
}
