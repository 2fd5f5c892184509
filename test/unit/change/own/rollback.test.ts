// A change that does not work out: the machine is put back, and the error begins with what was wrong.

import { afterEach, beforeAll, describe, expect, it } from 'vitest';
import { fileGroupInput } from '../../../../src/change/files/node-groups.ts';
import type { MachineChange } from '../../../../src/change/own/machine-change.ts';
import type { QuorateError } from '../../../../src/core/errors.ts';
import { type FakeApi, startApi } from '../../../helpers/api/kube-server.ts';
import { recordingContext } from '../../../helpers/context.ts';
import { healthyCluster, type Seen } from '../../../helpers/observed.ts';
import { recordingTools } from '../../../helpers/recording-tools.ts';
import { rollStep } from '../../../helpers/roll-step.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';
import { skipPauses } from '../../../helpers/system/pauses.ts';

skipPauses();

const spec = makeSpec();
const CHANGE: MachineChange = { binaries: [], parts: [], isResumed: false, details: [] };
let healthy: Seen;
let api: FakeApi;
beforeAll(async () => {
  healthy = await healthyCluster(spec);
});
afterEach(() => api.close());

/** Changes w1, whose kubelet crashes until it is put back, or for ever. */
async function roll(isHelped: boolean): Promise<QuorateError> {
  const ctx = recordingContext();
  const node = {
    metadata: { name: 'w1' },
    status: { nodeInfo: { kubeletVersion: spec.kubernetesVersion }, conditions: [{ type: 'Ready', status: 'True' }] },
  };
  api = await startApi(ctx, ({ path }) => {
    if (path === '/version') return { body: { gitVersion: spec.kubernetesVersion } };
    if (path.endsWith('/leases/w1')) return { body: { metadata: {}, spec: { renewTime: '2026-12-20T12:00:00Z' } } };
    return { body: { kind: 'List', items: path === '/api/v1/nodes' ? [node] : [] } };
  });
  let isBack = false;
  const recorded = recordingTools(spec, (argv) => {
    isBack ||= argv[3] === 'restore-last-good';
    if (argv[3] === 'keep-last-good') return argv[4] ?? '';
    return isBack && isHelped ? 'ActiveState=active\nNRestarts=0\n' : 'ActiveState=activating\nNRestarts=10\n';
  });
  const tools = { ...recorded.tools, kube: async () => api.kube };
  const machine = spec.machines.find(({ name }) => name === 'w1') ?? expect.fail('is there');
  const input = fileGroupInput(spec, healthy, machine) ?? expect.fail('answers');
  const step = rollStep(input, CHANGE, 'lane');
  return step.run(ctx, tools).then(
    () => expect.fail('it crashes'),
    (thrown: QuorateError) => thrown,
  );
}

describe('a worker whose kubelet crashes after a change', () => {
  const REASON = 'the kubelet of w1 keeps crashing (10 restarts)';

  it('is put back, and the error begins with the reason', async () => {
    const error = await roll(true);
    expect(error.code).toBe('ROLLED_BACK');
    expect(error.message.split('\n')).toEqual([REASON, 'w1 was rolled back']);
  });

  it('says so too when that did not help, and where to look', async () => {
    const error = await roll(false);
    expect(error.code).toBe('NODE_NOT_GOOD');
    expect(error.message.split('\n')).toEqual([REASON, 'w1 was rolled back, but is still unhealthy:', `  ${REASON}`]);
    expect(error.hint).toContain('quorate machine logs w1 --component kubelet');
  });
});
