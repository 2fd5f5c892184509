import { describe, expect, it } from 'vitest';
import { changeCluster } from '../../../../src/change/engine/change-cluster.ts';
import { QuorateError } from '../../../../src/core/errors.ts';
import { recordingContext } from '../../../helpers/context.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';
import { useDirectory } from '../../../helpers/system/directory.ts';

const spec = makeSpec();
useDirectory('QUORATE_RUNTIME_DIR');

describe('a change of a cluster', () => {
  it('returns what its work returns, between the first and the last event of a journal', async () => {
    const ctx = recordingContext();
    const result = await changeCluster(ctx, spec, { verb: 'up' }, async () => {
      ctx.emit('note', { text: 'working' });
      return 42;
    });
    expect(result).toBe(42);
    expect(ctx.events.map(({ code }) => code)).toEqual(['run.started', 'note', 'run.finished']);
    expect(ctx.events[0]?.data).toMatchObject({ verb: 'up', cluster: spec.name });
  });

  it('records why it failed', async () => {
    const ctx = recordingContext();
    const fail = changeCluster(ctx, spec, { verb: 'up' }, async () => {
      throw new QuorateError('ETCD_UNAVAILABLE', 'silent');
    });
    await expect(fail).rejects.toThrow('silent');
    expect(ctx.events.at(-1)?.data).toMatchObject({ outcome: 'failed', error: { code: 'ETCD_UNAVAILABLE' } });
  });

  it('keeps a second change away, but not a minor one', async () => {
    const change = (verb: string, isMinor: boolean) =>
      changeCluster(recordingContext(), spec, { verb, isMinor }, async () => verb);
    await changeCluster(recordingContext(), spec, { verb: 'up' }, async () => {
      await expect(change('etcd defrag', false)).rejects.toMatchObject({ code: 'LOCKED' });
      expect(await change('machine kill', true)).toBe('machine kill');
    });
    expect(await change('etcd defrag', false)).toBe('etcd defrag');
  });
});
