import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { chmodSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import type { RequestListener } from 'node:http';
import { join } from 'node:path';
import { afterEach, describe, expect, it } from 'vitest';
import { ensureGo, type GoRelease } from '../../../../src/artifacts/build/go-toolchain.ts';
import { findGo } from '../../../../src/artifacts/build/index.ts';
import { releaseNetwork } from '../../../../src/artifacts/download/http.ts';
import { goArch } from '../../../../src/artifacts/platform.ts';
import { cacheDir } from '../../../../src/core/files/paths.ts';
import { type Place, startServer } from '../../../helpers/artifacts/downloads.ts';
import { packZip } from '../../../helpers/artifacts/zip.ts';
import { recordingContext, useSandbox } from '../support/sandbox.ts';

const FILE = `go1.26.99.linux-${goArch()}`;
const MODULE = `golang.org/toolchain@v0.0.1-${FILE}`;
const GO = '#!/bin/sh\necho go1.26.99\n';
const TREE = { [`${MODULE}/bin/go`]: GO, [`${MODULE}/pkg/tool/link`]: '', [`${MODULE}/src/_go.mod`]: 'module std\n' };

/** As `go mod download -json` prints it. */
function sumOf(files: Readonly<Record<string, string>>): string {
  const lines = Object.entries(files)
    .map(([name, text]) => `${createHash('sha256').update(text).digest('hex')}  ${name}\n`)
    .sort((a, b) => (a.slice(66) < b.slice(66) ? -1 : 1));
  return `h1:${createHash('sha256').update(lines.join('')).digest('base64')}`;
}

describe('Go, on a host without it', () => {
  const sandbox = useSandbox();
  let place: Place;
  afterEach(() => place.close());

  async function obtain(listener: RequestListener, sum = sumOf(TREE)) {
    const asked: string[] = [];
    place = await startServer((request, response) => {
      asked.push(request.url ?? '');
      listener(request, response);
    });
    const url = `http://127.0.0.1:${place.port}`;
    const release: GoRelease = { version: '1.26.99', site: `${url}/site`, moduleSums: { [goArch()]: sum } };
    const options = {
      network: releaseNetwork({ env: {}, pausesMs: [] }),
      release,
      env: { GOPROXY: `${url}/proxy,direct` },
      find: async () => undefined,
    };
    const go = await ensureGo(recordingContext().ctx, options).finally(() => place.close());
    // The second time nothing is asked.
    expect(await ensureGo(recordingContext().ctx, options)).toBe(go);
    return { go, asked };
  }

  it('is the official archive with its published checksum', async () => {
    mkdirSync(join(sandbox.dir, 'go/bin'), { recursive: true });
    writeFileSync(join(sandbox.dir, 'go/bin/go'), GO, { mode: 0o755 });
    execFileSync('tar', ['-czf', 'go.tgz', 'go'], { cwd: sandbox.dir });
    const archive = readFileSync(join(sandbox.dir, 'go.tgz'));
    const { go, asked } = await obtain((request, response) => {
      response.end(request.url?.endsWith('.sha256') ? createHash('sha256').update(archive).digest('hex') : archive);
    });
    expect(execFileSync(go).toString()).toBe('go1.26.99\n');
    expect(asked).toEqual([`/site/${FILE}.tar.gz.sha256`, `/site/${FILE}.tar.gz`]);
  });

  it("is the toolchain module from the user's proxy otherwise, with the hash that Go publishes", async () => {
    const { go, asked } = await obtain((request, response) => {
      if (request.url?.startsWith('/proxy')) response.end(packZip(TREE));
      else response.writeHead(403).end();
    });
    expect(execFileSync(go).toString()).toBe('go1.26.99\n');
    expect(existsSync(join(go, '../../src/go.mod'))).toBe(true);
    expect(asked.at(-1)).toBe(`/proxy/golang.org/toolchain/@v/v0.0.1-${FILE}.zip`);
  });

  it('is not used with another hash', async () => {
    const listener: RequestListener = (request, response) => {
      if (request.url?.startsWith('/proxy')) response.end(packZip({ ...TREE, [`${MODULE}/bin/go`]: 'something else' }));
      else response.writeHead(404).end();
    };
    await expect(obtain(listener)).rejects.toThrow(
      /sha256 returned HTTP 404; .*has the hash h1:.*, which is not Go's$/,
    );
    expect(existsSync(join(cacheDir(), 'go/1.26.99'))).toBe(false);
  });
});

describe("this host's Go", () => {
  const sandbox = useSandbox();

  it('counts when it is new enough, though an older one comes first', async () => {
    const directories = ['old', 'new'].map((name) => join(sandbox.dir, name));
    for (const [index, version] of ['go1.19.8', 'go1.99.0'].entries()) {
      const path = join(directories[index] ?? '', 'go');
      mkdirSync(join(path, '..'));
      writeFileSync(path, `#!/bin/sh\necho ${version}\n`);
      chmodSync(path, 0o755);
    }
    const found = await findGo(recordingContext().ctx, { PATH: directories.join(':') });
    expect(found).toEqual({ path: join(sandbox.dir, 'new/go'), version: '1.99.0' });
  });
});
