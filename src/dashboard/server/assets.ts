// The files of the page. Read once, because a later build may replace them while the server runs.
import { createHash } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { brotliCompress, gzip } from 'node:zlib';

export interface Asset {
  readonly type: string;
  readonly bodies: Readonly<Record<'br' | 'gzip' | 'identity', Uint8Array<ArrayBuffer>>>;
  readonly etag: string;
}

const TYPES: Readonly<Record<string, string>> = {
  'index.html': 'text/html; charset=utf-8',
  'app.js': 'text/javascript; charset=utf-8',
  'app.css': 'text/css; charset=utf-8',
};

/** Beside the bundled program (scripts/build.mjs). */
const BUNDLED = fileURLToPath(new URL('./dashboard/', import.meta.url));

/** The page's files by name. */
export async function readAssets(directory = BUNDLED): Promise<ReadonlyMap<string, Asset>> {
  const entries = Object.entries(TYPES).map(async ([name, type]): Promise<[string, Asset]> => {
    const content = await readFile(join(directory, name));
    return [name, await pack(type, content)];
  });
  return new Map(await Promise.all(entries));
}

async function pack(type: string, content: Uint8Array): Promise<Asset> {
  const [br, zipped] = await Promise.all([promisify(brotliCompress)(content), promisify(gzip)(content)]);
  const etag = `"${createHash('sha256').update(content).digest('base64url').slice(0, 16)}"`;
  return { type, etag, bodies: { br: own(br), gzip: own(zipped), identity: own(content) } };
}

/** A response accepts only an array with its own buffer. */
function own(content: Uint8Array): Uint8Array<ArrayBuffer> {
  return new Uint8Array(content);
}

/** The smallest encoding that `Accept-Encoding` allows. */
export function negotiateEncoding(accepted: string): 'br' | 'gzip' | 'identity' {
  const codings = accepted.split(',').map((coding) => coding.trim());
  const takes = (name: string) => codings.some((coding) => coding === name || coding.startsWith(`${name};`));
  if (takes('br')) return 'br';
  return takes('gzip') ? 'gzip' : 'identity';
}
