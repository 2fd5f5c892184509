import { EventEmitter } from 'node:events';
import { expect, it, vi } from 'vitest';
import type { Context } from '../../../../src/core/context.ts';
import { startProbeProcess } from '../../../../src/drills/probes/probe-process.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';

/** As Node's own where the host has no room for another process: it has no exit, only an error. */
const unborn = Object.assign(new EventEmitter(), {
  exitCode: null,
  signalCode: null,
  send: vi.fn((_request: unknown) => true),
  kill: () => false,
});
vi.mock('node:child_process', async (original) => ({ ...(await original<object>()), fork: () => unborn }));

it('a process that cannot be started is an error of the drill, and is not waited for', async () => {
  const ctx = { signal: new AbortController().signal } as Context;
  const starting = startProbeProcess(ctx, makeSpec({ controlPlanes: 3 }), { prefix: 'p', isLight: false });
  unborn.emit('error', new Error('spawn node EAGAIN'));
  await expect(starting).rejects.toMatchObject({
    code: 'COMMAND_FAILED',
    message: 'the probe process failed: spawn node EAGAIN',
  });
});

it('a cluster.yaml that omits a field with a changed default can be sent to the process', async () => {
  const ctx = { signal: new AbortController().signal } as Context;
  const plain = makeSpec();
  const spec = { ...plain, omitted: { defaults: {}, resolve: () => plain } };
  const starting = startProbeProcess(ctx, spec, { prefix: 'p', isLight: false });
  unborn.emit('error', new Error('spawn node EAGAIN'));
  await expect(starting).rejects.toThrow();
  expect(structuredClone(unborn.send.mock.lastCall?.[0])).toMatchObject({ ask: 'prepare', spec: { name: plain.name } });
});
