// Downloads that continue where they were interrupted (RFC 9110, Range requests).
import { mkdir, open, rm, stat } from 'node:fs/promises';
import { dirname } from 'node:path';
import type { Context } from '../../core/context.ts';
import { hasCode, messageOf } from '../../core/errors.ts';
import { sha256File } from '../../core/files/file.ts';
import { throwIfAborted } from '../../core/time/wait.ts';
import { mapDiskFullError } from '../cache.ts';
import { RequestError } from './connect.ts';
import { type ReleaseNetwork, type RequestOptions, redactUrl } from './http.ts';
import { InterruptedError } from './interrupted.ts';

/** Consecutive attempts without a new byte. */
const MAX_BARREN_ATTEMPTS = 3;

export interface DownloadOptions extends RequestOptions {
  /** Called with 0..1, or undefined if the server does not report the size. */
  readonly onProgress?: (fraction: number | undefined) => void;
}

/**
 * Downloads a file to a path that may already have a part of it. Throws like downloadResumable, and ChecksumError
 * after it has removed a file with another sha256.
 */
export async function downloadVerified(
  ctx: Context,
  network: ReleaseNetwork,
  url: string,
  sha256: string,
  path: string,
  options: DownloadOptions = {},
): Promise<void> {
  for (;;) {
    const isContinued = (await sizeOf(path)) > 0;
    if (isContinued && (await sha256File(path, ctx.signal)) === sha256) return;
    await downloadResumable(ctx, network, url, path, options);
    const actual = await sha256File(path, ctx.signal);
    if (actual === sha256) return;
    await rm(path, { force: true });
    // The part from an earlier download may be corrupt, for example after a power cut.
    if (isContinued) continue;
    const text = `${redactUrl(url)} has sha256 ${actual}, but the published checksum is ${sha256}`;
    ctx.emit('warning', { text: `${text}; the file was discarded` });
    throw new ChecksumError(text, actual);
  }
}

export class ChecksumError extends Error {
  readonly actual: string;

  constructor(message: string, actual: string) {
    super(message);
    this.actual = actual;
  }
}

/**
 * Downloads to `partial` until the file is complete. The caller verifies the content, which also detects a corrupt
 * resumed part. Throws an Error with a short reason, ABORTED, DISK_FULL (and removes the file).
 */
export async function downloadResumable(
  ctx: Context,
  network: ReleaseNetwork,
  url: string,
  partial: string,
  options: DownloadOptions = {},
): Promise<void> {
  for (let barren = 0; ;) {
    const before = await sizeOf(partial);
    try {
      if (await continueDownload(ctx, network, url, partial, options)) return;
      throw new InterruptedError(`${redactUrl(url)}: the connection ended early`);
    } catch (error) {
      throwIfAborted(ctx);
      if (hasCode(error, 'DISK_FULL')) {
        await rm(partial, { force: true });
        throw error;
      }
      // http.ts has already retried requests that got no response or a retryable status.
      const isFinal = error instanceof RefusedError || error instanceof RequestError || isRepeated(error);
      if ((await sizeOf(partial)) > before) barren = 0;
      else if (isFinal || ++barren >= MAX_BARREN_ATTEMPTS) throw error;
    }
  }
}

function isRepeated(error: unknown): boolean {
  return error instanceof InterruptedError && error.cause instanceof RequestError;
}

/** The server refused to serve the file. */
export class RefusedError extends Error {
  readonly status: number;

  constructor(message: string, status: number) {
    super(message);
    this.status = status;
  }
}

/** One request for the missing part; true when the file is complete. */
async function continueDownload(
  ctx: Context,
  network: ReleaseNetwork,
  url: string,
  partial: string,
  options: DownloadOptions,
): Promise<boolean> {
  const have = await sizeOf(partial);
  const range: Record<string, string> = have === 0 ? {} : { range: `bytes=${have}-` };
  const response = await network.open(ctx, url, { ...options, headers: { ...options.headers, ...range } });
  const { statusCode = 0, headers } = response;
  if (statusCode === 416) {
    response.resume();
    // The partial file is as long as the whole one, or longer: start again.
    await rm(partial, { force: true });
    return false;
  }
  if (statusCode !== 200 && statusCode !== 206) {
    response.resume();
    throw new RefusedError(`${redactUrl(url)} returned HTTP ${statusCode}`, statusCode);
  }
  const start = statusCode === 206 ? have : 0;
  const length = Number(headers['content-length'] ?? Number.NaN);
  const total = Number.isNaN(length) ? undefined : start + length;
  const written = await append(bodyOf(response, url), partial, start, (bytes) => {
    options.onProgress?.(total === undefined ? undefined : bytes / total);
  });
  return total === undefined ? response.complete : written === total;
}

async function* bodyOf(response: AsyncIterable<Uint8Array>, url: string): AsyncGenerator<Uint8Array> {
  try {
    yield* response;
  } catch (error) {
    throw new InterruptedError(`${redactUrl(url)}: ${messageOf(error)}`);
  }
}

async function append(
  chunks: AsyncIterable<Uint8Array>,
  path: string,
  start: number,
  onBytes: (bytes: number) => void,
): Promise<number> {
  await using file = await mapDiskFullError(path, async () => {
    await mkdir(dirname(path), { recursive: true });
    return await open(path, start === 0 ? 'w' : 'a');
  });
  let written = start;
  for await (const chunk of chunks) {
    await mapDiskFullError(path, () => file.writeFile(chunk));
    written += chunk.length;
    onBytes(written);
  }
  return written;
}

async function sizeOf(path: string): Promise<number> {
  return (await stat(path).catch(() => undefined))?.size ?? 0;
}
