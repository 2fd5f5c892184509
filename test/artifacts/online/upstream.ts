// A replica of upstream with the real binaries of this host's cache, and a quorate that trusts its signatures.

import { execFileSync } from 'node:child_process';
import { cpSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { TrustedRoot } from '@sigstore/protobuf-specs';
import seeds from '@sigstore/tuf/seeds.json' with { type: 'json' };
import { buildSource } from '../../../src/artifacts/build/index.ts';
import { binaryKey, cachePath, withCacheLock } from '../../../src/artifacts/cache.ts';
import { requiredArtifacts, withRehearsalPrograms } from '../../../src/artifacts/catalog.ts';
import { downloadSource } from '../../../src/artifacts/download/releases.ts';
import { blobPath } from '../../../src/artifacts/oci.ts';
import { fetchBinaries } from '../../../src/artifacts/pull.ts';
import { binariesFor } from '../../../src/artifacts/recipes/recipes.ts';
import { RUNC_KEYS } from '../../../src/artifacts/signatures/runc-keys.ts';
import { silentContext } from '../../../src/core/context.ts';
import type { ClusterSpec } from '../../../src/spec/types.ts';
import { type Entry, type PackedImage, type Published, publish } from '../../helpers/replica/publish.ts';
import { artifactPath } from '../../support/artifacts.ts';
import { LAUNCHER, ROOT, VERSION } from '../../support/cli.ts';

/** Writes what serve.ts serves. */
export async function publishFromCache(dir: string, spec: ClusterSpec): Promise<Published> {
  const ctx = silentContext();
  const artifacts = withRehearsalPrograms(requiredArtifacts(spec), VERSION);
  const recipes = artifacts.flatMap(binariesFor);
  const byName = new Map(recipes.map((recipe) => [recipe.name, recipe]));
  await withCacheLock(ctx, () => fetchBinaries(ctx, [...byName.values()], [downloadSource(), buildSource()]));
  const published = await publish(join(dir, 'objects'), {
    kubernetesVersion: VERSION,
    versions: spec.versions,
    artifacts,
    // The cache has only the pinned release of runc, and the cluster downloads no other.
    binary: (recipe) => readFileSync(cachePath(binaryKey(byName.get(recipe.name) ?? recipe))),
    nft: nftEntries(),
    packed: { cilium: packedImage(await artifactPath('cilium')) },
  });
  writeFileSync(join(dir, 'routes.json'), JSON.stringify([...published.routes]));
  return published;
}

/** Of an OCI archive with one layer. */
function packedImage(archive: string): PackedImage {
  const read = (name: string) => execFileSync('tar', ['-xOf', archive, name], { maxBuffer: 2 ** 31 });
  const parsed = (name: string) => JSON.parse(read(name).toString());
  const { config, layers } = parsed(blobPath(parsed('index.json').manifests[0]));
  return { layer: read(blobPath(layers[0])), config: parsed(blobPath(config)).config };
}

function nftEntries(): readonly Entry[] {
  const nft = '/usr/sbin/nft';
  const libraries = execFileSync('ldd', [nft], { encoding: 'utf8' }).match(/\/\S+/g) ?? [];
  const paths = [nft, '/etc/protocols', ...libraries];
  return paths.map((path) => ({ name: path.slice(1), mode: 0o755, content: readFileSync(path) }));
}

/** Returns the launcher of a build whose only difference is Sigstore's root and one key of runc. */
export function buildTrusting(dir: string, { root, runcKey }: Published): string {
  const program = join(dir, 'dist/package');
  execFileSync(process.execPath, ['scripts/build.mjs', program], { cwd: ROOT });
  const replacements = [
    [
      seeds['https://tuf-repo-cdn.sigstore.dev'].targets['trusted_root.json'],
      btoa(JSON.stringify(TrustedRoot.toJSON(root))),
    ],
    [RUNC_KEYS.find(({ jwk }) => jwk.crv === 'Ed25519')?.jwk.x, runcKey.jwk.x],
  ];
  const paths = readdirSync(program).flatMap((name) => (name.endsWith('.js') ? join(program, name) : []));
  for (const [real = '?', generated = ''] of replacements) {
    const found = paths.filter((path) => readFileSync(path, 'utf8').includes(real));
    if (found.length === 0) throw new Error(`the build does not contain ${real.slice(0, 40)}`);
    for (const path of found) writeFileSync(path, readFileSync(path, 'utf8').replaceAll(real, generated));
  }
  writeFileSync(join(dir, 'package.json'), '{"type": "module"}');
  cpSync(LAUNCHER, join(dir, 'quorate'));
  return join(dir, 'quorate');
}
