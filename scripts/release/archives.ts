// The files of a release. Each archive is the npm package with Node.js, so that all have the same program.
import { createWriteStream } from 'node:fs';
import { copyFile, cp, mkdir, readdir, readFile, stat, writeFile } from 'node:fs/promises';
import { basename, dirname, join, relative } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { createGzip } from 'node:zlib';
import { pack } from 'tar-stream';
import { renderSbom, type SbomComponent } from '../../src/artifacts/bundle/sbom.ts';
import { hostFile } from '../../src/artifacts/bundle/write.ts';
import { unpack } from '../../src/artifacts/download/unpack.ts';
import { NODE_PATH, nodeComponent, ownComponent } from '../../src/cli/bundle/own-files.ts';
import type { Context } from '../../src/core/context.ts';
import { TAR_OWNER } from '../../src/core/formats/tar.ts';
import { fetchNode, NODE_VERSION, type Platform } from './node.ts';

export interface ReleaseRequest {
  /** What `npm pack` has made. */
  readonly npmPackage: string;
  readonly platforms: readonly Platform[];
  /** See fetchNode. */
  readonly nodeFrom: string;
  /** Two empty directories. */
  readonly output: string;
  readonly scratch: string;
}

/** Writes the archives, the npm package, an SBOM for each, and SHA256SUMS. `report` gets the name of each file. */
export async function writeRelease(ctx: Context, request: ReleaseRequest, report = (_: string) => {}): Promise<void> {
  const { npmPackage, platforms, nodeFrom, output, scratch } = request;
  await unpack(ctx, npmPackage, scratch);
  const tree = join(scratch, 'package');
  const { version } = JSON.parse(await readFile(join(tree, 'package.json'), 'utf8')) as { version: string };
  const own = { ...(await ownComponent(join(tree, 'dist/package'), '.')), version };
  const describe = async (file: string, components: readonly SbomComponent[]) => {
    await writeFile(join(output, `${file}.cdx.json`), renderSbom({ name: file, version }, { version }, components));
    report(file);
  };
  await copyFile(npmPackage, join(output, basename(npmPackage)));
  await describe(basename(npmPackage), [own]);
  for (const platform of platforms) {
    const name = `quorate-${version}-${platform}`;
    const node = await fetchNode(ctx, platform, nodeFrom, join(scratch, platform));
    const root = join(scratch, name);
    await cp(tree, root, { recursive: true });
    await mkdir(dirname(join(root, NODE_PATH)));
    await copyFile(node.program, join(root, NODE_PATH));
    await copyFile(node.licence, join(root, `${NODE_PATH}.LICENSE`));
    await writeArchive(root, join(output, `${name}.tar.gz`));
    const file = await hostFile(NODE_PATH, node.program);
    await describe(`${name}.tar.gz`, [own, nodeComponent({ version: NODE_VERSION, url: node.url }, file)]);
  }
  const files = await Promise.all((await readdir(output)).sort().map((name) => hostFile(name, join(output, name))));
  await writeFile(join(output, 'SHA256SUMS'), files.map(({ sha256, path }) => `${sha256}  ${path}\n`).join(''));
  report('SHA256SUMS');
}

/** The same files give the same archive, on any host. */
async function writeArchive(root: string, archive: string): Promise<void> {
  const entries = await readdir(root, { recursive: true, withFileTypes: true });
  const paths = entries.filter((entry) => entry.isFile()).map(({ parentPath, name }) => join(parentPath, name));
  const tar = pack();
  const written = pipeline(tar, createGzip(), createWriteStream(archive));
  for (const path of paths.sort()) {
    const isProgram = path === join(root, NODE_PATH) || ((await stat(path)).mode & 0o100) !== 0;
    const header = { ...TAR_OWNER, name: relative(dirname(root), path), mode: isProgram ? 0o755 : 0o644 };
    tar.entry(header, await readFile(path));
  }
  tar.finalize();
  await written;
}
