import { expect, it } from 'vitest';
import type { KubeClient } from '../../../../src/cluster/kube/client.ts';
import { kubeletError } from '../../../../src/cluster/nodes/kubelets.ts';
import { silentContext } from '../../../../src/core/context.ts';

const WHO = '(user=kube-apiserver-kubelet-client, verb=get, resource=nodes, subresource=healthz)';
const OK = { status: 200, text: 'ok' };
const NOT_REVIEWED = { status: 500, text: `Authorization error ${WHO}` };
const FORBIDDEN = { status: 403, text: `Forbidden ${WHO}` };

it.each([
  ['a kubelet that responds is asked once', [OK], undefined],
  ['a kubelet whose API server has just died is no fault', [NOT_REVIEWED, OK], undefined],
  ['a kubelet that reaches no API server is a fault', [NOT_REVIEWED, NOT_REVIEWED], NOT_REVIEWED.text],
  ['a missing permission is a fault at once', [FORBIDDEN], FORBIDDEN.text],
])('%s', async (_title, responses, error) => {
  const left = [...responses];
  const kube = { attempt: async () => left.shift() } as unknown as KubeClient;
  expect({ error: await kubeletError(silentContext(), kube, 'cp2'), left }).toEqual({ error, left: [] });
});
