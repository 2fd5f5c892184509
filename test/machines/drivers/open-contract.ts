// Machine.open as every driver has to do it (src/machines/machine.ts); a part of machine-contract.ts.
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import type { Duplex } from 'node:stream';
import { describe, expect, it } from 'vitest';
import { silentContext } from '../../../src/core/context.ts';
import type { Machine } from '../../../src/machines/machine.ts';
import { recordingContext } from '../../helpers/context.ts';
import { until } from '../../support/wait.ts';

/** Reads until so many bytes have come. */
async function take(stream: Duplex, bytes: number): Promise<Buffer> {
  const chunks: Buffer[] = [];
  for (let length = 0; length < bytes;) {
    const chunk = (stream.read() as Buffer | null) ?? undefined;
    if (chunk === undefined) await once(stream, 'readable');
    else {
      chunks.push(chunk);
      length += chunk.length;
    }
  }
  return Buffer.concat(chunks);
}

/** Why a stream closed; undefined when nothing was wrong. */
function ending(stream: Duplex): Promise<Error | undefined> {
  return new Promise((resolve) => {
    let reason: Error | undefined;
    stream.on('error', (error) => {
      reason = error;
    });
    stream.on('close', () => resolve(reason));
    stream.resume();
  });
}

/** Declares the suite for one machine that runs. */
export function openContract(machine: Machine): void {
  const ctx = silentContext();

  describe('open', () => {
    it('carries bytes both ways, each as soon as it is written', async () => {
      const stream = await machine.open(ctx, ['cat']);
      for (const size of [1, 300, 500_000, 7]) {
        const sent = randomBytes(size);
        stream.write(sent);
        expect(Buffer.compare(await take(stream, size), sent)).toBe(0);
      }
      const ended = ending(stream);
      stream.destroy();
      expect(await ended).toBeUndefined();
    });

    it('ends with its command, having given all of its output', async () => {
      const stream = await machine.open(ctx, ['echo', 'all of it']);
      const chunks: Buffer[] = [];
      stream.on('data', (chunk: Buffer) => chunks.push(chunk));
      expect(await ending(stream)).toBeUndefined();
      expect(Buffer.concat(chunks).toString()).toBe('all of it\n');
    });

    it('tells how a command failed, and of a program that is not there', async () => {
      const failing = ending(await machine.open(ctx, ['sh', '-c', 'echo broken >&2; exit 3']));
      expect(await failing).toMatchObject({ code: 'COMMAND_FAILED', message: expect.stringContaining('broken') });
      const missing = ending(await machine.open(ctx, ['no-such-program']));
      expect(await missing).toMatchObject({ code: 'COMMAND_NOT_FOUND' });
    });

    it('closes when its context is aborted', async () => {
      const aborting = recordingContext();
      const ended = ending(await machine.open(aborting, ['sleep', '4720']));
      aborting.abort.abort();
      await ended;
    });

    it('leaves no process behind when it is ended or destroyed', async () => {
      const script = "pgrep -cf '^sleep 472[01]$'";
      const count = async () => (await machine.exec(ctx, ['sh', '-c', script], { allowFailure: true })).stdout.trim();
      // Again and again: a command may be just starting when its stream ends.
      for (let round = 0; round < 15; round += 1) {
        const streams = await Promise.all([machine.open(ctx, ['sleep', '4721']), machine.open(ctx, ['sleep', '4721'])]);
        const ends = streams.map(ending);
        streams[0]?.destroy();
        streams[1]?.end();
        await Promise.all(ends);
      }
      await until('no process is left', async () => (['0', ''].includes(await count()) ? true : undefined));
    });
  });
}
