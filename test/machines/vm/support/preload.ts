// What is on a disk before a test: a clone, a cache, images. Emulation is too slow to make them in the VM.

import { copyFile, mkdir } from 'node:fs/promises';
import { join, relative } from 'node:path';
import { execa } from 'execa';
import { type ArtifactRequirements, requiredArtifacts } from '../../../../src/artifacts/catalog.ts';
import { pullArtifacts } from '../../../../src/artifacts/pull.ts';
import { silentContext } from '../../../../src/core/context.ts';
import { cacheDir } from '../../../../src/core/files/paths.ts';
import { findImagePart } from '../../../../src/machines/local/images/kept-images.ts';
import type { NodeImage } from '../../../../src/machines/local/images/node-image.ts';
import { ensureBaseImage } from '../../../../src/machines/local/images/rootfs.ts';
import { bakeNodeImage } from '../../../../src/machines/local/index.ts';
import { demoSpec } from '../../../../src/spec/init.ts';
import { parseSpec } from '../../../../src/spec/load.ts';
import { ROOT } from '../../../support/cli.ts';
import { type ClusterName, clusterYaml } from '../../../support/clusters.ts';
import { copy, copyArtifacts } from '../../../support/hosts/copy-cache.ts';
import { RELEASE } from './system.ts';

export const CLONE = '/root/quorate';
const CACHE = '/var/cache/quorate';

async function nodeImage(needs: ArtifactRequirements): Promise<NodeImage> {
  const ctx = silentContext();
  return bakeNodeImage(ctx, await pullArtifacts(ctx, requiredArtifacts(needs)));
}

export const needsOf = (cluster: ClusterName): ArtifactRequirements => parseSpec(clusterYaml(cluster)).spec;

export const IMAGE_STORE = '/var/lib/containerd';

/** Saves a server the minutes that an import takes under emulation. */
export function addImagesOf(cluster: ClusterName): (root: string) => Promise<void> {
  return async (root) => copy((await nodeImage(needsOf(cluster))).storeDir, join(root, IMAGE_STORE), '--link');
}

export async function addCloneAndCache(root: string): Promise<void> {
  await addClone(join(root, CLONE));
  await copyFile(process.execPath, join(root, 'usr/local/bin/node'));
  const ctx = silentContext();
  const cache = join(root, CACHE);
  const demo = demoSpec({ single: true });
  await copyArtifacts(cache, demo);
  const image = await nodeImage(demo);
  await copy(image.storeDir, join(cache, relative(cacheDir(), image.storeDir)), '--link');
  const parts = [['rootfs', await ensureBaseImage(ctx, RELEASE)] as const, ['layers', image.id] as const];
  for (const [part, id] of parts) await copy((await findImagePart(part, id)) ?? '', join(cache, part, id));
}

/** With its npm packages and its bundle. */
export async function addClone(clone: string): Promise<void> {
  await mkdir(clone, { recursive: true });
  const files = await execa('git', ['ls-files', '--cached', '--others', '--exclude-standard', '-z'], { cwd: ROOT });
  const tar = ['--create', '--ignore-failed-read', '--null', '--files-from=-', 'node_modules'];
  await execa('tar', tar, { cwd: ROOT, input: files.stdout, buffer: false }).pipe('tar', ['--extract', '-C', clone]);
  // After a checkout the lock file can be newer, and make would run npm ci without a network.
  await execa('touch', [join(clone, 'node_modules/.ready')]);
  await execa(join(clone, 'quorate'), ['version']);
}
