import { describe, expect, it } from 'vitest';
import { survivesOutage } from '../../../src/lab/trials.ts';
import { recordingContext } from '../../helpers/context.ts';
import { skipPauses } from '../../helpers/system/pauses.ts';

skipPauses();

function outage() {
  const did: string[] = [];
  return {
    did,
    title: 'cp1 has no power',
    begin: async () => void did.push('begin'),
    end: async ({ signal }: { readonly signal: AbortSignal }) => void did.push(signal.aborted ? 'too late' : 'end'),
  };
}

describe('an outage', () => {
  it('passes when writes succeed again, and ends', async () => {
    const cut = outage();
    let attempts = 0;
    const result = await survivesOutage(recordingContext(), cut, async () => {
      attempts += 1;
      return attempts > 3 || 'no answer';
    });
    expect(result).toMatchObject({
      state: 'ok',
      detail: expect.stringMatching(/^while cp1 has no power, a client wait/),
    });
    expect(cut.did).toEqual(['begin', 'end']);
  });

  it('fails when one connection in three leads to the dead server', async () => {
    const cut = outage();
    let attempts = 0;
    const result = await survivesOutage(recordingContext(), cut, async () => {
      attempts += 1;
      if (attempts % 3 === 0) throw new Error('connection refused');
      return true;
    });
    expect(result).toMatchObject({ state: 'failed', detail: 'while cp1 has no power: connection refused' });
    expect(cut.did).toEqual(['begin', 'end']);
  });

  it('counts from when it has begun, so that leases from before do not count', async () => {
    let begunMs = 0;
    const begin = async () => {
      begunMs = Date.now();
    };
    const told: number[] = [];
    await survivesOutage(recordingContext(), { ...outage(), begin }, async (sinceMs) => {
      told.push(sinceMs);
      return true;
    });
    expect(Math.min(...told)).toBeGreaterThanOrEqual(begunMs);
    expect(told).toHaveLength(12);
  });

  it('ends after Ctrl-C, although everything else stops', async () => {
    const cut = outage();
    const ctx = recordingContext();
    const stopped = survivesOutage(ctx, cut, async () => {
      ctx.abort.abort();
      return 'no answer';
    });
    await expect(stopped).rejects.toMatchObject({ code: 'ABORTED' });
    expect(cut.did).toEqual(['begin', 'end']);
  });
});
