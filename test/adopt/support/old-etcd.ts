// The etcd that kubeadm v1.33.4 installs. quorate's catalog has only a newer one.
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { ensureGo } from '../../../src/artifacts/build/go-toolchain.ts';
import { prepareImage } from '../../../src/artifacts/build/images.ts';
import { imageRecipe } from '../../../src/artifacts/build/index.ts';
import { goEnv } from '../../../src/artifacts/build/tools.ts';
import { listArtifacts } from '../../../src/artifacts/list.ts';
import type { ImageArtifact } from '../../../src/artifacts/types.ts';
import { silentContext } from '../../../src/core/context.ts';
import { cacheDir } from '../../../src/core/files/paths.ts';

export const OLD_ETCD = '3.5.21';

const MODULE = 'go.etcd.io/etcd/server/v3';
const TAG = `${OLD_ETCD}-0`;
const IMAGE: ImageArtifact = { kind: 'image', name: 'etcd', version: TAG, reference: `registry.k8s.io/etcd:${TAG}` };

/** The path of the image's archive. `pathOf`: for etcdctl and etcdutl. */
export async function oldEtcdImage(pathOf: (name: string) => Promise<string>): Promise<string> {
  const [cached] = await listArtifacts([IMAGE]);
  if (cached?.state === 'cached' && cached.path !== undefined) return cached.path;
  const ctx = silentContext();
  const cwd = join(cacheDir(), 'test-adopt', 'etcd');
  mkdirSync(cwd, { recursive: true });
  writeFileSync(join(cwd, 'go.mod'), `module etcd\nrequire ${MODULE} v${OLD_ETCD}\n`);
  const build = ['build', '-trimpath', '-gcflags=all=-dwarf=false', '-ldflags=-s -w', '-o', 'etcd', MODULE];
  await execa(await ensureGo(ctx), build, { cwd, env: goEnv(false) });
  const recipe = imageRecipe('etcd', true);
  if (recipe === undefined) throw new Error('there is no recipe for the image of etcd');
  const paths = new Map([['etcd', join(cwd, 'etcd')]]);
  for (const name of ['etcdctl', 'etcdutl']) paths.set(name, await pathOf(name));
  const pack = await prepareImage(ctx, IMAGE, recipe, async () => cwd);
  return (await pack(paths)).path;
}
