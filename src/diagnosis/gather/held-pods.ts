// For `quorate status` and `diagnose`: pods that are not replaced, because they alone may write a volume.
import { movableWriters } from '../../change/fencing/evicted-writers.ts';
import { isFenced, UNREACHABLE } from '../../cluster/fencing/fence.ts';
import type { Finding } from '../../cluster/findings/finding.ts';
import type { V1Pod } from '../../cluster/kube/api-types.ts';
import type { KubeClient } from '../../cluster/kube/client.ts';
import { connectKube } from '../../cluster/kube/connect.ts';
import type { Observation } from '../../cluster/observed.ts';
import type { ObservedNode } from '../../cluster/observed-kube.ts';
import { podName, podsOnNode } from '../../cluster/pods/pods.ts';
import { describeWorkload, workloadOf } from '../../cluster/pods/stale-pods.ts';
import { isEvictedByTaints } from '../../cluster/pods/tolerations.ts';
import { mapLimit } from '../../core/concurrency.ts';
import type { Context } from '../../core/context.ts';
import { ifPresent } from '../../core/reading.ts';
import { escapeControlCharacters } from '../../core/terminal/escape.ts';
import { abbreviateNames } from '../../core/text.ts';
import type { Fleet } from '../../machines/fleet.ts';

const PARALLEL = 8;

/** Throws API_UNREACHABLE, KUBE_FAILED. */
export async function heldPods(ctx: Context, fleet: Fleet, observed: Observation): Promise<readonly Finding[]> {
  const lost = (ifPresent(observed.kube)?.nodes ?? []).filter((node) => !node.ready && !isFenced(node));
  if (lost.length === 0) return [];
  const kube = await connectKube(ctx, fleet);
  const notes = await mapLimit(lost, PARALLEL, (node) =>
    heldPodNotes(kube, node, observed.machines[node.name]?.facts !== undefined),
  );
  return notes.flat();
}

/** `isRunning`: its machine responds, so a fence would be refused. Throws API_UNREACHABLE, KUBE_FAILED. */
export async function heldPodNotes(
  kube: KubeClient,
  node: ObservedNode,
  isRunning: boolean,
): Promise<readonly Finding[]> {
  const { name } = node;
  const staying = (await podsOnNode(kube, name)).filter((pod) => !isEvictedByTaints(pod, [UNREACHABLE]));
  const owners = [...new Set((await movableWriters(kube, node, staying)).map(ownerOf))];
  if (owners.length === 0) return [];
  const until = isRunning ? 'is Ready again, or is switched off and fenced' : 'returns or is fenced';
  const title = `the only writer of a volume is not replaced until ${name} ${until}: ${abbreviateNames(owners)}`;
  return [
    {
      id: 'pods-await-fence',
      severity: 'risk',
      where: name,
      title: escapeControlCharacters(title),
      ...(!isRunning && { command: `quorate node fence ${name}` }),
      more: 'docs/guides/fence.md',
    },
  ];
}

function ownerOf(pod: V1Pod): string {
  const workload = workloadOf(pod);
  return workload === undefined ? `Pod ${podName(pod)}` : describeWorkload(workload);
}
