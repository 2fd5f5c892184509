// Pods mount the ConfigMap kube-root-ca.crt. A new controller manager can create the first pods before it, and the
// kubelet doubles its pause after each failed mount.
import { inputOf } from '../../cluster/addons/addon-input.ts';
import { httpStatus, type KubeClient } from '../../cluster/kube/client.ts';
import type { Observed } from '../../cluster/observed.ts';
import { ROOT_CA_MAP } from '../../cluster/pods/stale-pods.ts';
import { waitFor } from '../../core/time/wait.ts';
import { networking } from '../../node/addons/catalogue.ts';
import { serverTrustPath } from '../../pki/chain.ts';
import { type ClusterSpec, controlPlanes } from '../../spec/types.ts';
import type { Step } from '../plan/step.ts';
import { API_DEADLINE_MS } from './cluster-objects.ts';

/** At most one step, in a new cluster. It retries until the pod network's step has created its namespace. */
export function rootCaSteps(spec: ClusterSpec, observed: Observed): Step[] {
  if (observed.kube?.record !== undefined) return [];
  const objects = networking.objects(spec, inputOf(spec, observed));
  const namespaces = new Set(['kube-system', ...objects.flatMap(({ metadata }) => metadata.namespace ?? [])]);
  const bundle = rootCaBundle(spec, observed);
  return [
    {
      id: 'root-ca',
      lane: 'root-ca',
      title: `publish the CA bundle (ConfigMap ${ROOT_CA_MAP})`,
      why: 'the first pods mount it',
      run: async (ctx, tools) => {
        // The controller manager publishes the bundle in any case.
        if (bundle === undefined) return;
        // First, because the API has a longer deadline.
        await tools.startingKube(ctx);
        const condition = `the API accepts ConfigMap ${ROOT_CA_MAP}`;
        await waitFor(ctx, { condition, deadlineMs: API_DEADLINE_MS, intervalMs: 1_000 }, async () => {
          const kube = await tools.startingKube(ctx);
          for (const namespace of namespaces) await createIfMissing(kube, namespace, bundle);
          return true;
        });
      },
    },
  ];
}

/** The content of the controller manager's --root-ca-file. */
function rootCaBundle(spec: ClusterSpec, { machines }: Observed): string | undefined {
  return controlPlanes(spec)
    .map(({ name }) => machines[name]?.facts?.certificates ?? {})
    .map((certificates) => certificates[serverTrustPath(certificates)])
    .find((pem) => pem !== undefined);
}

/** The ConfigMap gets none of quorate's labels, because the controller manager maintains it. */
async function createIfMissing(kube: KubeClient, namespace: string, bundle: string): Promise<void> {
  const body = { metadata: { name: ROOT_CA_MAP, namespace }, data: { 'ca.crt': bundle } };
  try {
    await kube.create(`create ConfigMap ${namespace}/${ROOT_CA_MAP}`, 'ConfigMap', body);
  } catch (error) {
    if (httpStatus(error) !== 409) throw error;
  }
}
