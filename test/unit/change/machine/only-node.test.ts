// Whether pods leave a machine that changes. On the only node they stay: nothing else could take them.
import { expect, it } from 'vitest';
import { fileGroupInput } from '../../../../src/change/files/node-groups.ts';
import type { MachineChange } from '../../../../src/change/own/machine-change.ts';
import { startApi } from '../../../helpers/api/kube-server.ts';
import { smallApi } from '../../../helpers/assess/small-api.ts';
import { recordingContext } from '../../../helpers/context.ts';
import { healthyCluster } from '../../../helpers/observed.ts';
import { recordingTools } from '../../../helpers/recording-tools.ts';
import { rollStep } from '../../../helpers/roll-step.ts';
import { makeSpec } from '../../../helpers/spec/spec.ts';

/** One that replaces containerd or the kubelet. */
const CHANGE: MachineChange = { binaries: [], parts: [], isResumed: true, details: [] };
const POD = {
  metadata: {
    name: 'web-1',
    namespace: 'default',
    ownerReferences: [{ kind: 'ReplicaSet', name: 'web', controller: true }],
  },
  spec: { nodeName: 'cp1', containers: [] },
};

it.each([
  ['stay on the only node', 0, []],
  [
    'leave a node that has others',
    1,
    ['evicts 1 pod, respecting PodDisruptionBudgets: default/web-1', expect.stringContaining('crowded')],
  ],
])('pods %s', async (_what, workers, lines) => {
  const spec = makeSpec({ controlPlanes: 1, workers });
  const ctx = recordingContext();
  const api = await startApi(ctx, smallApi({ pods: [POD] }));
  const [machine] = spec.machines;
  const input =
    fileGroupInput(spec, await healthyCluster(spec), machine ?? expect.fail('cp1')) ?? expect.fail('answers');
  const tools = { ...recordingTools(spec, () => '').tools, kube: async () => api.kube };
  expect(await rollStep(input, CHANGE, 'lane').explain?.(ctx, tools)).toEqual(lines);
  await api.close();
});
